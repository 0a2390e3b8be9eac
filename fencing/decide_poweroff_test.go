package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// hung returns a Fence policy and the case of a running machine whose node has been NotReady since second 15.1. The
// power-off is due at second 75.1.
func hung() (fencing.Policy, fencing.Case) {
	p := policy()
	p.Mode = fencing.Fence
	return p, feed(p, fencing.Case{}, reading(15, fencing.On))
}

// decideAfterOn returns the decision after an On reading at the given second.
func decideAfterOn(p fencing.Policy, c fencing.Case, second float64, change func(*fencing.Observation)) fencing.Decision {
	return decide(p, c, second+0.1, func(o *fencing.Observation) {
		r := reading(second, fencing.On)
		o.Sources[0].Reading = &r
		if change != nil {
			change(o)
		}
	})
}

// TestTimeWithoutALeaderIsNoFailedPowerOff checks that a new leader reads the machine before it blames the provider, and that the
// outage is still reported if it gets no reading.
func TestTimeWithoutALeaderIsNoFailedPowerOff(t *testing.T) {
	p, c := hung()
	p.StartWithin = 5 * time.Minute
	waiting := decideAfterOn(p, c, 200, nil).Case
	if got := decide(p, waiting, 900, nil).Case.Hold.Reason; got != fencing.ReasonPowerOffWaits {
		t.Errorf("got the hold %q, want PowerOffWaits to continue", got)
	}
	if got := decide(p, c, 900, nil).Case.Hold.Reason; got != fencing.ReasonOverdue {
		t.Errorf("without an earlier page: got the hold %q, want %s", got, fencing.ReasonOverdue)
	}
}

// TestStoredReadingOfAnyAgeIsNoFailedPowerOff checks a new leader whose case has an overdue power-off, because the last leader
// was blocked.
func TestStoredReadingOfAnyAgeIsNoFailedPowerOff(t *testing.T) {
	p, blocked := hung()
	for _, second := range []float64{300, 600, 900} {
		blocked = decideAfterOn(p, blocked, second, func(o *fencing.Observation) { o.Node.HostsController = true }).Case
	}
	for age := range 130 {
		if got := decide(p, blocked, float64(900+age), nil).Case.Hold.Reason; got == fencing.ReasonPowerOffFailed {
			t.Errorf("with a reading that is %d s old: got the hold %s, want a new reading first", age, got)
		}
	}
}

// TestAnnouncedTimeRulesOutTheShortcuts checks what a later decision, or another leader, needs to keep the time in a page.
func TestAnnouncedTimeRulesOutTheShortcuts(t *testing.T) {
	p, c := hung()
	p.StartWithin = 5 * time.Minute
	if before := decideAfterOn(p, c, 100, nil).Case; before.Held() || before.Boot.FullWait != "" {
		t.Fatalf("before the page: got the hold %q and the full wait %q, want neither", before.Hold.Reason, before.Boot.FullWait)
	}
	paged := decideAfterOn(p, c, 200, nil).Case
	if paged.Hold.Reason != fencing.ReasonPowerOffWaits || paged.Boot.FullWait == "" || paged.Boot.NotBroken == "" {
		t.Errorf("got the hold %q and the wait %+v, want PowerOffWaits with both shortcuts ruled out", paged.Hold.Reason, paged.Boot)
	}
}

// TestPowerOffGrace checks that a running machine's grace period starts when its node becomes NotReady, however late
// the provider responds. For a rebooting machine, it starts at the restart.
func TestPowerOffGrace(t *testing.T) {
	p, c := hung()
	failed := reading(60, fencing.Unknown)
	failed.Failure = fencing.Failure{Kind: fencing.TimedOut}
	late := feed(p, c, failed)
	if has(decideAfterOn(p, late, 74.9, nil), fencing.ActionPowerOff) {
		t.Error("powered off within the grace period")
	}
	if d := decideAfterOn(p, late, 75, nil); !has(d, fencing.ActionPowerOff) {
		t.Errorf("not powered off after the grace period: %s, %s", d.Case.Verdict.Message, d.Case.Hold.Reason)
	}
	restarted := func(o *fencing.Observation) { o.Sources[0].Reading.Hints.LastReset = at(69) }
	k := decideAfterOn(p, c, 70, restarted).Case
	if k.Verdict.Kind != fencing.Rebooting {
		t.Fatalf("got the verdict %s, want Rebooting", k.Verdict.Kind)
	}
	for second, want := range map[float64]bool{80: false, 129.9: false, 130: true} {
		if got := has(decideAfterOn(p, k, second, restarted), fencing.ActionPowerOff); got != want {
			t.Errorf("restarted at 70, power-off at %v: %t, want %t", second, got, want)
		}
	}
}

