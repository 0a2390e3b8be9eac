package deploy

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authentication/user"
	"sigs.k8s.io/yaml"
)

// The users who make the requests.
const (
	nodefence  = "system:serviceaccount:nodefence:nodefence"
	kubelet    = "system:node:node-1"
	operator   = "jane"
	maintainer = "otto"
	collector  = "system:serviceaccount:kube-system:generic-garbage-collector"
	stranger   = "mallory"
)

const (
	outOfService = "node.kubernetes.io/out-of-service"
	caseMark     = "nodefence.io/out-of-service-case"
)

// request is an API request with its expected admission result.
type request struct {
	what, who             string
	operation             admission.Operation
	resource, subresource string
	old, object           runtime.Object
	// refused is part of the expected denial, or empty if the request is allowed.
	refused string
}

func (r request) attributes() admission.Attributes {
	object := r.object
	if object == nil {
		object = r.old
	}
	m := object.(metav1.Object)
	kind := object.GetObjectKind().GroupVersionKind()
	info := &user.DefaultInfo{Name: r.who}
	if r.who == kubelet {
		info.Groups = []string{"system:nodes"}
	}
	return admission.NewAttributesRecord(r.object, r.old, kind, m.GetNamespace(), m.GetName(), kind.GroupVersion().WithResource(r.resource), r.subresource,
		r.operation, nil, false, info)
}

// TestPolicies evaluates the admission policies with the API server's own code, on requests that must be allowed and
// requests that must be denied.
func TestPolicies(t *testing.T) {
	all := kustomized(t, "testdata/everything")
	judge := admit(t, all)
	for _, group := range [][]request{onNodes(), onPods(), byKubelets(), onRecords(t), onDeletedRecords(t), onRequests(t)} {
		for _, r := range group {
			t.Run(r.who+" "+r.what, func(t *testing.T) {
				err := judge(r.attributes())
				if r.refused == "" && err != nil {
					t.Errorf("got %v, want the request allowed", err)
				}
				if r.refused != "" && (err == nil || !strings.Contains(err.Error(), r.refused)) {
					t.Errorf("got %v, want a denial with %q", err, r.refused)
				}
			})
		}
	}
}

// newNode returns a Node with the given Ready status and changes.
func newNode(ready corev1.ConditionStatus, changes ...func(*corev1.Node)) *corev1.Node {
	n := &corev1.Node{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Node"},
		ObjectMeta: metav1.ObjectMeta{Name: "node-1", Labels: map[string]string{"pool": "workers"}, Annotations: map[string]string{"example.com/a": "b"}},
		Spec:       corev1.NodeSpec{ProviderID: "lab://1", Taints: []corev1.Taint{{Key: "example.com/reserved", Effect: corev1.TaintEffectNoSchedule}}},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}, {Type: corev1.NodeDiskPressure, Status: corev1.ConditionFalse}}},
	}
	for _, change := range changes {
		change(n)
	}
	return n
}

func tainted(n *corev1.Node) {
	n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: outOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute})
}

func annotated(key, value string) func(*corev1.Node) {
	return func(n *corev1.Node) { n.Annotations[key] = value }
}

func labelled(key, value string) func(*corev1.Node) {
	return func(n *corev1.Node) { n.Labels[key] = value }
}

var marked = annotated(caseMark, "node-1-1")

func updateOf(who, what string, old, object *corev1.Node, refused string) request {
	return request{what: what, who: who, operation: admission.Update, resource: "nodes", old: old, object: object, refused: refused}
}

