package controller

import (
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// TestRepeatedLines: five thousand nodes whose turns fail are some lines, and not as many.
// Other messages are not drowned.
func TestRepeatedLines(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	log := zap.New(core)
	retryLog := Repeated(log)
	for range 5000 {
		retryLog.Warn("turn failed")
		log.Info("a decision")
	}
	retryLog.Warn("another")
	if n := logs.FilterMessage("turn failed").Len(); n < sampleFirst || n > sampleFirst+5000/sampleThereafter {
		t.Errorf("%d lines of what is repeated", n)
	}
	if n, other := logs.FilterMessage("a decision").Len(), logs.FilterMessage("another").Len(); n != 5000 || other != 1 {
		t.Errorf("%d lines of decisions, %d of another message", n, other)
	}
}
