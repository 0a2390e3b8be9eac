package queue

import (
	"sync"
	"time"
)

// throttle bounds how many nodes have their turn at once by how fast the API server answers. Each turn needs a few
// answers, one after the other, and what was read of a machine is too old after some seconds. Where all turns wait
// together, none of them ends in time, and each begins anew: fewer at a time are served sooner, all of them.
type throttle struct {
	mu       sync.Mutex
	maxSlots float64
	// slow is from where on an answer is a sign that too many wait.
	slow time.Duration
	// turns is how many may be at once.
	slots float64
	// patience is for how long after a slow answer further ones tell nothing new, and cutAt is when that came.
	patience time.Duration
	cutAt    time.Time
}

const (
	// slowAnswer is that for what can wait, which gives way early. slowForTaint is that for taints, which give way only
	// before they would fail: the last look and the patch have 5 s together, and a reading counts for 10 s.
	slowResponse, slowForTaint = time.Second, 2500 * time.Millisecond
	// patienceForTaint tells a server that has stalled, and then gives all its answers late and together, from one that stays
	// slow. Fewer turns would not have helped the first, and the next taints would wait for nothing.
	patienceForTaint = 500 * time.Millisecond
	// fewestTurns go on however slow it is.
	minSlots = 4
)

func newThrottle(limit int, slow, patience time.Duration) *throttle {
	return &throttle{maxSlots: float64(limit), slow: slow, patience: patience, slots: float64(limit)}
}

// answered takes in how long an answer took. Many that are slow come at once, so that each takes off a little.
// Each that is far from slow gives a turn back: a server that has stalled once is not spared for minutes.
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

// allowed is how many turns there may be at once.
func (t *throttle) allowed() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return int(t.slots)
}
