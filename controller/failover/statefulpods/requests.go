package statefulpods

import (
	"context"
	"errors"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/controller/failover/podready"
	"github.com/nodefence/nodefence/fencing"
)

// These limits apply to the requests of all nodes together, except those that finish a half-done deletion.
const (
	// maxRecent bounds the requests that the API server is probably working on. An older one is probably waiting for a webhook.
	maxRecent = 16
	// maxDuplicates bounds the requests that repeat an unanswered one, and maxOriginals bounds the others.
	maxOriginals, maxDuplicates = 64, 48
)

// minWebhookTimeout is the shortest timeout that a webhook can have. An error that takes as long counts as no answer.
const minWebhookTimeout = time.Second

// errNotSent means that a request was no longer due when it could have been sent.
var errNotSent = errors.New("the request was not sent")

// request is one attempt to mark and delete a pod.
type request struct {
	cancel    context.CancelFunc
	duplicate bool
	// finishes is set for the one request that finishes a half-done deletion with a patch.
	finishes bool
	sentAt   time.Time
	// answered is set once the current call has had a response. If the call then lasts, client-go is obeying a Retry-After header.
	answered atomic.Bool
}

// heldBack reports whether the request is waiting for our limits or the API server's, so that repeating it would not help.
func (r *request) heldBack() bool { return r.sentAt.IsZero() || r.answered.Load() }

// startRequests starts the requests that are due. It does not cancel a slow one, which may be about to succeed.
func (d *Deleter) startRequests(ctx context.Context, p *progress) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p.update(d.Pods(p.node), d.Now())
	for _, x := range p.deletions {
		duplicate := len(x.requests) > 0 && !x.needsPatch()
		if !p.due(x) || duplicate && !d.duplicates.TryAcquire(1) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, fencing.FinishStatefulWithin)
		r := &request{cancel: cancel, duplicate: duplicate, finishes: x.needsPatch()}
		x.requests = append(x.requests, r)
		patience := p.patience
		d.Background(func(context.Context) {
			defer d.Wake(p.node) // No watch event may follow.
			defer cancel()
			release, err := d.admit(ctx, r, patience)
			if err == nil {
				defer release()
				err = d.send(ctx, p, x, r)
			}
			d.record(ctx, p, x, r, err)
		})
	}
}

// admit waits until the limits allow a request. A duplicate has already been counted against maxDuplicates.
func (d *Deleter) admit(ctx context.Context, r *request, patience time.Duration) (release func(), err error) {
	if r.finishes {
		return func() {}, nil // The half-done deletions may hold every slot.
	}
	total := d.duplicates
	if !r.duplicate {
		total = d.originals
		if err := total.Acquire(ctx, 1); err != nil {
			return nil, err
		}
	}
	if err := d.recent.Acquire(ctx, 1); err != nil {
		total.Release(1)
		return nil, err
	}
	leaveRecent := sync.OnceFunc(func() { d.recent.Release(1) })
	ageing := time.AfterFunc(patience, leaveRecent)
	return func() {
		ageing.Stop()
		leaveRecent()
		total.Release(1)
	}, nil
}

// send marks the pod first, because the admission policy protects a pod unless it is terminating or not ready.
func (d *Deleter) send(ctx context.Context, p *progress, x *deletion, r *request) error {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteHeaders:         func() { r.answered.Store(false) },
		GotFirstResponseByte: func() { r.answered.Store(true) },
	})
	for {
		pod, needsMark := d.beginCall(p, x, r)
		switch {
		case pod == nil, ctx.Err() != nil:
			return errNotSent
		case !needsMark:
			return d.Delete(ctx, pod)
		}
		// A denial does not matter if Kubernetes has marked the pod already.
		if err := d.Mark(ctx, pod, fencing.FinishStatefulWithin); err != nil && !podready.Denied(err) {
			return err
		}
		d.mu.Lock()
		x.marked = true
		d.mu.Unlock()
	}
}

// beginCall records that a call is being sent, and returns its pod. It returns nil if the call must not be sent any more.
func (d *Deleter) beginCall(p *progress, x *deletion, r *request) (pod *corev1.Pod, needsMark bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p.update(d.Pods(p.node), d.Now())
	if !p.maySend(x) {
		return nil, false
	}
	r.sentAt = time.Now()
	x.sentAt = r.sentAt
	if x.firstSentAt.IsZero() {
		x.firstSentAt = r.sentAt
	}
	if x.needsPatch() {
		x.patched = true
		d.Log.Info("finishing a half-done deletion", zap.String("node", p.node), zap.String("pod", x.pod.Namespace+"/"+x.pod.Name))
		return x.pod, true
	}
	return x.pod, x.pod.DeletionTimestamp == nil && !x.marked
}

// record applies the result of a request.
func (d *Deleter) record(ctx context.Context, p *progress, x *deletion, r *request, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	x.requests = slices.DeleteFunc(x.requests, func(other *request) bool { return other == r })
	switch {
	case !x.unfinished():
	case err == nil:
		x.accepted, p.DeletedAt = true, d.Now()
	case ctx.Err() == nil && !errors.Is(err, errNotSent):
		p.recordError(x, err, time.Since(r.sentAt))
		d.Log.Warn("failed to delete a stateful pod, so it may have to wait for Kubernetes' eviction", zap.String("node", p.node), zap.Error(err))
	}
	if !x.unfinished() || x.refused {
		for _, other := range x.requests {
			other.cancel()
		}
	}
}

func (p *progress) recordError(x *deletion, err error, took time.Duration) {
	throttled := apierrors.IsTooManyRequests(err)
	timedOut := took >= max(minWebhookTimeout, p.patience)
	x.err = err
	x.refused = podready.Denied(err)
	x.rejected = !throttled && !timedOut
	seconds, _ := apierrors.SuggestsClientDelay(err)
	if until := time.Now().Add(time.Duration(max(seconds, 1)) * time.Second); throttled && until.After(p.throttledUntil) {
		p.throttledUntil = until
	}
}
