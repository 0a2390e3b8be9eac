package daemon

import (
	"os"
	"runtime/debug"
)

// gcPercent is the default for GOGC. Most of the heap is long-lived caches, which Go's default of 100 would double.
const gcPercent = 30

// reduceMemory lowers the resident memory of the process. Call it once, after startup.
func reduceMemory() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	debug.FreeOSMemory()
}
