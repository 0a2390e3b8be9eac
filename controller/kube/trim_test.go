package kube

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestCachedNodeKeepsProblemsAndAnnotations(t *testing.T) {
	since := metav1.Unix(1000, 0)
	notify := func(kind corev1.NodeConditionType, status corev1.ConditionStatus) corev1.NodeCondition {
		return corev1.NodeCondition{Type: kind, Status: status, LastTransitionTime: since, LastHeartbeatTime: metav1.Unix(2000, 0), Reason: "Why", Message: "at length"}
	}
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"nodefence.io/any": "kept"}}}
	n.Status.Conditions = []corev1.NodeCondition{
		notify(corev1.NodeMemoryPressure, "False"), notify(corev1.NodeDiskPressure, "True"), notify(corev1.NodePIDPressure, "Unknown"),
		notify(corev1.NodeNetworkUnavailable, "False"), notify("KernelDeadlock", "False"), notify(corev1.NodeReady, "True"),
	}
	want := []corev1.NodeCondition{
		{Type: corev1.NodeDiskPressure, Status: "True", LastTransitionTime: since},
		{Type: corev1.NodePIDPressure, Status: "Unknown", LastTransitionTime: since},
		{Type: "KernelDeadlock", Status: "False", LastTransitionTime: since},
		notify(corev1.NodeReady, "True"),
	}
	o, err := trimNode(n)
	if err != nil {
		t.Fatal(err)
	}
	cached := o.(*corev1.Node)
	if diff := cmp.Diff(want, cached.Status.Conditions); diff != "" {
		t.Errorf("conditions (-want +got):\n%s", diff)
	}
	if cached.Annotations["nodefence.io/any"] != "kept" {
		t.Errorf("got annotations %v, want nodefence.io/any kept", cached.Annotations)
	}
}
