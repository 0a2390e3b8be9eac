package fencing

import (
	"fmt"
	"slices"
	"time"
)

// switchedBy is the provider that is to switch the machine next, if any: it has to see
// the machine first (S5).
func (c Case) switchedBy(p Policy, o Observation) string {
	switch {
	case c.State == PoweringOffMachine:
		return c.powerOffBy(p, o)
	case c.State == Tainted && p.Recover == PowerOnAgain:
		return c.PowerOff.Provider
	}
	return ""
}

// considerPowerOn starts a machine again that nodefence has powered off, once its
// workloads have left. What somebody else has switched off stays off.
func (d *decider) considerPowerOn() {
	if d.wantedOff() {
		d.clearHold() // where it retires, the next reading decides about the deletion
		return
	}
	if d.p.Recover != PowerOnAgain || d.p.Mode != Fence || !d.offByUs() {
		d.holdIfOffByUnknown()
		return
	}
	if d.powerOnUnderWay() || d.leftToOthers() {
		return
	}
	on := d.c.PowerOn
	if on.Attempts > 0 {
		due := on.EndedAt.Add(d.p.PowerOffRetry)
		if d.o.Now.Before(due) {
			d.wake(due)
			return
		}
		if on.Attempts >= d.p.PowerOffAttempts || on.Failure.Kind.lasting() {
			d.hold(ReasonPowerOnFailed, d.powerOnFailed())
			return
		}
	}
	if off := d.o.Now.Sub(d.c.PowerOff.EndedAt); off > powerOnWithin {
		d.hold(ReasonPowerOnFailed, fmt.Sprintf("the machine has been off for %s, so someone may be working on it by now", off.Round(time.Minute)))
		return
	}
	if due := d.leaseLate(); d.o.Now.Before(due) {
		d.wake(due) // a controller that has just started has seen the last renewal only now
		return
	}
	// The next reading wakes the case when this one is too old.
	if e, ok := d.c.Witness(d.c.PowerOff.Provider).Newest(); ok && d.isOffBy(d.c.PowerOff.Provider, e) && e.AskedAt.After(on.EndedAt) && d.o.Now.Sub(e.AskedAt) <= d.p.Freshness {
		d.intendPowerOn()
		return
	}
	// Somebody else proves it off; the one that has to start it does not answer.
	last, _ := d.c.Witness(d.c.PowerOff.Provider).lastPowerReading()
	if last.Power == Off && !d.isOffBy(d.c.PowerOff.Provider, last) {
		last = Evidence{} // of which machine, is not known
	}
	if due := latest(latest(d.c.Taint.EvacuatedAt, on.EndedAt), last.AskedAt).Add(d.p.MaxWait); d.o.Now.Before(due) {
		d.wake(due)
	} else {
		d.hold(ReasonPowerOnFailed, d.c.PowerOff.Provider+" powered the machine off, but can no longer read its state")
	}
}

// isOffBy tells whether a reading by provider is a clean Off of the right machine.
func (d *decider) isOffBy(provider string, e Evidence) bool {
	return slices.ContainsFunc(d.o.Sources, func(s Source) bool { return s.Provider == provider && e.countsAsOff(d.p, s) })
}

// powerOnWithin is how long after its own power-off nodefence starts a machine again:
// nobody expects that after hours.
const powerOnWithin = time.Hour

// wantedOff tells whether a person has asked for the machine to be off, or has vouched
// that it is: it is theirs to start it.
func (d *decider) wantedOff() bool {
	return slices.ContainsFunc(d.c.Requests, func(r Granted) bool {
		return r.Kind == RequestPowerOff || r.Kind == RequestConfirmOff || r.Kind == RequestRetire
	})
}

// offByUs tells whether the Off that the taint was set for is the doing of our own
// power-off, and has lasted since, as far as can be seen: it was the first one after
// the command, and nobody has seen the machine on or reset since.
func (d *decider) offByUs() bool {
	po := d.c.PowerOff
	t := d.c.Taint
	w := d.c.Witness(t.Provider)
	e, ok := w.Newest()
	return ok && d.c.Verdict.Kind == VerdictOff && po.Attempts > 0 && !po.EndedAt.IsZero() && po.Failure.Kind == NoFailure &&
		t.OffSince.After(po.EndedAt) && t.OffSince.Sub(po.EndedAt) <= d.p.PowerOffRetry && t.OffSince.Equal(w.FirstOffAt) &&
		e.Hints.LastReset.Equal(t.LastReset) && !slices.ContainsFunc(d.o.Sources, d.seenOn)
}

