// Package losses keeps in view which workloads would not survive the loss of one node. The leader works it out now and then,
// from lists that it drops again, and writes it down for the pages of all replicas.
//
// What lives here: when that is done, and where it is kept. What must not: the judgement (package impact).
package losses

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/util/retry"

	"github.com/nodefence/nodefence/controller/impact"
	"github.com/nodefence/nodefence/controller/internal/term"
	"github.com/nodefence/nodefence/controller/kube"
)

// Annotation has what was found, on kube.StormLease: the leader may write that.
const Annotation = "nodefence.io/fragile"

const (
	// lookEvery is how often it is seen whether it is time, or the configuration has changed.
	pollEvery = time.Minute
	// within bounds the reading of the largest clusters.
	analysisTimeout = 5 * time.Minute
)

// Watch works it out while its controller leads.
type Watch struct {
	// Every is how often, as the configuration in force has it; zero for never.
	Every func() time.Duration
	// Read reads the cluster.
	Read func(context.Context) (*impact.Snapshot, error)
	// Leases are those of our own namespace.
	Leases typedcoordinationv1.LeaseInterface
	// Metric has the number, and nothing while it is not known.
	Metric *prometheus.GaugeVec
	Log    *zap.Logger
}

// Run does so until ctx ends.
func (w Watch) Run(ctx context.Context) {
	defer w.Metric.Reset()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	next := time.Time{}
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			next = w.runIfDue(ctx, now, next)
		}
	}
}

// turn works it out if it is time, and says when the next time is.
func (w Watch) runIfDue(ctx context.Context, now, next time.Time) time.Time {
	every := w.Every()
	if every == 0 {
		w.Metric.Reset()
		return time.Time{}
	}
	if next.IsZero() { // the last leader may have done it lately
		last, err := w.load(ctx)
		if err != nil {
			w.warn(err)
			return next
		}
		if next = last.At.Add(every); now.Before(next) {
			w.Metric.WithLabelValues().Set(float64(last.Total))
		}
	}
	if now.Before(next) {
		return next
	}
	found, err := w.analyze(ctx, now)
	debug.FreeOSMemory() // it is not needed again for long
	if err == nil {
		w.Metric.WithLabelValues().Set(float64(found.Total))
		err = w.store(ctx, found)
	}
	w.warn(err)
	return now.Add(every)
}

// find asks for the loss of each node. It takes seconds in the largest clusters.
func (w Watch) analyze(ctx context.Context, now time.Time) (impact.Fragile, error) {
	ctx, cancel := context.WithTimeout(ctx, analysisTimeout)
	defer cancel()
	s, err := w.Read(ctx)
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("permission denied; apply config/rbac/impact: %w", err)
	}
	if err != nil {
		return impact.Fragile{}, err
	}
	found := impact.Fragile{At: now.UTC()}
	for loss := range s.Each() {
		found.Add(loss)
		if ctx.Err() != nil {
			return found, ctx.Err()
		}
	}
	return found, nil
}

func (w Watch) warn(err error) {
	if err != nil {
		w.Log.Warn("failed to determine which workloads would not survive the loss of one node", zap.Error(err))
	}
}

func (w Watch) load(ctx context.Context) (impact.Fragile, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	l, err := w.Leases.Get(ctx, kube.StormLease, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return impact.Fragile{}, nil
	}
	if err != nil {
		return impact.Fragile{}, fmt.Errorf("read the previous impact analysis: %w", err)
	}
	return Noted(l.Annotations), nil
}

// Noted reads what was found. What cannot be read is nothing: it is found anew.
func Noted(annotations map[string]string) (found impact.Fragile) {
	if json.Unmarshal([]byte(annotations[Annotation]), &found) != nil {
		return impact.Fragile{}
	}
	return found
}

// keep writes it down where the pages find it.
func (w Watch) store(ctx context.Context, found impact.Fragile) error {
	text, err := json.Marshal(found)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	err = retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		return term.ChangeLease(ctx, w.Leases, types.NamespacedName{Name: kube.StormLease}, func(l *coordinationv1.Lease) {
			metav1.SetMetaDataAnnotation(&l.ObjectMeta, Annotation, string(text))
		})
	})
	if err != nil {
		return fmt.Errorf("store the impact analysis: %w", err)
	}
	return nil
}
