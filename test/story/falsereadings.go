package story

import (
	"context"
	"errors"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

// FalseReadings makes a BMC consistently report its hung machine as off. nodefence cannot detect this, so it taints the
// node. When heartbeats resume, it must keep the taint until the machine has restarted, and distrust the BMC until an
// operator intervenes, even across a controller restart.
func FalseReadings(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("False readings from the BMC of "+n.Name+" ("+string(n.BMC.Kind())+")", "The BMC reports a hung machine as off. When heartbeats resume, nodefence stops trusting the BMC, and asks for a restart.")
	bmc, ok := n.BMC.(*ipmiBMC)
	if !ok {
		return failf("the scenario needs an in-process IPMI BMC on %s", n.Name)
	}
	fc, since, err := w.provokeDistrust(ctx, n, bmc, app)
	if err != nil {
		return err
	}
	w.KillNodefence()
	if err := w.StartNodefence(ctx); err != nil {
		return err
	}
	w.Timeline.Add("machine", "%s hangs again", n.Name)
	if err := n.Machine.Hang("the story"); err != nil {
		return err
	}
	// Wait longer than the first taint took.
	if err := pause(ctx, w.Timing.GracePeriod+w.Timing.Hold+2*w.Timing.Interval); err != nil {
		return err
	}
	again, err := w.WaitCase(ctx, n, since, "still distrusted", inState("Distrusted"))
	if err != nil {
		return err
	}
	if node, err := w.node(ctx, n.Name); err != nil || outOfService(node) || again.Name != fc.Name {
		return failf("node %s was tainted again or has a new case: got case %s, want %s (error: %v)", n.Name, again.Name, fc.Name, err)
	}
	w.Timeline.Add("scenario", "the case is still distrusted after a controller restart")
	return w.trustAgain(ctx, n, bmc, again, app+"-again")
}

// provokeDistrust makes a BMC report a hung machine as off, then resumes the machine so that the case becomes
// Distrusted. The old boot has lost its volume, so the taint must stay until the operator restarts the machine.
func (w *World) provokeDistrust(ctx context.Context, n *Node, bmc *ipmiBMC, app string) (distrusted *v1alpha1.FencingCase, since time.Time, err error) {
	if err := w.place(ctx, app, n); err != nil {
		return nil, since, err
	}
	w.setFalseReadings(n, true)
	bmc.SetFaults(ipmibmc.Faults{ReadsOff: true})
	since = w.fail(n, "%s hangs, and its BMC wrongly reports it as off", n.Machine.Hang)
	if _, err := w.WaitCase(ctx, n, since, "evacuated", evacuated); err != nil {
		return nil, since, err
	}
	w.Timeline.Add("machine", "%s recovers from the hang", n.Name)
	if err := n.Machine.Unhang("the story"); err != nil {
		return nil, since, err
	}
	distrusted, err = w.WaitCase(ctx, n, since, "distrusted", inState("Distrusted"))
	if err != nil {
		return nil, since, err
	}
	if err := errors.Join(w.awaitWarning(ctx, n, "Contradiction"), w.WaitReady(ctx, n), pause(ctx, w.Timing.StableFor)); err != nil {
		return nil, since, err
	}
	if node, err := w.node(ctx, n.Name); err != nil || !outOfService(node) {
		return nil, since, failf("node %s lost its taint while its old boot had stale mounts (error: %v)", n.Name, err)
	}
	w.Timeline.Add("operator", "restarts %s", n.Name)
	if err := n.Machine.Reset("the story"); err != nil {
		return nil, since, err
	}
	return distrusted, since, errors.Join(w.waitUntainted(ctx, n), w.WaitReady(ctx, n))
}

// trustAgain fixes the BMC and deletes the case, as an operator would, then checks that fencing works again.
func (w *World) trustAgain(ctx context.Context, n *Node, bmc *ipmiBMC, fc *v1alpha1.FencingCase, app string) error {
	bmc.SetFaults(ipmibmc.Faults{})
	if err := n.Machine.Unhang("the story"); err != nil {
		return err
	}
	if err := w.WaitReady(ctx, n); err != nil {
		return err
	}
	w.Timeline.Add("operator", "fixes the BMC of %s and deletes case %s", n.Name, fc.Name)
	deleted := time.Now()
	if err := w.cases().Delete(ctx, fc.Name, metav1.DeleteOptions{}); err != nil {
		return err
	}
	w.setFalseReadings(n, false)
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	since := w.fail(n, "%s loses power", n.Machine.PowerLoss)
	if _, err := w.WaitCase(ctx, n, deleted, "tainted", inState("Tainted")); err != nil {
		return err
	}
	w.Timeline.Add("scenario", "nodefence trusts the BMC again")
	return w.restore(ctx, n, since, n.Machine.PowerRestore)
}

func (w *World) setFalseReadings(n *Node, enabled bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.falseReadings[n.Name] = enabled
}

func (w *World) waitUntainted(ctx context.Context, n *Node) error {
	for deadline := time.Now().Add(w.stepTimeout()); ; {
		node, err := w.node(ctx, n.Name)
		if err == nil && !outOfService(node) {
			return nil
		}
		if time.Now().After(deadline) {
			return failf("the taint of node %s was not removed (error: %v)", n.Name, err)
		}
		if err := pause(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

// pause sleeps for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
