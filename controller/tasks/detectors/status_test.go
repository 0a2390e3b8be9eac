package detectors

import (
	"testing"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"

	"github.com/nodefence/nodefence/fencing"
)

// The last reconcile saw a NotReady node. The detector has since deleted its resource.
func TestFinalizerFollowsTheCurrentNode(t *testing.T) {
	for name, c := range map[string]struct {
		taintOf string
		ready   corev1.ConditionStatus
		kept    bool
	}{
		"tainted, and now Ready":      {"case", corev1.ConditionTrue, true},
		"tainted, and still NotReady": {"case", corev1.ConditionUnknown, false},
		"not tainted":                 {"", corev1.ConditionTrue, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := remediation{&unstructured.Unstructured{}}
			r.SetName("node-1")
			r.SetFinalizers([]string{finalizer})
			r.SetDeletionTimestamp(new(metav1.Now()))
			seen := fencing.Observation{Node: fencing.NodeFacts{Exists: true, Ready: fencing.ReadyUnknown}}
			seen.Node.Taint.Case = c.taintOf
			node := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: c.ready}}}}
			client := fake.NewSimpleDynamicClient(runtime.NewScheme())
			b := &Tracker{
				Dynamic: client, RetryLog: zap.NewNop(), Node: func(string) (*corev1.Node, bool) { return node, true },
				outcomes: map[string]Outcome{"node-1": Of(fencing.DefaultPolicy(), fencing.Case{}, seen)},
			}
			b.updateOne(t.Context(), r, false)
			if kept := len(client.Actions()) == 0; kept != c.kept {
				t.Errorf("the finalizer was kept: %t, want %t", kept, c.kept)
			}
		})
	}
}
