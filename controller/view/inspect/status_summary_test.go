package inspect_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// failedNodes runs one scenario on several nodes.
func failedNodes(t *testing.T, script string, nodes ...string) (all []*v1alpha1.FencingCase) {
	t.Helper()
	for _, node := range nodes {
		all = append(all, viewtest.Play(t, node, script))
	}
	return all
}

func addPod(fc *v1alpha1.FencingCase, kind, name, pod string, elsewhere int32) *v1alpha1.WorkloadOutage {
	fc.Status.Workloads = append(fc.Status.Workloads, v1alpha1.WorkloadOutage{
		Kind: kind, Namespace: "shop", Name: name, Pods: v1alpha1.Names{Total: 1, Names: []string{pod}}, RanElsewhere: elsewhere, DownSince: fc.Status.OpenedAt,
	})
	return &fc.Status.Workloads[len(fc.Status.Workloads)-1]
}

// Each machine must be checked before its node is named in a command, so no remedy for several nodes may name one.
func TestEachCauseHasOneRemedyThatNamesNoNode(t *testing.T) {
	nodes := []string{"alpha", "beta.example.com", "x"}
	template := viewtest.Play(t, "alpha", "kubelet stops\nrun 3m")
	for _, why := range fencing.Reasons() {
		var cases []*v1alpha1.FencingCase
		for _, node := range nodes {
			fc := template.DeepCopy()
			fc.Name, fc.Spec.NodeName = node, node
			fc.Status.Hold = &v1alpha1.Hold{Reason: string(why), Remedy: why.Remedy(node)}
			cases = append(cases, fc)
		}
		if inspect.AttentionOf(cases[0]) == "" {
			continue
		}
		groups := inspect.Summarize(cases, viewtest.Now).Groups
		r := groups[0].Remedy
		text := r.Before + " " + r.Command + " " + r.After
		if len(groups) != 1 || r.Before == "" || strings.Contains(text, "alpha") || strings.Contains(text, "more specific") {
			t.Errorf("%s: got %d groups with the remedy %q, want one whose remedy names no node", why, len(groups), text)
		}
		status := inspect.Cluster{Now: viewtest.Now, Cases: cases}.Status().Document(viewtest.Now).Text(document.Style{Width: 2000})
		if !strings.Contains(status, "Next step: "+r.Before+"\n"+r.Command) {
			t.Errorf("%s: status lacks the remedy %q:\n%s", why, text, status)
		}
		if got := (cmdline.Cluster{Context: "prod"}).AddFlags(r.Command); r.Command != "" && got != r.Command+" --context prod" {
			t.Errorf("%s: got %q for another context, want the flag at the end", why, got)
		}
	}
}

func TestCasesWithDifferentAdviceShareTheGeneralRemedy(t *testing.T) {
	const storm = "cluster nodes=10 not-ready=7\nkubelet stops\nrun 2m"
	cases := failedNodes(t, storm, "node-1", "node-2")
	if r := inspect.Summarize(cases, viewtest.Now).Groups[0].Remedy; r.Command != "" {
		t.Errorf("got %q for machines that are on, want no command", r.Command)
	}
	cases[1].Status.Hold.Remedy = fencing.ReasonStorm.Remedy("node-2")
	s := inspect.Summarize(cases, viewtest.Now)
	if r := s.Groups[0].Remedy; len(s.Groups) != 1 || !strings.Contains(r.Before, "Only for machines that you have verified") || !strings.Contains(r.Command, "confirm-off -l") {
		t.Errorf("got %+v, want one group with confirm-off and its condition", s.Groups)
	}
}

