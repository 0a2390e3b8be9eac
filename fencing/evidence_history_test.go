package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// offWithChassisOn returns Off readings of a machine whose chassis reports On.
func offWithChassisOn(from, to float64, uptime time.Duration) []fencing.Reading {
	rs := offReadings(from, to)
	for i := range rs {
		rs[i].Hints.Conflict, rs[i].Hints.ChassisOn, rs[i].Hints.Uptime = "its chassis says On", true, uptime
	}
	return rs
}

// TestChassisOn checks that a chassis that is known to always report On stops vetoing Off readings, but only once the
// BMC is known to have sensed the machine's power state. It tests Decide and Check at the exact limits (S2).
func TestChassisOn(t *testing.T) {
	on := func(second float64) []fencing.Reading { return []fencing.Reading{reading(second, fencing.On)} }
	join := func(parts ...[]fencing.Reading) (all []fencing.Reading) {
		for _, p := range parts {
			all = append(all, p...)
		}
		return all
	}
	other := offWithChassisOn(20, 55, time.Hour)
	other[3].Hints.ChassisOn = false // another chassis is between two states
	var seldom []fencing.Reading
	for i, r := range offWithChassisOn(20, 3100, 0) {
		if i%5 == 0 {
			seldom = append(seldom, r)
		}
	}
	failed := reading(20, fencing.Unknown)
	failed.Failure.Kind = fencing.TimedOut
	for _, c := range []struct {
		name  string
		known bool
		rs    []fencing.Reading
		proof bool
	}{
		{"nothing is known of the chassis", false, join(on(15), offWithChassisOn(20, 55, time.Hour)), false},
		{"On just before", true, join(on(15), offWithChassisOn(20, 55, 0)), true},
		{"On, then a gap long enough for a BMC restart", true, join(on(15), offWithChassisOn(35.1, 70.1, 0)), false},
		{"On, then a slightly shorter gap", true, join(on(15), offWithChassisOn(35, 70, 0)), true},
		{"a response was lost in between", true, join(on(15), []fencing.Reading{failed}, offWithChassisOn(25, 150, 0)), true},
		{"never On", true, offWithChassisOn(20, 55, 0), false},
		{"never On, and Off for 10 minutes", true, offWithChassisOn(20, 625.1, 0), true},
		{"never On, and Off for slightly less", true, offWithChassisOn(20, 615.1, 0), false},
		{"never On, and sparse readings for 10 minutes", true, seldom[:26], true},
		{"never On, and sparse readings for slightly less", true, seldom[:25], false},
		{"a BMC uptime of 10 minutes", true, offWithChassisOn(20, 55, 10*time.Minute), true},
		{"a shorter BMC uptime", true, offWithChassisOn(20, 55, 8*time.Minute), false},
		{"the BMC has restarted since it reported On", true, join(on(15), offWithChassisOn(20, 40, 0), offWithChassisOn(45, 200, time.Second)), false},
		{"another conflict as well", true, other, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, k, last := policy(), fencing.Case{}, fencing.Observation{}
			if c.rs[1].AskedAt.Sub(c.rs[0].AskedAt) > p.Freshness {
				p.Freshness = 30 * time.Second
			}
			for i := range c.rs {
				last = unresponsive(0)
				last.Now, last.Sources[0].Reading, last.Sources[0].ChassisAlwaysOn = c.rs[i].AnsweredAt, &c.rs[i], c.known
				k = fencing.Decide(p, k, last).Case
			}
			if got := k.State == fencing.Tainting; got != c.proof {
				t.Errorf("Decide: got proof %t (%s, %s), want %t", got, k.State, k.Verdict.Message, c.proof)
			}
			k.State = fencing.Tainting
			if got := fencing.Check(p, k, last, fencing.ActionTaint); (len(got) == 0) != c.proof {
				t.Errorf("Check = %v, want allowed = %t", got, c.proof)
			}
		})
	}
}
