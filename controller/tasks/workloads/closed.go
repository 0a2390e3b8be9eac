package workloads

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// reportWithin is how long a closed case is kept after its outages end, so that the end is
	// reported.
	reportWithin = time.Minute
	// completeEvery is how often a closed case is written for its workloads.
	completeEvery = time.Minute
	// orphansDeadline bounds the reads of a deleted Node's volumes.
	orphansDeadline = 2 * time.Second
)

// Close is Forget for a case stored as closed. It keeps tracking the workloads, which may restart
// only now.
func (t *Tracker) Close(node string, closed *v1alpha1.FencingCase) {
	t.Forget(node)
	if kase, err := closed.ToCase(); err == nil {
		t.outages.close(closed, kase, t.orphans(kase), t.Clock.Now())
	}
}

// Reopen resumes tracking a case that another leader closed, if that is recent or the case still
// needs attention.
func (t *Tracker) Reopen(closed *v1alpha1.FencingCase) {
	kase, err := closed.ToCase()
	if err != nil {
		return
	}
	now := t.Clock.Now()
	if now.Sub(kase.ClosedAt) < fencing.FollowClosedFor || slices.ContainsFunc(closed.Status.ToOutages(), needsAttention) {
		t.outages.resume(closed)
	}
	t.outages.close(closed, kase, t.orphans(kase), now)
}

// Retain returns the closed cases that must not be pruned, because they still need attention. It
// stops tracking those that no longer exist, so deleting a closed case dismisses its alerts.
func (t *Tracker) Retain(exists func(caseName string) bool) map[string]bool {
	t.outages.mu.Lock()
	defer t.outages.mu.Unlock()
	needed := map[string]bool{}
	for name, o := range t.outages.cases {
		switch {
		case o.closed == nil:
		case !exists(name) && t.Clock.Now().Sub(o.kase.ClosedAt) > reportWithin: // A new case may not be cached yet.
			delete(t.outages.cases, name)
		case o.needsAttention():
			needed[name] = true
		}
	}
	return needed
}

// close records that a case has closed.
func (outs *outages) close(closed *v1alpha1.FencingCase, kase fencing.Case, orphans []fencing.WorkloadOutage, now time.Time) {
	outs.mu.Lock()
	defer outs.mu.Unlock()
	if outs.cases[kase.Name] == nil && (len(orphans) > 0 || closed.Status.VolumesWaitFor != "") {
		outs.cases[kase.Name] = newOutage(kase.Name, kase.Node, nil, 0)
	}
	if o := outs.cases[kase.Name]; o != nil {
		kase.Histories = nil // This saves memory.
		o.closed = closed
		o.kase = kase
		o.activeAt = now
		o.setOrphans(orphans)
		o.dirty = o.dirty || closed.Status.Unresolved != unresolved(&closed.Status) // An earlier version closed it.
	}
}

// setOrphans replaces the orphans of a closed case.
func (o *outage) setOrphans(orphans []fencing.WorkloadOutage) {
	if len(orphans) == 0 && len(o.orphans) > 0 {
		o.due = time.Time{} // The alert has ended, so the views must stop showing it.
	}
	o.orphans = orphans
	if o.closed != nil && o.volumesWaitFor() != o.closed.Status.VolumesWaitFor {
		o.dirty = true
	}
}

// volumesWaitFor returns what one orphan is waiting for, or "". It prefers the longest text, because that quotes an error.
func (o *outage) volumesWaitFor() string {
	const maxBytes = 500
	if len(o.orphans) == 0 {
		return ""
	}
	first := slices.MinFunc(o.orphans, func(a, b fencing.WorkloadOutage) int {
		return cmp.Or(len(b.WaitsFor)-len(a.WaitsFor), cmp.Compare(a.Name, b.Name))
	})
	return fencing.Truncate(first.WaitsFor, maxBytes)
}

// unresolved returns the value of the field Unresolved, by which the status command finds the few closed cases that it must read.
func unresolved(s *v1alpha1.FencingCaseStatus) bool {
	if s.State != fencing.Closed.String() {
		return false
	}
	down := slices.ContainsFunc(s.Workloads, func(w v1alpha1.WorkloadOutage) bool { return w.RunsSince == nil && w.UnwantedAt == nil })
	ending := v1alpha1.FencingCase{Status: v1alpha1.FencingCaseStatus{State: s.State, ClosedAt: s.ClosedAt, Timeline: s.Timeline}}
	kase, err := ending.ToCase()
	warned := err == nil && len(message.OpenAlerts(&kase, kase.ClosedAt)) > 0
	return down || warned || s.VolumesWaitFor != ""
}

