package daemon

import "testing"

// TestThrift: work has room, and memory is given back once when it is over, and never in the middle of it.
func TestThrift(t *testing.T) {
	const live, idle, outage = 40 << 20, 2 << 20, 200 << 20
	var th thrift
	allocated := uint64(0)
	for i, step := range []struct {
		garbage  uint64
		headroom int
		over     bool
	}{
		{outage, mostHeadroom, false}, {idle, leastHeadroom, false}, {2 * idle, 30, false}, {idle, leastHeadroom, true}, {idle, leastHeadroom, false},
		{outage, mostHeadroom, false}, {idle, leastHeadroom, false}, {idle, leastHeadroom, false},
		{outage, mostHeadroom, false}, {idle, leastHeadroom, false}, {idle, leastHeadroom, false}, {idle, leastHeadroom, true},
	} {
		allocated += step.garbage
		headroom, over := th.look(allocated, live)
		if headroom != step.headroom || over != step.over {
			t.Errorf("look %d: %d %%, over: %t; want %+v", i, headroom, over, step)
		}
	}
}
