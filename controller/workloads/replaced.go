package workloads

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/fencing"
)

// recheckReplacedAfter is how often the workloads of a node's stuck pods are read.
const recheckReplacedAfter = 20 * time.Second

// replacedPods is the state of that query for one node.
type replacedPods struct {
	inFlight atomic.Bool
	latest   atomic.Pointer[replacedResult]
}

type replacedResult struct {
	at time.Time
	// byPod has an entry for each pod that was checked.
	byPod map[string]bool
}

// markReplacedPods completes the unchecked pods in o.Health.Stopping, as far as the queries in the background have got.
func (a *Inquirer) markReplacedPods(o *fencing.Observation) {
	if o.Node.Ready != fencing.ReadyTrue || !slices.ContainsFunc(o.Health.Stopping, func(p fencing.StoppingPod) bool { return p.Unchecked }) {
		return
	}
	state := &a.volumeClaims.of(o.Node.Name).replaced
	found := ptr.Deref(state.latest.Load(), replacedResult{})
	var names []string
	for i := range o.Health.Stopping {
		if p := &o.Health.Stopping[i]; p.Unchecked {
			replaced, checked := found.byPod[p.Name]
			p.Replaced, p.Unchecked = replaced, !checked
			names = append(names, p.Name)
		}
	}
	if o.Now.Sub(found.at).Abs() < recheckReplacedAfter || !state.inFlight.CompareAndSwap(false, true) {
		return
	}
	a.query(o.Node.Name, func(ctx context.Context) {
		defer state.inFlight.Store(false)
		byPod := map[string]bool{}
		for _, name := range names {
			byPod[name] = a.replaced(ctx, name)
		}
		state.latest.Store(&replacedResult{a.Clock.Now(), byPod})
	})
}

// replaced reports whether the pod's workload is known to run with all of its replicas. One that was scaled to zero may have to
// free its volume for another pod.
func (a *Inquirer) replaced(ctx context.Context, pod string) bool {
	workload, ready := a.Kube.ReadyReplicas(pod)
	if ready == 0 {
		return false
	}
	namespace, name, _ := strings.Cut(workload.Name, "/")
	o, err := a.readOwner(ctx, workload.Kind, namespace, name)
	return err == nil && ready >= ptr.Deref(o.Spec.Replicas, 1)
}
