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
	// whyEvery is how often it is asked what one workload waits for, and whyAtOnce bounds how many that are with one look.
	waitReasonEvery = time.Minute
	maxWaitReasons  = 5
)

// unexplained gives those workloads whose pods could run elsewhere and do not, as far as they are to be asked about now.
func (b *outages) unexplained(lost []kube.Lost, seen []fencing.Replicas, now time.Time) (ask []int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, l := range lost {
		o := b.cases[l.Case]
		if o == nil || seen[i].Waiting == "" {
			continue
		}
		b.changed.Store(true) // what it waits for may change without it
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

// explain takes in what a workload waits for.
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

// askWhy finds out what pods wait for that could run elsewhere: the caches do not keep it.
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
