package simulation

import (
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// detectorOnlyConfig waits an hour before a power-off, so that only a detector's request causes one during a test.
var detectorOnlyConfig = fenceConfig + "  powerOff: {startWithin: 0s, after: 1h}\n"

var clusterMachines = schema.GroupVersionResource{Group: "cluster.x-k8s.io", Version: "v1beta2", Resource: "machines"}

// requestRemediation takes the node's Lease and creates a resource from the template, as medik8s/node-healthcheck-operator
// dd444329 does for an unhealthy node (internal/controller/resources/manager.go).
func (w *world) requestRemediation(node, detector string) {
	now := metav1.NewMicroTime(time.Now())
	holder, seconds := "NodeHealthCheck-"+detector, int32(660)
	w.create(leasesResource, &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: "node-" + node, Namespace: medik8sNamespace},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: &holder, LeaseDurationSeconds: &seconds, RenewTime: &now, AcquireTime: &now},
	})
	w.run(2 * time.Second) // The controller may see the Lease before the request.
	w.create(v1alpha1.FencingRemediations, remediationOf(node, node, map[string]any{
		"apiVersion": "remediation.medik8s.io/v1alpha1", "kind": "NodeHealthCheck", "name": detector, "uid": "uid-of-" + detector, "controller": false}))
}

// remediationOf returns a FencingRemediation for a node.
func remediationOf(name, node string, owners ...any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "nodefence.io/v1alpha1", "kind": "FencingRemediation",
		"metadata": map[string]any{
			"name": name, "namespace": electionNamespace, "ownerReferences": owners,
			"labels":      map[string]any{"app.kubernetes.io/part-of": "node-healthcheck-controller"},
			"annotations": map[string]any{"remediation.medik8s.io/node-name": node, "remediation.medik8s.io/template-name": "nodefence"},
		},
		"spec": map[string]any{},
	}}
}

// timeOutRemediation marks a FencingRemediation as timed out, as Node Health Check does.
func (w *world) timeOutRemediation(name string) {
	o, err := w.api.get(v1alpha1.FencingRemediations, electionNamespace, name)
	if err != nil {
		w.t.Fatal(err)
	}
	u := o.(*unstructured.Unstructured).DeepCopy()
	annotations := u.GetAnnotations()
	annotations["remediation.medik8s.io/nhc-timed-out"] = time.Now().Format(time.RFC3339)
	u.SetAnnotations(annotations)
	w.update(v1alpha1.FencingRemediations, u)
}

// remediationCondition returns the status and reason of a FencingRemediation's condition, such as "True WorkloadsGone".
func (w *world) remediationCondition(name, kind string) string {
	o, err := w.api.get(v1alpha1.FencingRemediations, electionNamespace, name)
	if err != nil {
		return "gone"
	}
	conditions, _, _ := unstructured.NestedSlice(o.(*unstructured.Unstructured).Object, "status", "conditions")
	for _, c := range conditions {
		if c := c.(map[string]any); c["type"] == kind {
			return c["status"].(string) + " " + c["reason"].(string)
		}
	}
	return "nothing"
}

func (w *world) awaitCondition(d time.Duration, name, kind, what string) {
	w.t.Helper()
	if !w.until(d, func() bool { return strings.HasPrefix(w.remediationCondition(name, kind), what) }) {
		w.t.Fatalf("%s of %s is %q after %s, want %q\n%s", kind, name, w.remediationCondition(name, kind), d, what, w.describe())
	}
}

// expectNeverClaimed checks that the detector's own Lease never counted as a claim.
func (w *world) expectNeverClaimed(node string) {
	w.t.Helper()
	for _, e := range w.newestCase(node).Status.Timeline {
		if e.Reason == string(fencing.ReasonClaimed) {
			w.t.Errorf("got a hold for the detector's own Lease, want none: %s", e.Message)
		}
	}
}

// expectPowerOffAfterAMinute expects the hung node-1 to be powered off after a minute of NotReady, and not before.
func (w *world) expectPowerOffAfterAMinute() {
	w.t.Helper()
	w.await(2*time.Minute, "NotReady", func() bool { return ready(w.node("node-1")) == corev1.ConditionUnknown })
	off := func() bool { return w.machine("node-1").state() == fencing.Off }
	if w.until(55*time.Second, off) {
		w.t.Fatalf("got a power-off within a minute of NotReady, want it later\n%s", w.describe())
	}
	w.await(30*time.Second, "powered off", off)
}
