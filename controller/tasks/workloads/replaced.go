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

const (
	// recheckReplacedAfter is how often the workloads of a node's stuck pods are read.
	recheckReplacedAfter = 20 * time.Second
	// staysReplacedFor is how long a workload that was complete may lack some replicas, as in a scale-up, a restart or a rollout,
	// before its stuck pod counts as the cause.
	staysReplacedFor = 5 * time.Minute
)

// replacedPods is the state of that query for one node.
type replacedPods struct {
	inFlight atomic.Bool
	latest   atomic.Pointer[replacedResult]
}

type replacedResult struct {
	at time.Time
	// completeAt has an entry for each pod that was checked: when its workload last had all of its replicas Ready, or zero if the
	// pod does not count as replaced.
	completeAt map[string]time.Time
}

// markReplacedPods completes the unchecked pods in o.Health.Stopping, as far as the queries in the background have got.
func (t *Tracker) markReplacedPods(o *fencing.Observation, kase *fencing.Case) {
	if o.Node.Ready != fencing.ReadyTrue || !slices.ContainsFunc(o.Health.Stopping, func(p fencing.StoppingPod) bool { return p.Unchecked }) {
		return
	}
	state := &t.volumeClaims.of(o.Node.Name).replaced
	found := ptr.Deref(state.latest.Load(), replacedResult{})
	completeAt := map[string]time.Time{}
	for i := range o.Health.Stopping {
		if p := &o.Health.Stopping[i]; p.Unchecked {
			at, checked := found.completeAt[p.Name]
			p.Replaced, p.Unchecked = !at.IsZero(), !checked
			if !checked && foundHarmless(kase, p) {
				at = o.Now
			}
			completeAt[p.Name] = at
		}
	}
	if o.Now.Sub(found.at).Abs() < recheckReplacedAfter || !state.inFlight.CompareAndSwap(false, true) {
		return
	}
	t.query(o.Node.Name, func(ctx context.Context) {
		defer state.inFlight.Store(false)
		for pod, before := range completeAt {
			completeAt[pod] = t.lastComplete(ctx, pod, before)
		}
		state.latest.Store(&replacedResult{t.Clock.Now(), completeAt})
	})
}

// foundHarmless reports whether the case has reported the stuck pod, and has no page open. An earlier leader has then found it replaced.
func foundHarmless(kase *fencing.Case, p *fencing.StoppingPod) bool {
	reports := func(e fencing.Entry) bool { return e.Reason == fencing.ReasonBroken && e.At.After(p.Deadline) }
	return kase.PodsStuck && !kase.Held() && slices.ContainsFunc(kase.Timeline, reports)
}

// lastComplete returns the pod's next entry in replacedResult.completeAt. A workload without a Ready replica gets no time. Even one
// that was scaled to zero may have to free its volume for another pod.
func (t *Tracker) lastComplete(ctx context.Context, pod string, before time.Time) time.Time {
	workload, ready := t.Kube.ReadyReplicas(pod)
	if ready == 0 {
		return time.Time{}
	}
	namespace, name, _ := strings.Cut(workload.Name, "/")
	o, err := t.readOwner(ctx, workload.Kind, namespace, name)
	switch now := t.Clock.Now(); {
	case err == nil && ready >= ptr.Deref(o.Spec.Replicas, 1):
		return now
	case now.Sub(before).Abs() < staysReplacedFor:
		return before
	}
	return time.Time{}
}
