package fencing

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// unmountWait is how long Kubernetes waits for a volume to be unmounted that no pod
// needs any more. Then it detaches the volume from a node that is not Ready, whatever
// the node's machine does (k8s.io/kubernetes v1.37.2,
// pkg/controller/volume/attachdetach, maxWaitForUnmountDuration). A pod needs it while any of its containers was last
// reported to run (IsPodTerminated), and nobody reports for a dead kubelet: the 11 minutes that are often quoted do not hold.
const unmountWait = 6 * time.Minute

// AskVolumesAfter is how long a node has not been Ready before it is asked who uses
// what is attached to it: most cases have come to their end by then, and Kubernetes
// waits much longer.
const AskVolumesAfter = time.Minute

// Volume is a volume that is attached to the node, and who needs it there.
type Volume struct {
	Name string
	// Unknown is set when it could not be found out which pods use it.
	Unknown bool
	// Users are the pods of the node that use it.
	Users []VolumeUser
}

// VolumeUser is a pod as Kubernetes looks at it before it detaches a volume.
type VolumeUser struct {
	// Pod is its namespace and name.
	Pod string
	// Finished is set when it has succeeded or failed: it needs nothing more.
	Finished bool
	// Running is set while one of its containers was last reported to run. Even when
	// it is being deleted it then keeps its volumes until its Pod object is gone.
	Running bool
	// DeletedAt is when its deletion was asked for, or zero.
	DeletedAt time.Time
	// Tolerates is how long it stays on a node that is not Ready before Kubernetes
	// deletes it; negative for good.
	Tolerates time.Duration
}

// Detach is when Kubernetes will detach volumes by itself, without any proof that
// the machine is off (S16).
type Detach struct {
	// At is the earliest moment, and Volume what is detached then; zero when Kubernetes
	// waits for somebody.
	At     time.Time
	Volume string
	// Message says why then, or what Kubernetes waits for.
	Message string
	// UnusedSince is since when there has been an attached volume that no pod needs.
	UnusedSince time.Time
	// AlertedAt is when people were told ahead of it.
	AlertedAt time.Time
}

// forecast is a Detach in the making.
type forecast struct {
	at     time.Time
	volume string
	why    string
	// certain is set once what starts the wait has happened.
	certain bool
}

// watchDetach foresees when Kubernetes will detach volumes by itself, and tells
// people ahead of it where the machine is not proved off (S16). With an
// out-of-service taint it detaches at once, and on a node that is Ready only what was
// unmounted.
func (d *decider) watchDetach() {
	c := &d.c
	n := d.o.Node
	w := d.o.Workloads
	switch {
	case !c.Open() || !n.NotReady() || n.Taint.Present:
		c.Detach = Detach{}
		return
	case !w.VolumesKnown:
		d.wake(c.NotReadySince.Add(AskVolumesAfter))
		return
	}
	d.noteDetached()
	if len(w.Volumes) == 0 {
		c.Detach = Detach{}
		return
	}
	d.noteUnused()
	next, waits := d.nextDetach()
	if next.at.IsZero() {
		c.Detach = Detach{Message: waits, UnusedSince: c.Detach.UnusedSince}
		return
	}
	c.Detach.At, c.Detach.Volume, c.Detach.Message = next.at, next.volume, next.message()
	d.alertDetach(next)
}

// noteDetached tells people when it has come to what was foreseen.
func (d *decider) noteDetached() {
	t := d.c.Detach
	gone := !slices.ContainsFunc(d.o.Workloads.Volumes, func(v Volume) bool { return v.Name == t.Volume })
	if t.At.IsZero() || d.o.Now.Before(t.At) || !gone || d.c.Verdict.Kind == VerdictOff {
		return
	}
	d.alertCritical(ReasonDetachedUnproved, "volume "+t.Volume+" was detached from the node, but the machine is not proved off: "+d.c.Verdict.Message)
}

// tellAtOnce notes what puts data at risk, and tells people.
func (d *decider) alertCritical(r Reason, message string) {
	d.note(Critical, r, message)
	d.actions = append(d.actions, Action{Kind: ActionAlert, Alert: d.entries[len(d.entries)-1]})
}

