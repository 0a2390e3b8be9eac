package queue

import (
	"testing"
	"time"
)

// TestThrottle: an API server that gets slow has fewer turns to serve soon, some however slow it is, and all again
// once it is quick.
func TestThrottle(t *testing.T) {
	th := newThrottle(128, slowResponse, 0)
	for range 20 {
		th.answered(2 * time.Second)
	}
	if n := th.allowed(); n > 20 {
		t.Errorf("%d turns after 20 slow answers", n)
	}
	for range 1000 {
		th.answered(time.Minute)
	}
	if n := th.allowed(); n != minSlots {
		t.Errorf("%d turns while it hardly answers", n)
	}
	for range 128 {
		th.answered(20 * time.Millisecond)
	}
	if n := th.allowed(); n != 128 {
		t.Errorf("%d turns when it is well again", n)
	}
	if single := newThrottle(1, slowResponse, 0); single.allowed() != 1 {
		t.Error("a single worker has no turn")
	} else if single.answered(time.Minute); single.allowed() != 1 {
		t.Error("a single worker has no turn when the API server is slow")
	}
}
