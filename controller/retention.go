package controller

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const (
	pruneEvery = time.Minute
	// maxPruned bounds the records of one kind that are pruned in one pass.
	maxPruned = 200
)

// finishedRecord is a closed case or an answered request.
type finishedRecord struct {
	name string
	uid  types.UID
	end  time.Time
	// summary is set if the case has been reduced to a summary.
	summary bool
}

// enforceRetention applies the configured retention until ctx ends. It reduces old cases to
// summaries, and deletes old summaries and answered requests. A flapping node would otherwise
// create them without limit.
func (c *Controller) enforceRetention(ctx context.Context) {
	tick := time.NewTicker(pruneEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			c.pruneCases(ctx)
			c.prune(ctx, "failed to delete an old request; retrying", "request", c.expired(c.answeredRequests()), func(ctx context.Context, r finishedRecord) error {
				return kube.NewRequestClient(c.kube.Dynamic).Delete(ctx, r.name, r.uid)
			})
		}
	}
}

func (c *Controller) pruneCases(ctx context.Context) {
	old := c.expired(c.closedCases())
	older := max(0, len(old)-c.fleet.Records().Summaries)
	whole := slices.DeleteFunc(slices.Clone(old[older:]), func(r finishedRecord) bool { return r.summary })
	c.prune(ctx, "failed to delete an old case; retrying", "case", old[:older], func(ctx context.Context, r finishedRecord) error {
		return c.caseClient.Delete(ctx, r.name, r.uid)
	})
	c.prune(ctx, "failed to reduce an old case to a summary; retrying", "case", whole, func(ctx context.Context, r finishedRecord) error {
		return c.summarize(ctx, r.name)
	})
}

// prune calls do for up to maxPruned records, and stops at the first failure.
func (c *Controller) prune(ctx context.Context, failed, kind string, records []finishedRecord, do func(context.Context, finishedRecord) error) {
	ctx, cancel := context.WithTimeout(ctx, pruneEvery/4)
	defer cancel()
	for _, r := range records[:min(len(records), maxPruned)] {
		if err := do(ctx, r); err != nil && !apierrors.IsNotFound(err) {
			c.retryLog.Warn(failed, zap.String(kind, r.name), zap.Error(err))
			return
		}
	}
}

// expired returns the records that exceed the retention limits, oldest first.
func (c *Controller) expired(records []finishedRecord) []finishedRecord {
	slices.SortFunc(records, func(a, b finishedRecord) int { return a.end.Compare(b.end) })
	bounds := c.fleet.Records()
	now := c.clock.Now()
	n := max(0, len(records)-bounds.Keep)
	for n < len(records) && now.Sub(records[n].end) > bounds.KeepFor.Duration {
		n++
	}
	return records[:n]
}

// closedCases returns the cases that may be pruned. It omits those with blocked workloads or a power-off that still counts
// against an hourly limit, because the next leader learns of these only from the case.
func (c *Controller) closedCases() (closed []finishedRecord) {
	store := c.caseWatch.GetStore()
	needed := c.workloads.Retain(func(caseName string) bool {
		_, exists := kube.Lookup[*caseStub](store, caseName)
		return exists || !c.caseWatch.HasSynced()
	})
	counts := func(caseName string) bool {
		return c.kubelets.AutoPowerOffs.Recent(caseName, c.clock.Now()) || c.kubelets.BrokenPowerOffs.Recent(caseName, c.clock.Now())
	}
	for _, o := range store.List() {
		if s, ok := o.(*caseStub); ok && !s.closed.IsZero() && !needed[s.Name] && !counts(s.Name) {
			closed = append(closed, finishedRecord{s.Name, s.UID, s.closed, s.summary})
		}
	}
	return closed
}

// summarize reduces a closed case to what a list of past cases needs.
func (c *Controller) summarize(ctx context.Context, name string) error {
	fc, err := c.caseClient.Get(ctx, name)
	if err != nil || fc.Status.State != fencing.Closed.String() {
		return err // The case may have been reopened because its taint was found again.
	}
	fc.Status = summaryOf(&fc.Status, c.clock.Now())
	_, err = c.caseClient.UpdateStatus(ctx, fc)
	return err
}

// summaryOf drops the evidence and the timeline, except for its last entry and what Observe mode would have done.
func summaryOf(s *v1alpha1.FencingCaseStatus, now time.Time) v1alpha1.FencingCaseStatus {
	at := metav1.NewMicroTime(now)
	summary := v1alpha1.FencingCaseStatus{
		State: s.State, Group: s.Group, OpenedAt: s.OpenedAt, ClosedAt: s.ClosedAt, Verdict: s.Verdict, PowerOff: s.PowerOff, PowerOn: s.PowerOn,
		Progress: s.Progress, Taint: s.Taint, Requests: s.Requests, Timeline: s.Timeline[max(0, len(s.Timeline)-1):], SummarizedAt: &at,
		Workloads: s.Workloads, WorkloadsTotal: s.WorkloadsTotal, Namespaces: s.Namespaces, Watchdogs: s.WatchdogProviders(),
	}
	observed := func(e v1alpha1.TimelineEntry) bool { return e.Why() == string(fencing.ReasonObserveOnly) }
	if i := slices.IndexFunc(s.Timeline, observed); i >= 0 {
		summary.Timeline = slices.Concat(s.Timeline[i:i+1], summary.Timeline)
	}
	summary.SetOutcome()
	return summary
}

// answeredRequests returns the requests that may be deleted. It omits those that an open case
// relies on, because the final safety check reads them again. It also omits pauses: they outlast
// their answer, and an admission policy cannot tell when one has expired, so nodefence may not
// delete any.
func (c *Controller) answeredRequests() (answered []finishedRecord) {
	needed := map[string]bool{}
	for _, kase := range c.memory.Cases.Open() {
		for _, r := range kase.Requests {
			needed[r.ID] = true
		}
	}
	for _, o := range c.requests.GetStore().List() {
		r, ok := o.(*v1alpha1.FencingRequest)
		if ok && r.Spec.Action != v1alpha1.Pause && r.Status.AnsweredAt != nil && !needed[string(r.UID)] {
			answered = append(answered, finishedRecord{name: r.Name, uid: r.UID, end: r.Status.AnsweredAt.Time})
		}
	}
	return answered
}
