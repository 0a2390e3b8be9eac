package impact

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/fencing"
)

// testCluster is a cluster of nodes a, b, c, … with 4 cores and 8 GiB each; a and b are in zone 1, the others in zone 2.
type testCluster struct {
	nodes   []*corev1.Node
	pods    []*corev1.Pod
	volumes []*corev1.PersistentVolume
	budgets []*policyv1.PodDisruptionBudget
}

func newTestCluster(nodes int) *testCluster {
	w := &testCluster{}
	for i := range nodes {
		name := string(rune('a' + i))
		zone := "1"
		if i > 1 {
			zone = "2"
		}
		w.nodes = append(w.nodes, &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name, corev1.LabelTopologyZone: zone}},
			Status: corev1.NodeStatus{Allocatable: corev1.ResourceList{
				corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("8Gi"), corev1.ResourcePods: resource.MustParse("110"),
			}},
		})
	}
	return w
}

// run adds a workload with one pod for each letter in nodes. The pods have the label app=name.
func (tc *testCluster) run(kind, name, nodes string, change ...func(*corev1.Pod)) {
	for i, at := range strings.Split(nodes, "") {
		p := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("%s-%d", name, i), Labels: map[string]string{"app": name}},
			Spec:       corev1.PodSpec{NodeName: at, Containers: []corev1.Container{{Name: "c"}}},
			Status:     corev1.PodStatus{Phase: corev1.PodRunning},
		}
		if kind != "Pod" {
			p.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: name, Controller: ptr.To(true)}}
		}
		for _, c := range change {
			c(p)
		}
		tc.pods = append(tc.pods, p)
	}
}

func (tc *testCluster) snapshot() *Snapshot {
	s := NewSnapshot()
	for _, p := range tc.pods { // before the nodes: the order does not matter
		owner := fencing.Owner{Kind: "Pod", Name: p.Namespace + "/" + p.Name}
		if o := metav1.GetControllerOf(p); o != nil {
			owner = fencing.Owner{Kind: o.Kind, Name: p.Namespace + "/" + o.Name}
		}
		s.AddPod(p, owner)
	}
	for _, n := range tc.nodes {
		s.AddNode(n)
	}
	for _, v := range tc.volumes {
		s.AddVolume(v)
	}
	for _, b := range tc.budgets {
		s.AddPDB(b)
	}
	return s
}

// outcomeOf returns a workload's outcome and causes on one line, with "?" after an estimated cause. It returns "" if the
// workload is unaffected.
func outcomeOf(t *testing.T, w *testCluster, name string, lost ...string) string {
	t.Helper()
	loss, err := w.snapshot().Lose(lost...)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(loss.Workloads, func(w Workload) bool { return w.Name == name })
	if i < 0 {
		return ""
	}
	line := string(loss.Workloads[i].Outcome)
	for _, r := range loss.Workloads[i].Reasons {
		if strings.Contains(r.Message, "%!") || strings.HasSuffix(r.Message, " ") || r.Remedy == "" || r.Pods == 0 {
			t.Errorf("%s: got %+v, want a well-formed message, a remedy and a pod count", r.Cause, r)
		}
		line += " " + string(r.Cause)
		if r.Estimated {
			line += "?"
		}
	}
	return line
}

func requestsCPU(cpu string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu)}
	}
}

func priorityOf(n int32) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.Priority = &n }
}

func claims(name string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}}}}
	}
}

// disk adds a volume that only nodes with the label key=value can access.
func (tc *testCluster) disk(claim, key, value string) {
	tc.volumes = append(tc.volumes, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: "pv-" + claim},
		Spec: corev1.PersistentVolumeSpec{
			ClaimRef: &corev1.ObjectReference{Namespace: "default", Name: claim},
			NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
				MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{value}}},
			}}}},
		},
	})
}

func antiAffinityTo(app, by string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: termFor(app, by)}}
	}
}

func affinityTo(app, by string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: termFor(app, by)}}
	}
}

func termFor(app, by string) []corev1.PodAffinityTerm {
	return []corev1.PodAffinityTerm{{LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}, TopologyKey: by}}
}

func spreadBy(by string, change ...func(*corev1.TopologySpreadConstraint)) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		c := corev1.TopologySpreadConstraint{MaxSkew: 1, TopologyKey: by, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: &metav1.LabelSelector{MatchLabels: p.Labels}}
		for _, f := range change {
			f(&c)
		}
		p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{c}
	}
}

func hostPortOf(port int32) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: port, Protocol: corev1.ProtocolTCP}}
	}
}

