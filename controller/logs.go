package controller

import (
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

const (
	// sameEach of one message are written in sameEvery, and then every sameAfter-th.
	sampleWindow, sampleFirst, sampleThereafter = time.Minute, 20, 100
)

// Repeated gives a logger for what fails again and again while something is down, on any
// number of nodes: it must not fill the disk. Decisions and alerts are no such thing. How
// much was left out, the metrics tell.
func Repeated(log *zap.Logger) *zap.Logger {
	return log.WithOptions(zap.WrapCore(func(c zapcore.Core) zapcore.Core {
		return zapcore.NewSamplerWithOptions(c, sampleWindow, sampleFirst, sampleThereafter)
	}))
}
