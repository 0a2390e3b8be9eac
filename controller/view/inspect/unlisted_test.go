package inspect_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
)

// TestUnlistedComparesPodsWithTheCase has a node that is NotReady, and a case that lists one pod of shop.
func TestUnlistedComparesPodsWithTheCase(t *testing.T) {
	const unknown = -1
	type status = v1alpha1.FencingCaseStatus
	ranOn := func(node string) func(*status) {
		return func(s *status) { s.Workloads[0].RunsSince, s.Workloads[0].RunsOn = after(90), new(names(node)) }
	}
	for name, tt := range map[string]struct {
		pods   int
		change func(*status)
		want   bool
	}{
		"the listed pod":                       {1, func(*status) {}, false},
		"a further pod":                        {2, func(*status) {}, true},
		"unknown pods":                         {unknown, func(*status) {}, false},
		"an old pod whose replacement runs":    {1, ranOn("node-2"), false},
		"a pod that ran on the node again":     {1, ranOn("node-1"), true},
		"a pod after the listed one has left":  {1, func(s *status) { s.Workloads[0].ReleasedAt = after(60) }, true},
		"no pods, but a truncated list":        {0, func(s *status) { s.WorkloadsTotal = 600 }, true},
		"no pods, but a list that is unusable": {0, func(s *status) { s.Workloads, s.Namespaces = nil, "bank,shop" }, true},
		"no pods and no list":                  {0, func(s *status) { s.Workloads, s.Disruption = nil, nil }, false},
		"unknown pods and no list":             {unknown, func(s *status) { s.Workloads, s.Disruption = nil, nil }, true},
	} {
		fc := withWorkload(viewtest.Play(t, "node-1", "kubelet stops\nrun 55s"))
		fc.Status.Disruption = &v1alpha1.Disruption{RecordedAt: after(50)}
		tt.change(&fc.Status)
		node := inspect.Node{Name: "node-1", Ready: "Unknown"}
		var pods *kube.PodCount
		if tt.pods != unknown {
			pods = &kube.PodCount{Total: tt.pods, OnFailedNodes: tt.pods, Stranded: map[string]int{node.Name: tt.pods}}
		}
		o := inspect.NamespaceOutages("shop", viewtest.Now, []inspect.Node{node}, pods, []*v1alpha1.FencingCase{fc}, nil)
		if o.Unlisted != tt.want || tt.want != strings.Contains(o.PodsNotice().Before, "not listed yet") {
			t.Errorf("%s: got Unlisted %t and the heading %q, want %t", name, o.Unlisted, o.Heading(), tt.want)
		}
	}
}

// A card's command must work for each of its nodes, so cases whose commands differ get their own cards.
func TestGroupsShareOneCommand(t *testing.T) {
	const unreachable = "bmc fails=Unreachable\nmachine loses-power\nrun 3m"
	forced := viewtest.Play(t, "node-4", unreachable)
	forced.Status.Hold.Command = "nodefence confirm-off node-4 --force --reason WHY"
	forced.Status.Hold.Remedy = "Only if it is off, run: " + forced.Status.Hold.Command
	cases := []*v1alpha1.FencingCase{
		viewtest.Play(t, "node-1", unreachable), viewtest.Play(t, "confirm-off", unreachable), viewtest.Play(t, "node-3", "policy mode=Observe\n"+unreachable), forced,
	}
	got := map[string]int{}
	for _, g := range inspect.Summarize(cases, viewtest.Now).Groups {
		got[g.Remedy.Command] = len(g.Cases)
	}
	if want := map[string]int{"nodefence confirm-off NODE... --reason WHY": 2, "": 1, forced.Status.Hold.Command: 1}; !maps.Equal(got, want) {
		t.Errorf("got the commands and their numbers of nodes %v, want %v", got, want)
	}
}

// The CRD limits the length of a case's namespaces, and a longer value would block each write of the case.
func TestCaseWithTooManyNamespacesIsStillFound(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "kubelet stops\nrun 55s")
	for i := range fencing.MaxOutages {
		fc.Status.Workloads = append(fc.Status.Workloads, v1alpha1.WorkloadOutage{Kind: "Deployment", Namespace: fmt.Sprint("department-", i), Name: "web", Pods: names("web-1")})
	}
	fc.Status.Namespaces = v1alpha1.NamespacesOf(fc.Status.Workloads)
	o := inspect.NamespaceOutages("department-99", viewtest.Now, nil, nil, []*v1alpha1.FencingCase{fc}, nil)
	if len(fc.Status.Namespaces) > 4096 || len(o.Down) != 1 {
		t.Errorf("got %d bytes of namespaces and %d outages, want at most 4096 and 1", len(fc.Status.Namespaces), len(o.Down))
	}
}

// The pods that a case lists do not account for those of another failed node.
func TestUnlistedComparesEachNode(t *testing.T) {
	fc := withWorkload(viewtest.Play(t, "node-1", "kubelet stops\nrun 55s"))
	cases := []*v1alpha1.FencingCase{fc}
	for node, want := range map[string]bool{"node-1": false, "node-2": true} {
		pods := &kube.PodCount{Total: 1, OnFailedNodes: 1, Stranded: map[string]int{node: 1}}
		inNamespace := inspect.NamespaceOutages("shop", viewtest.Now, nil, pods, cases, nil).Unlisted
		if inCluster := inspect.Summarize(cases, viewtest.Now).WithPods(nil, pods).Unlisted; inNamespace != want || inCluster != want {
			t.Errorf("a pod on %s: got Unlisted %t for the namespace and %t for the cluster, want %t", node, inNamespace, inCluster, want)
		}
	}
}
