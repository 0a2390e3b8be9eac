package fencing

import (
	"cmp"
	"fmt"
	"time"
)

// Decision is what Decide says.
type Decision struct {
	// Case is what the case becomes. It is stored before any action is carried
	// out (S9).
	Case Case
	// Actions are to be carried out in order, after the case has been stored.
	Actions []Action
	// NextAt is when to decide again although nothing has changed; zero when
	// only a change matters.
	NextAt time.Time
	// Entries are what was added to the case's timeline.
	Entries []Entry
	// Waiting is set when the case could act if the budget had a place for it.
	Waiting Waiting
	// Answers are for the persons who asked for something. They are given after the
	// case has been stored.
	Answers []Answer
	// Started is how long the machine took to start, when the case ends with that (Starts.Took).
	Started time.Duration
	// ChassisOn names the providers whose chassis of this machine says On for ever, when the case ends with that
	// (Source.ChassisOn).
	ChassisOn []string
}

// Decide says what becomes of a case. It is pure: the same policy, case and
// observation give the same decision. c is the zero Case when the node has no
// open one.
//
//nolint:gocritic // everything comes by value on purpose: nothing is shared with the caller
func Decide(p Policy, c Case, o Observation) Decision {
	d := &decider{p: p, c: c.shallowClone(), o: o}
	switch {
	case c.State == Closed:
	case c.State == NoCase:
		d.openIfNeeded()
	default:
		d.advance()
	}
	d.refuseUnanswered()
	return Decision{Case: d.c, Actions: d.actions, NextAt: d.nextAt, Entries: d.entries, Waiting: d.waiting, Answers: d.answers, Started: d.started, ChassisOn: d.chassisOn}
}

// decider is one decision in the making.
type decider struct {
	p       Policy
	c       Case
	o       Observation
	actions []Action
	entries []Entry
	waiting Waiting
	answers []Answer
	started time.Duration
	nextAt  time.Time
	// chassisOn is Decision.ChassisOn.
	chassisOn []string
}

// consider opens a case when the node is silent, or when a taint of ours has no
// case to take care of it.
func (d *decider) openIfNeeded() {
	n := d.o.Node
	switch {
	case !n.Exists:
		return
	case n.Taint.Case != "":
		d.open(n.Taint.Case, n.Taint.BootID)
		d.c.State, d.c.Taint = Tainted, TaintRecord{AppliedAt: d.o.Now, OffSince: n.Taint.Since, Effect: n.Taint.Effect}
		d.note(Warning, ReasonTaintAdopted, "the node has a nodefence taint whose case no longer exists; this case now manages the taint")
	case n.Ready == ReadyUnknown || d.o.Lease.Exists && d.o.Lease.Late(d.o.Now, d.p.SuspectAfter):
		d.open(CaseName(n, d.o.Lease), n.BootID)
		d.c.State = Suspected
		d.note(Info, ReasonOpened, "the node is unresponsive: "+d.silence())
	case d.othersTaint():
		d.open(CaseName(n, d.o.Lease), n.BootID)
		d.c.State = Suspected
		d.note(Info, ReasonOpened, "the node is Ready, but has an out-of-service taint that nodefence did not apply")
	default:
		provider, off := d.wentOff()
		if !off {
			if d.o.Lease.Exists {
				d.wake(d.o.Lease.LateAt(d.p.SuspectAfter))
			}
			d.watchPower()
			return
		}
		d.openEarly(provider)
	}
	d.advance()
}

func (d *decider) open(name, bootID string) {
	d.c = Case{
		Name: name, Node: d.o.Node.Name, NodeUID: d.o.Node.UID, BootID: bootID, Group: d.p.Group,
		OpenedAt: d.o.Now, LeaseRenewedAt: d.o.Lease.RenewedAt,
	}
}

