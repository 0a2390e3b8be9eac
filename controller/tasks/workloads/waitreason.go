package workloads

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// The queries about a workload back off to one per waitReasonEvery. At most maxWaitReasons
	// workloads are queried per scanEvery, however many are down.
	waitReasonEvery = time.Minute
	maxWaitReasons  = 5
	// replaceWithin is how long a controller may take to create a replacement pod.
	replaceWithin = time.Minute
)

// scan is a workload's state in the cache, when that last changed, when it was last queried, and when that last succeeded.
type scan struct {
	fencing.Replicas
	changedAt, askedAt, answeredAt time.Time
	// scheduledAt is when a redundant replica was first seen to have a node, or zero.
	scheduledAt time.Time
}

func (o *outage) noteScan(key string, seen fencing.Replicas, now time.Time) {
	s := o.scans[key]
	if s == nil || s.Left != seen.Left || s.Running != seen.Running || s.Waiting != seen.Waiting {
		s = &scan{changedAt: now}
		o.scans[key] = s
	}
	s.Replicas = seen
}

// downWorkload is a workload to diagnose.
type downWorkload struct {
	kube.Lost
	scan scan
	// free is set if the old pods have left, or their node is back.
	free bool
}

// diagnosis is what the API server says about a workload that the cache does not show running.
type diagnosis struct {
	waitsFor string
	// routine is set if a normal start passes through that wait.
	routine bool
	// runsOn is the node of a virtual machine that is running.
	runsOn     string
	unwanted   bool
	redundancy redundancy
}

func (d diagnosis) waitKind() fencing.WaitKind {
	switch {
	case d.waitsFor == "":
		return ""
	case d.routine:
		return fencing.RoutineWait
	}
	return fencing.ObstacleWait
}

// launched reports whether a virtual machine has a launcher pod that may be running it.
func (w *downWorkload) launched() bool {
	return w.Kind == virtualMachine && (w.scan.Running > 0 || w.scan.Waiting != "")
}

// startsLate reports whether a pod has only just begun to wait, so long after the failover that a wait reason would page
// immediately. It gets some time to start first, as when its node has returned.
func (o *outage) startsLate(p *downWorkload, now time.Time) bool {
	free := p.FreeAt(&o.kase)
	late := !free.IsZero() && now.Sub(free) >= message.StuckAfter-replaceWithin
	return late && p.WaitsFor == "" && !p.launched() && now.Sub(p.scan.changedAt) < replaceWithin
}

// dueQueries returns the workloads to query now, those that have waited longest first.
func (t *Tracker) dueQueries(now time.Time) (due []downWorkload) {
	t.outages.mu.Lock()
	defer t.outages.mu.Unlock()
	for name, o := range t.outages.cases {
		for _, w := range o.workloads {
			s := o.scans[w.Key()]
			if s == nil || !w.EndedAt().IsZero() || now.Sub(s.askedAt) < min(s.askedAt.Sub(s.changedAt), waitReasonEvery) && !s.askedAt.IsZero() {
				continue
			}
			p := downWorkload{Lost: kube.Lost{Case: name, Node: o.node, WorkloadOutage: w}, scan: *s}
			if o.startsLate(&p, now) {
				continue
			}
			free := !w.ReleasedAt.IsZero() || o.closed != nil && !w.Unready
			tainted := !o.kase.Taint.AppliedAt.IsZero() && !w.Unready
			// Without a replacement, the old pod and the controller get some time first.
			overdue := now.Sub(s.changedAt) >= replaceWithin && (free || tainted && now.Sub(o.kase.Taint.AppliedAt) >= replaceWithin)
			_, readable := ownerResources[w.Kind]
			if p.launched() || s.Waiting != "" && (free || tainted) || overdue && (readable || !s.Left || w.WaitsFor != "") {
				p.free = free
				due = append(due, p)
			}
		}
	}
	slices.SortFunc(due, func(x, y downWorkload) int {
		return cmp.Or(x.scan.askedAt.Compare(y.scan.askedAt), cmp.Compare(x.Key(), y.Key()), cmp.Compare(x.Case, y.Case))
	})
	due = due[:min(len(due), maxWaitReasons)]
	for i := range due {
		t.outages.cases[due[i].Case].scans[due[i].Key()].askedAt = now
	}
	return due
}

