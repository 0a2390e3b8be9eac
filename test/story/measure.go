package story

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/controlplane"
)

// Moments holds the time at which each step of one failover ended.
type Moments struct {
	// Failed is when the machine lost its power.
	Failed time.Time
	// Suspected is when the case was opened, FirstOff when the proof's first Off reading arrived, and Proved when the verdict
	// became Off. They are zero if nodefence does not run.
	Suspected, FirstOff, Proved time.Time
	// TakenOver is when the standby became the leader. It is zero unless the leader died with the node.
	TakenOver         time.Time
	NotReady, Tainted time.Time
	// Gone is when the pod was deleted, Detached and Attached are when its disk left the node and reached another, and Running is
	// when its successor ran there.
	Gone, Detached, Attached, Running time.Time
	// Latency is from "proof complete and node not Ready" to the taint; zero without nodefence.
	Latency time.Duration
}

// Place runs a StatefulSet with a disk on a node.
func (w *World) Place(ctx context.Context, app string, n *Node) error { return w.place(ctx, app, n) }

// StartReplicas starts a leader on one node and a standby on another. The caller must kill the leader.
func (w *World) StartReplicas(ctx context.Context, leaderOn, standbyOn *Node) (leader *controlplane.Process, err error) {
	flags := w.flags
	defer func() { w.flags = flags }()
	start := func(n *Node) error {
		w.listen, w.flags = "", append(slices.Clip(flags), "--node", n.Name, "--identity", n.Name)
		return w.StartNodefence(ctx)
	}
	if err := start(leaderOn); err != nil {
		return nil, err
	}
	leader = w.nodefence
	err = wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
		_, err := w.leadingSince(ctx)
		return err == nil, nil
	})
	if err == nil {
		err = start(standbyOn)
	}
	if err != nil {
		leader.Kill()
		return nil, fmt.Errorf("start two replicas: %w", err)
	}
	return leader, nil
}

// leadingSince returns when the current leader acquired its Lease.
func (w *World) leadingSince(ctx context.Context) (time.Time, error) {
	l, err := w.Cluster.Admin.CoordinationV1().Leases(namespace).Get(ctx, "nodefence", metav1.GetOptions{})
	if err != nil {
		return time.Time{}, err
	}
	if l.Spec.AcquireTime == nil {
		return time.Time{}, errors.New("the leader's Lease was never acquired")
	}
	return l.Spec.AcquireTime.Time, nil
}

// Measure cuts the power of the machine on which app was placed, and waits until the app runs elsewhere.
func (w *World) Measure(ctx context.Context, n *Node, app string) (Moments, error) {
	return w.MeasureWith(ctx, n, app, nil)
}

// MeasureWith is like Measure. leader, if not nil, is the nodefence process that runs on the machine and dies with it.
func (w *World) MeasureWith(ctx context.Context, n *Node, app string, leader *controlplane.Process) (m Moments, err error) {
	m.Failed = w.fail(n, "%s loses power", n.Machine.PowerLoss)
	if leader != nil {
		leader.Kill()
	}
	if _, err := w.Cluster.WaitRunning(ctx, "default", app+"-0", n.Name); err != nil {
		return m, err
	}
	m.Running = time.Now()
	w.watch.mu.Lock()
	m.Gone = w.watch.gone[app+"-0"]
	w.watch.mu.Unlock()
	ledger, err := w.Cluster.Ledger()
	if err != nil {
		return m, err
	}
	for _, e := range ledger {
		switch {
		case e.Volume != "disk-"+app || e.Error != "" || !e.At.After(m.Failed):
		case e.Op == "unpublish":
			m.Detached = e.At
		case e.Op == "publish":
			m.Attached = e.At
		}
	}
	taints := w.watch.tainted(n.Name, m.Failed)
	if len(taints) == 0 {
		return m, failf("pod %s-0 failed over, but node %s was never tainted", app, n.Name)
	}
	m.Tainted, m.NotReady = taints[0].at, w.watch.notReady(n.Name, m.Failed)
	if w.nodefence == nil {
		return m, w.GroundTruth()
	}
	// Allow for adjustments of the wall clock, which the controller's monotonic clock does not follow.
	fc, err := w.newestCase(ctx, n.Name, m.Failed.Add(-time.Second))
	if err != nil {
		return m, err
	}
	if fc == nil || fc.Status.OpenedAt == nil {
		return m, fmt.Errorf("node %s has no case", n.Name)
	}
	m.Suspected, m.Proved = fc.Status.OpenedAt.Time, provedAt(fc)
	if t := fc.Status.Taint; t != nil && t.OffSince != nil {
		m.FirstOff = t.OffSince.Time
	}
	if leader != nil {
		if m.TakenOver, err = w.leadingSince(ctx); err != nil {
			return m, err
		}
	}
	m.Latency, _ = w.taintLatency(fc, m.Failed)
	return m, w.GroundTruth()
}

// provedAt returns the time of the first Off verdict in the case's timeline.
func provedAt(fc *v1alpha1.FencingCase) time.Time {
	for _, e := range fc.Status.Timeline {
		if e.Reason == "Verdict" && strings.HasPrefix(e.Message, "Off ") {
			return e.At.Time
		}
	}
	return time.Time{}
}
