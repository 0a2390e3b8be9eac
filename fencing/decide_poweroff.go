package fencing

import (
	"fmt"
	"slices"
	"time"
)

// considerPowerOff powers off a machine that runs although its node is silent,
// in mode Fence, after its time of grace (S5).
func (d *decider) considerPowerOff() {
	if d.heartbeatsResumed() && d.returning() {
		return
	}
	if d.modeNow() != Fence || d.heartbeatsResumed() {
		d.holdWhileAlive()
		return
	}
	if d.graceLasts() {
		return
	}
	d.powerOffNow()
}

// returning tells whether the kubelet has only just begun to speak again. Its node is Ready some seconds
// later, and people are told only of one that is not.
func (d *decider) returning() bool {
	if d.c.Held() {
		return false
	}
	if d.c.Hold.Since.IsZero() {
		d.c.Hold.Since = d.o.Now
	}
	due := d.c.Hold.Since.Add(d.p.HoldAfter)
	d.wake(due)
	return d.o.Now.Before(due)
}

// graceLasts tells whether the machine is not to be powered off yet, though nothing else stands against
// it. People are told once where that is for the sake of many (S14).
func (d *decider) graceLasts() bool {
	_, asked := d.c.validRequest(RequestPowerOff, d.o)
	until := d.graceEnds()
	if !asked {
		if later, why := d.networkSuspectedUntil(); d.o.Now.Before(later) {
			d.hold(ReasonStorm, why)
			d.wake(later.Add(-queueAhead))
			if !d.o.Now.Before(later.Add(-queueAhead)) {
				d.waiting = d.waitsNow(false)
			}
			d.wake(later)
			return true
		}
		starts := d.startsUntil()
		if !d.o.Now.Before(until) && d.o.Now.Before(starts) {
			d.noteOnce(ReasonPoweredOn, "the machine may still be starting, so nodefence will not power it off before "+clock(starts))
		}
		until = latest(until, starts)
	}
	if d.o.Now.Before(until) {
		d.wake(until)
		return true
	}
	return false
}

// graceEnds is when the node will have been silent for so long that its machine may be
// powered off: at the first attempt as at each further one, by the case's clock and by our
// own, which may be another leader's (S5). A person or a detector who asks for it waits for the Lease alone.
func (d *decider) graceEnds() time.Time {
	if _, asked := d.c.validRequest(RequestPowerOff, d.o); asked {
		return d.leaseLate()
	}
	if d.ordered() {
		return d.leaseLate()
	}
	return latest(latest(d.c.NotReadySince, d.o.Node.NotReadySeenAt).Add(d.p.PowerOffAfter), d.leaseLate())
}

// powerOffNow intends a power-off by the source whose turn it is, unless something
// forbids it. Without a source that can be used yet it waits for the next reading,
// and, where none comes, people are told.
func (d *decider) powerOffNow() {
	if d.waitsForDump() {
		return
	}
	s, found, spent := d.powerOffSource()
	switch {
	case spent:
		d.c.State = Suspected // nothing more is done: the place in the budget is free
		d.hold(ReasonPowerOffFailed, d.powerOffFailed())
		return
	case !found:
		d.wake(d.c.Verdict.Since.Add(d.p.HoldAfter))
		if d.c.Hold.Since.IsZero() {
			d.c.Hold.Since = d.o.Now
		}
		if due := d.c.Hold.Since.Add(2 * d.p.HoldAfter); d.o.Now.Before(due) {
			d.wake(due)
		} else {
			d.hold(ReasonPowerOffFailed, "no provider that may power off the machine can reach it; "+d.c.Verdict.Message)
		}
		return
	}
	if r, why := d.powerOffForbidden(s); r != "" {
		d.hold(r, why)
		return
	}
	d.intendPowerOff(s)
}

// holdWhileAlive holds the case of a machine that is on where it is not to be
// powered off: at once when it runs, later when it restarts.
func (d *decider) holdWhileAlive() {
	if d.c.Verdict.Kind == Rebooting || !d.c.ShutdownAt.IsZero() {
		d.holdForVerdict(d.p.PowerOffAfter) // what was told to stop takes its time
	} else {
		d.holdForVerdict(d.p.HoldAfter)
	}
}

// powerOffForbidden says what stands against a power-off (S5, S6, S7), or
// nothing.
func (d *decider) powerOffForbidden(s Source) (Reason, string) {
	if why := d.quorum(); why != "" {
		return ReasonQuorum, why
	}
	if e, _ := d.c.Witness(s.Provider).Newest(); !s.accepts(d.p, e.Match) {
		return ReasonIdentityUnproved, e.MatchReason
	}
	return d.overBudget()
}

