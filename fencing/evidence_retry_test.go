package fencing_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func failedReadings(kind fencing.FailureKind, asked ...float64) (all []fencing.Reading) {
	for _, second := range asked {
		r := reading(second, fencing.Unknown)
		r.Identity, r.Failure.Kind = fencing.Identity{}, kind
		all = append(all, r)
	}
	return all
}

// Each history continues with an Off reading every 5 s, from second offFrom on.
func TestLostRequests(t *testing.T) {
	on := []fencing.Reading{reading(20, fencing.On)}
	lost := func(asked ...float64) []fencing.Reading { return failedReadings(fencing.Unreachable, asked...) }
	restarted := reading(27, fencing.Off)
	restarted.Hints.Uptime = 5 * time.Second
	refused := lost(25, 26)
	for i := range refused {
		refused[i].Failure.PortClosed = true
	}
	for name, tc := range map[string]struct {
		before, failures []fencing.Reading
		offFrom, taintAt float64
		freshness        time.Duration
		newLeader        bool
	}{
		"one lost request":         {before: offReadings(15, 20), failures: lost(25), offFrom: 26, taintAt: 46},
		"a gap of more than 10 s":  {before: offReadings(15, 20), failures: lost(25), offFrom: 31, taintAt: 66},
		"an answer after 9 s":      {before: on, failures: lost(25, 29, 33), offFrom: 34, taintAt: 69},
		"an answer after 10.1 s":   {before: on, failures: lost(25, 29, 33), offFrom: 35, taintAt: 160},
		"a shorter freshness":      {before: on, failures: lost(25), offFrom: 32, taintAt: 157, freshness: 6 * time.Second},
		"a longer freshness":       {before: offReadings(15, 20), failures: lost(25), offFrom: 36, taintAt: 161, freshness: time.Minute},
		"no answer before":         {failures: lost(25), offFrom: 26, taintAt: 151},
		"20 s between the answers": {before: on, failures: lost(39), offFrom: 40, taintAt: 165},
		"rejected credentials":     {before: on, failures: failedReadings(fencing.Unauthorized, 25), offFrom: 26, taintAt: 151},
		"one error response":       {before: on, failures: failedReadings(fencing.Busy, 25), offFrom: 26, taintAt: 61},
		"two error responses":      {before: on, failures: failedReadings(fencing.Busy, 25, 26), offFrom: 27, taintAt: 152},
		"one refused connection":   {before: on, failures: refused[:1], offFrom: 26, taintAt: 61},
		"two refused connections":  {before: on, failures: refused, offFrom: 27, taintAt: 152},
		"an unknown state next":    {before: on, failures: append(lost(25), reading(26, fencing.Unknown)), offFrom: 27, taintAt: 152},
		"a short uptime next":      {before: offReadings(15, 20), failures: append(lost(25), restarted), offFrom: 32, taintAt: 152},
		"a short uptime later":     {before: on, failures: append(lost(25), reading(26, fencing.Off), restarted), offFrom: 32, taintAt: 147},
		"during the long window":   {before: append(lost(15), offReadings(20, 60)...), failures: lost(65), offFrom: 66, taintAt: 141},
		"another leader's answer":  {before: on, failures: lost(25), offFrom: 26, taintAt: 151, newLeader: true},
		"another leader's failure": {before: slices.Concat(on, lost(25)), offFrom: 26, taintAt: 151, newLeader: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := policy()
			if tc.freshness > 0 {
				p.Freshness = tc.freshness
			}
			c := feed(p, fencing.Case{}, tc.before...)
			if tc.newLeader {
				c = c.TakenOver()
			}
			c = feed(p, c, slices.Concat(tc.failures, offReadings(tc.offFrom, tc.taintAt))...)
			wantEqual(t, c.Taint.IntendedAt, at(tc.taintAt+0.1))
			wantEqual(t, fencing.Check(p, c, unresponsive(tc.taintAt+0.2), fencing.ActionTaint), []fencing.Violation(nil))
		})
	}
}

