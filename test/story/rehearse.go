package story

import (
	"context"
	"encoding/json"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// rehearsal is the output of `nodefence rehearse -o json`.
type rehearsal struct {
	Good bool
	// Warnings are the reasons why the prediction may not apply.
	Warnings []string
	Stories  []struct {
		Failure string
		Moments []struct {
			After int
			Event string
		}
	}
}

// after returns the predicted time from a failure to an event.
func (r rehearsal) after(failure, event string) (time.Duration, error) {
	for _, s := range r.Stories {
		for _, m := range s.Moments {
			if s.Failure == failure && m.Event == event {
				return time.Duration(m.After) * time.Second, nil
			}
		}
	}
	return 0, failf("nodefence rehearse predicts no %s after a %s: %+v", event, failure, r)
}

// rehearse runs `nodefence rehearse` twice: as the administrator for the timeline, and with the controller's
// permissions, which must suffice, for the JSON result.
func (w *World) rehearse(ctx context.Context, n *Node) (prediction rehearsal, err error) {
	args := []string{"rehearse", n.Name, "--config", w.configFile(), "--grace-period", w.Timing.GracePeriod.String(), "--kubeconfig"}
	page, err := output(ctx, w.binary, append(args, w.Cluster.Kubeconfig())...)
	if err != nil {
		return prediction, err
	}
	w.Timeline.Text("\n$ nodefence rehearse " + n.Name + "\n" + page)
	out, err := output(ctx, w.binary, append(args, filepath.Join(w.Cluster.Dir, "nodefence.kubeconfig"), "-o", "json")...)
	if err != nil {
		return prediction, err
	}
	if err := json.Unmarshal([]byte(out), &prediction); err != nil || !prediction.Good || len(prediction.Warnings) > 0 {
		return prediction, failf("nodefence rehearse -o json: got error %v and output %s, want a good result without warnings", err, out)
	}
	if power := n.Machine.Power().String(); power != "On" {
		return prediction, failf("the machine of %s is %s after a rehearsal, want On", n.Name, power)
	}
	return prediction, nil
}

// milestone is a predicted event and its actual time.
type milestone struct {
	event string
	at    time.Time
	// jitter is how much earlier the event may occur.
	jitter time.Duration
}

// checkRehearsal shows the actual times beside the predictions, and checks that no event came too early. Like a rehearsal, it counts from the
// last heartbeat of the node, which must still be down. It accepts a late event, because a slow host delays them all.
func (w *World) checkRehearsal(ctx context.Context, n *Node, prediction rehearsal, failure string, moments ...milestone) error {
	const rounding = time.Second
	lease, err := w.Cluster.Admin.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, n.Name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	for _, m := range moments {
		predicted, err := prediction.after(failure, m.event)
		if err != nil {
			return err
		}
		took := m.at.Sub(lease.Spec.RenewTime.Time)
		w.Timeline.Add("scenario", "%s %.1f s after the last heartbeat (predicted: %s)", m.event, took.Seconds(), predicted)
		if took < predicted-rounding-m.jitter {
			return failf("after a %s, %s occurred %s after the last heartbeat, want about %s as predicted", failure, m.event, took, predicted)
		}
	}
	return nil
}

// podgc is how much earlier than predicted the workloads may leave. The pod garbage collector runs every 20 s, and
// Kubernetes then detaches a disk immediately.
const podgc = 25 * time.Second

// RehearsedPowerLoss rehearses a node's failure, then cuts its power and checks the predictions.
func RehearsedPowerLoss(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Rehearsal of "+n.Name, "nodefence rehearse predicts the response to a power loss. The scenario then cuts the power and checks the prediction.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	prediction, err := w.rehearse(ctx, n)
	if err != nil {
		return err
	}
	m, err := w.Measure(ctx, n, app)
	if err != nil {
		return err
	}
	reading := w.Timing.Interval
	if err := w.checkRehearsal(ctx, n, prediction, "PowerLoss", milestone{"Suspected", m.Suspected, w.Timing.Watch}, milestone{"NotReady", m.NotReady, 0},
		milestone{"Proved", m.Proved, reading}, milestone{"Tainted", m.Tainted, reading}, milestone{"Released", m.Attached, reading + podgc}); err != nil {
		return err
	}
	return w.restore(ctx, n, m.Failed, n.Machine.PowerRestore)
}

// RehearsedHang is like RehearsedPowerLoss, for a hung machine in Fence mode.
func RehearsedHang(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Rehearsal of "+n.Name+" in Fence mode", "nodefence rehearse predicts the response to a hang. The scenario then hangs the machine and checks the prediction.")
	if err := w.SetMode("Fence"); err != nil {
		return err
	}
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	prediction, err := w.rehearse(ctx, n)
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
		return failf("the machine of %s was not powered off", n.Name)
	}
	if err := w.checkRehearsal(ctx, n, prediction, "Hang", milestone{"PowerOff", s.PowerOff.IntendedAt.Time, reading}, milestone{"Tainted", s.Taint.AppliedAt.Time, 2 * reading},
		milestone{"Released", s.Taint.EvacuatedAt.Time, 2*reading + podgc}); err != nil {
		return err
	}
	return w.restore(ctx, n, since, n.Machine.PowerOn)
}
