package inspect_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
)

// shopCluster returns a cluster of three nodes. It runs a database with a local disk, a queue with two of its three replicas
// on one node, web and mail servers, a bare pod, and a batch workload that fits on no other node.
func shopCluster() *impact.Snapshot {
	s := impact.NewSnapshot()
	for _, name := range []string{"node-1", "node-2", "node-3"} {
		s.AddNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}, Status: corev1.NodeStatus{
			Allocatable: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("8"), corev1.ResourceMemory: resource.MustParse("32Gi"), corev1.ResourcePods: resource.MustParse("110")}}})
	}
	add := func(kind, name, node, cpu, claim string) {
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name + node, Labels: map[string]string{"app": name}}, Spec: corev1.PodSpec{NodeName: node,
			Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu)}}}}}}
		if claim != "" {
			p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim}}}}
		}
		s.AddPod(p, fencing.Owner{Kind: kind, Name: "shop/" + name})
	}
	add("StatefulSet", "db", "node-3", "1", "data-db-0")
	add("StatefulSet", "queue", "node-3", "500m", "")
	add("StatefulSet", "queue", "node-3", "500m", "")
	add("StatefulSet", "queue", "node-1", "500m", "")
	add("Deployment", "web", "node-2", "500m", "")
	add("Deployment", "web", "node-3", "500m", "")
	add("Deployment", "mail", "node-3", "500m", "")
	add("Deployment", "batch", "node-3", "7750m", "")
	add("Pod", "report", "node-2", "100m", "")
	s.AddVolume(&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "local-7"}, Spec: corev1.PersistentVolumeSpec{
		ClaimRef: &corev1.ObjectReference{Namespace: "shop", Name: "data-db-0"}, NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{"node-3"}}}}}}}}})
	s.AddPDB(&policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}, Status: policyv1.PodDisruptionBudgetStatus{CurrentHealthy: 2, DesiredHealthy: 2}})
	s.SetRecovery("node-3", impact.Recovery{Seconds: 64, Basis: impact.Measured, Cases: 4})
	return s
}

// TestImpactDocuments compares the output of the impact analysis with golden files.
func TestImpactDocuments(t *testing.T) {
	s := shopCluster()
	loss, err := s.Lose("node-3")
	if err != nil {
		t.Fatal(err)
	}
	style := document.Style{Width: width}
	wantGolden(t, "impact.txt", inspect.ImpactDocument(loss).Text(style))
	wantGolden(t, "impact-other.txt", inspect.ImpactDocument(loss.In("other")).Text(style))
	body, err := json.MarshalIndent(loss, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	wantGolden(t, "impact.json", string(body)+"\n")
	both, err := s.Lose("node-2", "node-3")
	if err != nil {
		t.Fatal(err)
	}
	wantGolden(t, "impact-two.txt", inspect.ImpactDocument(both).Text(style))
	each := slices.SortedFunc(s.LoseEach(), impact.Loss.Compare)
	wantGolden(t, "impact-each.txt", inspect.EachLossDocument(each).Text(style))
}

// TestRecoveries checks that the expected downtime comes from the cluster's past cases, otherwise from the policy, and
// otherwise from the documented default. A node that nodefence would not taint has no estimate.
func TestRecoveries(t *testing.T) {
	machine := func(name, group, mode string, fenceable metav1.ConditionStatus) *v1alpha1.FencingMachine {
		m := &v1alpha1.FencingMachine{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: v1alpha1.FencingMachineStatus{Group: group, Mode: mode}}
		m.Status.Conditions = []metav1.Condition{{Type: "Fenceable", Status: fenceable}}
		return m
	}
	took := func(group string, seconds int, poweredOff bool) *v1alpha1.FencingCase {
		begin := metav1.NewMicroTime(viewtest.Now)
		end := metav1.NewMicroTime(viewtest.Now.Add(time.Duration(seconds) * time.Second))
		fc := &v1alpha1.FencingCase{Status: v1alpha1.FencingCaseStatus{Group: group, LeaseRenewedAt: &begin, Taint: &v1alpha1.Taint{EvacuatedAt: &end}}}
		if poweredOff {
			fc.Status.PowerOff = &v1alpha1.PowerOff{Attempts: 1}
		}
		return fc
	}
	begin := metav1.NewMicroTime(viewtest.Now)
	runs := metav1.NewMicroTime(viewtest.Now.Add(63 * time.Second))
	followed := took("old", 40, false) // The workloads left after 40 s, and ran again later.
	followed.Status.Workloads = []v1alpha1.WorkloadOutage{{DownSince: &begin, RunsSince: &runs}, {DownSince: &begin}}
	c := inspect.Cluster{
		Nodes: []inspect.Node{{Name: "paused", Paused: "by ada"}},
		Machines: []*v1alpha1.FencingMachine{
			machine("seen", "old", "Confirm", metav1.ConditionTrue), machine("new", "new", "Fence", metav1.ConditionUnknown), machine("watched", "old", "Observe", metav1.ConditionTrue),
			machine("deaf", "old", "Confirm", metav1.ConditionFalse), machine("paused", "old", "Confirm", metav1.ConditionTrue),
		},
		Cases: []*v1alpha1.FencingCase{took("old", 90, false), followed, took("old", 61, false), took("old", 600, true)},
	}
	got := c.Recoveries()
	if want := (impact.Recovery{Seconds: 63, Basis: impact.Measured, Cases: 3}); len(got) != 2 || got["seen"] != want {
		t.Errorf("got %+v, want two nodes and %+v for node seen", got, want)
	}
	if want := (impact.Recovery{Seconds: 70, Basis: impact.Documented}); got["new"] != want {
		t.Errorf("got %+v, want %+v", got["new"], want)
	}
	c.Machines[1].Status.ProofWindowSeconds = 120
	if got, want := c.Recoveries()["new"], (impact.Recovery{Seconds: 155, Basis: impact.Documented}); got != want {
		t.Errorf("with the long proof window: got %+v, want %+v", got, want)
	}
	// A case without a taint has no measurement, but its journal contains the policy.
	for _, fc := range viewtest.Cluster(t).Cases {
		if len(fc.Status.ZippedJournal) > 0 {
			fc.Status.Taint = nil
			fc.Status.Group = "new"
			c.Cases = append(c.Cases, fc)
			break
		}
	}
	if got := c.Recoveries()["new"]; got.Basis != impact.Policy || got.Seconds < 15 || got.Seconds > 200 {
		t.Errorf("got %+v, want an estimate from the policy", got)
	}
}

// TestUnjudgedIsNotPromised checks that neither document presents an uncertain move as certain.
func TestUnjudgedIsNotPromised(t *testing.T) {
	loss := impact.Loss{Nodes: []string{"node-1"}, Pods: 1, Workloads: []impact.Workload{{
		Kind: "Deployment", Outcome: impact.Moves, Pods: 2, Lost: 1, Unjudged: 1, Down: &impact.Recovery{Seconds: 70, Basis: impact.Policy},
	}}}
	style := document.Style{Width: 200}
	if text := inspect.ImpactDocument(loss).Text(style); !strings.Contains(text, "about 70s at best") {
		t.Errorf("want the downtime qualified with \"at best\", got:\n%s", text)
	}
	if text := inspect.EachLossDocument([]impact.Loss{loss}).Text(style); !strings.Contains(text, "Cannot judge") || strings.Contains(text, "Not listed") {
		t.Errorf("want the workload listed under \"Cannot judge\", got:\n%s", text)
	}
}
