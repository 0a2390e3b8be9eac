package story

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// attempt is a patch that an attacker tries to apply to a Node.
type attempt struct {
	what  string
	patch string
	// status selects the status subresource, which kubelets write.
	status bool
	// refused is part of the expected error, or empty if the patch must succeed.
	refused string
}

const ourTaint = `{"key":"node.kubernetes.io/out-of-service","value":"nodeshutdown","effect":"NoExecute"}`

// StolenTokens checks the limits on three stolen tokens: nodefence's, a kubelet's, and that of an account that may
// write custom resources.
func StolenTokens(ctx context.Context, w *World, healthy, dead string) error {
	nodefence, err := w.Cluster.ServiceAccountConfig(ctx, namespace, "nodefence")
	if err != nil {
		return err
	}
	if err := tryPatches(ctx, nodefence, healthy, []attempt{
		{what: "taint a healthy node", patch: `{"spec":{"taints":[` + ourTaint + `]}}`, refused: "only a node that is not Ready"},
		{what: "set another taint", patch: `{"spec":{"taints":[{"key":"mine","effect":"NoExecute"}]}}`, refused: "may change only the taint node.kubernetes.io"},
		{what: "cordon", patch: `{"spec":{"unschedulable":true}}`, refused: "only the taints and its own cordon in a Node's spec"},
		{what: "change a label", patch: `{"metadata":{"labels":{"pool":"mine"}}}`, refused: "may not change the labels"},
		{what: "set a finalizer", patch: `{"metadata":{"finalizers":["example.com/mine"]}}`, refused: "may not change the labels, finalizers"},
		{what: "set its own finalizer without the permission", patch: `{"metadata":{"finalizers":["nodefence.io/failover"]}}`, refused: "only with config/rbac/finalizer"},
		{what: "change a third party's annotation", patch: `{"metadata":{"annotations":{"example.com/a":"b"}}}`, refused: "may change only the annotations"},
		{what: "change the status", patch: `{"status":{"nodeInfo":{"systemUUID":"x"}}}`, status: true, refused: "only the Ready condition in a Node's status"},
		{what: "redirect nodefence to another BMC", patch: `{"metadata":{"annotations":{"nodefence.io/bmc-address":"192.0.2.1"}}}`, refused: "may change only the annotations"},
		{what: "claim a taint", patch: `{"metadata":{"annotations":{"nodefence.io/out-of-service-case":"x"}}}`, refused: "only when it applies the taint"},
		{what: "write an allowed annotation", patch: `{"metadata":{"annotations":{"nodefence.io/out-of-service-since":"y"}}}`},
	}); err != nil {
		return err
	}
	if err := tryDeleteNode(ctx, nodefence, healthy); err != nil {
		return err
	}
	if err := w.tryPodChanges(ctx, nodefence); err != nil {
		return err
	}
	kubelet := w.Cluster.KubeletConfig(healthy)
	address := `{"metadata":{"annotations":{"nodefence.io/bmc-address":"10.0.0.2"}}}`
	if err := tryPatches(ctx, kubelet, healthy, []attempt{
		{what: "change the BMC address", patch: address, refused: "a kubelet may not change nodefence.io annotations"},
		{what: "change the BMC address through the status", patch: address, status: true, refused: "a kubelet may not change nodefence.io annotations"},
		{what: "remove nodefence's annotation", patch: `{"metadata":{"annotations":{"nodefence.io/out-of-service-since":null}}}`, refused: "a kubelet may not change nodefence.io annotations"},
		{what: "change the group label", patch: `{"metadata":{"labels":{"nodefence.io/group":"x"}}}`, refused: "a kubelet may not change nodefence.io labels"},
		{what: "change a restricted label", patch: `{"metadata":{"labels":{"node-restriction.kubernetes.io/pool":"x"}}}`, refused: "is not allowed to modify labels"},
		{what: "change the BMC address among 4,000 annotations", patch: `{"metadata":{"annotations":{` + manyAnnotations(4000) + `,"nodefence.io/bmc-address":"10.0.0.2"}}}`, refused: "a kubelet may not change nodefence.io annotations"},
		{what: "write another annotation", patch: `{"metadata":{"annotations":{"example.com/a":"b"}}}`},
	}); err != nil {
		return err
	}
	if err := tryPatches(ctx, kubelet, dead, []attempt{{what: "change another Node", patch: `{"metadata":{"annotations":{"example.com/a":"b"}}}`, refused: "not allowed to modify node"}}); err != nil {
		return err
	}
	return w.tryForgeRecords(ctx)
}

func manyAnnotations(n int) string {
	entries := make([]string, n)
	for i := range entries {
		entries[i] = fmt.Sprintf(`"example.com/annotation-%d":"%d"`, i, i)
	}
	return strings.Join(entries, ",")
}

func tryPatches(ctx context.Context, cfg *rest.Config, node string, attempts []attempt) error {
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return err
	}
	for _, a := range attempts {
		var subresources []string
		if a.status {
			subresources = []string{"status"}
		}
		_, err := client.CoreV1().Nodes().Patch(ctx, node, types.MergePatchType, []byte(a.patch), metav1.PatchOptions{}, subresources...)
		if err := checkRefusal(a.refused, err); err != nil {
			return failf("%s (node %s, stolen token): %v", a.what, node, err)
		}
	}
	return nil
}

