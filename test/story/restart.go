package story

import (
	"context"
	"regexp"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// offeredRestart finds the flag and the command in the remedy for a hung machine.
var offeredRestart = regexp.MustCompile(`add (--power-on)\b.*: nodefence (fence \S+) --reason WHY$`)

// Restart hangs a machine in Confirm mode, and runs only the command from its page. The workload must fail over, the machine must
// start after its volume has left, and the taint must be removed.
func Restart(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Restart of the hung "+n.Name+" ("+string(n.BMC.Kind())+")", "One command powers the machine off, and starts it again once its workload has left.")
	held, since, err := w.hangUntilHeld(ctx, n, app)
	if err != nil {
		return err
	}
	offer := offeredRestart.FindStringSubmatch(held.Status.Hold.Remedy)
	if offer == nil {
		return failf("got the remedy %q, want a command with --power-on", held.Status.Hold.Remedy)
	}
	jane, err := w.newUser(ctx, "jane-"+n.Name, "nodefence-operator")
	if err != nil {
		return err
	}
	boot := n.Machine.BootID()
	if err := jane.run(ctx, append(strings.Fields(offer[2]), offer[1], "--reason", "kernel hang")...); err != nil {
		return err
	}
	closed, err := w.WaitCase(ctx, n, since, "closed", inState("Closed"))
	if err != nil {
		return err
	}
	machine, taint := n.Machine.State(), closed.Status.Taint
	if machine.BootID == boot || taint == nil || taint.EvacuatedAt == nil || machine.PoweredAt.Before(taint.EvacuatedAt.Time) {
		return failf("got the machine %+v and the taint %+v, want a start after the evacuation", machine, taint)
	}
	if _, err := w.Cluster.WaitRunning(ctx, "default", app+"-0", n.Name); err != nil {
		return err
	}
	if node, err := w.node(ctx, n.Name); err != nil || outOfService(node) {
		return failf("node %s still carries the taint (%v)", n.Name, err)
	}
	return w.GroundTruth()
}

// hangUntilHeld hangs a machine with a workload, and returns its case once that is held, and the time of the hang.
func (w *World) hangUntilHeld(ctx context.Context, n *Node, app string) (*v1alpha1.FencingCase, time.Time, error) {
	if err := w.place(ctx, app, n); err != nil {
		return nil, time.Time{}, err
	}
	since := w.fail(n, "%s hangs: the machine is still on, but its kubelet stops sending heartbeats", n.Machine.Hang)
	held, err := w.WaitCase(ctx, n, since, "held because it is powered on", heldFor("PoweredOn"))
	return held, since, err
}
