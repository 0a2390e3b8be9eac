package fencing

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// hold stops the case for a reason that is no doubt about the evidence, and so
// needs no time to settle.
func (d *decider) hold(r Reason, message string) {
	if d.c.Hold.Reason == r {
		d.c.Hold.Message = message
		return
	}
	d.c.Hold = Hold{Reason: r, Message: message, Since: d.o.Now, Shared: d.c.Hold.Shared, AloneSince: d.c.Hold.AloneSince}
}

// holdForVerdict stops the case for what the evidence says, once it has said so
// for settle on a node that is not Ready: a single failed reading is no news.
//
// A verdict that never lasts, as when a BMC answers every second time, is no
// reason for silence: the case is held at the latest when a proof would have been
// complete (S14).
func (d *decider) holdForVerdict(settle time.Duration) {
	d.holdAfter(settle, d.c.Verdict.Reason, d.c.Verdict.Message)
}

// holdAfter is the same with words of its own.
func (d *decider) holdAfter(settle time.Duration, r Reason, message string) {
	v := d.c.Verdict
	due := latest(v.Since, d.c.NotReadySince).Add(settle)
	if !d.c.Held() {
		if d.c.Hold.Since.IsZero() {
			d.c.Hold.Since = d.o.Now
		}
		due = earliest(due, d.c.Hold.Since.Add(max(settle, d.p.HoldAfter+3*d.p.Hold)))
	}
	if d.o.Now.Before(due) {
		d.wake(due)
		return
	}
	d.hold(r, message)
}

// holdIfStuck tells people of an action that has been possible for long and shows no
// effect: the API server refuses the patch, or Check forbids it every time (S14).
func (d *decider) holdIfStuck(intended, possible time.Time, what string) {
	due := possible.Add(stuckAfter)
	if d.o.Now.Before(due) {
		d.wake(due)
		return
	}
	d.hold(ReasonActionStuck, fmt.Sprintf("nodefence has been attempting %s since %s, without effect", what, intended.UTC().Format("15:04:05")))
}

// stuckAfter is how long an intended change of the Node may take.
const stuckAfter = 30 * time.Second

// release lets a held case go on.
func (d *decider) clearHold() {
	if d.c.Held() {
		d.note(Info, ReasonReleased, fmt.Sprintf("no longer held for %s", d.c.Hold.Reason))
	}
	d.c.Hold = Hold{}
}

// toldLately gives when people were first told of the current hold's reason, if
// that is not yet time to repeat: a hold that comes and goes is one alert.
func (d *decider) lastAnnounced() (at time.Time) {
	severity := d.c.Hold.Alert(d.o.Now).Severity // what was told for many is not told of this one
	for _, e := range d.c.Timeline {
		if e.Reason == d.c.Hold.Reason && e.Severity == severity && strings.HasPrefix(e.Message, HeldPrefix) && d.o.Now.Before(e.At.Add(d.p.AlertEvery)) {
			at = e.At
		}
	}
	return at
}

// HeldPrefix begins the timeline's entries of holds.
const HeldPrefix = "held: "

// announce tells people of a held case, at once and again while it lasts (S14).
func (d *decider) announce() {
	h := &d.c.Hold
	if h.Reason == "" {
		return
	}
	d.shareAlert()
	if h.AlertedAt.IsZero() {
		h.AlertedAt = d.lastAnnounced()
	}
	due := h.AlertedAt.Add(d.p.AlertEvery)
	if !h.AlertedAt.IsZero() && (d.o.Now.Before(due) || h.quiet()) {
		d.wake(due)
		return
	}
	e := h.Alert(d.o.Now)
	if h.AlertedAt.IsZero() {
		d.note(e.Severity, h.Reason, HeldPrefix+h.Message)
	}
	h.AlertedAt = d.o.Now
	if !h.ToldForAll() {
		d.actions = append(d.actions, Action{Kind: ActionAlert, Alert: e})
	}
	d.wake(d.o.Now.Add(d.p.AlertEvery))
}

// outageOf is from how many silent nodes on people are told of an outage once, and not of each node.
const minOutageNodes = 3

// aloneFor is how long a case must have been left over from an outage until people are told of it alone:
// those of an outage end one after the other.
const aloneFor = time.Minute

// ofOutages are the reasons that many cases have at once for one cause.
var ofOutages = []Reason{ReasonUnreachable, ReasonBusy, ReasonProviderFailed, ReasonOffNotProved, ReasonNotEnded, ReasonNotCovered, ReasonOffWhileReady, ReasonPoweredOn, ReasonRestarted, ReasonBudget}

// shareAlert decides whether people are told of the case together with those that fell silent with it.
func (d *decider) shareAlert() {
	h := &d.c.Hold
	was := d.c.Hold.Shared
	many := d.o.Cluster.Silent() >= minOutageNodes
	switch h.Shared = slices.Contains(ofOutages, h.Reason) && (many || was); {
	case many || !h.Shared:
		h.AloneSince = time.Time{}
	case h.AloneSince.IsZero():
		h.AloneSince = d.o.Now
	}
	if h.AloneSince.IsZero() {
		return
	}
	if alone := h.AloneSince.Add(aloneFor); d.o.Now.Before(alone) {
		d.wake(alone)
		return
	}
	h.Shared = false
	h.AloneSince = time.Time{}
	h.AlertedAt = time.Time{}
}