func (d *decider) intendPowerOff(s Source) {
	d.clearHold()
	d.c.State = PoweringOffMachine
	d.c.endStreaks()
	for i := range d.c.Witnesses {
		d.c.Witnesses[i].FirstOffAt = time.Time{}
	}
	attempts := 1
	if d.c.PowerOff.Provider == s.Provider {
		attempts = d.c.PowerOff.Attempts + 1
	}
	d.c.PowerOff = PowerOffRecord{Provider: s.Provider, Attempts: attempts, IntendedAt: d.o.Now}
	d.note(Warning, ReasonPowerOffIntended, fmt.Sprintf("attempt %d of %d through %s: %s, and the node has been NotReady since %s%s",
		attempts, d.p.PowerOffAttempts, s.Provider, d.c.Verdict.Message, d.c.NotReadySince.UTC().Format("15:04:05"), d.describeOrders()))
	d.actions = append(d.actions, Action{Kind: ActionPowerOff, Provider: s.Provider})
	d.wake(d.o.Now.Add(d.p.PowerOffTimeout + retryAction))
}

// absorbPowerOff takes in how the intended power-off ended.
func (d *decider) absorbPowerOff() {
	r := d.o.PowerOff
	po := &d.c.PowerOff
	if r == nil || r.Provider != po.Provider || r.Attempt != po.Attempts || !po.EndedAt.IsZero() || r.StartedAt.Before(po.IntendedAt) {
		return // of another attempt, or of an earlier case
	}
	po.EndedAt = r.EndedAt
	po.Failure = r.Failure
	if r.Failure.Kind == NoFailure {
		d.note(Info, ReasonPowerOffAccepted, fmt.Sprintf("attempt %d was accepted; only later readings count as proof", r.Attempt))
		return
	}
	d.note(Warning, ReasonPowerOffRefused, fmt.Sprintf("attempt %d: %s: %s", r.Attempt, r.Failure.Kind, r.Failure.Message))
}

// stepPoweringOff waits for the proof that the power-off worked.
func (d *decider) stepPoweringOff() {
	po := &d.c.PowerOff
	switch {
	case d.recovered():
		d.closeRecovered()
		return
	case po.EndedAt.IsZero():
		due := po.IntendedAt.Add(d.p.PowerOffTimeout + retryAction)
		if d.o.Now.Before(due) {
			d.wake(due)
			return
		}
		po.EndedAt = d.o.Now
		po.Failure = Failure{Kind: TimedOut, Message: "the controller stopped before it received the result"}
		d.note(Warning, ReasonPowerOffLost, fmt.Sprintf("attempt %d may or may not have been sent", po.Attempts))
	}
	switch over := po.EndedAt.Add(outcomeWithin); {
	case d.blocked(), !d.o.Now.Before(over):
		d.c.State = Suspected // others need not wait for it; its turn comes again
		d.wake(d.o.Now.Add(retryAction))
		return
	case !d.o.Node.NotReady(), d.heldByStaleView():
		d.wake(over)
		return
	default:
		d.wake(over)
	}
	switch d.c.Verdict.Kind {
	case VerdictOff:
		d.considerTaint()
	case Running, Rebooting:
		d.retryPowerOff()
	default:
		d.holdWhileUnproved()
	}
}

// outcomeWithin is for how long a power-off counts as under way whose outcome is not known: were it given up
// at once, a network of BMCs that dies after each power-off would have the cluster switched off one by one
// (S6).
const outcomeWithin = 10 * time.Minute

// reportWaitAfter is how long after a power-off the case may wait for a restarted machine before it is held (S14).
const reportWaitAfter = 2 * time.Minute

// retryPowerOff tries again a machine that a power-off has not stopped.
func (d *decider) retryPowerOff() {
	po := d.c.PowerOff
	e, _ := d.c.Deciding()
	due := latest(po.EndedAt.Add(d.p.PowerOffRetry), d.graceEnds())
	if _, asked := d.c.validRequest(RequestPowerOff, d.o); !asked {
		due = latest(due, d.startsUntil()) // it may have started anew, and a new leader knows the Lease only since now
	}
	if d.o.Now.Before(due) || !e.AskedAt.After(po.EndedAt) {
		if report := po.EndedAt.Add(max(reportWaitAfter, d.p.PowerOffRetry)); d.o.Now.Before(report) {
			due = earliest(due, report)
		} else {
			d.hold(d.c.Verdict.Reason, d.c.Verdict.Message)
		}
		d.wake(due)
		return
	}
	if d.modeNow() != Fence || d.heartbeatsResumed() || d.heldByStorm() {
		d.c.State = Suspected // the mode was changed meanwhile, or the kubelet speaks: it is not powered off again
		d.wake(d.o.Now.Add(retryAction))
		return
	}
	d.powerOffNow()
}