// terminatingPod returns the first of the workload's old pods that is being deleted, or "".
func (t *Tracker) terminatingPod(p *downWorkload) (name string) {
	if p.scan.Left {
		return ""
	}
	pods, _ := t.Kube.PodsOn(p.Node) // It fails only without the index.
	for _, pod := range pods {
		if pod.DeletionTimestamp != nil && pod.Namespace == p.Namespace && slices.Contains(p.Pods.First, pod.Name) && (name == "" || pod.Name < name) {
			name = pod.Name
		}
	}
	return name
}

// diagnoseDue queries the workloads that are due, unless the last queries are still running.
func (t *Tracker) diagnoseDue(now time.Time) {
	if t.outages.diagnosing.Load() {
		return
	}
	due := t.dueQueries(now)
	if len(due) == 0 {
		return
	}
	t.outages.diagnosing.Store(true)
	t.query(due[0].Node, func(ctx context.Context) {
		defer t.outages.diagnosing.Store(false)
		for i := range due {
			found, err := t.diagnose(ctx, &due[i])
			if err != nil {
				t.RetryLog.Warn("failed to determine what a workload is waiting for; retrying", zap.String("node", due[i].Node), zap.Error(err))
				continue
			}
			t.outages.explain(&due[i], found, t.Clock.Now())
		}
	})
}

// diagnose finds out what the cache omits.
func (t *Tracker) diagnose(ctx context.Context, p *downWorkload) (found diagnosis, err error) {
	if p.launched() {
		if found, err = t.diagnoseInstance(ctx, p); err != nil || found.runsOn != "" || p.scan.Waiting == "" {
			return found, err
		}
	}
	if pod := cmp.Or(p.scan.Waiting, t.terminatingPod(p)); pod != "" {
		var wait kube.Wait
		if wait, err = t.Kube.WaitsFor(ctx, p.Namespace, pod, p.Node); err != nil {
			return found, err
		}
		found.waitsFor = wait.For
		found.routine = wait.Routine
		found.redundancy, err = t.redundancyOf(ctx, p)
		recentCount := t.Clock.Now().Sub(cmp.Or(p.scan.answeredAt, p.scan.changedAt)) < message.StuckAfter
		if err != nil && (!p.Redundant || !recentCount) {
			t.RetryLog.Warn("failed to count a workload's replicas, so it counts as down", zap.String("node", p.Node), zap.Error(err))
			err = nil
		}
		return found, err
	}
	if !p.free {
		return diagnosis{}, nil
	}
	return t.diagnoseOwner(ctx, p)
}

// explain records a diagnosis, unless the workload's pods have changed meanwhile.
func (outs *outages) explain(p *downWorkload, found diagnosis, now time.Time) {
	outs.mu.Lock()
	defer outs.mu.Unlock()
	o, at := outs.find(p.Lost)
	if o == nil || !o.workloads[at].EndedAt().IsZero() {
		return
	}
	s := o.scans[p.Key()]
	if s == nil || !s.changedAt.Equal(p.scan.changedAt) {
		return
	}
	s.answeredAt = now
	w := o.workloads[at]
	w.WaitsFor = found.waitsFor
	w.WaitKind = found.waitKind()
	w.Redundant = s.redundant(&w, found.redundancy, now)
	switch {
	case found.runsOn != "":
		w.RunsSince, w.RunsOn = now, fencing.NamesOf([]string{found.runsOn})
	case found.unwanted:
		w.UnwantedAt = now
	}
	o.set(at, w)
}
