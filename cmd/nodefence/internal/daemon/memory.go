package daemon

import (
	"os"
	"runtime/debug"

	"go.uber.org/zap"
)

// gcPercent is the default for GOGC. Most of the heap is long-lived caches, which Go's default of 100 would double.
const gcPercent = 30

// reduceMemory lowers the resident memory of the process. Call it once, after startup. docs/performance.md has the
// measured effect.
func reduceMemory(log *zap.Logger) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	debug.FreeOSMemory()
	if err := dropProgramPages(); err != nil {
		log.Debug("cannot free the memory pages of the executable", zap.Error(err))
	}
}