// advance takes in the observation and moves the case on by at most one step.
func (d *decider) advance() {
	if d.c.Group != d.p.Group {
		d.c.Group = d.p.Group
	}
	d.o.Lease = d.c.inferSent(d.o.Lease)
	d.dropFutureTimes()
	d.trackReadiness()
	d.noteShutdown()
	d.endEarly()
	d.absorbPowerOff()
	d.absorbPowerOn()
	falseOff := d.absorbReadings()
	d.voidOutdatedRequests()
	switch {
	case !d.o.Node.Exists:
		d.closeDeleted()
		return
	case d.o.Node.UID != d.c.NodeUID:
		d.close(ReasonClosedReplaced, "the Node object is another one of the same name (UID "+d.o.Node.UID+")")
		return
	case d.rebooted():
		d.close(ReasonClosedRestarted, fmt.Sprintf("the node reported from another boot (%q, before %q), and is not Ready", d.o.Node.BootID, d.c.BootID))
		return
	}
	// An early case's node is not unresponsive yet, so a false Off only closes it.
	if why := cmp.Or(d.refutation(), falseOff); why != "" && !d.c.Early && d.c.State != Distrusted {
		d.distrust(why)
	}
	d.setVerdict()
	if d.answerRequests() {
		d.setVerdict()
	}
	d.recordDisruption()
	d.step()
	d.updateAnswers()
	d.watchDetach()
	d.scheduleReading()
	d.askNeighbours()
	d.announce()
	if d.c.Open() && d.nextAt.IsZero() {
		d.wake(d.o.Now.Add(d.p.AlertEvery)) // no open case depends on changes alone
	}
}

// absorbReadings adds each source's new readings to the case. It describes a path that the case has just found to report
// a running machine as off, or returns "" (S11).
func (d *decider) absorbReadings() (falseOff string) {
	d.c.matchWitnesses(d.o.Sources)
	d.c.compareAgain(d.p, d.o.Sources)
	for _, s := range d.o.Sources {
		if d.c.Witness(s.Provider) == nil && s.Reading == nil && s.WrongSince.IsZero() {
			continue
		}
		known := d.c.witness(s).record().Wrong
		for _, r := range s.newReadings() {
			d.c.absorbReading(d.p, d.o, s, *r)
		}
		w := d.c.witness(s)
		h := w.record()
		h.Wrong = h.contradicted(d.o.Node, d.o.Lease)
		if h.Wrong && !known {
			falseOff = fmt.Sprintf("%s reports the machine as off, but its kubelet is still renewing its Lease (last seen at %s)", s.Provider, clock(d.o.Lease.SeenAt))
		}
		onSince := func(e *Evidence) bool { return s.provesPower(d.p, *e) && e.AskedAt.After(s.WrongSince) }
		if !h.Wrong && !s.WrongSince.IsZero() && !w.any(onSince) {
			h.Wrong, h.OffSince = true, s.WrongSince // Another reader found the contradiction.
		}
		w.setRecord(h)
	}
	return falseOff
}

// rebooted tells whether the node has reported from another boot than the one
// that the case is about, and yet is not Ready: what was seen before says nothing
// of it, and its return with this boot ID would look like a recovery (S11).
func (d *decider) rebooted() bool {
	switch d.c.State {
	case Suspected, PoweringOffMachine, Tainting:
		n := d.o.Node
		return n.NotReady() && n.BootID != d.c.BootID && !d.ourTaint()
	}
	return false
}

// ourTaint tells whether this case's taint is on the Node.
func (d *decider) ourTaint() bool {
	return d.o.Node.Taint.Present && d.o.Node.Taint.Case == d.c.Name
}

func (d *decider) step() {
	//exhaustive:enforce
	switch d.c.State {
	case NoCase, Closed: // nothing is to be done
	case Suspected:
		d.stepSuspected()
	case PoweringOffMachine:
		d.stepPoweringOff()
	case Tainting:
		d.stepTainting()
	case Tainted:
		d.stepTainted()
	case Recovering:
		d.stepRecovering()
	case Untainting:
		d.stepUntainting()
	case Distrusted:
		d.stepDistrusted()
	}
}

