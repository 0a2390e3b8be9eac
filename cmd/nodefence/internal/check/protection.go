package check

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/controller/tasks/requests"
	"github.com/nodefence/nodefence/fencing"
)

// protectedNodes is the subject of the last finding.
const protectedNodes = "protected nodes"

// nodeStates are the cluster's nodes as the controller last checked them.
type nodeStates struct {
	nodes []nodeState
	// err says why the nodes or their FencingMachines could not be read.
	err error
	// pausesUnknown is set if the pause requests could not be read.
	pausesUnknown bool
}

type nodeState struct {
	*corev1.Node
	// machine is zero if the controller has not checked the node.
	machine v1alpha1.FencingMachineStatus
	paused  bool
}

func readNodeStates(ctx context.Context, cl *cli.Cluster) nodeStates {
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	nodes, err := cl.API.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nodeStates{err: err}
	}
	machines, err := kube.NewMachineClient(cl.Dynamic).Select(ctx, "")
	if _, err := kube.SplitUnreadable(err); err != nil && !apierrors.IsNotFound(err) { // Another finding reports a missing CRD.
		return nodeStates{err: err}
	}
	byUID := map[string]v1alpha1.FencingMachineStatus{}
	for _, m := range machines {
		byUID[m.Status.NodeUID] = m.Status
	}
	pauses, err := requests.Pauses(ctx, cl.Dynamic)
	states := nodeStates{pausesUnknown: err != nil}
	for i := range nodes.Items {
		n := nodeState{Node: &nodes.Items[i], machine: byUID[string(nodes.Items[i].UID)]}
		n.paused = requests.PausedBy(n.Node, pauses, n.machine.Group, time.Now()) != ""
		states.nodes = append(states.nodes, n)
	}
	return states
}

// whyUnprotected returns what would prevent the node's failover, or "".
func (n nodeState) whyUnprotected() string {
	switch {
	case !kube.IsReady(n.Node): // Its FencingMachine may be out of date.
		return "not Ready"
	case n.machine.Mode == fencing.Observe.String():
		return "in Observe mode, in which nothing fails over"
	case apimeta.IsStatusConditionFalse(n.machine.Conditions, memory.Fenceable):
		return "not fenceable"
	case n.machine.Mode == "" || !apimeta.IsStatusConditionTrue(n.machine.Conditions, memory.Fenceable):
		return "not checked"
	case n.paused:
		return "paused"
	}
	return ""
}

// count returns the number of protected nodes, and lists all nodes by their mode or by what prevents their failover.
func (s nodeStates) count() (protected int, list string) {
	counts := map[string]int{}
	for _, n := range s.nodes {
		state := n.whyUnprotected()
		if state == "" {
			state = "in " + n.machine.Mode + " mode"
			protected++
		}
		counts[state]++
	}
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[state], " ", state))
	}
	return protected, strings.Join(parts, "; ")
}

// protectionFinding says what the cluster protects, whatever the file says. It never affects the exit status. led says whether a
// controller is the leader, and impaired whether another finding may prevent a failover.
func (s nodeStates) protectionFinding(led, impaired bool) installation.Finding {
	f := installation.Finding{Status: installation.Weak, What: protectedNodes}
	switch {
	case !led:
		f.Message = "none, because no controller is known to be the leader"
		return f
	case s.err != nil:
		f.Message = "unknown, because the nodes or their FencingMachines could not be read"
		return f
	}
	protected, list := s.count()
	f.Message = fmt.Sprintf("%d of %d", protected, len(s.nodes))
	if list != "" {
		f.Message += " (" + list + ")"
	}
	if impaired && protected > 0 {
		f.Message += ", unless a problem above prevents a failover"
	}
	switch {
	case s.pausesUnknown && protected > 0:
		f.Message = "at most " + f.Message + ". The pauses could not be read"
	case protected == len(s.nodes):
		f.Status = installation.OK
	}
	return f
}
