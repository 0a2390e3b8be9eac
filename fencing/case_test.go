package fencing_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestCaseBounds(t *testing.T) {
	p := policy()
	p.Hold = time.Hour // so that the streak never becomes a proof
	c := feed(p, fencing.Case{}, offReadings(15, 1000)...)
	if len(c.Histories[0].Readings) != fencing.MaxReadings {
		t.Errorf("got %d readings, want %d", len(c.Histories[0].Readings), fencing.MaxReadings)
	}
	if !c.Histories[0].Readings[0].AskedAt.Equal(at(15)) || !c.Histories[0].Readings[1].AskedAt.Equal(at(910)) || !c.Histories[0].Readings[19].AskedAt.Equal(at(1000)) {
		t.Errorf("got readings from %s, %s … %s, want seconds 15, 910 … 1000", c.Histories[0].Readings[0].AskedAt, c.Histories[0].Readings[1].AskedAt, c.Histories[0].Readings[19].AskedAt)
	}
	if c.Histories[0].Streak.Count != 198 {
		t.Errorf("got a streak of %d, want 198", c.Histories[0].Streak.Count)
	}
	// Without a streak, the oldest reading is dropped first.
	for s := 1005.0; s < 1200; s += 5 {
		c = feed(p, c, reading(s, fencing.On))
	}
	if len(c.Histories[0].Readings) != fencing.MaxReadings || !c.Histories[0].Readings[0].AskedAt.Equal(at(1100)) {
		t.Errorf("got %d readings from %s, want %d from second 1100", len(c.Histories[0].Readings), c.Histories[0].Readings[0].AskedAt, fencing.MaxReadings)
	}
}

func TestTimelineBounds(t *testing.T) {
	p := policy()
	c := fencing.Case{}
	for i := range 300 {
		power := fencing.On
		if i%2 == 0 {
			power = fencing.PoweringOff
		}
		c = feed(p, c, reading(float64(15+5*i), power))
	}
	if len(c.Timeline) != fencing.MaxTimeline {
		t.Errorf("got %d entries, want %d", len(c.Timeline), fencing.MaxTimeline)
	}
	if c.Timeline[0].Reason != fencing.ReasonOpened {
		t.Errorf("the first entry is %s, want %s", c.Timeline[0].Reason, fencing.ReasonOpened)
	}
	for i := 1; i < len(c.Timeline); i++ {
		if c.Timeline[i].At.Before(c.Timeline[i-1].At) {
			t.Errorf("entry %d is older than the one before it", i)
		}
	}
}

func TestCaseName(t *testing.T) {
	node := fencing.NodeFacts{Name: "n1", UID: "u", BootID: "b"}
	lease := fencing.LeaseFacts{RenewedAt: at(0)}
	name := fencing.CaseName(node, lease)
	if !strings.HasPrefix(name, "n1-") || name != fencing.CaseName(node, lease) {
		t.Errorf("got the name %q, want a stable name that starts with n1-", name)
	}
	seen := map[string]string{name: "the first"}
	other := func(what string, n fencing.NodeFacts, l fencing.LeaseFacts) {
		t.Helper()
		got := fencing.CaseName(n, l)
		if was, dup := seen[got]; dup {
			t.Errorf("%s has the name of %s", what, was)
		}
		seen[got] = what
	}
	n2, n3, n4 := node, node, node
	n2.UID, n3.BootID, n4.Name = "u2", "b2", "n2"
	other("another Node", n2, lease)
	other("another boot", n3, lease)
	other("another name", n4, lease)
	other("another renewal", node, fencing.LeaseFacts{RenewedAt: at(0.000001)})

	// The name does not depend on the controller, the time of the observation or the time zone.
	same := fencing.LeaseFacts{Exists: true, RenewedAt: at(0).In(time.FixedZone("X", 3600)).Add(100), SeenAt: at(99)}
	ready := node
	ready.Ready = fencing.ReadyFalse
	if got := fencing.CaseName(ready, same); got != name {
		t.Errorf("another controller names the case %s, want %s", got, name)
	}
	long := node
	long.Name = strings.Repeat("a", 239) + "." + strings.Repeat("b", 13)
	if got := fencing.CaseName(long, lease); len(got) > 253 || strings.Contains(got, ".-") || strings.Contains(got, "--") {
		t.Errorf("got %d characters: %s; want a valid object name", len(got), got)
	}
}

