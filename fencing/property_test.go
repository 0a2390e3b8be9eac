package fencing_test

import (
	"reflect"
	"time"

	"pgregory.net/rapid"

	"github.com/nodefence/nodefence/fencing"
)

// stream is a random sequence of events for one node, with the decisions made about it.
type stream struct {
	t     *rapid.T
	noise int // the probability of each rare event, in percent
	// unsteady is true if the clock is set back repeatedly.
	unsteady bool
	steps    int
	p        fencing.Policy
	c        fencing.Case
	o        fencing.Observation
	h        history
	power    fencing.PowerState
	// apart is true if the second provider reports its own power state, other, which changes independently.
	apart bool
	other fencing.PowerState
	reset time.Time
	// chassis is true if the chassis always reports On.
	chassis bool
	alert   map[fencing.Reason]time.Time
	sent    *fencing.PowerOffResult
	start   *fencing.PowerOnResult

	taints, powerOffs, powerOns, untaints, distrusts, held, granted, deletions, fastActions int
}

func newStream(t *rapid.T) *stream {
	s := &stream{t: t, p: policy(), o: unresponsive(0), power: fencing.Off, alert: map[fencing.Reason]time.Time{}}
	s.noise = rapid.SampledFrom([]int{0, 5, 10, 20, 50}).Draw(t, "noise")
	s.unsteady = rapid.IntRange(0, 4).Draw(t, "unsteady") == 4
	s.p.Mode = rapid.SampledFrom([]fencing.Mode{fencing.Observe, fencing.Confirm, fencing.Fence, fencing.Fence}).Draw(t, "mode")
	s.p.Recover = rapid.SampledFrom([]fencing.Recover{fencing.PowerOnAgain, fencing.LeaveOff}).Draw(t, "recover")
	s.p.AllowUnproved = rapid.IntRange(0, 9).Draw(t, "unproved") == 0
	s.p.Hold = rapid.SampledFrom([]time.Duration{11 * time.Second, 30 * time.Second, 2 * time.Minute}).Draw(t, "hold")
	s.p.Combine = rapid.SampledFrom([]fencing.Combine{fencing.CombineLevels, fencing.CombineAny, fencing.CombineAll}).Draw(t, "combine")
	if rapid.IntRange(0, 1).Draw(t, "paths") == 1 {
		s.o.Sources = append(s.o.Sources, fencing.Source{
			Provider: "pdu", Expected: s.o.Sources[0].Expected,
			Supply: rapid.IntRange(0, 2).Draw(t, "supply") == 0, ReadOnly: rapid.IntRange(0, 4).Draw(t, "read only") == 0,
			AllowUnproved: rapid.IntRange(0, 4).Draw(t, "outlet unproved") == 0,
		})
	}
	s.apart, s.other = rapid.IntRange(0, 2).Draw(t, "apart") == 0, fencing.Off
	if s.p.Fast = rapid.IntRange(0, 2).Draw(t, "fast") == 0; s.p.Fast {
		s.o.Node.Ready = rapid.SampledFrom([]fencing.ReadyStatus{fencing.ReadyTrue, fencing.ReadyUnknown}).Draw(t, "at first")
	}
	s.p.DumpWait = rapid.SampledFrom([]time.Duration{0, 30 * time.Second}).Draw(t, "dump wait")
	s.p.DeleteNodeAfter = rapid.SampledFrom([]time.Duration{0, 5 * time.Minute}).Draw(t, "delete after")
	s.p.PowerOffAfter = rapid.SampledFrom([]time.Duration{0, 20 * time.Second}).Draw(t, "grace")
	s.p.StartWithin = rapid.SampledFrom([]time.Duration{0, 30 * time.Second}).Draw(t, "start")
	s.p.HoldDomain = rapid.SampledFrom([]time.Duration{0, time.Minute}).Draw(t, "hold of a domain")
	if rapid.IntRange(0, 2).Draw(t, "on") == 0 {
		s.power = fencing.On
	}
	if s.chassis = rapid.IntRange(0, 3).Draw(t, "chassis") == 0; s.chassis {
		s.o.Sources[0].ChassisAlwaysOn = true
	}
	if rapid.IntRange(0, 2).Draw(t, "many") == 0 {
		s.drawNeighbours()
		s.o.Cluster.Domain = pick(s, "at first in", fencing.DomainFacts{}, fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 2, NotReady: 2}})
	}
	return s
}

