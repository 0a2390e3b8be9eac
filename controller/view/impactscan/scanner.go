// Package impactscan periodically finds the workloads that would not survive the loss of one node. The
// leader runs the analysis of package impact on temporary lists, and stores the result for the web
// pages of all replicas.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package impactscan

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

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/controller/view/impact"
)

// annotation holds the result. It is on kube.StormLease, which the leader may write.
const annotation = "nodefence.io/fragile"

const (
	// pollEvery is how often to check whether an analysis is due or the configuration has changed.
	pollEvery = time.Minute
	// analysisTimeout allows for the largest clusters.
	analysisTimeout = 5 * time.Minute
)

// Scanner runs the analysis on the leader.
type Scanner struct {
	// Every returns the configured interval. Zero disables the analysis.
	Every func() time.Duration
	// Read takes a snapshot of the cluster.
	Read func(context.Context) (*impact.Snapshot, error)
	// Leases is the client for nodefence's namespace.
	Leases typedcoordinationv1.LeaseInterface
	// Metric counts the workloads. It has no value while the count is unknown.
	Metric *prometheus.GaugeVec
	Log    *zap.Logger
}

// Run repeats the analysis until ctx ends.
func (sc Scanner) Run(ctx context.Context) {
	defer sc.Metric.Reset()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	next := time.Time{}
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			next = sc.runIfDue(ctx, now, next)
		}
	}
}

// runIfDue runs the analysis if next has passed, and returns when it is next due.
func (sc Scanner) runIfDue(ctx context.Context, now, next time.Time) time.Time {
	every := sc.Every()
	if every == 0 {
		sc.Metric.Reset()
		return time.Time{}
	}
	if next.IsZero() { // the previous leader may have run it recently
		last, err := sc.load(ctx)
		if err != nil {
			sc.warn(err)
			return next
		}
		if next = last.At.Add(every); now.Before(next) {
			sc.Metric.WithLabelValues().Set(float64(last.Total))
		}
	}
	if now.Before(next) {
		return next
	}
	found, err := sc.analyze(ctx, now)
	debug.FreeOSMemory() // the snapshot is large, and the next one is far off
	if err == nil {
		sc.Metric.WithLabelValues().Set(float64(found.Total))
		err = sc.store(ctx, found)
	}
	sc.warn(err)
	return now.Add(every)
}

// analyze simulates the loss of each node, which takes seconds in the largest clusters.
func (sc Scanner) analyze(ctx context.Context, now time.Time) (impact.Fragile, error) {
	ctx, cancel := context.WithTimeout(ctx, analysisTimeout)
	defer cancel()
	s, err := sc.Read(ctx)
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("permission denied; set the Helm value impact or, without Helm, run `nodefence manifests rbac/impact/impact.yaml | kubectl apply -f -`: %w", err)
	}
	if err != nil {
		return impact.Fragile{}, err
	}
	found := impact.Fragile{At: now.UTC()}
	for loss := range s.LoseEach() {
		found.Add(loss)
		if ctx.Err() != nil {
			return found, ctx.Err()
		}
	}
	return found, nil
}

func (sc Scanner) warn(err error) {
	if err != nil {
		sc.Log.Warn("failed to determine which workloads would not survive the loss of one node", zap.Error(err))
	}
}

func (sc Scanner) load(ctx context.Context) (impact.Fragile, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	l, err := sc.Leases.Get(ctx, kube.StormLease, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return impact.Fragile{}, nil
	}
	if err != nil {
		return impact.Fragile{}, fmt.Errorf("read the previous impact analysis: %w", err)
	}
	return StoredResult(l.Annotations), nil
}

// StoredResult returns the stored result. If that is unreadable, it returns the zero value, so the
// analysis runs again.
func StoredResult(annotations map[string]string) (found impact.Fragile) {
	if json.Unmarshal([]byte(annotations[annotation]), &found) != nil {
		return impact.Fragile{}
	}
	return found
}

// store writes the result to the annotation.
func (sc Scanner) store(ctx context.Context, found impact.Fragile) error {
	text, err := json.Marshal(found)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	err = retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		return term.ChangeLease(ctx, sc.Leases, types.NamespacedName{Name: kube.StormLease}, func(l *coordinationv1.Lease) {
			metav1.SetMetaDataAnnotation(&l.ObjectMeta, annotation, string(text))
		})
	})
	if err != nil {
		return fmt.Errorf("store the impact analysis: %w", err)
	}
	return nil
}
