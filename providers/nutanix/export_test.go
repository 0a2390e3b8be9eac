package nutanix

import (
	"time"

	"github.com/nodefence/nodefence/providers"
)

// Gather sets how long a reading waits for others. Tests shorten the wait because they take hundreds of consecutive
// readings.
func Gather(d providers.Driver, wait time.Duration) { d.(*driver).batch.Gather = wait }

// Unpaced turns off the pacing of requests, for tests that make many readings of an API without limits.
func Unpaced(d providers.Driver) { d.(*driver).limiters = &rateLimiters{} }

// Sessions returns how many sessions the driver remembers.
func Sessions(d providers.Driver) int {
	all := &d.(*driver).sessions
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.of)
}
