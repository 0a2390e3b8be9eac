package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Each step is 10 s. It has a reading with the given reset time, and before that a heartbeat from the given boot, if any.
func TestUnsteadyMark(t *testing.T) {
	type step struct {
		boot  string
		reset float64
	}
	for name, c := range map[string]struct {
		marked bool
		steps  []step
		want   bool
	}{
		"a reset that is read before the Lease is late":  {false, []step{{"1", -900}, {"", 5}, {"", 5}, {"2", 5}, {"2", 5}, {"2", 5}}, false},
		"a reset with one heartbeat in flight":           {false, []step{{"1", -900}, {"1", 5}, {"1", 5}, {"", 5}, {"2", 5}}, false},
		"a change that heartbeats follow":                {false, []step{{"1", -900}, {"1", -800}, {"1", -800}, {"1", -800}}, true},
		"a change that is taken back":                    {false, []step{{"1", -900}, {"1", -800}, {"1", -900}, {"1", -900}}, true},
		"a change during a partition":                    {false, []step{{"1", -900}, {"", 5}, {"", 5}, {"1", 5}, {"1", 5}}, true},
		"a new time in every reading, and a reboot":      {false, []step{{"1", 0}, {"1", 10}, {"1", 20}, {"1", 30}, {"", 40}, {"2", 50}}, true},
		"a stored mark, and no reboot":                   {true, []step{{"1", -900}, {"1", -900}, {"1", -900}}, true},
		"a stored mark, and a reboot":                    {true, []step{{"1", -900}, {"", 5}, {"2", 5}}, false},
		"a stored mark, and a reboot that is unreported": {true, []step{{"1", -900}, {"", -900}, {"2", -900}}, true},
	} {
		s := fencing.RestartHistory{Unsteady: c.marked}
		n := fencing.NodeFacts{Exists: true, Ready: fencing.ReadyTrue}
		var l fencing.LeaseFacts
		for i, step := range c.steps {
			second := float64(10 * i)
			if step.boot != "" {
				n.BootID, l = step.boot, l.Next(fencing.LeaseFacts{Exists: true, RenewedAt: at(second)}, at(second))
			}
			r := reading(second+1, fencing.On)
			r.Hints.LastReset = at(step.reset)
			s = s.After(policy(), r, n, l)
		}
		if s.Unsteady != c.want {
			t.Errorf("%s: got %+v, want Unsteady = %t", name, s, c.want)
		}
	}
}

// The last heartbeat is at second 0. A restart lengthens the wait, and only a reliable one may silence an alert.
func TestRestartRule(t *testing.T) {
	baseline := func(second float64) fencing.RestartHistory {
		return fencing.RestartHistory{BootID: "boot-1", Reset: at(second)}
	}
	for name, c := range map[string]struct {
		starts              fencing.RestartHistory
		reset               float64
		lengthens, silences bool
	}{
		"a slow clock":                       {baseline(-90000), -9000, true, true},
		"a fast clock":                       {baseline(-900), 9000, true, true},
		"a fast clock, and no reset":         {baseline(9000), 9000, false, false},
		"a time that is derived from uptime": {baseline(-900), -899, false, false},
		"an unsteady path":                   {fencing.RestartHistory{BootID: "boot-1", Reset: at(-900), Unsteady: true}, 5, true, false},
		"no baseline":                        {fencing.RestartHistory{}, 5, true, false},
		"the baseline of another boot":       {fencing.RestartHistory{BootID: "boot-0", Reset: at(-9000)}, -900, false, false},
		"a baseline after the heartbeat":     {fencing.RestartHistory{BootID: "boot-1", Reset: at(5), ReadAt: at(6)}, 5, true, false},
		"a change before the heartbeat":      {fencing.RestartHistory{BootID: "boot-1", Reset: at(-900), ChangedAt: at(-5)}, -800, true, false},
	} {
		var kase fencing.Case
		for second := 15.0; second <= 25; second += 5 {
			kase = decideAfterOn(policy(), kase, second, func(o *fencing.Observation) {
				o.Sources[0].Restarts, o.Sources[0].Reading.Hints.LastReset = c.starts, at(c.reset)
				o.Node.ShuttingDown = true // A reset time alone silences nothing.
			}).Case
		}
		if lengthens := !kase.RestartedAt.IsZero(); lengthens != c.lengthens || kase.Exposure.Restarted != c.silences {
			t.Errorf("%s: got a longer wait: %t, and silence: %t; want %t and %t", name, lengthens, kase.Exposure.Restarted, c.lengthens, c.silences)
		}
	}
}