// Check also reads the controller's record of the path. If only the case excused a failure, Check would refuse its taint.
func TestCaseAndPathRecordExcuseTheSameFailures(t *testing.T) {
	for before, excused := range map[fencing.PowerState]bool{
		fencing.On: true, fencing.Off: true, fencing.PoweringOn: true, fencing.PoweringOff: true, fencing.Suspended: true, fencing.Unknown: false,
	} {
		p, o := policy(), unresponsive(27)
		readings := slices.Concat([]fencing.Reading{reading(20, before)}, failedReadings(fencing.TimedOut, 25), offReadings(26, 26))
		var record fencing.PathRecord
		for _, r := range readings {
			record = record.After(p, o.Sources[0], r, o.Node, o.Lease)
		}
		byCase := feed(p, fencing.Case{}, readings...).Histories[0].TroubleAt.IsZero()
		if byRecord := record.TroubleAt.IsZero(); byCase != excused || byRecord != excused {
			t.Errorf("after %s: got excused %t by the case and %t by the record, want %t", before, byCase, byRecord, excused)
		}
	}
}

// Check finds a failure that Decide should not have excused.
func TestCheckVerifiesAnExcusedFailure(t *testing.T) {
	p := policy()
	c := feed(p, fencing.Case{}, slices.Concat([]fencing.Reading{reading(20, fencing.On)}, failedReadings(fencing.TimedOut, 25, 26), offReadings(33, 68))...)
	o := unresponsive(68.2)
	wantEqual(t, fencing.Check(p, c, o, fencing.ActionTaint), []fencing.Violation(nil))
	for name, change := range map[string]func(*fencing.Policy, []*fencing.Evidence){
		"a late answer":         func(p *fencing.Policy, all []*fencing.Evidence) { p.Freshness, all[1].AskedAt = time.Minute, at(22) },
		"a shorter freshness":   func(p *fencing.Policy, _ []*fencing.Evidence) { p.Freshness = 6 * time.Second },
		"an error on the retry": func(_ *fencing.Policy, all []*fencing.Evidence) { all[2].Failure.Kind = fencing.Busy },
		"an old earlier answer": func(_ *fencing.Policy, all []*fencing.Evidence) { all[0].AskedAt = at(12) },
		"rejected credentials":  func(_ *fencing.Policy, all []*fencing.Evidence) { all[2].Failure.Kind = fencing.Unauthorized },
	} {
		v := violation{name, "S1", "may have restarted", func(p *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { change(p, c.Histories[0].Readings) }}
		v.try(t, p, c, o, fencing.ActionTaint)
	}
}

// A BMC restarts, and reports a running machine as off for 100 s. Whichever part of the restart nodefence sees, it must not
// excuse it. Without the power watch, the case's first reading is 15 s after the kubelet stops.
func TestRestartIsNeverExcused(t *testing.T) {
	for _, settings := range []string{"policy mode=Confirm", "policy watch=5s fast=true", "policy watch=15s"} {
		for _, unreachableFor := range []int{20, 27, 60} {
			for before := 1; before < unreachableFor-15; before++ {
				expectTranscript(t, fmt.Sprintf("%s; run %ds; bmc restarts away=%ds wakes=100s; run %ds; kubelet stops; run 4m", settings, 60-before, unreachableFor, before), "Unreachable", "→ Taint")
			}
			for after := 1; after <= 25; after++ {
				expectTranscript(t, fmt.Sprintf("%s; kubelet stops; run %ds; bmc restarts away=%ds wakes=100s; run 4m", settings, after, unreachableFor), "Unreachable", "→ Taint")
			}
		}
	}
}

func TestLostRequestOnAnotherPathToTheBMC(t *testing.T) {
	const failing = "policy combine=Any; bmc host=one; also ipmi host=one; machine loses-power; run 44s; also ipmi fails=Unreachable; "
	expectTranscript(t, failing+"run 2s; also ipmi ok; run 6s", "→ Taint", "alert")
	expectTranscript(t, failing+"run 2m", "OffNotProved", "→ Taint")
	expectTranscript(t, failing+"run 150s", "→ Taint", "Distrusted")
}

func TestCheckFencesNoStorageDuringARetry(t *testing.T) {
	p, c, o := beforeStorageAction(t, fencing.ActionFenceStorage)
	v := violation{"pending retry", "S19", "lost a request", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Histories[0].Retry.Since = o.Now }}
	v.find(t, p, c, o, fencing.ActionFenceStorage)
}