// noteUnused keeps since when a volume has been attached that no pod needs.
func (d *decider) noteUnused() {
	t := &d.c.Detach
	for _, v := range d.o.Workloads.Volumes {
		if !v.unused() {
			continue
		}
		switch {
		case !t.UnusedSince.IsZero():
		case t.Message == "":
			t.UnusedSince = d.c.OpenedAt // it was so when the node fell silent
		default:
			t.UnusedSince = d.o.Now
		}
		return
	}
	t.UnusedSince = time.Time{}
}

// unused tells whether no pod needs the volume, and none will have to be deleted
// first.
func (v Volume) unused() bool {
	for _, u := range v.Users {
		if !u.Finished {
			return false
		}
	}
	return !v.Unknown
}

// nextDetach gives the earliest moment at which a volume is detached, or what keeps
// all of them.
func (d *decider) nextDetach() (next forecast, waits string) {
	var keepers, unknown []string
	for _, v := range d.o.Workloads.Volumes {
		f, keeper := d.forecast(v)
		switch {
		case v.Unknown:
			unknown = append(unknown, v.Name)
		case keeper != "":
			keepers = append(keepers, keeper)
		case !f.certain && !d.o.Now.Before(f.at): // the pod was not deleted when it was due
		case next.at.IsZero() || f.at.Before(next.at):
			next = f
		}
	}
	return next, whyNoDetach(keepers, unknown)
}

// forecast says when a volume is detached, or which pod keeps it. A volume waits for
// the last of its pods.
func (d *decider) forecast(v Volume) (f forecast, keeper string) {
	f = forecast{volume: v.Name, certain: true, why: "no pod has needed it since " + atClock(d.c.Detach.UnusedSince)}
	released := d.c.Detach.UnusedSince
	if !v.unused() {
		released = time.Time{}
	}
	for _, u := range v.Users {
		at := u.DeletedAt
		certain := true
		why := u.Pod + " was deleted at " + atClock(u.DeletedAt) + ", and none of its containers was reported as running"
		switch {
		case u.Finished:
			continue
		case u.Running || u.DeletedAt.IsZero() && u.Tolerates < 0:
			return forecast{}, u.Pod
		case u.DeletedAt.IsZero():
			at = d.c.NotReadySince.Add(u.Tolerates)
			certain = false
			why = "estimated: " + u.Pod + " tolerates the unresponsive node until " + atClock(at) + ", and none of its containers was reported as running"
		}
		if at.After(released) {
			released = at
			f.certain = certain
			f.why = why
		}
	}
	f.at = released.Add(unmountWait)
	return f, ""
}

func atClock(t time.Time) string { return t.UTC().Format("15:04:05") }

func (f forecast) message() string {
	return fmt.Sprintf("at %s or later, Kubernetes will detach volume %s even if the machine is running: %s", atClock(f.at), f.volume, f.why)
}

// waiting says why Kubernetes detaches nothing by itself.
func whyNoDetach(keepers, unknown []string) string {
	var parts []string
	if len(keepers) > 0 {
		parts = append(parts, fmt.Sprintf("Kubernetes will not detach volumes while their Pod objects exist (%s); if the pods are force-deleted, it detaches the volumes %s later, even if the machine is running",
			listing("pods with volumes", unique(keepers)), unmountWait))
	}
	if len(unknown) > 0 {
		parts = append(parts, "nodefence cannot tell which pods use the attached volumes, or when Kubernetes will detach them; "+listing("volumes", unknown))
	}
	if len(parts) == 0 {
		return "Kubernetes has not yet deleted the pods that use the volumes; it detaches the volumes " + unmountWait.String() + " after that"
	}
	return strings.Join(parts, "; ")
}

// unique drops what is named again right after itself or later.
func unique(names []string) []string {
	seen := map[string]bool{}
	var once []string
	for _, n := range names {
		if !seen[n] {
			seen[n] = true
			once = append(once, n)
		}
	}
	return once
}

// alertDetach tells people once, the policy's time ahead, while the machine is not
// proved off. What is only estimated is certain by then, or does not come.
func (d *decider) alertDetach(next forecast) {
	if d.p.AlertBeforeDetach == 0 || !next.certain || !d.c.Detach.AlertedAt.IsZero() {
		return
	}
	due := next.at.Add(-d.p.AlertBeforeDetach)
	if d.o.Now.Before(due) {
		d.wake(due)
		return
	}
	if d.c.Verdict.Kind == VerdictOff {
		return
	}
	d.c.Detach.AlertedAt = d.o.Now
	d.alertCritical(ReasonDetachAhead, next.message()+". The machine is not proved off: "+d.c.Verdict.Message)
}
