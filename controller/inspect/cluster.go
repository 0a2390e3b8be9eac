package inspect

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// Cluster is what was read from the API server.
type Cluster struct {
	Now      time.Time
	Nodes    []Node
	Cases    []*v1alpha1.FencingCase
	Machines []*v1alpha1.FencingMachine
	// Outages are the channels that do not reach people, and NoOutages says why they are not known, if so.
	Outages   []message.Outage
	NoOutages string
}

// Node is what matters here of a Node object.
type Node struct {
	Name string
	// Ready is the status of its Ready condition, or empty.
	Ready string
	// Paused says who has asked to leave it alone; empty when nobody has.
	Paused string
}

func (c Cluster) node(name string) (Node, bool) {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == name })
	if i < 0 {
		return Node{Name: name}, false
	}
	return c.Nodes[i], true
}

// machine gives what is known of a node's machine, or nothing.
func (c Cluster) machine(node string) *v1alpha1.FencingMachine {
	i := slices.IndexFunc(c.Machines, func(m *v1alpha1.FencingMachine) bool { return m.Name == node })
	if i < 0 {
		return &v1alpha1.FencingMachine{}
	}
	return c.Machines[i]
}

// fenceable is the condition that tells whether a machine could be fenced.
func fenceable(m *v1alpha1.FencingMachine) metav1.Condition {
	for _, c := range m.Status.Conditions {
		if c.Type == "Fenceable" {
			return c
		}
	}
	return metav1.Condition{Status: metav1.ConditionUnknown}
}

// open gives the cases that are not closed, those that are held first, and then the oldest.
func (c Cluster) open() []*v1alpha1.FencingCase {
	cases := slices.DeleteFunc(slices.Clone(c.Cases), closed)
	slices.SortFunc(cases, func(a, b *v1alpha1.FencingCase) int {
		return cmp.Or(-compareBool(a.Status.Hold != nil, b.Status.Hold != nil), timeOf(a.Status.OpenedAt).Compare(timeOf(b.Status.OpenedAt)), cmp.Compare(a.Name, b.Name))
	})
	return cases
}

// newest gives the open case of a node, or else the one that was closed last, or nil.
func (c Cluster) newest(node string) *v1alpha1.FencingCase {
	var newest *v1alpha1.FencingCase
	for _, fc := range c.Cases {
		if fc.Spec.NodeName != node {
			continue
		}
		if newest == nil || !closed(fc) && closed(newest) || closed(fc) == closed(newest) && timeOf(fc.Status.OpenedAt).After(timeOf(newest.Status.OpenedAt)) {
			newest = fc
		}
	}
	return newest
}

func closed(fc *v1alpha1.FencingCase) bool { return fc.Status.State == fencing.Closed.String() }

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

func timeOf(t *metav1.MicroTime) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.UTC()
}

// age is how long ago something was, as kubectl writes it.
func age(now, then time.Time) string {
	if then.IsZero() {
		return ""
	}
	return duration.HumanDuration(max(0, now.Sub(then)))
}

// between is how long it was from one moment to another; empty where one is not known.
func between(from, to *metav1.MicroTime) string {
	if from == nil || to == nil {
		return ""
	}
	return duration.HumanDuration(max(0, to.Sub(from.Time)))
}
