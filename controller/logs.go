package controller

import (
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

const (
	// In each window, a message is logged sampleFirst times, then once per sampleThereafter.
	sampleWindow, sampleFirst, sampleThereafter = time.Minute, 20, 100
)

// SampledLogger returns a sampled logger for failures that recur during an outage and could fill the
// disk. Metrics still count them. Do not use it for decisions or alerts.
func SampledLogger(log *zap.Logger) *zap.Logger {
	return log.WithOptions(zap.WrapCore(func(c zapcore.Core) zapcore.Core {
		return zapcore.NewSamplerWithOptions(c, sampleWindow, sampleFirst, sampleThereafter)
	}))
}