// setClocks keeps our own clocks of Ready and not Ready. Kubernetes' transition
// time does not serve: a change from Unknown to False resets it (S6).
func (d *decider) trackReadiness() {
	switch heartbeats := d.c.Taint.on() && d.o.Node.Ready == ReadyFalse && d.leaseFresh() && d.newBoot(); {
	case !heartbeats:
		d.c.SpeaksSince = time.Time{}
	case d.c.SpeaksSince.IsZero():
		d.c.SpeaksSince = d.o.Now
	}
	switch {
	case !d.o.Node.Exists:
	case d.o.Node.NotReady():
		d.c.ReadySince = time.Time{}
		if d.c.NotReadySince.IsZero() {
			d.c.NotReadySince = d.o.Now
			d.note(Info, ReasonNodeNotReady, "the node's Ready condition is "+d.o.Node.Ready.String())
		}
	case d.o.Node.Ready == ReadyTrue:
		d.c.NotReadySince = time.Time{}
		if d.c.ReadySince.IsZero() {
			d.c.ReadySince = d.o.Now
		}
	default:
		d.c.NotReadySince = time.Time{}
		d.c.ReadySince = time.Time{}
	}
}

// distrustClocks drops what lies in the future. It was written by a controller
// whose clock was ahead of ours, or before ours was set back: readings would not
// be taken in, and people not be told, until that time comes.
func (d *decider) dropFutureTimes() {
	c := &d.c
	for i := range c.Witnesses {
		w := &c.Witnesses[i]
		kept := len(w.Readings)
		for kept > 0 && w.Readings[kept-1].AnsweredAt.After(d.o.Now) {
			kept--
		}
		if kept < len(w.Readings) || w.Streak.LastAnswered.After(d.o.Now) {
			w.Readings = w.Readings[:kept]
			w.Streak = Streak{}
			w.AwakeSince = time.Time{}
		}
		w.OffSince = earliest(w.OffSince, d.o.Now)
	}
	for _, t := range []*time.Time{
		&c.NotReadySince, &c.ReadySince, &c.SpeaksSince, &c.RestartedAt, &c.Verdict.Since, &c.Hold.Since, &c.Hold.AlertedAt, &c.Hold.AloneSince,
		&c.PowerOff.IntendedAt, &c.PowerOff.EndedAt, &c.PowerOn.IntendedAt, &c.PowerOn.EndedAt, &c.Taint.IntendedAt, &c.Taint.AppliedAt, &c.Taint.WithdrawnAt,
		&c.Taint.OffSince, &c.Taint.RecoveringSince,
		&c.Detach.UnusedSince, &c.Detach.AlertedAt,
	} {
		if t.After(d.o.Now) {
			*t = d.o.Now
		}
	}
}

func (d *decider) setVerdict() {
	v := judge(d.p, d.c, d.o)
	fresh := v.Since.IsZero() // Otherwise judge had no new evidence, and returned the stored verdict.
	old := d.c.Verdict
	v.Since = old.Since
	if v.Kind != old.Kind || v.Reason != old.Reason {
		v.Since = d.o.Now
		d.note(severityOf(v), ReasonVerdict, v.Kind.String()+" ("+string(v.Reason)+"): "+v.Message)
		if v.Kind == Rebooting {
			d.c.RestartedAt = v.Since
		}
	}
	d.c.Verdict = v
	if fresh {
		d.c.addRestorePolicy()
	}
}

func severityOf(v Verdict) Severity {
	switch v.Kind {
	case Contradicted:
		if v.Reason == ReasonProvidersDisagree {
			return Warning // one of them may only be slow
		}
		return Critical
	case Misidentified:
		return Warning
	}
	return Info
}

// scheduleReading asks each source for the next reading when it is due. Readings
// go on for as long as the case is open, also after the taint: a machine may be
// started again at any time.
func (d *decider) scheduleReading() {
	if d.o.Unaddressed != "" || d.c.State == Distrusted || d.c.State == Closed || d.c.State == Suspected && d.othersTaint() {
		return
	}
	for i, s := range d.o.Sources {
		if !d.c.shouldRead(d.p, d.o, i) {
			continue
		}
		due := d.o.Now
		w := d.c.Witness(s.Provider)
		if e, ok := w.Newest(); ok {
			due = e.AskedAt.Add(d.interval(w, e))
			if d.c.awaitsReading(e) {
				due = earliest(due, e.AskedAt.Add(d.p.ReadInterval))
			}
		}
		if due.After(d.o.Now) {
			d.wake(due)
			continue
		}
		d.actions = append(d.actions, Action{Kind: ActionRead, Provider: s.Provider})
		d.wake(d.o.Now.Add(d.p.ReadTimeout + d.p.ReadInterval))
	}
}