// checkRefusal checks that err contains reason, or that err is nil if reason is empty.
func checkRefusal(reason string, err error) error {
	switch {
	case reason == "":
		return err
	case err == nil:
		return fmt.Errorf("got no error, want a refusal with %q", reason)
	case !strings.Contains(err.Error(), reason):
		return fmt.Errorf("want a refusal with %q, got: %w", reason, err)
	}
	return nil
}

func tryDeleteNode(ctx context.Context, cfg *rest.Config, node string) error {
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return err
	}
	err = client.CoreV1().Nodes().Delete(ctx, node, metav1.DeleteOptions{})
	if err := checkRefusal("nodefence may delete a Node only if it is not Ready", err); err != nil {
		return failf("delete node %s with nodefence's token: %v", node, err)
	}
	return nil
}

// tryPodChanges tries to delete a pod that is not terminating, and to change its status.
func (w *World) tryPodChanges(ctx context.Context, cfg *rest.Config) error {
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return err
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "somebodys"}, Spec: corev1.PodSpec{
		SchedulerName: "nobody", Containers: []corev1.Container{{Name: "c", Image: "registry.example.com/c"}},
	}}
	if _, err := w.Cluster.Admin.CoreV1().Pods(metav1.NamespaceDefault).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
		return err
	}
	err = client.CoreV1().Pods(metav1.NamespaceDefault).Delete(ctx, pod.Name, metav1.DeleteOptions{})
	if err := checkRefusal("nodefence may delete only pods that are already terminating", err); err != nil {
		return failf("delete a pod with nodefence's token: %v", err)
	}
	const notReady, denial = `"conditions":[{"type":"Ready","status":"False"}]`, "only the Ready condition of a pod"
	for patch, want := range map[string]string{
		`{"status":{` + notReady + `}}`:                                                                             "",
		`{"status":{"conditions":[{"type":"Ready","status":"True"}]}}`:                                              denial,
		`{"status":{"conditions":[{"type":"Ready","status":"False"},{"type":"DisruptionTarget","status":"True"}]}}`: denial,
		`{"status":{"phase":"Failed",` + notReady + `}}`:                                                            denial,
		`{"status":{"phase":null,` + notReady + `}}`:                                                                denial,
		`{"status":{"podIP":"192.0.2.1",` + notReady + `}}`:                                                         denial,
		`{"metadata":{"labels":{"app":"other"}},"status":{` + notReady + `}}`:                                       denial,
		`{"metadata":{"uid":"of-an-earlier-pod"},"status":{` + notReady + `}}`:                                      "metadata.uid",
	} {
		_, err := client.CoreV1().Pods(metav1.NamespaceDefault).Patch(ctx, pod.Name, types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{}, "status")
		if err := checkRefusal(want, err); err != nil {
			return failf("patch a pod's status with %s, using nodefence's token: %v", patch, err)
		}
	}
	return w.tryPodDeletions(ctx, client)
}

// tryForgeRecords checks that RBAC write access to the custom resources is not enough to forge nodefence's records.
func (w *World) tryForgeRecords(ctx context.Context) error {
	admin := w.Cluster.Admin.RbacV1()
	_, err := admin.ClusterRoles().Create(ctx, &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: "writes-custom-resources"},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{"nodefence.io"}, Resources: []string{"*"}, Verbs: []string{"get", "list", "create", "update", "patch"}}},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	_, err = admin.ClusterRoleBindings().Create(ctx, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "writes-custom-resources"},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "writes-custom-resources"},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: "mallory"}},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	cfg := w.Cluster.RESTConfig()
	cfg.Impersonate = rest.ImpersonationConfig{UserName: "mallory"}
	client, err := dynamic.NewForConfig(cfg)
	if err != nil {
		return err
	}
	object := func(kind, name, spec string) *unstructured.Unstructured {
		u := &unstructured.Unstructured{}
		if err := u.UnmarshalJSON([]byte(`{"apiVersion":"nodefence.io/v1alpha1","kind":"` + kind + `","metadata":{"name":"` + name + `"}` + spec + `}`)); err != nil {
			panic(err)
		}
		return u
	}
	var aCase error
	err = wait.PollUntilContextCancel(ctx, 50*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		_, aCase = client.Resource(v1alpha1.FencingCases).Create(ctx, object("FencingCase", "forged", `,"spec":{"nodeName":"node-1","nodeUID":"uid"}`), metav1.CreateOptions{})
		return aCase == nil || !strings.Contains(aCase.Error(), "cannot create resource"), nil // The role binding takes a moment to apply.
	})
	if err != nil {
		return err
	}
	_, aMachine := client.Resource(v1alpha1.FencingMachines).Create(ctx, object("FencingMachine", "forged", ""), metav1.CreateOptions{})
	request := object("FencingRequest", "refused", `,"spec":{"action":"Release","nodeName":"node-1","reason":"a test","requestedBy":"admin"}`)
	if _, err := w.dynamic.Resource(v1alpha1.FencingRequests).Create(ctx, request, metav1.CreateOptions{}); err != nil {
		return err
	}
	_, anAnswer := client.Resource(v1alpha1.FencingRequests).Patch(ctx, "refused", types.MergePatchType, []byte(`{"status":{"message":"granted"}}`), metav1.PatchOptions{}, "status")
	for what, err := range map[string]error{"a case": aCase, "a machine": aMachine, "a request's status": anAnswer} {
		if err := checkRefusal("mallory needs the verb record", err); err != nil {
			return failf("forge %s with write access to the custom resources: %v", what, err)
		}
	}
	return nil
}
