package inspect_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// differsWith replays the decisions with a changed policy, and reports whether any differs.
func differsWith(recorded []journal.Decision, change func(*fencing.Policy)) bool {
	changed := slices.Clone(recorded)
	for i := range changed {
		change(&changed[i].Policy)
	}
	return slices.ContainsFunc(inspect.ReplayChanged("case", recorded, changed), func(r inspect.Replayed) bool { return !r.Same })
}

// TestReplayFindsEveryRebootThatAShorterWindowTaints compares each replay with a new run of the same reboot.
func TestReplayFindsEveryRebootThatAShorterWindowTaints(t *testing.T) {
	const end = "run until=Closed"
	for name, c := range map[string]struct{ setup, reboot string }{
		"a short Off":             {"driver ipmi", "machine cycle off=24s\nrun until=Suspected\n" + end},
		"a long Off":              {"driver ipmi", "machine cycle off=44s\nrun until=Suspected\n" + end},
		"just before a reading":   {"driver ipmi", "run 4s\nmachine cycle off=39s\nrun until=Suspected\n" + end},
		"a slow BMC":              {"driver redfish\nbmc latency=1s", "machine cycle off=39s\nrun until=Suspected\n" + end},
		"a lost request ends it":  {"driver ipmi", "machine cycle off=39s\nrun 36s\nbmc fails=TimedOut\nrun 10s\nbmc ok\n" + end},
		"two paths":               {"driver ipmi\nalso second", "machine cycle off=39s\nrun until=Suspected\n" + end},
		"no power watch, a guest": {"policy hold=45s", "machine cycle off=44s\nrun until=Suspected\n" + end},
	} {
		t.Run(name, func(t *testing.T) {
			script := func(hold time.Duration) string {
				return fmt.Sprintf("%s\npolicy fast=true hold=%s\n%s", c.setup, hold, c.reboot)
			}
			fc := viewtest.Play(t, "node-1", script(fencing.BMCHold))
			recorded, err := journal.Read(fc.Status.ZippedJournal)
			if err != nil || fc.Status.Taint != nil {
				t.Fatalf("got the error %v and the taint %+v, want neither with the default window", err, fc.Status.Taint)
			}
			taints := 0
			for hold := 10 * time.Second; hold < fencing.BMCHold; hold += 3 * time.Second {
				if viewtest.Play(t, "node-1", script(hold)).Status.Taint == nil {
					continue
				}
				taints++
				if !differsWith(recorded, func(p *fencing.Policy) { p.Hold = hold }) {
					t.Errorf("a window of %s taints the reboot, but the replay shows no difference", hold)
				}
			}
			if taints == 0 {
				t.Error("no window taints the reboot, so nothing was compared")
			}
			for _, hold := range []time.Duration{fencing.BMCHold, time.Minute} {
				if differsWith(recorded, func(p *fencing.Policy) { p.Hold = hold }) {
					t.Errorf("got a difference with a window of %s, want none", hold)
				}
			}
		})
	}
}

func TestReplayReportsAWindowThatIsTooClose(t *testing.T) {
	type policy = fencing.Policy
	for name, c := range map[string]struct {
		setup string
		off   time.Duration
		set   func(*policy, time.Duration)
		// longest is the longest window that is reported: the time from the first Off to the On, and one interval.
		longest time.Duration
	}{
		"proof.hold":             {"driver ipmi", 24 * time.Second, func(p *policy, d time.Duration) { p.Hold = d }, 25 * time.Second},
		"with a faster interval": {"driver ipmi", 24 * time.Second, func(p *policy, d time.Duration) { p.Hold, p.ReadInterval = d, time.Second }, 25 * time.Second},
		"too few readings":       {"driver ipmi", 14 * time.Second, func(p *policy, d time.Duration) { p.Hold = d }, 15 * time.Second},
		"proof.holdDomain":       {"driver fenceagent", 89 * time.Second, func(p *policy, d time.Duration) { p.HoldDomain = d }, 80 * time.Second},
	} {
		fc := viewtest.Play(t, "node-1", fmt.Sprintf("%s\npolicy fast=true\nmachine cycle off=%s\nrun until=Suspected\nrun until=Closed", c.setup, c.off))
		recorded, err := journal.Read(fc.Status.ZippedJournal)
		if err != nil {
			t.Fatal(err)
		}
		for window, want := range map[time.Duration]bool{c.longest: true, c.longest + time.Second: false} {
			if got := differsWith(recorded, func(p *policy) { c.set(p, window) }); got != want {
				t.Errorf("%s: a window of %s: got a difference %t, want %t", name, window, got, want)
			}
		}
	}
}
