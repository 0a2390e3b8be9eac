package queue

import (
	"testing"
	"time"
)

// TestThrottle checks that slow responses quickly reduce the number of slots, but never below minSlots, and that fast
// responses restore it.
func TestThrottle(t *testing.T) {
	th := newThrottle(128, slowResponse, 0)
	for range 20 {
		th.answered(2 * time.Second)
	}
	if n := th.allowed(); n > 20 {
		t.Errorf("got %d slots after 20 slow responses, want at most 20", n)
	}
	for range 1000 {
		th.answered(time.Minute)
	}
	if n := th.allowed(); n != minSlots {
		t.Errorf("got %d slots while the server was very slow, want %d", n, minSlots)
	}
	for range 128 {
		th.answered(20 * time.Millisecond)
	}
	if n := th.allowed(); n != 128 {
		t.Errorf("got %d slots after the server recovered, want 128", n)
	}
	if single := newThrottle(1, slowResponse, 0); single.allowed() != 1 {
		t.Error("a single worker has no slot")
	} else if single.answered(time.Minute); single.allowed() != 1 {
		t.Error("a single worker has no slot when the API server is slow")
	}
}
