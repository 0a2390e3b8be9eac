package fencing_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// A machine that is on gets its time to boot (S5), and longer while a network failure is likely (S6). The last heartbeat
// is at second 0. The node is NotReady, and the machine is first seen on, at second 15.
func TestWaitForARestart(t *testing.T) {
	type change = func(*fencing.Case, *fencing.Observation)
	starts := func(k fencing.RestartHistory) change {
		return func(_ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].Restarts, o.Sources[0].Reading.Hints.LastReset = k, at(-500)
		}
	}
	for _, k := range []struct {
		name   string
		change change
		second float64 // when the power-off is due
	}{
		{"nothing is known", func(*fencing.Case, *fencing.Observation) {}, 315},
		{"its last boot took longer", starts(fencing.RestartHistory{BootTime: 4 * time.Minute}), 375},
		{"its last boot took hours", starts(fencing.RestartHistory{BootTime: 4 * time.Hour}), 615},
		{"the provider has reported a restart before", starts(fencing.RestartHistory{BootID: "boot-1", Reset: at(-500), ReportsRestarts: true}), 315},
		{"the kubelet has announced a shutdown", func(c *fencing.Case, _ *fencing.Observation) { c.ShutdownAt = at(20) }, 620},
		{"other nodes failed with it", func(_ *fencing.Case, o *fencing.Observation) { o.Cluster.RecentlyFailed = 2 }, 600},
		{"no more failures than concurrent power-offs", func(_ *fencing.Case, o *fencing.Observation) { o.Cluster.RecentlyFailed = 1 }, 315},
		{"others, and its volumes are detached soon", func(c *fencing.Case, o *fencing.Observation) { o.Cluster.RecentlyFailed, c.Detach.At = 2, at(500) }, 380},
	} {
		t.Run(k.name, func(t *testing.T) {
			p, first := hung()
			p.StartWithin = 5 * time.Minute
			for _, early := range []float64{0.2, 0} {
				c, o, r := first.Clone(), unresponsive(k.second-early+0.1), reading(k.second-early, fencing.On)
				o.Sources[0].Reading = &r
				k.change(&c, &o)
				d := fencing.Decide(p, c, o)
				if has(d, fencing.ActionPowerOff) != (early == 0) {
					t.Errorf("%g s early: got %s, held for %q; want a power-off exactly when it is due", early, d.Case.State, d.Case.Hold.Reason)
				}
				if got := fencing.Check(p, d.Case, o, fencing.ActionPowerOff); early == 0 && len(got) != 0 {
					t.Errorf("Check = %v, want no violations", got)
				}
			}
		})
	}
}

// TestRestartHistoryLearn checks that a provider is known to report restarts only if its reset time changes with each boot,
// and never within one.
func TestRestartHistoryLearn(t *testing.T) {
	type report struct {
		boot  string
		reset float64
	}
	for _, k := range []struct {
		name   string
		report []report
		want   bool
	}{
		{"one boot", []report{{"1", 10}, {"1", 10}}, false},
		{"a restart", []report{{"1", 10}, {"2", 20}}, true},
		{"an unreported restart", []report{{"1", 10}, {"2", 20}, {"3", 20}}, false},
		{"a time that changes without a restart", []report{{"1", 10}, {"1", 15}, {"2", 20}}, false},
		{"a time that once changed without a restart", []report{{"1", 10}, {"1", 15}, {"2", 20}, {"3", 30}}, false},
		{"no boot ID", []report{{"1", 10}, {"", 20}}, false},
		{"a clock that was never set", []report{{"1", -1e9}, {"2", 20}}, false},
	} {
		var s fencing.RestartHistory
		for _, at := range k.report {
			r := reading(0, fencing.On)
			r.Hints.LastReset = t0.Add(time.Duration(at.reset) * time.Second)
			s = s.Learn(at.boot, r)
		}
		if s.ReportsRestarts != k.want {
			t.Errorf("%s: got %+v, want Tells = %t", k.name, s, k.want)
		}
	}
}

// A leader whose clock was 2 hours ahead stored when a boot or a shutdown began. The next leader must wait twice
// startWithin by its own clock, not until the stored time.
func TestStoredTimeInTheFutureDoesNotDelayPowerOff(t *testing.T) {
	for field, set := range map[string]func(*fencing.Case){
		"RestartedAt": func(c *fencing.Case) { c.RestartedAt = at(7200) },
		"ShutdownAt":  func(c *fencing.Case) { c.ShutdownAt = at(7200) },
	} {
		t.Run(field, func(t *testing.T) {
			p, c := hung()
			p.StartWithin = 5 * time.Minute
			set(&c)
			c = c.TakenOver()
			second := 20.0
			for ; second < 10000 && c.State == fencing.Suspected; second += 5 {
				c = decideAfterOn(p, c, second, nil).Case
			}
			if c.State != fencing.PoweringOffMachine || second > 660 {
				t.Errorf("the state is %s after %g s, want PoweringOff within 660 s", c.State, second)
			}
		})
	}
}

// EC2's launch time changes with a start, but not with a reboot. A cold start therefore does not show that the
// provider reports reboots. "reset-takes=24h" hides the reboot from the reset time.
func TestColdStartDoesNotShortenBootWait(t *testing.T) {
	w := scenario.New()
	execCommands(t, w, "policy mode=Fence", "bmc last-reset=true", "machine loses-power", "run until=Tainted",
		"machine on boot=4m", "run until=Closed", "workloads return", "run 1m")
	out := execCommands(t, w, "bmc reset-takes=24h", "machine reset boot=4m", "run 5m")
	if strings.Contains(out, "→ PowerOff") {
		t.Errorf("a machine that boots within powerOff.startWithin was powered off:\n%s", out)
	}
}

