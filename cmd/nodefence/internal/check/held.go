package check

import (
	"maps"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
)

// maintenanceFor is how long routine work may hold a node's failover before that fails the check.
const maintenanceFor = time.Hour

// hold returns what would hold the failover of a node that the check covers, or "".
func (n nodeState) hold() fencing.Reason {
	if n.group == nil || n.exempt() || !n.inService() {
		return ""
	}
	return memory.Hold(&n.machine)
}

// holdFails reports whether the node has a hold that routine work does not explain. now is on the leader's clock.
func (n nodeState) holdFails(now time.Time) bool {
	if n.hold() == "" {
		return false
	}
	since := apimeta.FindStatusCondition(n.machine.Conditions, memory.Fenceable).LastTransitionTime.Time
	routine := fencing.HeldForMaintenance(n.hold(), n.group.Policy().IgnoreClaims, kube.NodeFacts(n.Node))
	return !routine || now.Sub(since) >= maintenanceFor
}

// holdFindings reports the nodes whose failover would be held, by reason. now is on the leader's clock.
func holdFindings(states nodeStates, now time.Time) (findings []installation.Finding) {
	failing, routine := map[fencing.Reason][]string{}, map[fencing.Reason][]string{}
	for _, n := range states.nodes {
		switch reason := n.hold(); {
		case n.holdFails(now):
			failing[reason] = append(failing[reason], n.Name)
		case reason != "":
			routine[reason] = append(routine[reason], n.Name)
		}
	}
	add := func(nodes map[fencing.Reason][]string, status installation.Status, text string) {
		for _, reason := range slices.Sorted(maps.Keys(nodes)) {
			findings = append(findings, installation.Finding{
				Status: status, What: verifiedNodes, Message: string(reason) + ": " + text + ": " + cli.JoinNames(nodes[reason]), Remedy: repair(reason, nodes[reason]),
			})
		}
	}
	add(failing, installation.Missing, "the failover of these nodes would be held")
	add(routine, installation.Weak, "the failover of these nodes would be held, which counts as maintenance for an hour")
	return findings
}