// calmInterval is the time between readings once nothing hangs on them any more.
const calmInterval = 30 * time.Second

// interval is the time from the newest reading to the next: the policy's, longer
// where the provider asks for peace, and much longer where it refuses the
// credentials, because many BMCs lock an account after a few bad log-ins.
func (d *decider) interval(w *Witness, e Evidence) time.Duration {
	interval := d.p.ReadInterval
	calm := (d.c.State == Tainted || d.c.State == Recovering && d.o.Node.Ready == ReadyTrue) && d.c.Verdict.Kind != Contradicted
	if calm && !d.c.Taint.EvacuatedAt.IsZero() && !d.c.awaitsPower() && !d.deletionDue() {
		interval = max(interval, calmInterval)
	}
	return backOff(interval, w.Refusals, e.Failure.RetryAfter)
}

// gently lengthens the time between readings of a provider that has refused the credentials that
// many times in a row, or asks to be left alone.
func backOff(interval time.Duration, refusals int, retryAfter time.Duration) time.Duration {
	switch {
	case refusals >= 6:
		interval = max(interval, 5*time.Minute)
	case refusals >= 3:
		interval = max(interval, time.Minute)
	}
	return max(interval, min(retryAfter, 5*time.Minute))
}

func (d *decider) wake(t time.Time) {
	if t.After(d.o.Now) && (d.nextAt.IsZero() || t.Before(d.nextAt)) {
		d.nextAt = t
	}
}

// note adds an entry to the timeline; the first entry is kept for good.
func (d *decider) note(s Severity, r Reason, message string) {
	e := Entry{At: d.o.Now, Severity: s, Reason: r, Message: message}
	d.entries = append(d.entries, e)
	d.c.Timeline = append(d.c.Timeline, e)
	if len(d.c.Timeline) > MaxTimeline {
		d.c.Timeline = append(d.c.Timeline[:1], d.c.Timeline[len(d.c.Timeline)-MaxTimeline+1:]...)
	}
}

// noteOnce says once what goes on, however often it is decided anew.
func (d *decider) noteOnce(r Reason, message string) {
	if n := len(d.c.Timeline); n == 0 || d.c.Timeline[n-1].Reason != r || d.c.Timeline[n-1].Message != message {
		d.note(Info, r, message)
	}
}

func (d *decider) silence() string {
	s := "its Ready condition is " + d.o.Node.Ready.String()
	if d.o.Lease.Exists {
		s += ", and its Lease was last renewed at " + d.o.Lease.RenewedAt.UTC().Format("15:04:05")
	}
	return s
}

func (d *decider) close(r Reason, message string) {
	d.c.State = Closed
	d.c.ClosedAt = d.o.Now
	d.c.Hold = Hold{}
	d.note(Info, r, message)
	if d.o.Node.Exists {
		d.wake(d.o.Now.Add(retryAction)) // the node may be silent still, or again
	}
}

// closeDeleted closes the case of a deleted Node. Kubernetes force-deletes its
// pods whatever the machine does: where it is alive, people must know (S15). Nothing runs
// twice of a node that was emptied before, as an autoscaler does.
func (d *decider) closeDeleted() {
	alive := d.c.Verdict.Kind.alive() && !d.c.NotReadySince.IsZero()
	emptied := d.c.Hold.Reason == ReasonNothingToMove
	d.close(ReasonClosedNodeDeleted, "the Node object is gone")
	if alive && !emptied {
		d.actions = append(d.actions, Action{Kind: ActionAlert, Alert: Entry{At: d.o.Now, Severity: Warning, Reason: ReasonClosedNodeDeleted,
			Message: "the Node object was deleted while its machine was not off: " + d.c.Verdict.Message}})
	}
}
