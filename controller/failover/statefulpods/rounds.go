package statefulpods

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// A node's deletions proceed in rounds. Each makes a final safety check, and then starts the requests that are due.

const (
	pollEvery = 100 * time.Millisecond
	// minPatience is the shortest time between two rounds, and between two requests for one pod. The second grows to maxBackoff.
	minPatience = 500 * time.Millisecond
	maxBackoff  = 2 * time.Second
	// patienceFactor times the duration of a check is a usual response time. A check calls no webhook, so it is slow only if the
	// API server is, and more requests would then only add to the load.
	patienceFactor = 4
	// recheckEvery is how often the check is repeated while requests are only waiting.
	recheckEvery = 2 * time.Second
	// maxChecks bounds the nodes that are checked concurrently.
	maxChecks = 16
)

// run makes rounds until ctx ends.
func (d *Deleter) run(ctx context.Context, p *progress) {
	for ctx.Err() == nil {
		d.runWhilePermitted(kube.WithoutRateLimit(ctx), p)
	}
}

// runWhilePermitted cancels its requests and returns if a check fails, or the last one to pass is kube.PatchDeadline old (S4).
func (d *Deleter) runWhilePermitted(ctx context.Context, p *progress) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	expiry := time.AfterFunc(kube.PatchDeadline, cancel)
	defer expiry.Stop()
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for ctx.Err() == nil {
		if d.roundDue(ctx, p) {
			switch begin, err := d.check(ctx, p); {
			case err == nil:
				expiry.Reset(kube.PatchDeadline - time.Since(begin))
				d.startRequests(ctx, p)
			case errors.Is(err, ErrForbidden):
				d.Wake(p.node)
				return
			}
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
		}
	}
}

// roundDue reports whether a round must begin. It stops the rounds once nothing remains to be done, or the time is up.
func (d *Deleter) roundDue(ctx context.Context, p *progress) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch age := time.Since(p.checkedAt); {
	case ctx.Err() != nil: // p.cancel may belong to a later call of Start.
		return false
	case !p.any((*deletion).active), p.lasted(fencing.FinishStatefulWithin, d.Now()):
		p.stop()
		return false
	default:
		waiting := p.any(func(x *deletion) bool { return len(x.requests) > 0 })
		return age >= minPatience && p.any(p.due) || age >= recheckEvery && waiting
	}
}

// due reports whether a deletion needs its first or another request.
func (p *progress) due(x *deletion) bool {
	if !p.maySend(x) || slices.ContainsFunc(x.requests, (*request).heldBack) {
		return false
	}
	wait := minPatience
	if len(x.requests) > 0 {
		wait = p.patience
	}
	if !x.firstSentAt.IsZero() {
		wait = max(wait, min(x.sentAt.Sub(x.firstSentAt)/3, maxBackoff))
	}
	return time.Since(x.sentAt) >= wait || x.needsPatch()
}

func (p *progress) maySend(x *deletion) bool {
	return x.open() && !time.Now().Before(p.throttledUntil)
}

// check makes the final safety check, and returns when it began.
func (d *Deleter) check(ctx context.Context, p *progress) (begin time.Time, err error) {
	if err := d.checks.Acquire(ctx, 1); err != nil {
		return begin, err
	}
	begin = time.Now()
	tainted, err := d.Check(ctx, p.node)
	d.checks.Release(1)
	if ctx.Err() != nil {
		return begin, ctx.Err()
	}
	if err != nil {
		d.Log.Warn("stateful pods not deleted", zap.String("node", p.node), zap.Error(err))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	p.checkedAt, p.checkErr = begin, err
	p.tainted = p.tainted || tainted
	p.patience = max(minPatience, patienceFactor*time.Since(begin))
	return begin, err
}
