package fencing_test

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestStormBound checks that a storm starts one NotReady node above the budget's limit. It blocks power-offs, but a
// node whose machine is proved off is still tainted (S6).
func TestStormBound(t *testing.T) {
	for _, over := range []int{0, 1} {
		p, c := hung()
		setNotReady := func(o *fencing.Observation) { o.Cluster.NotReady = p.Budget.Limit(o.Cluster.Nodes) + over }
		d := decideAfterOn(p, c, 110, setNotReady)
		if storm := d.Case.Hold.Reason == fencing.ReasonStorm; storm != (over > 0) || has(d, fencing.ActionPowerOff) == storm {
			t.Errorf("%d over the limit: held for %q, power-off %t; want a storm instead of a power-off only above the limit", over, d.Case.Hold.Reason, has(d, fencing.ActionPowerOff))
		}
		d = decide(p, almostProved(t, p), 50.1, func(o *fencing.Observation) {
			r := reading(50, fencing.Off)
			o.Sources[0].Reading = &r
			setNotReady(o)
		})
		if !has(d, fencing.ActionTaint) {
			t.Errorf("%d over the limit: held for %q, want a taint", over, d.Case.Hold.Reason)
		}
	}
}

// TestRefusedCredentialsSlowDown checks that readings back off after rejected credentials, so that nodefence does not
// lock the account.
func TestRefusedCredentialsSlowDown(t *testing.T) {
	p := policy()
	c := feed(p, fencing.Case{}, reading(15, fencing.On))
	now := 20.0
	for refusals, want := range []time.Duration{p.ReadInterval, p.ReadInterval, p.ReadInterval, time.Minute, time.Minute, time.Minute, 5 * time.Minute, 5 * time.Minute} {
		if refusals > 0 {
			r := reading(now, fencing.Unknown)
			r.Failure = fencing.Failure{Kind: fencing.Unauthorized, Message: "401"}
			c = feed(p, c, r)
		}
		e, _ := c.Newest()
		for _, early := range []time.Duration{time.Millisecond, 0} {
			d := decide(p, c, e.AskedAt.Add(want-early).Sub(t0).Seconds(), nil)
			if got := has(d, fencing.ActionRead); got != (early == 0) {
				t.Errorf("after %d refusals, %s before %s: read %t, want %t", refusals, early, want, got, !got)
			}
		}
		now = e.AskedAt.Add(want).Sub(t0).Seconds()
	}
}

// TestTimelineIsBounded checks that a full timeline keeps its first entry and the newest.
func TestTimelineIsBounded(t *testing.T) {
	p := policy()
	c := feed(p, fencing.Case{}, reading(15, fencing.On))
	first := c.Timeline[0]
	for i := range 200 {
		power := []fencing.PowerState{fencing.On, fencing.Suspended}[i%2]
		c = feed(p, c, reading(20+5*float64(i), power))
		if got := len(c.Timeline); got > fencing.MaxTimeline {
			t.Fatalf("got %d entries, want at most %d", got, fencing.MaxTimeline)
		}
	}
	if len(c.Timeline) != fencing.MaxTimeline || c.Timeline[0] != first {
		t.Errorf("got %d entries that start with %+v, want a full timeline that starts with %+v", len(c.Timeline), c.Timeline[0], first)
	}
	if last := c.Timeline[len(c.Timeline)-1]; last.At.Before(at(1000)) {
		t.Errorf("the last entry is dated %s, want second 1000 or later", last.At)
	}
}

func TestFullTimelineKeepsTheTaint(t *testing.T) {
	for name, k := range map[string]struct {
		filler fencing.Entry
		want   []fencing.Reason
	}{
		"routine verdicts": {fencing.Entry{Severity: fencing.Info, Reason: fencing.ReasonVerdict}, []fencing.Reason{fencing.ReasonTaintIntended, fencing.ReasonTaintApplied}},
		"warnings":         {fencing.Entry{Severity: fencing.Warning, Reason: fencing.ReasonVerdict}, []fencing.Reason{fencing.ReasonTaintApplied}},
		"ended holds":      {fencing.Entry{Severity: fencing.Info, Reason: fencing.ReasonReleased}, []fencing.Reason{fencing.ReasonTaintApplied}},
	} {
		p, c, later := tainted(t)
		c.Timeline = append(c.Timeline, slices.Repeat([]fencing.Entry{k.filler}, fencing.MaxTimeline)...)
		o := later(70)
		o.Sources[0].Reading = new(reading(69, fencing.On))
		d := fencing.Decide(p, c, o)
		got := d.Case.Timeline
		if len(got) != fencing.MaxTimeline || !slices.Equal(got[len(got)-len(d.Entries):], d.Entries) {
			t.Errorf("%s: got %+v, want a full timeline that ends with the new entries", name, got)
		}
		for _, reason := range k.want {
			if !slices.ContainsFunc(got, func(e fencing.Entry) bool { return e.Reason == reason }) {
				t.Errorf("%s: the timeline has lost %s", name, reason)
			}
		}
	}
}

