package workloads

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// Each workload's wait reason is queried once per waitReasonEvery, and at most maxWaitReasons
	// per scan.
	waitReasonEvery = time.Minute
	maxWaitReasons  = 5
)

// unexplained returns the indexes of the failed-over workloads that are not running and are due for
// a query.
func (b *outages) unexplained(lost []kube.Lost, seen []fencing.Replicas, now time.Time) (ask []int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, l := range lost {
		o := b.cases[l.Case]
		if o == nil || seen[i].Waiting == "" {
			continue
		}
		b.changed.Store(true) // The reason can change without a change in the cache.
		if len(ask) == maxWaitReasons {
			continue
		}
		at := slices.IndexFunc(o.workloads, l.Same)
		w := o.workloads[at]
		if !w.ReleasedAt.IsZero() && w.RunsSince.IsZero() && now.Sub(o.asked[w.Key()]) >= waitReasonEvery {
			if o.asked == nil {
				o.asked = map[string]time.Time{}
			}
			o.asked[w.Key()] = now
			ask = append(ask, i)
		}
	}
	return ask
}

// explain records why a workload is waiting.
func (b *outages) explain(l kube.Lost, why string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	o := b.cases[l.Case]
	if o == nil {
		return
	}
	w := &o.workloads[slices.IndexFunc(o.workloads, l.Same)]
	if w.RunsSince.IsZero() && w.WaitsFor != why {
		w.WaitsFor = why
		o.dirty = true
	}
}

// queryWaitReasons reads why replacement pods are not running, which the cache omits.
func (a *Inquirer) queryWaitReasons(lost []kube.Lost, seen []fencing.Replicas, now time.Time) {
	ask := a.outages.unexplained(lost, seen, now)
	if len(ask) == 0 {
		return
	}
	a.query(lost[ask[0]].Node, func(ctx context.Context) {
		for _, i := range ask {
			l := lost[i]
			why, err := a.Kube.WaitsFor(ctx, l.Namespace, seen[i].Waiting, l.Node)
			if err != nil {
				a.Again.Warn("failed to determine what a workload is waiting for; retrying", zap.String("node", l.Node), zap.Error(err))
				return
			}
			a.outages.explain(l, why)
		}
	})
}
