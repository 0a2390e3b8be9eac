package story

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// Moments are when the steps of one recovery were over, as a watcher of the API server
// sees them.
type Moments struct {
	// Failed is when the machine lost its power.
	Failed time.Time
	// Suspected and Proved are nodefence's own: when the case was opened, and when its
	// verdict was Off. Zero where nodefence does not run.
	Suspected, Proved time.Time
	NotReady, Tainted time.Time
	// Gone is when the pod had left the API server, Attached when its disk was attached to
	// another node, and Running when its successor ran there.
	Gone, Attached, Running time.Time
	// Latency is from "proof complete and node not Ready" to the taint; zero without nodefence.
	Latency time.Duration
}

// Place runs a StatefulSet with a disk on a node.
func (w *World) Place(ctx context.Context, app string, n *Node) error { return w.place(ctx, app, n) }

// Measure takes the power from the machine under an app that was placed there, and waits until
// the app runs elsewhere.
func (w *World) Measure(ctx context.Context, n *Node, app string) (m Moments, err error) {
	m.Failed = w.fail(n, "%s loses power", n.Machine.PowerLoss)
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
		if e.Op == "publish" && e.Volume == "disk-"+app && e.Error == "" && e.At.After(m.Failed) {
			m.Attached = e.At
		}
	}
	taints := w.watch.tainted(n.Name, m.Failed)
	if len(taints) == 0 {
		return m, wrong("pod %s-0 runs elsewhere, and node %s was never tainted", app, n.Name)
	}
	m.Tainted, m.NotReady = taints[0].at, w.watch.notReady(n.Name, m.Failed)
	if w.nodefence == nil {
		return m, w.GroundTruth()
	}
	// The controller's clock goes on evenly, and the time of day may be set right meanwhile.
	fc, err := w.newest(ctx, n.Name, m.Failed.Add(-time.Second))
	if err != nil {
		return m, err
	}
	if fc == nil || fc.Status.OpenedAt == nil {
		return m, fmt.Errorf("node %s has no case", n.Name)
	}
	m.Suspected, m.Proved = fc.Status.OpenedAt.Time, provedAt(fc)
	m.Latency, _ = w.taintLatency(fc, m.Failed)
	return m, w.GroundTruth()
}

// provedAt is when the timeline first says that the machine is proved off.
func provedAt(fc *v1alpha1.FencingCase) time.Time {
	for _, e := range fc.Status.Timeline {
		if e.Reason == "Verdict" && strings.HasPrefix(e.Message, "Off ") {
			return e.At.Time
		}
	}
	return time.Time{}
}
