package ipmi

import (
	"slices"
	"sync"
	"time"
)

// latencySamples is the number of responses that are remembered.
const latencySamples = 3

// latency tracks a BMC's response time across sessions, so that the driver does not mistake a slow BMC for one that has lost
// a session or ignores a cipher suite.
type latency struct {
	mu     sync.Mutex
	recent []time.Duration
}

func (d *driver) latencyOf(address string) *latency {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.latencies[address] == nil {
		d.latencies[address] = &latency{}
	}
	return d.latencies[address]
}

func (l *latency) record(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent = append(l.recent[max(0, len(l.recent)+1-latencySamples):], took)
}

// roundTrip returns the shortest recent response time, because a longer one may include a lost packet. It is 0 if unknown.
func (l *latency) roundTrip() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.recent) == 0 {
		return 0
	}
	return slices.Min(l.recent)
}

// minResponseWait returns the least time to wait for a response.
func (l *latency) minResponseWait() time.Duration { return l.roundTrip() * 5 / 4 }