// TestUntaintWithoutBootID checks that an unknown boot ID does not count as a new boot. The taint stays until MaxWait
// has passed, and is then removed with an alert (S10).
func TestUntaintWithoutBootID(t *testing.T) {
	for _, k := range []struct{ name, before, after string }{
		{"none before", "", "boot-2"}, {"none now", "boot-1", ""}, {"none at all", "", ""},
	} {
		t.Run(k.name, func(t *testing.T) {
			p, c, see := tainted(t)
			c.BootID = k.before
			back := func(now float64) fencing.Observation {
				o := ready(see(now))
				o.Node.BootID = k.after
				return o
			}
			c = fencing.Decide(p, c, back(100)).Case
			wantState(t, c, fencing.Recovering)
			late := 100 + p.MaxWait.Seconds()
			for _, now := range []float64{100 + p.StableFor.Seconds(), late - 0.1} {
				d := fencing.Decide(p, c, back(now))
				if has(d, fencing.ActionUntaint) {
					t.Fatalf("untainted at second %v, before MaxWait has passed", now)
				}
				c = d.Case
			}
			d := fencing.Decide(p, c, back(late))
			if !has(d, fencing.ActionUntaint) || !has(d, fencing.ActionAlert) {
				t.Errorf("after %s: untaint %t, alert %t; want both", p.MaxWait, has(d, fencing.ActionUntaint), has(d, fencing.ActionAlert))
			}
		})
	}
}

// TestUntaintWhileNotReady checks that heartbeats from a new boot are enough to remove the taint, because the taint
// may be what keeps the node NotReady. Heartbeats from the old boot are never enough (S10).
func TestUntaintWhileNotReady(t *testing.T) {
	for boot, want := range map[string]bool{"boot-2": true, "boot-1": false, "": false} {
		t.Run(boot, func(t *testing.T) {
			p, c, see := tainted(t)
			for now := 60.0; now <= 60+p.MaxWait.Seconds()+30; now += 5 {
				o, r := ready(see(now)), reading(now-0.1, fencing.On)
				o.Node.Ready, o.Node.BootID, o.Sources[0].Reading = fencing.ReadyFalse, boot, &r
				d := fencing.Decide(p, c, o)
				if c = d.Case; !has(d, fencing.ActionUntaint) {
					continue
				}
				if got := fencing.Check(p, c, o, fencing.ActionUntaint); !want || now != 60+p.StableFor.Seconds() || len(got) != 0 {
					t.Errorf("untainted at second %g with the violations %v, want that only for a new boot, after StableFor and without violations", now, got)
				}
				return
			}
			if want {
				t.Errorf("never untainted: %s, held for %q", c.State, c.Hold.Reason)
			}
		})
	}
}

// TestTaintGoneWhileNotReady checks that if the taint disappears from a NotReady node, the case closes only if
// nodefence was removing the taint.
func TestTaintGoneWhileNotReady(t *testing.T) {
	for _, k := range []struct {
		from, want fencing.CaseState
		hold       fencing.Reason
	}{
		{fencing.Untainting, fencing.Closed, ""},
		{fencing.Recovering, fencing.Recovering, fencing.ReasonTaintRemoved},
		{fencing.Tainted, fencing.Tainted, fencing.ReasonTaintRemoved},
	} {
		t.Run(k.from.String(), func(t *testing.T) {
			p, c, see := tainted(t)
			c.State = k.from
			o := see(60)
			o.Node.Taint = fencing.TaintFacts{}
			d := fencing.Decide(p, c, o)
			wantState(t, d.Case, k.want)
			if d.Case.Hold.Reason != k.hold {
				t.Errorf("held for %q, want %q", d.Case.Hold.Reason, k.hold)
			}
		})
	}
}

// TestLateButReady checks that a pending hold is cleared while the node is Ready with a late Lease, and that an
// established hold is kept.
func TestLateButReady(t *testing.T) {
	p := policy()
	c := feed(p, fencing.Case{}, reading(15, fencing.On))
	back := func(o *fencing.Observation) { o.Node.Ready = fencing.ReadyTrue }
	waiting := c
	waiting.Hold = fencing.Hold{Since: at(10)}
	if got := decide(p, waiting, 20, back).Case.Hold; got != (fencing.Hold{}) {
		t.Errorf("got the pending hold %+v, want none", got)
	}
	held := c
	held.Hold = fencing.Hold{Reason: fencing.ReasonPoweredOn, Since: at(10), AlertedAt: at(19)}
	if got := decide(p, held, 20, back).Case.Hold; got != held.Hold {
		t.Errorf("the hold became %+v, want %+v", got, held.Hold)
	}
}