func TestInAction(t *testing.T) {
	for s := fencing.NoCase; s <= fencing.Closed; s++ {
		for _, evacuated := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s evacuated %t", s, evacuated), func(t *testing.T) {
				c := fencing.Case{State: s}
				if evacuated {
					c.Taint.EvacuatedAt = at(1)
				}
				want := false
				switch s {
				case fencing.PoweringOffMachine, fencing.Tainting:
					want = true
				case fencing.Tainted, fencing.Recovering, fencing.Untainting:
					want = !evacuated
				}
				if got := c.FailingOver(); got != want {
					t.Errorf("Moving() = %t, want %t", got, want)
				}
				// A machine that nodefence did not power off takes no budget slot.
				if got := c.InAction(); got != (s == fencing.PoweringOffMachine) {
					t.Errorf("without a power-off: InAction() = %t, want %t", got, !got)
				}
				c.PowerOff.Attempts = 1
				if got := c.InAction(); got != want {
					t.Errorf("after a power-off: InAction() = %t, want %t", got, want)
				}
				if got, want := c.Open(), s != fencing.NoCase && s != fencing.Closed; got != want {
					t.Errorf("Open() = %t, want %t", got, want)
				}
			})
		}
	}
}

// TestExplained checks that an unresponsive node counts as a sign of a network failure, unless its machine is proved
// off, or the node is empty and was cordoned or shut down (S6).
func TestExplained(t *testing.T) {
	tainted := fencing.TaintRecord{AppliedAt: at(1)}
	emptied := fencing.Hold{Reason: fencing.ReasonNothingToMove}
	for _, k := range []struct {
		name     string
		c        fencing.Case
		cordoned bool
		want     bool
	}{
		{"proved off", fencing.Case{Verdict: fencing.Verdict{Kind: fencing.VerdictOff}}, false, true},
		{"read off, and not proved yet", feed(policy(), fencing.Case{}, offReadings(15, 45)...), false, false},
		{"tainted, and its BMC fails", fencing.Case{Taint: tainted, Verdict: fencing.Verdict{Kind: fencing.Unverifiable}}, false, true},
		{"tainted, and on again", fencing.Case{Taint: tainted, Verdict: fencing.Verdict{Kind: fencing.Running}}, false, false},
		{"emptied", fencing.Case{Hold: emptied}, false, false},
		{"emptied and cordoned", fencing.Case{Hold: emptied}, true, true},
		{"emptied and shut down", fencing.Case{Hold: emptied, ShutdownAt: at(1)}, false, true},
		{"cordoned", fencing.Case{}, true, false},
	} {
		k.c.State = fencing.Suspected
		if got := k.c.Explained(fencing.NodeFacts{Cordoned: k.cordoned}); got != k.want {
			t.Errorf("%s: Explained() = %t, want %t", k.name, got, k.want)
		}
		if k.c.State = fencing.Closed; k.c.Explained(fencing.NodeFacts{Cordoned: k.cordoned}) {
			t.Errorf("%s: explained by a case that is closed", k.name)
		}
	}
}

// TestDrainedAndEmpty checks that a node counts as drained and empty before it is NotReady only if it is both empty and cordoned (S6).
func TestDrainedAndEmpty(t *testing.T) {
	empty := fencing.Workloads{Known: true, Leaving: []string{"kube-system/proxy-1"}, Idle: 1}
	for _, k := range []struct {
		name string
		o    fencing.Observation
		want bool
	}{
		{"cordoned and emptied", fencing.Observation{Node: fencing.NodeFacts{Cordoned: true}, Workloads: empty}, true},
		{"emptied", fencing.Observation{Workloads: empty}, false},
		{"cordoned", fencing.Observation{Node: fencing.NodeFacts{Cordoned: true}, Workloads: fencing.Workloads{Known: true, Leaving: []string{"db-0"}}}, false},
		{"cordoned, and its pods are not known", fencing.Observation{Node: fencing.NodeFacts{Cordoned: true}}, false},
	} {
		if got := k.o.DrainedAndEmpty(); got != k.want {
			t.Errorf("%s: Parked() = %t, want %t", k.name, got, k.want)
		}
	}
}