// ToldForAll tells whether people are told once for all cases that are held so, and
// not of each, by Storm.Next.
func (h Hold) ToldForAll() bool { return h.Reason == ReasonStorm || h.Shared }

// ToldForAll is the same for the entry in the timeline that a hold has begun.
func (e Entry) ToldForAll() bool {
	return e.Reason == ReasonStorm || e.Severity < Hold{Reason: e.Reason}.Alert(e.At).Severity
}

// Alert is what people are told of the hold.
func (h Hold) Alert(now time.Time) Entry {
	e := Entry{At: now, Severity: Warning, Reason: h.Reason, Message: h.Message}
	if h.ToldForAll() {
		e.Severity = Info
	}
	switch h.Reason {
	case ReasonContradiction, ReasonWordDoubted:
		e.Severity = Critical
	case ReasonObserveOnly, ReasonNothingToMove, ReasonNothingLeaving, ReasonCrashDump:
		e.Severity = Info
	}
	return e
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// What nodefence may not touch, and nobody would notice, people are told of (S14): somebody else's taint
// on a node that is well, and a pod that no taint moves from a node that is dead.

// othersTaint tells whether a healthy node carries an out-of-service taint that is not ours. Whoever set it
// may be about to remove it.
func (d *decider) othersTaint() bool {
	return d.o.Node.Ready == ReadyTrue && d.leaseFresh() && d.o.Node.Taint.Present && !d.ourTaint()
}

// holdOthersTaint tells people of such a taint that stays: each volume is detached from the node by force.
func (d *decider) holdOthersTaint() {
	if due := d.c.ReadySince.Add(d.p.MaxWait); d.o.Now.Before(due) {
		d.wake(due)
		return
	}
	d.hold(ReasonForeignTaint, "the node is Ready, but has an out-of-service taint that nodefence did not apply: its volumes are force-detached, and only pods that tolerate the taint can run there")
}

// holdKept tells people of pods that tolerate the taint and keep their volumes on the silent node.
func (d *decider) holdKept() {
	d.hold(ReasonVolumeKept, listing("pods that tolerate the taint and keep their volumes on the node", d.o.Workloads.Kept))
}

// watchKept does so once everything else has left the tainted node.
func (d *decider) watchKept() {
	left := !d.c.Taint.EvacuatedAt.IsZero()
	switch kept := left && len(d.o.Workloads.Kept) > 0; {
	case kept && !d.c.Held():
		d.holdKept()
	case !kept && d.c.Hold.Reason == ReasonVolumeKept:
		d.clearHold()
	}
}

// NothingToMove tells whether nothing on the node would be helped by a taint: every
// pod that it makes leave belongs to a DaemonSet or has finished, and no volume has to
// be detached. Lists that could not be made are no emptiness.
func (w Workloads) NothingToMove() bool {
	return w.Known && len(w.Attachments) == 0 && w.Idle == len(w.Leaving)
}

// Parked tells whether the node was cordoned and emptied before anybody called it not Ready,
// as for an upgrade: its silence is no sign of a broken network (S6).
func (o *Observation) Parked() bool { return o.Node.Cordoned && o.Workloads.NothingToMove() }

// nothingToMove holds the case of a silent node that hosts nothing that has to move:
// one that was drained, or whose pods left in a graceful shutdown. Whatever its
// machine does, a taint or a power-off would gain nothing. The case goes on when a
// pod or a volume turns up.
func (d *decider) nothingToMove() bool {
	if !d.o.Workloads.NothingToMove() {
		return false
	}
	if len(d.o.Workloads.Kept) > 0 {
		d.holdKept()
		return true
	}
	if d.p.TaintEffect == NoSchedule {
		d.hold(ReasonNothingLeaving, "the taint's effect is NoSchedule, and no pod on the node is being deleted; "+listing("pods that stay", d.o.Workloads.Staying))
		return true
	}
	message := "nothing on the node needs to fail over: no volume is attached, and every pod tolerates the taint, has finished or belongs to a DaemonSet"
	switch n := d.o.Node; {
	case !d.c.ShutdownAt.IsZero() && n.Cordoned:
		message += "; it was cordoned, and its kubelet announced a shutdown"
	case !d.c.ShutdownAt.IsZero():
		message += "; its kubelet announced a shutdown"
	case n.Cordoned:
		message += "; it is cordoned"
	}
	d.hold(ReasonNothingToMove, message)
	return true
}

// noteShutdown records once that the kubelet has announced a graceful shutdown. The
// control plane overwrites that word when it calls the node Unknown.
func (d *decider) noteShutdown() {
	if d.o.Node.ShuttingDown && d.c.ShutdownAt.IsZero() {
		d.c.ShutdownAt = d.o.Now
		d.note(Info, ReasonShutdownAnnounced, "the kubelet reports that the node is shutting down")
	}
}

// quiet tells whether a hold is told once and not again: nothing is wrong with it.
func (h Hold) quiet() bool {
	switch h.Reason {
	case ReasonNothingToMove, ReasonNothingLeaving, ReasonCrashDump:
		return true
	}
	return false
}