func onNodes() []request {
	notReady, healthy := newNode(corev1.ConditionUnknown), newNode(corev1.ConditionTrue)
	ours := newNode(corev1.ConditionUnknown, tainted, marked)
	cordon := func(n *corev1.Node) { n.Spec.Unschedulable = true }
	status := func(r request) request {
		r.subresource = "status"
		return r
	}
	deletion := func(what string, n *corev1.Node, refused string) request {
		return request{what: what, who: nodefence, operation: admission.Delete, resource: "nodes", old: n, refused: refused}
	}
	return []request{
		updateOf(nodefence, "taints a NotReady node", notReady, ours, ""),
		updateOf(nodefence, "taints a Ready node", healthy, newNode(corev1.ConditionTrue, tainted, marked), "only a node that is not Ready"),
		updateOf(nodefence, "removes its taint", newNode(corev1.ConditionTrue, tainted, marked), healthy, ""),
		updateOf(nodefence, "removes a foreign taint", newNode(corev1.ConditionUnknown, tainted), notReady, "may remove only its own out-of-service taint"),
		updateOf(nodefence, "adopts a foreign taint", newNode(corev1.ConditionUnknown, tainted), ours, "only when it applies the taint"),
		updateOf(nodefence, "sets another taint", notReady, newNode(corev1.ConditionUnknown, func(n *corev1.Node) {
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: "mine", Effect: corev1.TaintEffectNoExecute})
		}), "may change only the taint node.kubernetes.io"),
		updateOf(nodefence, "removes another taint", notReady, newNode(corev1.ConditionUnknown, func(n *corev1.Node) { n.Spec.Taints = nil }), "may change only the taint node.kubernetes.io"),
		updateOf(nodefence, "changes the BMC address", notReady, newNode(corev1.ConditionUnknown, annotated("nodefence.io/bmc-address", "192.0.2.1")), "may change only the annotations"),
		updateOf(nodefence, "removes an annotation", notReady, newNode(corev1.ConditionUnknown, func(n *corev1.Node) { n.Annotations = nil }), "may change only the annotations"),
		updateOf(nodefence, "changes a label", notReady, newNode(corev1.ConditionUnknown, labelled("pool", "mine")), "may not change the labels"),
		updateOf(nodefence, "cordons", notReady, newNode(corev1.ConditionUnknown, cordon), "only the taints and its own cordon in a Node's spec"),
		updateOf(operator, "cordons", notReady, newNode(corev1.ConditionUnknown, cordon), ""),
		status(updateOf(nodefence, "marks a node NotReady", healthy, notReady, "")),
		status(updateOf(nodefence, "marks a NotReady node Ready", notReady, healthy, "to Unknown")),
		status(updateOf(nodefence, "changes an address", notReady, newNode(corev1.ConditionUnknown, func(n *corev1.Node) {
			n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "192.0.2.1"}}
		}), "only the Ready condition in a Node's status")),
		deletion("deletes a node that is off", ours, ""),
		deletion("deletes an untainted NotReady node", notReady, "may delete a Node only if it is not Ready and has"),
		deletion("deletes a Ready node", newNode(corev1.ConditionTrue, tainted, marked), "may delete a Node only if it is not Ready and has"),
		{what: "registers a node", who: nodefence, operation: admission.Create, resource: "nodes", object: notReady, refused: "may only update or delete Nodes"},
	}
}

func onPods() []request {
	pod := func(ending *metav1.Time) *corev1.Pod {
		return &corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: metav1.ObjectMeta{Name: "db-0", Namespace: "default", DeletionTimestamp: ending}}
	}
	return []request{
		{what: "deletes a pod", who: nodefence, operation: admission.Delete, resource: "pods", old: pod(nil), refused: "only pods that are already terminating"},
		{what: "deletes a terminating pod", who: nodefence, operation: admission.Delete, resource: "pods", old: pod(&metav1.Time{Time: time.Unix(1, 0)})},
		{what: "deletes a pod", who: operator, operation: admission.Delete, resource: "pods", old: pod(nil)},
	}
}

func byKubelets() []request {
	healthy := newNode(corev1.ConditionTrue)
	elsewhere := newNode(corev1.ConditionTrue, annotated("nodefence.io/bmc-address", "192.0.2.1"))
	return []request{
		updateOf(kubelet, "points at another machine", healthy, elsewhere, "may not change nodefence.io annotations"),
		updateOf(kubelet, "removes its BMC address", elsewhere, healthy, "may not change nodefence.io annotations"),
		updateOf(kubelet, "changes its group", healthy, newNode(corev1.ConditionTrue, labelled("nodefence.io/group", "x")), "may not change nodefence.io labels"),
		updateOf(kubelet, "writes another annotation", elsewhere, newNode(corev1.ConditionTrue, annotated("nodefence.io/bmc-address", "192.0.2.1"), annotated("example.com/a", "c")), ""),
		{what: "registers with a machine", who: kubelet, operation: admission.Create, resource: "nodes", object: elsewhere, refused: "may not change nodefence.io annotations"},
		{what: "registers", who: kubelet, operation: admission.Create, resource: "nodes", object: healthy},
	}
}

// custom returns a nodefence custom resource with the given YAML fields.
func custom(t *testing.T, kind, fields string) *unstructured.Unstructured {
	t.Helper()
	u := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte("metadata: {name: x}\n"+fields), &u.Object); err != nil {
		t.Fatal(err)
	}
	u.SetGroupVersionKind(schema.GroupVersionKind{Group: "nodefence.io", Version: "v1alpha1", Kind: kind})
	return u
}

func onRecords(t *testing.T) (all []request) {
	t.Helper()
	for resource, kind := range map[string]string{"fencingcases": "FencingCase", "fencingmachines": "FencingMachine"} {
		o := custom(t, kind, "spec: {nodeName: node-1}")
		all = append(all,
			request{what: "creates one of the " + resource, who: nodefence, operation: admission.Create, resource: resource, object: o},
			request{what: "forges one of the " + resource, who: operator, operation: admission.Create, resource: resource, object: o, refused: "jane needs the verb record on " + resource},
			request{what: "forges the status of " + resource, who: stranger, operation: admission.Update, resource: resource, subresource: "status", old: o, object: o, refused: "mallory needs the verb record"})
	}
	r := custom(t, "FencingRequest", "spec: {action: Release, requestedBy: mallory}")
	return append(all,
		request{what: "answers a request", who: nodefence, operation: admission.Update, resource: "fencingrequests", subresource: "status", old: r, object: r},
		request{what: "answers its own request", who: stranger, operation: admission.Update, resource: "fencingrequests", subresource: "status", old: r, object: r, refused: "mallory needs the verb record"})
}