// TestLateLease checks that a Lease is late after 1.5 renewal intervals, or later if the policy sets a longer minimum.
func TestLateLease(t *testing.T) {
	for _, c := range []struct{ duration, least, want time.Duration }{
		{0, 0, 15 * time.Second}, {40 * time.Second, 0, 15 * time.Second},
		{20 * time.Second, 0, 7500 * time.Millisecond}, {120 * time.Second, 0, 45 * time.Second},
		{0, 5 * time.Second, 5 * time.Second}, {12 * time.Second, 5 * time.Second, 5 * time.Second},
		{120 * time.Second, 15 * time.Second, 45 * time.Second}, {40 * time.Second, time.Minute, time.Minute},
		{-time.Second, 0, 15 * time.Second}, {time.Second, 0, 3 * time.Second}, {1 << 60, 0, 150 * time.Second},
	} {
		l := fencing.LeaseFacts{Exists: true, SeenAt: at(0), Duration: c.duration}
		if got := l.LateAfter(c.least); got != c.want {
			t.Errorf("duration %s, at least %s: late after %s, want %s", c.duration, c.least, got, c.want)
		}
		if l.Late(at(c.want.Seconds()-0.001), c.least) || !l.Late(at(c.want.Seconds()), c.least) || !l.LateAt(c.least).Equal(at(c.want.Seconds())) {
			t.Errorf("duration %s, at least %s: Late or LateAt disagrees with the threshold of %s", c.duration, c.least, c.want)
		}
	}
}

// Each row's entries precede 200 changes of a flapping node, and all but those at the indexes in dropped must survive them.
func TestFullTimelineKeepsWhatAlertsLookUp(t *testing.T) {
	held := func(s fencing.Severity, r fencing.Reason) fencing.Entry {
		return fencing.Entry{Severity: s, Reason: r, Message: "why", StartsHold: true}
	}
	event := func(s fencing.Severity, r fencing.Reason) fencing.Entry { return fencing.Entry{Severity: s, Reason: r} }
	own, shared := held(fencing.Warning, fencing.ReasonUnreachable), held(fencing.Info, fencing.ReasonUnreachable)
	critical, ended := held(fencing.Critical, fencing.ReasonSplitBrain), event(fencing.Info, fencing.ReasonReleased)
	for name, k := range map[string]struct {
		entries []fencing.Entry
		dropped []int
	}{
		"a hold that has returned":       {[]fencing.Entry{own, ended, own, ended, own}, []int{0, 1, 2}},
		"a hold that was shared later":   {[]fencing.Entry{own, shared}, nil},
		"an event with a hold's reason":  {[]fencing.Entry{held(fencing.Warning, fencing.ReasonPowerOnFailed), event(fencing.Warning, fencing.ReasonPowerOnFailed)}, nil},
		"critical holds with their ends": {[]fencing.Entry{critical, ended, critical, own, ended, own, ended}, []int{4}},
		"warnings and forecasts": {[]fencing.Entry{
			event(fencing.Critical, fencing.ReasonDetachAhead), event(fencing.Warning, fencing.ReasonEvictionAhead),
			event(fencing.Critical, fencing.ReasonDetachedUnproved), event(fencing.Warning, fencing.ReasonUntaintOverdue),
			event(fencing.Info, fencing.ReasonNotReturned), event(fencing.Info, fencing.ReasonPowerOffAccepted),
		}, nil},
	} {
		p, c, later := tainted(t)
		for i := range k.entries {
			k.entries[i].At = at(53 + float64(i))
		}
		c.Timeline = slices.Concat(c.Timeline, k.entries, slices.Repeat([]fencing.Entry{event(fencing.Info, fencing.ReasonNodeNotReady)}, 200))
		o := later(70)
		o.Sources[0].Reading = new(reading(69, fencing.On))
		got := fencing.Decide(p, c, o).Case.Timeline
		if len(got) != fencing.MaxTimeline {
			t.Fatalf("%s: got %d entries, want a full timeline", name, len(got))
		}
		for i, e := range k.entries {
			if kept := slices.Contains(got, e); kept == slices.Contains(k.dropped, i) {
				t.Errorf("%s: got entry %d kept: %t, want the opposite", name, i, kept)
			}
		}
	}
}