// seldom returns true with the probability noise. The smallest drawn value means false, so that a failure shrinks to
// the events that matter.
func (s *stream) seldom(what string) bool {
	return s.noise > 0 && rapid.IntRange(0, 99).Draw(s.t, what) >= 100-s.noise
}

func pick[T any](s *stream, what string, from ...T) T {
	return rapid.SampledFrom(from).Draw(s.t, what)
}

// step lets time pass, changes the world, and decides.
func (s *stream) step() {
	o := &s.o
	s.steps++
	o.Now = o.Now.Add(time.Duration(s.steps) * time.Microsecond) // no two moments are the same, whatever the clock does
	o.Now = o.Now.Add(pick(s, "dt", time.Second, 2*time.Second, 5*time.Second, 5*time.Second, 5*time.Second, 5*time.Second))
	if s.seldom("pause") {
		o.Now = o.Now.Add(pick(s, "long", 4*time.Second, 11*time.Second, 40*time.Second, 6*time.Minute))
	}
	if s.seldom("back") || s.unsteady && rapid.IntRange(0, 4).Draw(s.t, "set back") == 4 {
		o.Now = o.Now.Add(-3 * time.Second)
	}
	o.PowerOff, o.PowerOn = nil, nil
	s.changeWorld()
	for i := range o.Sources {
		o.Sources[i].Reading = nil
		if rapid.IntRange(0, 9).Draw(s.t, "reads") > 0 {
			o.Sources[i].Reading = s.read(o.Sources[i].Provider)
		}
	}
	if s.sent != nil && rapid.Bool().Draw(s.t, "ends") {
		s.sent.EndedAt = o.Now
		o.PowerOff, s.sent = s.sent, nil
	}
	if s.start != nil && rapid.Bool().Draw(s.t, "starts") {
		s.start.EndedAt = o.Now
		o.PowerOn, s.start = s.start, nil
	}
	s.decide()
}

// decide makes a decision and checks every invariant.
func (s *stream) decide() {
	t, o := s.t, s.o
	before := s.c.Clone()
	d := fencing.Decide(s.p, s.c, o)
	again := fencing.Decide(s.p, before.Clone(), o)
	if !reflect.DeepEqual(d, again) {
		t.Fatalf("(i) the same input produces a different decision:\n%+v\n%+v", d, again)
	}
	if !reflect.DeepEqual(s.c, before) {
		t.Fatalf("(i) the argument was changed:\n%+v\n%+v", before, s.c)
	}
	if before.State == fencing.NoCase && d.Case.State != fencing.NoCase {
		s.h.begin(d.Case.NodeUID, o)
		clear(s.alert)
	} else {
		s.h.take(o)
	}
	s.h.record(d, o)
	if !before.State.CanBecome(d.Case.State) {
		t.Fatalf("the state machine has no transition from %q to %q", before.State, d.Case.State)
	}
	s.checkActions(before, d)
	s.checkHolds(d)
	s.checkFinalSafety(d)
	for _, w := range d.Case.Histories {
		if len(w.Readings) > fencing.MaxReadings || len(d.Case.Timeline) > fencing.MaxTimeline {
			t.Fatalf("got %d readings, %d entries; want at most %d and %d", len(w.Readings), len(d.Case.Timeline), fencing.MaxReadings, fencing.MaxTimeline)
		}
	}
	s.c = d.Case
	s.takeAnswers(d)
	s.carryOut(d)
	if s.c.State == fencing.Closed {
		s.c = fencing.Case{}
	}
}