// TestPowerOffGraceOfANewLeader checks that the grace period must also pass by a new leader's own clock, for the first
// attempt and for retries. The final safety check would refuse an earlier power-off.
func TestPowerOffGraceOfANewLeader(t *testing.T) {
	p, first := hung()
	again := decideAfterOn(p, first, 80, nil).Case
	again.PowerOff.EndedAt = at(81)
	seen := func(o *fencing.Observation) { o.Node.NotReadySeenAt = at(70) }
	for second := 85.0; second < 129; second += 5 {
		again = decideAfterOn(p, again, second, seen).Case // the machine is still on
	}
	for name, c := range map[string]fencing.Case{"first": first, "again": again} {
		for second, want := range map[float64]bool{129.8: false, 130: true} {
			d := decideAfterOn(p, c, second, seen)
			if got := has(d, fencing.ActionPowerOff); got != want {
				t.Errorf("%s attempt, seen not Ready since 70, at %v: power-off %t, want %t", name, second, got, want)
			}
		}
	}
}

// TestPowerOffSkipsInconclusiveProvider checks that if a provider keeps reporting an unknown power state, the next provider sends
// the power-off.
func TestPowerOffSkipsInconclusiveProvider(t *testing.T) {
	p, c, outlet := policy(), fencing.Case{}, reading(0, fencing.On)
	p.Mode, p.Combine, outlet.Provider = fencing.Fence, fencing.CombineLevels, "pdu"
	for second := 15.0; second < 150; second += 5 {
		d := decide(p, c, second+0.1, func(o *fencing.Observation) {
			doubtful, supplied := reading(second, fencing.Unknown), outlet
			supplied.AskedAt, supplied.AnsweredAt = at(second), at(second+0.1)
			o.Sources[0].Reading = &doubtful
			o.Sources = append(o.Sources, fencing.Source{Provider: "pdu", Expected: o.Sources[0].Expected, Supply: true, Reading: &supplied})
		})
		c = d.Case
		if has(d, fencing.ActionPowerOff) {
			if c.PowerOff.Provider != "pdu" {
				t.Errorf("powered off by %s, want pdu", c.PowerOff.Provider)
			}
			return
		}
	}
	t.Errorf("never powered off: %s, held for %q", c.Verdict.Message, c.Hold.Reason)
}

// TestPowerOffAttempts checks that the number of attempts never exceeds the policy's limit.
func TestPowerOffAttempts(t *testing.T) {
	p, c := hung()
	for attempts, want := range []bool{0: true, 1: true, 2: true, 3: false, 4: false} {
		c.PowerOff.Provider, c.PowerOff.Attempts = "bmc", attempts
		d := decideAfterOn(p, c, 120, nil)
		if has(d, fencing.ActionPowerOff) != want || (d.Case.Hold.Reason == fencing.ReasonPowerOffFailed) == want {
			t.Errorf("after %d of %d attempts: got power-off %t and the hold %q, want power-off %t", attempts, p.PowerOffAttempts, has(d, fencing.ActionPowerOff), d.Case.Hold.Reason, want)
		}
	}
}

// TestPowerOffWithUnprovedIdentity checks that an unproved identity forbids a power-off, unless the group allows unproved
// identities.
func TestPowerOffWithUnprovedIdentity(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		p, c := hung()
		p.AllowUnproved = allowed
		d := decideAfterOn(p, c, 120, func(o *fencing.Observation) {
			o.Sources[0].Reading.Identity, o.Sources[0].Expected = fencing.Identity{}, fencing.Expectation{}
		})
		if got := has(d, fencing.ActionPowerOff); got != allowed {
			t.Errorf("allowed %t: power-off %t, want %t", allowed, got, allowed)
		}
	}
}