func TestManyRestingCasesHideNothingUrgent(t *testing.T) {
	var names []string
	for i := range 25 {
		names = append(names, fmt.Sprint("node-", i))
	}
	cases := failedNodes(t, "machine loses-power\nrun 2m", names...)
	last := cases[24]
	addPod(last, "Deployment", "pinned", "pinned-x", 0).WaitsFor = "a node: 0/48 nodes are available"
	spare := addPod(cases[0], "Deployment", "spread", "spread-x", 2)
	spare.WaitsFor, spare.Redundant = "a node: anti-affinity", true
	spare.Running = 2
	s := inspect.Summarize(cases, last.Status.Taint.EvacuatedAt.Time)
	want := inspect.Counts{NeedAttention: 1, CanWait: 24, WorkloadsDown: 1, WorkloadsDegraded: 1}
	if got := s.Counts(); got != want || s.Headline() != "1 workload has not restarted" || s.Groups[0].Subject() != "node-24" {
		t.Errorf("got %+v under %q, want %+v, with node-24 first", got, s.Headline(), want)
	}
}

func TestNoAdviceToUnblockAWorkloadThatMayRunTwice(t *testing.T) {
	cases := failedNodes(t, "machine loses-power\nrun 20s", "node-1")
	w, opened := addPod(cases[0], "Deployment", "db", "db-x", 0), cases[0].Status.OpenedAt
	w.ReleasedAt, w.TwiceSince, w.WaitsFor = opened, opened, "its volume, which is locked"
	if g := inspect.Summarize(cases, viewtest.Now).Groups[0]; g.Stranded || g.Stage != inspect.ProvingOff {
		t.Errorf("got the remedy %q in stage %d, want none while the proof runs", g.Remedy.Before, g.Stage)
	}
}

func TestWorkloadsAreCountedOnceAndWorstFirst(t *testing.T) {
	cases := failedNodes(t, viewtest.Stories["node-3"], "node-1", "node-2")
	for i, fc := range cases {
		addPod(fc, "Deployment", "api", fmt.Sprint("api-", i), 4).Running = 3
		addPod(fc, "Deployment", "web", fmt.Sprint("web-", i), 1)
		addPod(fc, "StatefulSet", "kafka", fmt.Sprint("kafka-", i), 0)
	}
	cases[0].Status.WorkloadsTotal = 100
	s := inspect.Summarize(cases, viewtest.Now)
	var got []string
	for _, o := range s.Groups[0].Workloads {
		got = append(got, o.Name+" "+o.Effect())
	}
	want := []string{"kafka lost pods kafka-0, kafka-1", "web down", "api degraded (lost 2 of 5 pods)"}
	if impact := s.Impact(viewtest.Now); !slices.Equal(got, want) || !strings.HasPrefix(impact, "At least 1 workload is down, 1 StatefulSet has lost pods and 1 workload is degraded") {
		t.Errorf("got %q and %q, want %q and a lower bound of one each", got, impact, want)
	}
}

func TestStageOfAFailover(t *testing.T) {
	for script, want := range map[string]inspect.Stage{
		"machine loses-power\nrun 20s":                              inspect.ProvingOff,
		"machine loses-power\nrun until=Tainted":                    inspect.Evacuating,
		"policy mode=Fence\nkubelet stops\nrun until=PoweringOff":   inspect.PoweringOff,
		"kubelet stops\nrun 55s":                                    inspect.NoFailover,
		"policy mode=Observe\nmachine loses-power\nrun 20s":         inspect.NoFailover,
		"machine loses-power\nrun 3m\nmachine on boot=20s\nrun 40s": inspect.NoFailover,
	} {
		g := inspect.Summarize(failedNodes(t, script, "node-1"), viewtest.Now).Groups[0]
		if g.Stage != want || g.Urgency != inspect.InProgress {
			t.Errorf("%q: got stage %d with urgency %d, want stage %d in progress", script, g.Stage, g.Urgency, want)
		}
	}
}

func TestStatusStatesObserveMode(t *testing.T) {
	c := viewtest.Cluster(t)
	for _, observing := range []bool{false, true} {
		if observing {
			c.Machines[0].Status.Group, c.Machines[0].Status.Mode = "new", "Observe"
		}
		got := c.Status().Document(c.Now).Text(document.Style{Width: 300})
		if strings.Contains(got, "Modes: Confirm (workers), Observe (new). "+inspect.ObserveNotice) != observing {
			t.Errorf("want the notice: %t, got:\n%s", observing, got)
		}
	}
}