func (d *decider) powerOffFailed() string {
	po := d.c.PowerOff
	message := fmt.Sprintf("%d attempts through %s had no effect: %s", po.Attempts, po.Provider, d.c.Verdict.Message)
	if po.Failure.Kind != NoFailure {
		message += "; last error: " + po.Failure.Message
	}
	return message
}

// powerOffFrom is the index of the source by which the next power-off is to go at
// the earliest: the one of the last attempt, or the one after it when that has used
// up its attempts or will refuse for good; -1 when there is none left.
func (c Case) powerOffFrom(p Policy, sources []Source) int {
	last := slices.IndexFunc(sources, func(s Source) bool { return s.Provider == c.PowerOff.Provider })
	if last < 0 {
		return slices.IndexFunc(sources, Source.canSwitch)
	}
	used := c.PowerOff.Attempts >= p.PowerOffAttempts
	if used || c.PowerOff.Failure.Kind.lasting() {
		if next := slices.IndexFunc(sources[last+1:], Source.canSwitch); next >= 0 {
			return last + 1 + next
		}
	}
	if used {
		return -1
	}
	return last
}

// powerOffBy is the provider of powerOffFrom, or nothing.
func (c Case) powerOffBy(p Policy, o Observation) string {
	if i := c.powerOffFrom(p, o.Sources); i >= 0 {
		return o.Sources[i].Provider
	}
	return ""
}

// switches tells whether a machine can be powered off by the source.
func (s Source) canSwitch() bool { return !s.ReadOnly && s.Unaddressed == "" }

// nextToPowerOff tells whether a source is to be read because a machine that is on may have
// to be powered off by it: those before it that could do it do not see the machine.
func (c Case) nextToPowerOff(p Policy, o Observation, index int) bool {
	if p.Mode != Fence || c.State != Suspected || !c.Verdict.Kind.alive() || !o.Sources[index].canSwitch() {
		return false
	}
	return !slices.ContainsFunc(o.Sources[:index], func(s Source) bool {
		e, ok := c.Witness(s.Provider).Newest()
		return s.canSwitch() && (!ok || e.hasPower())
	})
}

// hasPower tells whether a reading says that the machine has power, so that it can be
// powered off.
func (e Evidence) hasPower() bool {
	return !e.Failed() && (e.Power == On || e.Power.Transitional())
}

// lasting tells whether asking again is of no use until a person has done
// something.
func (k FailureKind) lasting() bool {
	switch k {
	case Unauthorized, Forbidden, NotFound, WrongMachine, Misconfigured:
		return true
	}
	return false
}

// powerOffSource chooses by which source to power off now: the first that has just
// seen the machine with power (S5). A later one takes the place of one that cannot say
// so, once that has lasted: an answer that fails once is no reason to take a machine's
// supply. spent is set when no source is left that could be tried.
func (d *decider) powerOffSource() (s Source, found, spent bool) {
	from := d.c.powerOffFrom(d.p, d.o.Sources)
	if from < 0 {
		return Source{}, false, true
	}
	lasts := !d.o.Now.Before(d.c.Verdict.Since.Add(d.p.HoldAfter))
	for i, s := range d.o.Sources[from:] {
		if !s.canSwitch() {
			continue
		}
		e, ok := d.c.Witness(s.Provider).Newest()
		fresh := ok && d.o.Now.Sub(e.AskedAt) <= d.p.Freshness
		if fresh && e.hasPower() && (i == 0 || lasts) {
			return s, true, false
		}
		if !ok || e.hasPower() {
			return Source{}, false, false // it will be read, or read again
		}
	}
	return Source{}, false, false
}

// dumpFresh is how long a machine counts as writing a crash dump after it has said so.
// Senders repeat themselves every 10 s, and their packets may be lost.
const dumpFresh = 30 * time.Second

// waitsForDump holds the case of a machine that would be powered off now, and says that
// its kernel writes a crash dump: the power-off would destroy it. Whoever can send a
// packet can say so, and has proved nothing: it delays the power-off, for DumpWait at
// most (S5), and not at all where a person has asked for it.
func (d *decider) waitsForDump() bool {
	seen := d.o.Node.DumpSeenAt
	latestOff := d.c.NotReadySince.Add(d.p.PowerOffAfter + d.p.DumpWait)
	if _, asked := d.c.validRequest(RequestPowerOff, d.o); asked || seen.IsZero() {
		return false
	}
	// Once it is written the machine restarts, which takes its time as any restart.
	until := earliest(seen.Add(dumpFresh+d.p.PowerOffAfter), latestOff)
	if !d.o.Now.Before(until) {
		return false
	}
	d.hold(ReasonCrashDump, fmt.Sprintf("the machine reports that it is writing a crash dump; if the node stays unresponsive, nodefence powers it off by %s", latestOff.UTC().Format("15:04:05")))
	d.wake(until)
	return true
}
