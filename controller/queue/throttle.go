package queue

import (
	"sync"
	"time"
)

// throttle adapts the number of slots to the API server's latency. A reconcile makes several calls
// in sequence, and its readings expire within seconds. If too many wait together, all of them
// expire and start again.
type throttle struct {
	mu       sync.Mutex
	maxSlots float64
	// slow is the latency that indicates overload.
	slow  time.Duration
	slots float64
	// Slow responses within patience of the last reduction, cutAt, are ignored.
	patience time.Duration
	cutAt    time.Time
}

const (
	// Work that can wait backs off early. Taints back off only just before they would fail: the
	// final safety check and the patch have 5 seconds, and a reading is valid for 10.
	slowResponse, slowForTaint = time.Second, 2500 * time.Millisecond
	// patienceForTaint distinguishes a stall, after which all responses arrive together, from
	// lasting slowness. Fewer slots after a stall would only delay the next taints.
	patienceForTaint = 500 * time.Millisecond
	minSlots         = 4
)

func newThrottle(limit int, slow, patience time.Duration) *throttle {
	return &throttle{maxSlots: float64(limit), slow: slow, patience: patience, slots: float64(limit)}
}

// answered adjusts the limit for one response. Slow responses come in bursts, so each reduces it
// only slightly. Each fast one restores a slot, so that recovery is quick.
func (t *throttle) answered(took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case took > t.slow:
		if time.Since(t.cutAt) >= t.patience {
			t.cutAt = time.Now()
			t.slots = max(t.slots*0.9, min(minSlots, t.maxSlots))
		}
	case took < t.slow/4:
		t.slots = min(t.slots+1, t.maxSlots)
	default:
		t.slots = min(t.slots+1/t.slots, t.maxSlots)
	}
}

// allowed returns the current number of slots.
func (t *throttle) allowed() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return int(t.slots)
}
