package providertest

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// Patient gives how long something may take here that takes d on a machine with nothing else to do. Where more
// wants to run than there are processors, all of it is slower by as much, and no driver is to blame. On a machine
// that is free a bound stays what it is.
func Patient(d time.Duration) time.Duration {
	var lately, unused float64
	var running int
	text, err := os.ReadFile("/proc/loadavg") // proc(5): three averages, and how many want to run now
	if err != nil {
		return d
	}
	if _, err := fmt.Sscanf(string(text), "%f %f %f %d/", &lately, &unused, &unused, &running); err != nil {
		return d
	}
	const maxFactor = 4 // or the tests that wait for silence would never end
	return time.Duration(float64(d) * min(maxFactor, max(1, max(lately, float64(running))/float64(runtime.NumCPU()))))
}