// refreshOrphans updates the orphans of each closed case. It holds no lock while it reads their volumes.
func (t *Tracker) refreshOrphans() {
	closed := map[*outage]fencing.Case{}
	t.outages.mu.Lock()
	for _, o := range t.outages.cases {
		if o.closed != nil {
			closed[o] = o.kase
		}
	}
	t.outages.mu.Unlock()
	for o, kase := range closed {
		orphans := t.orphans(kase)
		t.outages.mu.Lock()
		o.setOrphans(orphans)
		t.outages.mu.Unlock()
	}
}

// orphans returns the awaited attachments that remain after a case closed because its Node was deleted.
func (t *Tracker) orphans(kase fencing.Case) (all []fencing.WorkloadOutage) {
	last := len(kase.Timeline) - 1
	if last < 0 || kase.Timeline[last].Reason != fencing.ReasonClosedNodeDeleted || t.Kube.Exists(kase.Node) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), orphansDeadline)
	defer cancel()
	for _, va := range t.Kube.AwaitedAttachments(ctx, kase.Node, cmp.Or(kase.NotReadySince, kase.OpenedAt)) {
		why := "its volume " + kube.VolumeName(va) + " to detach from the deleted node"
		if e := va.Status.DetachError; e != nil {
			why += ": " + quote(e.Message)
		}
		all = append(all, fencing.WorkloadOutage{Kind: "VolumeAttachment", Name: va.Name, DownSince: kase.ClosedAt, WaitsFor: why})
	}
	return all
}

func needsAttention(w fencing.WorkloadOutage) bool { return w.Blocked() || w.MayRunTwice() }

func (o *outage) needsAttention() bool {
	return len(o.orphans) > 0 || slices.ContainsFunc(o.workloads, needsAttention)
}

// finished reports whether a closed case need not be tracked any longer.
func (o *outage) finished(now time.Time) bool {
	if o.dirty || o.needsAttention() {
		o.activeAt = now
		return false
	}
	if slices.ContainsFunc(o.workloads, func(w fencing.WorkloadOutage) bool { return w.EndedAt().IsZero() }) {
		return now.Sub(o.activeAt) >= fencing.FollowClosedFor
	}
	ended := func(w fencing.WorkloadOutage) bool { return now.Sub(w.EndedAt()) < reportWithin }
	return now.Sub(o.activeAt) >= reportWithin && !slices.ContainsFunc(o.workloads, ended)
}

// dueClosed returns the closed cases that need another write.
func (outs *outages) dueClosed(now time.Time) (all []*v1alpha1.FencingCase) {
	outs.mu.Lock()
	defer outs.mu.Unlock()
	for _, o := range outs.cases {
		if o.closed != nil && o.dirty && !now.Before(o.due) {
			o.dirty, o.due = false, now.Add(completeEvery)
			next := o.closed.DeepCopy()
			if o.isDown() {
				next.Status.SetOutages(o.workloads, o.total)
			}
			next.Status.VolumesWaitFor = o.volumesWaitFor()
			next.Status.Unresolved = unresolved(&next.Status)
			all = append(all, next)
		}
	}
	return all
}

// complete writes the workloads of a closed case. After a conflict, such as with the case's
// reduction to a summary, the next write starts from the stored version.
func (t *Tracker) complete(ctx context.Context, fc *v1alpha1.FencingCase) {
	client := kube.NewCaseClient(t.Kube.Dynamic)
	stored, err := client.UpdateStatus(ctx, fc)
	written := err == nil
	if apierrors.IsConflict(err) {
		stored, err = client.Get(ctx, fc.Name)
	}
	t.outages.mu.Lock()
	defer t.outages.mu.Unlock()
	switch o := t.outages.cases[fc.Name]; {
	case o == nil || o.closed == nil:
	case apierrors.IsNotFound(err):
		delete(t.outages.cases, fc.Name)
	case err != nil:
		o.dirty = true
		t.RetryLog.Warn("failed to store the outcome for a node's workloads after its case closed; retrying", zap.String("node", o.node), zap.String("case", fc.Name), zap.Error(err))
	case stored.Status.State == fencing.Closed.String():
		o.closed, o.dirty = stored, o.dirty || !written
	}
}