// onDeletedRecords checks the exception for the garbage collector: it allows removing finalizers and
// owners, and no other change can be combined with that.
func onDeletedRecords(t *testing.T) (all []request) {
	t.Helper()
	type object = *unstructured.Unstructured
	set := func(path ...string) func(object) {
		return func(u object) {
			if err := unstructured.SetNestedField(u.Object, "forged", path...); err != nil {
				t.Fatal(err)
			}
		}
	}
	drop := func(path ...string) func(object) {
		return func(u object) { unstructured.RemoveNestedField(u.Object, path...) }
	}
	node := metav1.OwnerReference{APIVersion: "v1", Kind: "Node", Name: "node-1", UID: "1"}
	other := metav1.OwnerReference{APIVersion: "v1", Kind: "Node", Name: "node-1", UID: "2"}
	const denied = "needs the verb record"
	for resource, kind := range map[string]string{"fencingcases": "FencingCase", "fencingmachines": "FencingMachine", "fencingrequests": "FencingRequest"} {
		for shape, fields := range map[string]string{"full": "spec: {nodeName: node-1}\nstatus: {group: a}", "empty": ""} {
			old := custom(t, kind, fields)
			old.SetFinalizers([]string{metav1.FinalizerDeleteDependents, "example.com/other"})
			old.SetOwnerReferences([]metav1.OwnerReference{node})
			update := func(what, subresource, refused string, change func(object)) {
				changed := old.DeepCopy()
				changed.SetFinalizers([]string{"example.com/other"})
				change(changed)
				all = append(all, request{what: what + " of " + shape + " " + resource, who: collector, operation: admission.Update,
					resource: resource, subresource: subresource, old: old, object: changed, refused: refused})
			}
			update("removes one finalizer", "", "", func(object) {})
			update("removes all finalizers", "", "", drop("metadata", "finalizers"))
			update("removes the owner", "", "", drop("metadata", "ownerReferences"))
			update("uses the status subresource", "status", denied, func(object) {})
			update("changes the spec", "", denied, set("spec", "nodeName"))
			update("changes the status", "", denied, set("status", "group"))
			update("adds a label", "", denied, set("metadata", "labels", "a"))
			update("adds an annotation", "", denied, set("metadata", "annotations", "a"))
			update("replaces a finalizer", "", denied, func(u object) { u.SetFinalizers([]string{"example.com/new"}) })
			update("replaces the owner", "", denied, func(u object) { u.SetOwnerReferences([]metav1.OwnerReference{other}) })
			if fields != "" {
				update("removes the status", "", denied, drop("status"))
			}
		}
	}
	return all
}

func onRequests(t *testing.T) []request {
	t.Helper()
	of := func(action, by, status string) *unstructured.Unstructured {
		return custom(t, "FencingRequest", "spec: {action: "+action+", requestedBy: "+by+"}\n"+status)
	}
	ask := func(what, who, action, by, refused string) request {
		return request{what: what, who: who, operation: admission.Create, resource: "fencingrequests", object: of(action, by, ""), refused: refused}
	}
	remove := func(what, who string, o *unstructured.Unstructured, refused string) request {
		return request{what: what, who: who, operation: admission.Delete, resource: "fencingrequests", old: o, refused: refused}
	}
	const answered = "status: {answer: Granted}"
	return []request{
		ask("requests confirm-off", operator, "ConfirmOff", operator, ""),
		ask("requests confirm-off as another user", operator, "ConfirmOff", maintainer, "must be jane"),
		ask("requests confirm-off", maintainer, "ConfirmOff", maintainer, "otto needs the verb confirm-off"),
		ask("pauses", maintainer, "Pause", maintainer, ""),
		ask("requests a power-off", nodefence, "PowerOff", nodefence, "needs the verb power-off"),
		remove("ends its own pause", maintainer, of("Pause", maintainer, ""), ""),
		remove("ends another's pause", maintainer, of("Pause", operator, answered), "otto needs the verb resume"),
		remove("ends another's pause", operator, of("Pause", maintainer, answered), ""),
		remove("deletes an answered request", nodefence, of("PowerOff", operator, answered), ""),
		remove("deletes an open request", nodefence, of("PowerOff", operator, ""), "needs the verb resume"),
		remove("ends a pause", nodefence, of("Pause", operator, answered), "needs the verb resume"),
	}
}
