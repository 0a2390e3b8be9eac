package inspect

import (
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

// This file finds out whether a list of outages is incomplete. That only adds a warning. No count of pods depends on it.

// listedPods counts, for each node, the pods that outages account for and that have not left it.
type listedPods map[string]int

func (l listedPods) add(o *Outage, now time.Time) {
	// An outage that is over says nothing about pods that have run on the node since.
	replacedElsewhere := o.ongoingFailure && !slices.Contains(o.RunsOn, o.Node)
	if o.record.ReleasedAt.IsZero() && (o.downAt(now) || replacedElsewhere) {
		l[o.Node] += o.PodsTotal
	}
}

// omits reports whether a failed node has more pods than are listed. If pods is nil, any failed node may have some, unless its open
// case has a list.
func (l listedPods) omits(nodes []Node, pods *kube.PodCount, cases []*v1alpha1.FencingCase) bool {
	if pods != nil {
		for node, stranded := range pods.Stranded {
			if stranded > l[node] {
				return true
			}
		}
		return false
	}
	hasCase := map[string]bool{}
	for _, fc := range cases {
		hasCase[fc.Spec.NodeName] = hasCase[fc.Spec.NodeName] || !closed(fc)
	}
	failedWithoutCase := func(n Node) bool { return (n.Down() || n.Late) && !hasCase[n.Name] }
	return slices.ContainsFunc(cases, WorkloadsUnlisted) || slices.ContainsFunc(nodes, failedWithoutCase)
}

// truncated reports whether an open case has more workloads than it lists. They may be down even if their pods have left the node.
func truncated(fc *v1alpha1.FencingCase) bool {
	return !closed(fc) && int(fc.Status.WorkloadsTotal) > len(fc.Status.Workloads) && fc.Status.ReadySince == nil
}

func namesNamespace(fc *v1alpha1.FencingCase, namespace string) bool {
	return slices.Contains(strings.Split(fc.Status.Namespaces, ","), namespace)
}