func execCommands(t *testing.T, w *scenario.World, commands ...string) string {
	t.Helper()
	out, err := w.Exec(strings.Join(commands, "\n"))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// The machine is read every 5 s from second 15, and startWithin is 5 minutes.
func TestBootWait(t *testing.T) {
	fail := func(o *fencing.Observation, is bool) {
		if r := o.Sources[0].Reading; is {
			r.Power, r.Failure = fencing.Unknown, fencing.Failure{Kind: fencing.Unreachable}
		}
	}
	reset := func(o *fencing.Observation, second int) { o.Sources[0].Reading.Hints.LastReset = at(float64(second)) }
	for name, k := range map[string]struct {
		change func(s int, o *fencing.Observation)
		want   int
	}{
		"single failed readings":          {func(s int, o *fencing.Observation) { fail(o, s%50 == 0) }, 315},
		"two failed readings":             {func(s int, o *fencing.Observation) { fail(o, s == 100 || s == 105) }, 315},
		"failed readings after a restart": {func(s int, o *fencing.Observation) { reset(o, 18); fail(o, s%50 == 0) }, 620},
		"an outage":                       {func(s int, o *fencing.Observation) { fail(o, s >= 100 && s < 3000) }, 3300},
		"an outage every 200 s":           {func(s int, o *fencing.Observation) { fail(o, s%200 >= 100) }, 1815},
		"a second restart":                {func(s int, o *fencing.Observation) { reset(o, 18+min(s/200, 1)*180) }, 800},
		"a boot loop":                     {func(s int, o *fencing.Observation) { reset(o, s/200*200) }, 915},
		"a storm": {func(s int, o *fencing.Observation) {
			if s < 2000 {
				o.Cluster.NotReady = 8
			}
		}, 2300},
		"a small outage": {func(s int, o *fencing.Observation) {
			if s < 400 {
				o.Cluster.NotReady, o.Cluster.RecentlyFailed = 2, 2
			}
		}, 700},
		"the other node failed long ago": {func(s int, o *fencing.Observation) {
			o.Cluster.NotReady, o.Cluster.RecentlyFailed = 2, 2-min(s/100, 1)
		}, 315},
		"another node returns":             {func(s int, o *fencing.Observation) { o.Cluster.ReconnectedAt = at(float64(min(s/200, 1) * 200)) }, 500},
		"another node returns every 200 s": {func(s int, o *fencing.Observation) { o.Cluster.ReconnectedAt = at(float64(s / 200 * 200)) }, 915},
		"a move to another API server":     {func(s int, o *fencing.Observation) { o.Cluster.RegainedAt = at(float64(min(s/200, 1) * 200)) }, 315},
		"a stop that never ends":           {func(_ int, o *fencing.Observation) { o.Sources[0].Reading.Power = fencing.PoweringOff }, 315},
		"restarts during a pause": {func(s int, o *fencing.Observation) {
			if s < 2050 {
				o.Node.Paused = "maintenance"
			}
			reset(o, min(s, 2000)/200*200)
		}, 2650},
		"an outage after a long pause": {func(s int, o *fencing.Observation) {
			if s < 3000 {
				o.Node.Paused = "maintenance"
			}
			fail(o, s >= 2900 && s < 3100)
		}, 3400},
		"no readings during an API server outage": {func(s int, o *fencing.Observation) {
			if s >= 100 && s <= 1000 {
				o.Sources[0].Reading = nil
			}
			if s >= 1000 {
				o.Cluster.RegainedAt = at(1000)
			}
		}, 1305},
	} {
		t.Run(name, func(t *testing.T) {
			p, c := hung()
			p.StartWithin = 5 * time.Minute
			var last fencing.Observation
			s, message := 15, ""
			for c.State == fencing.Suspected && s < 4000 {
				s, message = s+5, c.Hold.Message
				c = decideAfterOn(p, c, float64(s), func(o *fencing.Observation) { k.change(s, o); last = *o }).Case
			}
			if s != k.want {
				t.Errorf("got a power-off at second %d, want %d", s, k.want)
			}
			if want := at(float64(s)).Format(time.TimeOnly); !strings.Contains(message, want) {
				t.Errorf("got the hold %q before the power-off, want it to name %s", message, want)
			}
			if got := fencing.Check(p, c, last, fencing.ActionPowerOff); len(got) != 0 {
				t.Errorf("got the violations %v, want none", got)
			}
			returned := last
			returned.Cluster.ReconnectedAt = last.Now
			if len(fencing.Check(p, c, returned, fencing.ActionPowerOff)) == 0 {
				t.Error("got no violation for a power-off just after another node returned, want S5")
			}
			c.Boot.From = c.Boot.From.Add(time.Second)
			if len(fencing.Check(p, c, last, fencing.ActionPowerOff)) == 0 {
				t.Error("got no violation for a power-off that is 1 s early, want S5")
			}
		})
	}
}

// Check must agree with a retry that Decide allows, because a refusal uses up an attempt.
func TestSmallOutageDoesNotBlockARetry(t *testing.T) {
	out := execCommands(t, scenario.New(), "policy mode=Fence", "poweroff ignored=true", "machine hangs", "run until=PoweringOff", "cluster lately=1", "run 2m")
	if strings.Contains(out, "refused PowerOff") || strings.Count(out, "PowerOffAccepted") < 2 {
		t.Errorf("got no accepted retry, want one:\n%s", out)
	}
}
