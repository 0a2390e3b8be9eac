package providertest

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// scaleForLoad scales the time limit d by the system's load per CPU, so that an overloaded machine does
// not fail a driver. On an idle machine it returns d. Prefer testing/synctest, which makes a test
// independent of the host.
func scaleForLoad(d time.Duration) time.Duration {
	var lastMinute, unused float64
	var running int
	text, err := os.ReadFile("/proc/loadavg") // proc(5): three averages, then the runnable tasks
	if err != nil {
		return d
	}
	if _, err := fmt.Sscanf(string(text), "%f %f %f %d/", &lastMinute, &unused, &unused, &running); err != nil {
		return d
	}
	const maxFactor = 4 // bounds the tests that wait for a timeout
	return time.Duration(float64(d) * min(maxFactor, max(1, max(lastMinute, float64(running))/float64(runtime.NumCPU()))))
}
