package story

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes"
)

// tryPodDeletions checks which pods that are not terminating nodefence's token can delete.
func (w *World) tryPodDeletions(ctx context.Context, client kubernetes.Interface) error {
	const denial = "nodefence may delete only pods that are already terminating"
	const notReady = corev1.ConditionFalse
	timed := corev1.Toleration{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(60))}
	admin := w.Cluster.Admin.CoreV1().Pods(metav1.NamespaceDefault)
	for name, k := range map[string]struct {
		owner       string
		claim       bool
		ready       corev1.ConditionStatus
		tolerations []corev1.Toleration
		want        string
	}{
		"database":      {owner: "StatefulSet.apps", ready: notReady},
		"wiki":          {owner: "ReplicaSet.apps", claim: true, ready: notReady},
		"launcher":      {owner: "VirtualMachineInstance.kubevirt.io", claim: true, ready: notReady},
		"runs-anywhere": {owner: "StatefulSet.apps", ready: notReady, tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}},
		"ready":         {owner: "StatefulSet.apps", claim: true, ready: corev1.ConditionTrue, want: denial},
		"unknown":       {owner: "StatefulSet.apps", claim: true, ready: corev1.ConditionUnknown, want: denial},
		"stateless":     {owner: "ReplicaSet.apps", ready: notReady, want: denial},
		"job":           {owner: "Job.batch", claim: true, ready: notReady, want: denial},
		"helper":        {owner: "Pod", claim: true, ready: notReady, want: denial},
		"daemon":        {owner: "DaemonSet.apps", claim: true, ready: notReady, want: denial},
		"tolerant":      {owner: "StatefulSet.apps", ready: notReady, tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}, want: denial},
		"timed":         {owner: "StatefulSet.apps", ready: notReady, tolerations: []corev1.Toleration{timed}, want: denial},
		"static":        {owner: "Node", claim: true, ready: notReady, want: denial},

		"foreign-database":  {owner: "StatefulSet.apps.kruise.io", ready: notReady},
		"foreign-job":       {owner: "Job.batch.volcano.sh", claim: true, ready: notReady},
		"foreign-pod":       {owner: "Pod.example.com", claim: true, ready: notReady},
		"foreign-node":      {owner: "Node.longhorn.io", claim: true, ready: notReady},
		"foreign-stateless": {owner: "Job.batch.volcano.sh", ready: notReady, want: denial},
		"foreign-daemon":    {owner: "DaemonSet.apps.kruise.io", claim: true, ready: notReady, want: denial},
	} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: Load{}.template(name).Spec}
		// The garbage collector leaves a pod alone if its owner's API version is not served.
		apiVersion, kind := schema.ParseGroupKind(k.owner).WithVersion("v99").ToAPIVersionAndKind()
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: apiVersion, Kind: kind, Name: name, UID: "owner", Controller: new(true)}}
		pod.Spec.SchedulerName = "nobody"
		pod.Spec.Tolerations = k.tolerations
		if k.claim {
			pod.Spec.Volumes = claimVolume(name)
		}
		pod, err := admin.Create(ctx, pod, metav1.CreateOptions{})
		if err != nil {
			return err
		}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: k.ready}}
		if _, err := admin.UpdateStatus(ctx, pod, metav1.UpdateOptions{}); err != nil {
			return err
		}
		err = client.CoreV1().Pods(pod.Namespace).Delete(ctx, name, *metav1.NewDeleteOptions(0))
		if err := checkRefusal(k.want, err); err != nil {
			return failf("delete the pod %q with nodefence's token: %v", name, err)
		}
	}
	return nil
}