func (s *stream) checkActions(before fencing.Case, d fencing.Decision) {
	t, o, n := s.t, s.o, s.o.Node
	stormy := o.Cluster.NotReady > 4 || o.Now.Before(o.Cluster.StormSeenAt.Add(s.p.Budget.Cooldown))
	staleView := o.Cluster.Unnoticed > 4 || o.Now.Before(o.Cluster.RegainedAt.Add(30*time.Second))
	_, forced, _ := s.h.overrides(s.p, o)
	o.RereadRequests = d.Case.Authorizations()
	for _, a := range d.Actions {
		if got := fencing.Check(s.p, d.Case, o, a.Kind); len(got) > 0 && mutates(a.Kind) {
			t.Fatalf("(xi) Check refuses %s although nothing has changed: %v", a.Kind, got)
		}
		if stormy && !forced && a.Kind == fencing.ActionPowerOff {
			t.Fatalf("(ix) %s in a storm: %+v", a.Kind, o.Cluster)
		}
		if staleView && !forced && (a.Kind == fencing.ActionTaint || a.Kind == fencing.ActionPowerOff || a.Kind == fencing.ActionNotReady) {
			t.Fatalf("(ix) %s with a stale view of the cluster: %+v", a.Kind, o.Cluster)
		}
		switch a.Kind {
		case fencing.ActionTaint:
			s.taints++
			if !s.h.mayTaint(s.p, o) {
				t.Fatalf("(ii) the oracle refuses this taint: %s\nfrom %s", d.Case.Verdict.Message, &s.h)
			}
		case fencing.ActionPowerOff:
			s.powerOffs++
			beyondMode, _, _ := s.h.overrides(s.p, o)
			if s.p.Mode != fencing.Fence && !beyondMode || n.ControlPlane && !forced || n.Paused != "" || !n.NotReady() {
				t.Fatalf("(iv) power-off in mode %s, node %+v", s.p.Mode, n)
			}
			s.checkDump(d, beyondMode)
			if age := o.Now.Sub(o.Lease.SeenAt); !beyondMode && age < s.p.StartWithin {
				t.Fatalf("(iv) power-off %s after the last heartbeat", age)
			}
			if d.Case.PowerOff.Attempts > s.p.PowerOffAttempts {
				t.Fatalf("(iv) power-off attempt %d exceeds the limit", d.Case.PowerOff.Attempts)
			}
		case fencing.ActionDeleteNode:
			s.deletions++
			if d.Case.Taint.EvacuatedAt.IsZero() || !n.NotReady() || d.Case.Verdict.Kind != fencing.VerdictOff {
				t.Fatalf("(x) deletion of node %+v, verdict %s", n, d.Case.Verdict.Kind)
			}
		case fencing.ActionPowerOn:
			s.checkStart(d)
		case fencing.ActionNotReady, fencing.ActionForceDelete:
			s.fastActions++
			o.Node.Ready, o.Node.Taint = fencing.ReadyUnknown, fencing.TaintFacts{} // the other conditions are those of a taint
			if !s.p.Fast || !s.h.mayTaint(s.p, o) || a.Kind == fencing.ActionForceDelete && n.Taint.Case != d.Case.Name {
				t.Fatalf("(xii) %s of node %+v, verdict %s", a.Kind, n, d.Case.Verdict.Kind)
			}
		case fencing.ActionUntaint:
			s.untaints++
			if !n.Taint.Present || n.Taint.Case != d.Case.Name {
				t.Fatalf("(vi) untaint of %+v by case %s", n.Taint, d.Case.Name)
			}
		}
		if d.Case.State == fencing.Distrusted && a.Kind != fencing.ActionUntaint && a.Kind != fencing.ActionAlert {
			t.Fatalf("(v) %s when distrusted", a.Kind)
		}
	}
	if before.State == fencing.Distrusted && d.Case.State != fencing.Distrusted && d.Case.State != fencing.Closed && !trusted(d.Case) {
		t.Fatalf("(v) from Distrusted to %s", d.Case.State)
	}
	if d.Case.State == fencing.Distrusted && before.State != fencing.Distrusted {
		s.distrusts++
	}
	if !d.NextAt.IsZero() && !d.NextAt.After(o.Now) {
		t.Fatalf("(viii) NextAt %s is not after %s", d.NextAt, o.Now)
	}
	if d.Case.Open() && d.NextAt.IsZero() {
		t.Fatalf("(viii) an open case (%s) without NextAt", d.Case.State)
	}
}

