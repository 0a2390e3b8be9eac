package fencing_test

import (
	"math"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// renewal is a Lease renewal: the time in it by the kubelet's clock, and when the controller saw it, in seconds.
// A negative seen marks a direct read.
type renewal struct{ written, seen float64 }

func leaseAfter(renewals ...renewal) (l fencing.LeaseFacts) {
	for _, r := range renewals {
		l = l.Next(fencing.LeaseFacts{Exists: true, RenewedAt: at(r.written), Direct: r.seen < 0}, at(math.Abs(r.seen)))
	}
	return l
}

// A path reports Off at second 100. It is contradicted only by two renewals that the same boot sent after that (S11).
func TestAlive(t *testing.T) {
	minute := []renewal{{95, 95}, {105, 105}, {115, 115}, {125, 125}, {135, 135}, {145, 145}, {155, 155}, {165, 165}}
	burst := []renewal{{0, 0}}
	for written := 10.0; written <= 100; written += 10 {
		burst = append(burst, renewal{written, 115})
	}
	for _, k := range []struct {
		name     string
		ready    fencing.ReadyStatus
		boot     string
		renewals []renewal
		want     bool
	}{
		{"one renewal", fencing.ReadyTrue, "boot-1", minute[:2], false},
		{"two renewals", fencing.ReadyTrue, "boot-1", minute[:3], true},
		{"two renewals of a NotReady node", fencing.ReadyFalse, "boot-1", minute[:3], true},
		{"two renewals of another boot", fencing.ReadyTrue, "boot-2", minute[:3], false},
		{"six renewals without a status", fencing.ReadyUnknown, "boot-1", minute[:7], false},
		{"seven renewals without a status", fencing.ReadyUnknown, "boot-1", minute, true},
		{"two renewals a minute apart without a status", fencing.ReadyUnknown, "boot-1", []renewal{{95, 95}, {105, 105}, {165, 165}}, true},
		{"the first one seen is of any age", fencing.ReadyTrue, "boot-1", []renewal{{85, 101}, {95, 111}}, false},
		{"a stalled watch delivers four old ones", fencing.ReadyTrue, "boot-1", []renewal{{59, 59}, {69, 120}, {79, 120}, {89, 120}, {99, 120}}, false},
		{"a watch that lags steadily", fencing.ReadyTrue, "boot-1", []renewal{{69, 69}, {79, 104}, {89, 114}, {99, 124}}, false},
		{"the watch replays what a direct read has seen", fencing.ReadyTrue, "boot-1", []renewal{{85, 85}, {101, -102}, {95, 103}, {101, 103}}, false},
		{"six renewals without a status, one of them replayed", fencing.ReadyUnknown, "boot-1",
			[]renewal{{95, 95}, {125, -126}, {105, 127}, {115, 127}, {125, 127}, {135, 135}, {145, 145}, {155, 155}}, false},
		{"the watch overtakes a direct read", fencing.ReadyTrue, "boot-1", []renewal{{95, 95}, {105, 105}, {95, -105}, {105, -106}}, false},
		{"a stalled watch delivers ten old ones", fencing.ReadyTrue, "boot-1", burst, false},
		{"the kubelet's clock is set back a little", fencing.ReadyTrue, "boot-1", []renewal{{85, 85}, {-5, 95}, {5, 105}, {15, 115}}, true},
		{"the kubelet's clock is an hour behind", fencing.ReadyTrue, "boot-1", []renewal{{-3505, 95}, {-3495, 105}, {-3485, 115}}, true},
		{"the kubelet's clock is set forward", fencing.ReadyTrue, "boot-1", []renewal{{95, 95}, {3705, 105}, {3715, 115}}, true},
		{"the kubelet's clock is set back", fencing.ReadyTrue, "boot-1", []renewal{{85, 85}, {95, 95}, {-3495, 105}, {-3485, 115}}, true},
	} {
		record := fencing.PathRecord{OffSince: at(100), BootID: "boot-1"}
		node := fencing.NodeFacts{Exists: true, Ready: k.ready, BootID: k.boot}
		if got := record.CurrentDoubts(node, leaseAfter(k.renewals...)).Contradicted(); got != k.want {
			t.Errorf("%s: contradicted is %t, want %t", k.name, got, k.want)
		}
	}
}

// After a kubelet's clock has lost time, the estimate of when its renewals were sent catches up again.
func TestSentCatchesUp(t *testing.T) {
	renewals := []renewal{{0, 0}}
	for s := 60.0; s <= 600; s += 10 {
		renewals = append(renewals, renewal{s - 50, s})
	}
	if l := leaseAfter(renewals...); l.SeenAt.Sub(l.Sent[0]) > time.Second {
		t.Errorf("seen at %s and estimated as sent at %s, want at most 1 s apart", l.SeenAt, l.Sent[0])
	}
}
