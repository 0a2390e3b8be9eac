package story

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// PowerLoss cuts the power of a machine with a stateful workload. nodefence must taint the node so that the pod and its
// disk fail over, and remove the taint when the node recovers.
func PowerLoss(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Power loss on "+n.Name+" ("+string(n.BMC.Kind())+")", "nodefence proves that the machine is off and taints the node, so the pod and its volume fail over.\nWhen the node is healthy again, nodefence removes the taint.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	since := w.fail(n, "%s loses power", n.Machine.PowerLoss)
	if err := w.awaitFailover(ctx, n, app, since); err != nil {
		return err
	}
	w.showPredictedDowntime(app)
	return w.restore(ctx, n, since, n.Machine.PowerRestore)
}

// FastFailover is like PowerLoss with taint.fast. With a node grace period that outlasts the scenario, it succeeds only if
// nodefence does not wait for Kubernetes to mark the node NotReady.
func FastFailover(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Power loss on "+n.Name+", with taint.fast", "As soon as the machine is proved off, nodefence marks the node NotReady, taints it and deletes its pods.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	since := w.fail(n, "%s loses power", n.Machine.PowerLoss)
	if err := w.awaitFailover(ctx, n, app, since); err != nil {
		return err
	}
	return w.restore(ctx, n, since, n.Machine.PowerRestore)
}

// place runs a StatefulSet with a disk on the node, and records the predicted impact of losing the node.
func (w *World) place(ctx context.Context, app string, n *Node, tolerates ...corev1.Toleration) error {
	if err := w.Cluster.CreateStatefulSet(ctx, "default", app, n.Name, tolerates...); err != nil {
		return err
	}
	on, err := w.Cluster.WaitRunning(ctx, "default", app+"-0", "")
	if err != nil {
		return err
	}
	if on != n.Name {
		return failf("pod %s-0 runs on %s, want %s", app, on, n.Name)
	}
	return w.predictImpact(ctx, n)
}

// fail injects a fault, restarts the timeline's clock, and returns the time of the fault.
func (w *World) fail(n *Node, what string, do func(by string) error) time.Time {
	w.Timeline.Zero()
	since := time.Now()
	w.Timeline.Add("machine", what, n.Name)
	if err := do("the story"); err != nil {
		w.Timeline.Add("machine", "%s: %v", n.Name, err)
	}
	return since
}

// awaitFailover waits until the workload runs on another node, and checks the prediction, the attachments and the
// ground truth.
func (w *World) awaitFailover(ctx context.Context, n *Node, app string, since time.Time) error {
	fc, err := w.WaitCase(ctx, n, since, "evacuated", evacuated)
	if err != nil {
		return err
	}
	on, err := w.Cluster.WaitRunning(ctx, "default", app+"-0", n.Name)
	if err != nil {
		return err
	}
	if w.embedded == nil {
		if err := w.predictionFor(app).checkFailedOver(app); err != nil {
			return err
		}
	}
	attachments, err := w.Cluster.Attachments(ctx, n.Name)
	if err != nil {
		return err
	}
	if len(attachments) != 0 {
		return failf("%d disks are still attached to %s", len(attachments), n.Name)
	}
	w.Timeline.Add("scenario", "the workload is running on %s, %.1f s after the failure", on, time.Since(since).Seconds())
	if took, ok := w.taintLatency(fc, since); ok {
		w.Timeline.Add("scenario", "nodefence applied the taint %.3f s after the proof was complete and the node was NotReady", took.Seconds())
	}
	return w.GroundTruth()
}

// restore powers the machine on and waits until the case is closed.
func (w *World) restore(ctx context.Context, n *Node, since time.Time, powerOn func(by string) error) error {
	before := n.Machine.BootID()
	w.Timeline.Add("machine", "power is restored to %s", n.Name)
	if err := powerOn("the story"); err != nil {
		return err
	}
	if n.Machine.Power().String() != "On" {
		if err := n.Machine.PowerOn("the story"); err != nil {
			return err
		}
	}
	if _, err := w.WaitCase(ctx, n, since, "closed", inState("Closed")); err != nil {
		return err
	}
	if n.Machine.BootID() == before {
		return failf("machine %s has not rebooted", n.Name)
	}
	if err := w.WaitReady(ctx, n); err != nil {
		return err
	}
	if node, err := w.node(ctx, n.Name); err != nil || outOfService(node) {
		return failf("node %s still carries the taint (%v)", n.Name, err)
	}
	w.Timeline.Add("scenario", "%s is Ready again; nodefence removed the taint and closed the case", n.Name)
	return nil
}

// Reset checks that a warm reset causes no taint. The node is unresponsive while it boots, but the power stays on.
func Reset(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Reset of "+n.Name+" ("+string(n.BMC.Kind())+")", "The node is unresponsive while its machine reboots. The machine stays on, so nodefence does not taint the node.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	since := w.fail(n, "%s is reset", n.Machine.Reset)
	return w.expectRebootWithoutTaint(ctx, n, since)
}

// PowerCycle checks that a machine that is off for less than the proof window causes no taint.
func PowerCycle(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Power cycle of "+n.Name+" ("+string(n.BMC.Kind())+")", "The machine reads Off for "+w.Timing.CycleOff.String()+" and then boots. That is shorter than the proof window, so nodefence does not taint the node.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	since := w.fail(n, "%s is power cycled", func(string) error { return n.BMC.PowerCycle(w.Timing.CycleOff) })
	return w.expectRebootWithoutTaint(ctx, n, since)
}