func TestReasons(t *testing.T) {
	host := corev1.LabelHostname
	zone := corev1.LabelTopologyZone
	tainted := func(w *testCluster, nodes string) {
		for _, n := range w.nodes {
			if strings.Contains(nodes, n.Name) {
				n.Spec.Taints = []corev1.Taint{{Key: "for", Value: "others", Effect: corev1.TaintEffectNoSchedule}}
			}
		}
	}
	for name, c := range map[string]struct {
		nodes int
		lost  string
		build func(*testCluster)
		want  string
	}{
		"one pod of two moves": {3, "a", func(w *testCluster) { w.run("Deployment", "x", "ab") }, "Moves"},
		"the only pod moves":   {3, "a", func(w *testCluster) { w.run("Deployment", "x", "a") }, "Interrupted AllTogether"},
		"unaffected":           {3, "c", func(w *testCluster) { w.run("Deployment", "x", "ab") }, ""},

		"a local disk": {3, "a", func(w *testCluster) { w.run("StatefulSet", "x", "a", claims("d")); w.disk("d", host, "a") }, "Gone LocalDisk"},
		"a local disk, and a replica elsewhere": {3, "a", func(w *testCluster) {
			w.run("StatefulSet", "x", "a", claims("d"))
			w.run("StatefulSet", "x", "b", claims("e"))
			w.disk("d", host, "a")
			w.disk("e", host, "b")
		}, "Fewer LocalDisk"},
		"a volume that another node of the zone reaches": {3, "a", func(w *testCluster) { w.run("StatefulSet", "x", "a", claims("d")); w.disk("d", zone, "1") }, "Interrupted AllTogether"},
		"a volume in the lost zone":                      {3, "ab", func(w *testCluster) { w.run("StatefulSet", "x", "a", claims("d")); w.disk("d", zone, "1") }, "Gone VolumeZone"},
		"a claim without a volume":                       {3, "a", func(w *testCluster) { w.run("StatefulSet", "x", "a", claims("d")) }, "Interrupted AllTogether"},
		"a volume with a zone label": {3, "ab", func(w *testCluster) {
			w.run("StatefulSet", "x", "a", claims("d"))
			w.disk("d", zone, "1")
			w.volumes[0].Spec.NodeAffinity = nil
			w.volumes[0].Labels = map[string]string{zone: "1"}
		}, "Gone VolumeZone"},
		"a volume in two zones": {3, "ab", func(w *testCluster) {
			w.run("StatefulSet", "x", "a", claims("d"))
			w.disk("d", zone, "1")
			w.volumes[0].Spec.NodeAffinity = nil
			w.volumes[0].Labels = map[string]string{zone: "1__2"}
		}, "Interrupted AllTogether"},

		"no room": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a", requestsCPU("2"))
			w.run("Deployment", "y", "b", requestsCPU("3"))
		}, "Gone Room"},
		"room": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a", requestsCPU("2"))
			w.run("Deployment", "y", "b", requestsCPU("2"))
		}, "Interrupted AllTogether"},
		"room for one of two": {2, "a", func(w *testCluster) {
			w.run("Deployment", "a", "a", requestsCPU("3"))
			w.run("Deployment", "x", "a", requestsCPU("3"))
		}, "Gone Room?"},
		"higher priority": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a", requestsCPU("2"), priorityOf(10))
			w.run("Deployment", "y", "b", requestsCPU("3"))
		}, "Interrupted AllTogether"},
		"lower priority": {2, "a", func(w *testCluster) {
			w.run("Deployment", "y", "a", requestsCPU("2"), priorityOf(10))
			w.run("Deployment", "x", "bb", requestsCPU("1500m"))
		}, "Fewer Displaced? Room?"},
		"preempted, with room elsewhere": {3, "a", func(w *testCluster) {
			w.run("Deployment", "y", "a", requestsCPU("4"), priorityOf(10))
			w.run("Deployment", "x", "b", requestsCPU("1"))
			w.run("Deployment", "z", "c", requestsCPU("2"), priorityOf(5))
		}, "Interrupted Displaced?"},
		"pod limit reached": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a")
			w.run("Deployment", "y", "b")
			w.nodes[1].Status.Allocatable[corev1.ResourcePods] = resource.MustParse("1")
		}, "Gone Room"},

		"a node selector": {3, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a", func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{host: "a"} })
		}, "Gone NodeAffinity"},
		"taints":    {3, "a", func(w *testCluster) { w.run("Deployment", "x", "a"); tainted(w, "bc") }, "Gone Taints"},
		"one taint": {3, "a", func(w *testCluster) { w.run("Deployment", "x", "a"); tainted(w, "b") }, "Interrupted AllTogether"},
		"cordoned":  {2, "a", func(w *testCluster) { w.run("Deployment", "x", "a"); w.nodes[1].Spec.Unschedulable = true }, "Gone Taints"},
		"a port":    {2, "a", func(w *testCluster) { w.run("Deployment", "x", "ab", hostPortOf(80)) }, "Fewer HostPort"},
		"two ports": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a", hostPortOf(80))
			w.run("Deployment", "y", "b", hostPortOf(81))
		}, "Interrupted AllTogether"},

		"self anti-affinity":             {3, "a", func(w *testCluster) { w.run("Deployment", "x", "abc", antiAffinityTo("x", host)) }, "Fewer PodAntiAffinity"},
		"self anti-affinity, spare node": {4, "a", func(w *testCluster) { w.run("Deployment", "x", "abc", antiAffinityTo("x", host)) }, "Moves"},
		"another pod's anti-affinity": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a")
			w.run("Deployment", "y", "b", antiAffinityTo("x", host))
		}, "Gone PodAntiAffinity"},
		"zone anti-affinity, node lost": {4, "a", func(w *testCluster) { w.run("Deployment", "x", "ac", antiAffinityTo("x", zone)) }, "Moves"},
		"zone anti-affinity, zone lost": {4, "ab", func(w *testCluster) { w.run("Deployment", "x", "ac", antiAffinityTo("x", zone)) }, "Fewer PodAntiAffinity"},

		"affinity to a pod that stays": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a", affinityTo("y", zone))
			w.run("Deployment", "y", "b")
		}, "Interrupted AllTogether"},
		"affinity to a pod that moves": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a", affinityTo("y", host))
			w.run("Deployment", "y", "a")
		}, "Interrupted AllTogether"},
		"affinity to a pod that is gone": {2, "a", func(w *testCluster) {
			w.run("Deployment", "x", "a", affinityTo("y", host))
			w.run("StatefulSet", "y", "a", claims("d"))
			w.disk("d", host, "a")
		}, "Gone PodAffinity"},
		"self affinity, first pod": {2, "a", func(w *testCluster) { w.run("Deployment", "x", "aa", affinityTo("x", host)) }, "Interrupted AllTogether"},

		"spread, the lost node counts": {3, "a", func(w *testCluster) { w.run("Deployment", "x", "abc", spreadBy(host)) }, "Fewer TopologySpread"},
		"spread that honours taints": {3, "a", func(w *testCluster) {
			w.run("Deployment", "x", "abc", spreadBy(host, func(c *corev1.TopologySpreadConstraint) { c.NodeTaintsPolicy = ptr.To(corev1.NodeInclusionPolicyHonor) }))
		}, "Moves"},
		"spread by zone": {4, "a", func(w *testCluster) { w.run("Deployment", "x", "abcd", spreadBy(zone)) }, "Moves"},
		"spread with too few domains": {3, "a", func(w *testCluster) {
			w.run("Deployment", "x", "abc", spreadBy(host, func(c *corev1.TopologySpreadConstraint) {
				c.NodeTaintsPolicy = ptr.To(corev1.NodeInclusionPolicyHonor)
				c.MinDomains = ptr.To(int32(3))
			}))
		}, "Fewer TopologySpread"},

		"a bare pod":  {2, "a", func(w *testCluster) { w.run("Pod", "x-0", "a", func(p *corev1.Pod) { p.Name = "x" }) }, "Gone BarePod"},
		"a DaemonSet": {2, "a", func(w *testCluster) { w.run("DaemonSet", "x", "ab") }, ""},
		"tolerates taint": {2, "a", func(w *testCluster) {
			w.run("StatefulSet", "x", "a", func(p *corev1.Pod) { p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}} })
		}, "Gone StaysOnNode"},
		"the majority": {3, "a", func(w *testCluster) { w.run("StatefulSet", "x", "aab") }, "Moves Majority?"},
		"a minority":   {3, "a", func(w *testCluster) { w.run("StatefulSet", "x", "abc") }, "Moves"},
		"a budget": {3, "a", func(w *testCluster) {
			w.run("Deployment", "x", "abc")
			w.budgets = append(w.budgets, &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "all"},
				Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}}, Status: policyv1.PodDisruptionBudgetStatus{CurrentHealthy: 3, DesiredHealthy: 3}})
		}, "Moves Budget"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(c.nodes)
			c.build(w)
			if got := outcomeOf(t, w, "x", strings.Split(c.lost, "")...); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