// The reset time is first the baseline, and then moves by some seconds. Decide and Check must agree on whether that is a restart.
func TestResetTimeMayVary(t *testing.T) {
	for name, c := range map[string]struct {
		lags      bool
		movesBy   float64
		isRestart bool
	}{
		"15 s":               {false, 15, false},
		"16 s":               {false, 16, true},
		"30 s, if it lags":   {true, 30, false},
		"-30 s, if it lags":  {true, -30, false},
		"31 s, if it lags":   {true, 31, true},
		"2 min, if it lags":  {true, 120, true},
		"-2 min, if it lags": {true, -120, true},
	} {
		p, kase := hung()
		p.StartWithin = 5 * time.Minute
		var last fencing.Observation
		for second := 20.0; second <= 400 && kase.State == fencing.Suspected; second += 5 {
			kase = decideAfterOn(p, kase, second, func(o *fencing.Observation) {
				s := &o.Sources[0]
				s.Restarts = fencing.RestartHistory{BootID: "boot-1", Reset: at(-900)}
				s.Reading.Hints = fencing.Hints{LastReset: at(-900), ResetLags: c.lags}
				if second >= 280 {
					s.Reading.Hints.LastReset = at(-900 + c.movesBy)
				}
				last = *o
			}).Case
		}
		if waits := kase.State == fencing.Suspected; waits != c.isRestart || kase.RestartedAt.IsZero() == c.isRestart {
			t.Errorf("%s: got the state %s and the restart time %s, want a restart: %t", name, kase.State, kase.RestartedAt, c.isRestart)
		}
		if violations := fencing.Check(p, kase, last, fencing.ActionPowerOff); !c.isRestart && len(violations) > 0 {
			t.Errorf("%s: got the violations %v, want none", name, violations)
		}
	}
}

// A machine restarts every 90 s. Nobody reads it for a while, and a replica that has only just started then takes over.
func TestRestartNeverAdvancesTheAnnouncedPowerOff(t *testing.T) {
	for _, gap := range []float64{30, 120, 360, 900} {
		p, kase := hung()
		p.StartWithin = 5 * time.Minute
		const leaderStops = 450
		var announced time.Time
		for second := 20.0; second <= 3000 && kase.State == fencing.Suspected; second += 5 {
			if second > leaderStops && second < leaderStops+gap {
				continue
			}
			change := func(o *fencing.Observation) {
				if o.Sources[0].Reading != nil {
					o.Sources[0].Restarts = fencing.RestartHistory{BootID: "boot-1", Reset: at(-900)}
					o.Sources[0].Reading.Hints.LastReset = at(float64(int(second) / 90 * 90))
				}
				if second > leaderStops {
					o.LeaderSince, o.Lease.SeenAt = at(leaderStops+gap), at(leaderStops+gap)
				}
			}
			if second == leaderStops+gap { // The first decision of a term precedes its first reading.
				kase = decide(p, kase, second, change).Case
			} else {
				kase = decideAfterOn(p, kase, second, change).Case
			}
			if kase.Boot.PowerOffAt.After(announced) {
				announced = kase.Boot.PowerOffAt
			}
		}
		if got := kase.PowerOff.IntendedAt; got.Before(announced) || announced.IsZero() {
			t.Errorf("after a gap of %.0f s: got a power-off at %s, want one from the announced time on, %s", gap, got, announced)
		}
	}
}
