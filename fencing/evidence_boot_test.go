package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestStarts: a machine that is on may be starting, and is powered off only when it has had the time for
// that, or is known to hang (S5); and not as long as a broken switch is likelier (S6). Its node was heard of
// last at second 0, and not Ready at second 15.
func TestStarts(t *testing.T) {
	type change = func(cas, obse)
	starts := func(k fencing.Starts) change {
		return func(_ cas, o obse) { o.Sources[0].Starts, o.Sources[0].Reading.Hints.LastReset = k, at(-500) }
	}
	for _, k := range []struct {
		name   string
		change change
		second float64 // from which on it is powered off
	}{
		{"nothing is known", func(cas, obse) {}, 300},
		{"its last start took longer", starts(fencing.Starts{Took: 4 * time.Minute}), 360},
		{"its last start took hours", starts(fencing.Starts{Took: 4 * time.Hour}), 2700},
		{"no restart is told of, as it would be", starts(fencing.Starts{BootID: "boot-1", Reset: at(-500), Tells: true}), 75},
		{"no restart is told of, as far as is known", starts(fencing.Starts{BootID: "boot-1", Reset: at(-500)}), 300},
		{"a restart before the node was silent", starts(fencing.Starts{BootID: "boot-1", Reset: at(-900), Tells: true}), 300},
		{"nothing is known of this boot", starts(fencing.Starts{BootID: "boot-0", Reset: at(-500), Tells: true}), 300},
		{"the kubelet has announced a shutdown", func(c cas, _ obse) { c.ShutdownAt = at(20) }, 620},
		{"others fell silent with it", func(_ cas, o obse) { o.Cluster.Lately = 2 }, 600},
		{"as many as may be powered off at once", func(_ cas, o obse) { o.Cluster.Lately = 1 }, 300},
		{"others, and its volumes are detached soon", func(c cas, o obse) { o.Cluster.Lately, c.Detach.At = 2, at(500) }, 380},
	} {
		t.Run(k.name, func(t *testing.T) {
			p, first := hung()
			p.StartWithin = 5 * time.Minute
			for _, early := range []float64{0.2, 0} {
				c, o, r := first.Clone(), silent(k.second-early+0.1), reading(k.second-early, fencing.On)
				o.Sources[0].Reading = &r
				k.change(&c, &o)
				d := fencing.Decide(p, c, o)
				if has(d, fencing.ActionPowerOff) != (early == 0) {
					t.Errorf("%g s before: %s, held for %q", early, d.Case.State, d.Case.Hold.Reason)
				}
				if got := fencing.Check(p, d.Case, o, fencing.ActionPowerOff); early == 0 && len(got) != 0 {
					t.Errorf("Check: %v", got)
				}
			}
		})
	}
}

// TestStartsLearn: only of a provider whose time of the last reset changes with each boot, and never within
// one, is it known that it tells of restarts.
func TestStartsLearn(t *testing.T) {
	type told struct {
		boot  string
		reset float64
	}
	for _, k := range []struct {
		name string
		told []told
		want bool
	}{
		{"one boot", []told{{"1", 10}, {"1", 10}}, false},
		{"a restart", []told{{"1", 10}, {"2", 20}}, true},
		{"a restart that it did not tell of", []told{{"1", 10}, {"2", 20}, {"3", 20}}, false},
		{"a time that changes without a restart", []told{{"1", 10}, {"1", 15}, {"2", 20}}, false},
		{"and has done so once", []told{{"1", 10}, {"1", 15}, {"2", 20}, {"3", 30}}, false},
		{"nodes that do not say their boot", []told{{"1", 10}, {"", 20}}, false},
		{"a clock that was never set", []told{{"1", -1e9}, {"2", 20}}, false},
	} {
		var s fencing.Starts
		for _, at := range k.told {
			r := reading(0, fencing.On)
			r.Hints.LastReset = t0.Add(time.Duration(at.reset) * time.Second)
			s = s.Learn(at.boot, r)
		}
		if s.Tells != k.want {
			t.Errorf("%s: %+v", k.name, s)
		}
	}
}