// seenOn tells whether a source has seen the machine alive since it went off.
func (d *decider) seenOn(s Source) bool {
	return d.c.Witness(s.Provider).any(func(e *Evidence) bool {
		return e.AskedAt.After(d.c.Taint.OffSince) && s.provesPower(d.p, *e)
	})
}

// tellWhoIsUnknown holds the case of a machine that nodefence meant to switch off and to
// start again, where it cannot be seen who has switched it off: the controller that sent
// the command may have died before anybody looked.
func (d *decider) holdIfOffByUnknown() {
	if d.p.Recover == PowerOnAgain && d.p.Mode == Fence && d.c.Verdict.Kind == VerdictOff && d.c.PowerOff.Attempts > 0 && d.c.PowerOn.Attempts == 0 {
		d.hold(ReasonOffByWhom, "the machine went off during or after nodefence's power-off, but no reading confirmed it in time")
		return
	}
	d.clearHold()
}

// leftToOthers tells whether somebody wants the node to be left alone. That is no
// reason to hold the case: its work is done, and the machine may stay off.
func (d *decider) leftToOthers() bool {
	claimed, until := d.claimedBy()
	if claimed != "" {
		d.wake(until.Add(time.Second))
	}
	n := d.o.Node
	if n.NotReady() && !n.Host && claimed == "" && n.Paused == "" && (!n.Cordoned || !d.p.HoldCordoned) && d.o.Workloads.Gone() && d.o.Lease.Exists {
		return false
	}
	d.clearHold()
	return true
}

func (d *decider) intendPowerOn() {
	d.clearHold()
	d.c.endStreaks() // what was read before says nothing of a machine that we start
	on := &d.c.PowerOn
	*on = PowerOnRecord{Provider: d.c.PowerOff.Provider, Attempts: on.Attempts + 1, IntendedAt: d.o.Now}
	d.note(Info, ReasonPowerOnIntended, fmt.Sprintf("attempt %d of %d through %s: nodefence powered the machine off, and its workloads have left",
		on.Attempts, d.p.PowerOffAttempts, on.Provider))
	d.actions = append(d.actions, Action{Kind: ActionPowerOn, Provider: on.Provider})
	d.wake(d.o.Now.Add(d.p.PowerOffTimeout + retryAction))
}

// powerOnUnderWay tells whether the end of a power-on is awaited. One whose controller
// has died is given up for lost: whether it was sent, the machine's state tells.
func (d *decider) powerOnUnderWay() bool {
	on := &d.c.PowerOn
	if on.Attempts == 0 || !on.EndedAt.IsZero() {
		return false
	}
	due := on.IntendedAt.Add(d.p.PowerOffTimeout + retryAction)
	if d.o.Now.Before(due) {
		d.wake(due)
		return true
	}
	on.EndedAt = d.o.Now
	on.Failure = Failure{Kind: TimedOut, Message: "the controller stopped before it received the result"}
	d.note(Warning, ReasonPowerOnLost, fmt.Sprintf("attempt %d may or may not have been sent", on.Attempts))
	return false
}

// absorbPowerOn takes in how the intended power-on ended.
func (d *decider) absorbPowerOn() {
	r := d.o.PowerOn
	on := &d.c.PowerOn
	if r == nil || r.Provider != on.Provider || r.Attempt != on.Attempts || !on.EndedAt.IsZero() || r.StartedAt.Before(on.IntendedAt) {
		return // of another attempt, or of an earlier case
	}
	on.EndedAt = r.EndedAt
	on.Failure = r.Failure
	if r.Failure.Kind == NoFailure {
		d.note(Info, ReasonPowerOnAccepted, fmt.Sprintf("attempt %d was accepted", r.Attempt))
		return
	}
	d.note(Warning, ReasonPowerOnRefused, fmt.Sprintf("attempt %d: %s: %s", r.Attempt, r.Failure.Kind, r.Failure.Message))
}

func (d *decider) powerOnFailed() string {
	on := d.c.PowerOn
	message := fmt.Sprintf("%d attempts through %s had no effect: %s", on.Attempts, on.Provider, d.c.Verdict.Message)
	if on.Failure.Kind != NoFailure {
		message += "; last error: " + on.Failure.Message
	}
	return message
}

// awaitsPower tells whether a power-on was sent whose effect has not been seen: then
// the machine is read as often as before the taint.
func (c Case) awaitsPower() bool {
	return c.State == Tainted && c.PowerOn.IntendedAt.After(c.Taint.OffSince) && c.Hold.Reason != ReasonPowerOnFailed
}
