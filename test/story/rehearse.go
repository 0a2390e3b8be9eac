package story

import (
	"context"
	"encoding/json"
	"path/filepath"
	"time"
)

// rehearsed is what `nodefence rehearse -o json` says of a node.
type rehearsed struct {
	Good bool
	// Warnings are why it would not come to that.
	Warnings []string
	Stories  []struct {
		Failure string
		Moments []struct {
			After int
			Event string
		}
	}
}

// after gives when a failure was foretold to bring something about.
func (r rehearsed) after(failure, event string) (time.Duration, error) {
	for _, s := range r.Stories {
		for _, m := range s.Moments {
			if s.Failure == failure && m.Event == event {
				return time.Duration(m.After) * time.Second, nil
			}
		}
	}
	return 0, wrong("nodefence rehearse foretells no %s after a %s: %+v", event, failure, r)
}

// rehearse asks what would follow if the node failed: a page for the timeline by an administrator's rights, and what programs
// get by those of the controller, which suffice.
func (w *World) rehearse(ctx context.Context, n *Node) (said rehearsed, err error) {
	args := []string{"rehearse", n.Name, "--config", w.configFile(), "--grace-period", w.Timing.GracePeriod.String(), "--kubeconfig"}
	page, err := output(ctx, w.binary, append(args, w.Cluster.Kubeconfig())...)
	if err != nil {
		return said, err
	}
	w.Timeline.Text("\n$ nodefence rehearse " + n.Name + "\n" + page)
	out, err := output(ctx, w.binary, append(args, filepath.Join(w.Cluster.Dir, "nodefence.kubeconfig"), "-o", "json")...)
	if err != nil {
		return said, err
	}
	if err := json.Unmarshal([]byte(out), &said); err != nil || !said.Good || len(said.Warnings) > 0 {
		return said, wrong("nodefence rehearse -o json: %v in %s", err, out)
	}
	if power := n.Machine.Power().String(); power != "On" {
		return said, wrong("the machine of %s is %s after a rehearsal", n.Name, power)
	}
	return said, nil
}

// moment is something that was foretold, and when it came.
type moment struct {
	event string
	at    time.Time
	// chance is how much earlier it may come by chance, beside what the last renewal of the Lease makes.
	chance time.Duration
}

// cameAsSaid holds what happened since a failure against what was foretold. A time that is foretold is the latest: the kubelet may
// have renewed its Lease up to one renewal earlier.
func (w *World) cameAsSaid(said rehearsed, failure string, since time.Time, moments ...moment) error {
	const late = 3 * time.Second
	early := w.Timing.Lease/4 + time.Second
	for _, m := range moments {
		foretold, err := said.after(failure, m.event)
		if err != nil {
			return err
		}
		took := m.at.Sub(since)
		w.Timeline.Add("scenario", "%s after %.1f s (predicted: %s)", m.event, took.Seconds(), foretold)
		if took > foretold+late || took < foretold-early-m.chance {
			return wrong("%s came %s after the %s, and %s was foretold", m.event, took, failure, foretold)
		}
	}
	return nil
}

// podgc is how much earlier than foretold the workloads may have left: Kubernetes looks for their pods every 20 s, and
// detaches a disk at once.
const podgc = 25 * time.Second

// Rehearsed rehearses a node, then really takes the power from its machine, and holds what was foretold against what happens.
func Rehearsed(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Rehearsal of "+n.Name, "nodefence rehearse predicts the response to a power loss. The scenario then cuts the power and checks the prediction.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	said, err := w.rehearse(ctx, n)
	if err != nil {
		return err
	}
	m, err := w.Measure(ctx, n, app)
	if err != nil {
		return err
	}
	reading := w.Timing.Interval
	if err := w.cameAsSaid(said, "PowerLoss", m.Failed, moment{"Suspected", m.Suspected, 0}, moment{"NotReady", m.NotReady, 0},
		moment{"Proved", m.Proved, reading}, moment{"Tainted", m.Tainted, reading}, moment{"Released", m.Attached, reading + podgc}); err != nil {
		return err
	}
	return w.comesBack(ctx, n, m.Failed, n.Machine.PowerRestore)
}

// RehearsedHang does the same with a machine that hangs, in mode Fence.
func RehearsedHang(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Rehearsal of "+n.Name+" in Fence mode", "nodefence rehearse predicts the response to a hang. The scenario then hangs the machine and checks the prediction.")
	if err := w.SetMode("Fence"); err != nil {
		return err
	}
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	said, err := w.rehearse(ctx, n)
	if err != nil {
		return err
	}
	since := w.fail(n, "%s hangs: the machine is still on, but its kubelet stops sending heartbeats", n.Machine.Hang)
	fc, err := w.WaitCase(ctx, n, since, "evacuated", evacuated)
	if err != nil {
		return err
	}
	s := &fc.Status
	reading := w.Timing.Interval
	if s.PowerOff == nil || s.PowerOff.IntendedAt == nil {
		return wrong("the machine of %s was not powered off", n.Name)
	}
	if err := w.cameAsSaid(said, "Hang", since, moment{"PowerOff", s.PowerOff.IntendedAt.Time, reading}, moment{"Tainted", s.Taint.AppliedAt.Time, 2 * reading},
		moment{"Released", s.Taint.EvacuatedAt.Time, 2*reading + podgc}); err != nil {
		return err
	}
	return w.comesBack(ctx, n, since, n.Machine.PowerOn)
}