// TestPowerOffNeedsFreshReading checks that a power-off needs an On reading that is no older than Freshness.
func TestPowerOffNeedsFreshReading(t *testing.T) {
	p, c := hung()
	c = feed(p, c, reading(70, fencing.On))
	for now, want := range map[float64]bool{80: true, 80.1: false} {
		if got := has(decide(p, c, now, nil), fencing.ActionPowerOff); got != want {
			t.Errorf("a reading of second 70 at %v: power-off %t, want %t", now, got, want)
		}
	}
}

// TestPowerOffResults checks that only the result of the current attempt is recorded, and only once.
func TestPowerOffResults(t *testing.T) {
	p, c := hung()
	c = decideAfterOn(p, c, 110, nil).Case
	wantState(t, c, fencing.PoweringOffMachine)
	second := c
	second.PowerOff.Attempts = 2
	ended := c
	ended.PowerOff.EndedAt = at(111)
	ok := fencing.PowerOffResult{Provider: "bmc", Attempt: 1, StartedAt: at(110.2), EndedAt: at(112)}
	for _, k := range []struct {
		name string
		c    fencing.Case
		edit func(*fencing.PowerOffResult)
		want time.Time
	}{
		{"of this attempt", c, func(*fencing.PowerOffResult) {}, at(112)},
		{"of an earlier attempt", second, func(*fencing.PowerOffResult) {}, time.Time{}},
		{"of a later attempt", c, func(r *fencing.PowerOffResult) { r.Attempt = 2 }, time.Time{}},
		{"begun before it was intended", c, func(r *fencing.PowerOffResult) { r.StartedAt = at(109) }, time.Time{}},
		{"a second time", ended, func(*fencing.PowerOffResult) {}, at(111)},
	} {
		t.Run(k.name, func(t *testing.T) {
			r := ok
			k.edit(&r)
			d := decide(p, k.c, 112, func(o *fencing.Observation) { o.PowerOff = &r })
			if !d.Case.PowerOff.EndedAt.Equal(k.want) {
				t.Errorf("ended at %s, want %s", d.Case.PowerOff.EndedAt, k.want)
			}
		})
	}
}

// TestBudgetAfterPowerOff checks that a full concurrency budget does not block a taint, whoever powered the machine
// off.
func TestBudgetAfterPowerOff(t *testing.T) {
	p, c := hung()
	c = decideAfterOn(p, c, 110, nil).Case
	c = decide(p, c, 111, func(o *fencing.Observation) {
		o.PowerOff = &fencing.PowerOffResult{Provider: "bmc", Attempt: 1, StartedAt: at(110.3), EndedAt: at(111)}
	}).Case
	c = feed(p, c, offReadings(116, 126)...)
	d := decide(p, c, 131.1, func(o *fencing.Observation) {
		r := reading(131, fencing.Off)
		o.Sources[0].Reading, o.Cluster.InAction = &r, p.Budget.MaxConcurrent
	})
	if !has(d, fencing.ActionTaint) {
		t.Errorf("held for %q, want a taint", d.Case.Hold.Reason)
	}
	d = decide(p, almostProved(t, p), 50.1, func(o *fencing.Observation) {
		r := reading(50, fencing.Off)
		o.Sources[0].Reading, o.Cluster.InAction = &r, p.Budget.MaxConcurrent
	})
	if !has(d, fencing.ActionTaint) {
		t.Errorf("without a power-off: held for %q, want a taint", d.Case.Hold.Reason)
	}
}

// TestRequestsAreAnsweredWhileAStopIsPending checks a node that reboots after its power-off was sent.
func TestRequestsAreAnsweredWhileAStopIsPending(t *testing.T) {
	p, c := hung()
	c.State, c.PowerOff = fencing.PoweringOffMachine, fencing.PowerOffRecord{Provider: c.Histories[0].Provider, Attempts: 1, IntendedAt: at(99)}
	for _, kind := range []fencing.RequestKind{fencing.RequestConfirmOff, fencing.RequestPowerOff, fencing.RequestRelease, fencing.RequestTrust, fencing.RequestRetire} {
		d := decideAfterOn(p, c, 100, func(o *fencing.Observation) {
			o.Node.BootID = "another-boot"
			o.Requests = []fencing.Request{{ID: "request", Kind: kind, At: o.Now, Force: true}}
		})
		wantEqual(t, d.Case.State, fencing.PoweringOffMachine)
		if len(d.Answers) != 1 || d.Answers[0].Granted {
			t.Errorf("%s: got the answers %+v, want one refusal", kind, d.Answers)
		}
	}
}