// expectRebootWithoutTaint waits until the case is closed, and checks that the node was never tainted.
func (w *World) expectRebootWithoutTaint(ctx context.Context, n *Node, since time.Time) error {
	fc, err := w.WaitCase(ctx, n, since, "closed", inState("Closed"))
	if err != nil {
		return err
	}
	if err := w.WaitReady(ctx, n); err != nil {
		return err
	}
	if seen := w.watch.tainted(n.Name, since); len(seen) > 0 || fc.Status.Taint != nil {
		return failf("node %s was tainted during a reboot", n.Name)
	}
	w.Timeline.Add("scenario", "%s is Ready again after the reboot, and was never tainted", n.Name)
	return nil
}

// Hang stops the heartbeats of a running machine. In Confirm mode, nodefence must hold the case and alert. In Fence
// mode, it must power the machine off and fail the workload over.
func Hang(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Hung machine on "+n.Name+" ("+string(n.BMC.Kind())+")", "Confirm mode never powers a machine off, so nodefence holds (blocks) the case and alerts you.\nIn Fence mode, nodefence powers the machine off, proves that it is off and taints the node.")
	_, since, err := w.hangUntilHeld(ctx, n, app)
	if err != nil {
		return err
	}
	if err := w.awaitWarning(ctx, n, "PoweredOn"); err != nil {
		return err
	}
	if seen := w.watch.tainted(n.Name, since); len(seen) > 0 {
		return failf("node %s was tainted in mode Confirm while its machine was on", n.Name)
	}
	w.Timeline.Add("scenario", "nodefence held the case and raised an alert, without tainting the node")
	if err := w.SetMode("Fence"); err != nil {
		return err
	}
	if err := w.awaitFailover(ctx, n, app, since); err != nil {
		return err
	}
	if by := n.Machine.State().LastOffBy; by == "the story" {
		return failf("machine %s was last powered off by %s, want nodefence", n.Name, by)
	}
	if err := w.SetMode("Confirm"); err != nil {
		return err
	}
	return w.restore(ctx, n, since, n.Machine.PowerOn)
}

// Unreachable cuts the power of a machine whose BMC does not respond. nodefence must wait for a manual confirmation.
func Unreachable(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Unreachable BMC on "+n.Name+" ("+string(n.BMC.Kind())+")", "nodefence cannot read the power state, so it holds the case and alerts you.\nIt taints the node only after an operator has checked the machine and confirmed that it is off.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	n.BMC.Unreachable(true)
	since := w.fail(n, "%s loses power, and its BMC stops responding", n.Machine.PowerLoss)
	if err := w.expectHeld(ctx, n, since, "Unreachable"); err != nil {
		return err
	}
	jane, err := w.newUser(ctx, "jane@example.com", "nodefence-operator")
	if err != nil {
		return err
	}
	if err := jane.run(ctx, "confirm-off", n.Name, "--reason", "checked the PDU: the rack has no power"); err != nil {
		return err
	}
	fc, err := w.WaitCase(ctx, n, since, "evacuated", evacuated)
	if err != nil {
		return err
	}
	if len(fc.Status.Requests) != 1 || fc.Status.Requests[0].RequestedBy != jane.name {
		return failf("got requests %+v in the case, want only jane's manual confirmation", fc.Status.Requests)
	}
	if err := w.awaitFailover(ctx, n, app, since); err != nil {
		return err
	}
	n.BMC.Unreachable(false)
	return w.restore(ctx, n, since, n.Machine.PowerRestore)
}

// WrongMachine checks that nodefence does not act on Off readings that have another machine's identity.
func WrongMachine(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Wrong machine at the BMC address of "+n.Name+" ("+string(n.BMC.Kind())+")", "The BMC that responds belongs to a different machine, which is off.\nnodefence detects the identity mismatch, holds the case and alerts you. It does not taint the node.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	if err := n.BMC.AnswersForAnother(true); err != nil {
		return err
	}
	since := w.fail(n, "%s loses power, and a different machine responds at its BMC address", n.Machine.PowerLoss)
	return w.expectHeldUntilFixed(ctx, n, since, "WrongMachine", func() error { return n.BMC.AnswersForAnother(false) })
}

// expectHeldUntilFixed checks that the case stays held, then restores the machine and calls fix.
func (w *World) expectHeldUntilFixed(ctx context.Context, n *Node, since time.Time, reason string, fix func() error) error {
	if err := w.expectHeld(ctx, n, since, reason); err != nil {
		return err
	}
	// Power the machine on first, so that the fixed BMC cannot prove it off.
	if err := n.Machine.PowerRestore("the story"); err != nil {
		return err
	}
	if err := n.Machine.PowerOn("the story"); err != nil {
		return err
	}
	w.Timeline.Add("machine", "power is restored to %s, and its BMC is fixed", n.Name)
	if err := fix(); err != nil {
		return err
	}
	if _, err := w.WaitCase(ctx, n, since, "closed", inState("Closed")); err != nil {
		return err
	}
	return w.WaitReady(ctx, n)
}

// expectHeld waits for the hold and its alert, and checks that the node stays untainted for longer than a proof would
// take.
func (w *World) expectHeld(ctx context.Context, n *Node, since time.Time, reason string) error {
	if _, err := w.WaitCase(ctx, n, since, "held for "+reason, heldFor(reason)); err != nil {
		return err
	}
	if err := w.awaitWarning(ctx, n, reason); err != nil {
		return err
	}
	if err := pause(ctx, w.Timing.Hold+2*w.Timing.Interval); err != nil {
		return err
	}
	if seen := w.watch.tainted(n.Name, since); len(seen) > 0 {
		return failf("node %s was tainted without proof", n.Name)
	}
	if err := w.expectMetric(ctx, fmt.Sprintf(`nodefence_held_cases{reason=%q,severity="Warning"} 1`, reason)); err != nil {
		return err
	}
	w.Timeline.Add("scenario", "nodefence held the case and raised an alert; a full proof window later, the node is still not tainted")
	return nil
}