// checkHolds checks that every held case is alerted on time.
func (s *stream) checkHolds(d fencing.Decision) {
	alerted := map[fencing.Reason]bool{}
	for _, a := range d.Actions {
		if a.Kind == fencing.ActionAlert {
			if alerted[a.Alert.Reason] {
				s.t.Fatalf("(vii) two alerts for %s in one decision", a.Alert.Reason)
			}
			alerted[a.Alert.Reason] = true
			s.alert[a.Alert.Reason] = s.o.Now
		}
	}
	if !d.Case.Held() {
		return
	}
	s.held++
	last, ok := s.alert[d.Case.Hold.Reason]
	if d.Case.Hold.InOutageAlert() {
		if ok && d.Case.Hold.Reason == fencing.ReasonStorm || d.Case.Hold.AlertedAt.IsZero() {
			s.t.Fatalf("(vii) a shared hold: got own alert %v and AlertedAt %s, want a timestamp and no storm alert of its own", ok, d.Case.Hold.AlertedAt)
		}
		return // there is one alert for all cases
	}
	if r := d.Case.Hold.Reason; (r == fencing.ReasonNothingToMove || r == fencing.ReasonCrashDump) && ok {
		return // one notification is enough, because nothing is wrong
	}
	if !ok || s.o.Now.Sub(last) >= s.p.AlertEvery {
		s.t.Fatalf("(vii) an alert is overdue: held for %s since %s, alerted %v at %s, now %s", d.Case.Hold.Reason, d.Case.Hold.Since, ok, last, s.o.Now)
	}
}

// checkFinalSafety calls Check as if a taint were intended, and compares the result with the oracle. The world may have
// changed since the decision.
func (s *stream) checkFinalSafety(d fencing.Decision) {
	c, o := d.Case.Clone(), s.o
	if c.State == fencing.NoCase || c.State == fencing.Closed {
		return
	}
	s.checkPowerOn(c.Clone(), o)
	if !c.Taint.AppliedAt.IsZero() {
		return // a case never intends a second taint
	}
	c.State, c.Taint.IntendedAt = fencing.Tainting, o.Now
	o.Now = o.Now.Add(pick(s, "look after", 0, 0, time.Second, 20*time.Second))
	if s.seldom("renewed") {
		o.Lease.RenewedAt, o.Lease.SeenAt = o.Now, o.Now
	}
	if s.seldom("back meanwhile") {
		o.Node.Ready = fencing.ReadyTrue
	}
	o.RereadRequests = c.Authorizations()
	if got := fencing.Check(s.p, c, o, fencing.ActionTaint); len(got) == 0 && !s.h.mayTaint(s.p, o) {
		s.t.Fatalf("(iii) Check passes a taint that the oracle refuses; from %s", &s.h)
	}
}

// mutates reports whether an action changes the cluster or a machine.
func mutates(a fencing.ActionKind) bool {
	return a != fencing.ActionRead && a != fencing.ActionAlert && a != fencing.ActionAskNeighbours
}

// carryOut applies the decided actions that pass Check.
func (s *stream) carryOut(d fencing.Decision) {
	s.o.RereadRequests = d.Case.Authorizations()
	for _, a := range d.Actions {
		if !mutates(a.Kind) || len(fencing.Check(s.p, d.Case, s.o, a.Kind)) > 0 || s.seldom("lost") {
			continue
		}
		switch a.Kind {
		case fencing.ActionTaint:
			s.o.Node.Taint = fencing.TaintFacts{Present: true, Case: d.Case.Name, BootID: d.Case.BootID}
			s.o.Workloads = fencing.Workloads{Known: true}
			if s.p.Fast {
				s.o.Workloads = lingering
			}
		case fencing.ActionUntaint:
			s.o.Node.Taint = fencing.TaintFacts{}
		case fencing.ActionNotReady:
			s.o.Node.Ready = fencing.ReadyUnknown
		case fencing.ActionForceDelete:
			s.o.Workloads = fencing.Workloads{Known: true}
		case fencing.ActionDeleteNode:
			s.o.Node.Exists = false
		case fencing.ActionPowerOff:
			s.sent = &fencing.PowerOffResult{Provider: d.Case.PowerOff.Provider, Attempt: d.Case.PowerOff.Attempts, StartedAt: s.o.Now}
			if s.seldom("refused") {
				s.sent.Failure = fencing.Failure{Kind: fencing.Forbidden, Message: "because"}
			} else {
				s.power = fencing.Off
			}
		case fencing.ActionPowerOn:
			s.start = &fencing.PowerOnResult{Provider: d.Case.PowerOn.Provider, Attempt: d.Case.PowerOn.Attempts, StartedAt: s.o.Now}
			if s.seldom("not started") {
				s.start.Failure = fencing.Failure{Kind: fencing.Failed, Message: "because"}
			} else {
				s.power = fencing.On
			}
		}
	}
}
