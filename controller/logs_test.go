package controller

import (
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// TestSampledLogger checks that a message repeated for 5,000 nodes is sampled, and that other messages are not lost.
func TestSampledLogger(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	log := zap.New(core)
	retryLog := SampledLogger(log)
	for range 5000 {
		retryLog.Warn("turn failed")
		log.Info("a decision")
	}
	retryLog.Warn("another")
	if n := logs.FilterMessage("turn failed").Len(); n < sampleFirst || n > sampleFirst+5000/sampleThereafter {
		t.Errorf("got %d lines of the repeated message, want only a sample", n)
	}
	if n, other := logs.FilterMessage("a decision").Len(), logs.FilterMessage("another").Len(); n != 5000 || other != 1 {
		t.Errorf("got %d decision lines and %d other lines, want 5000 and 1", n, other)
	}
}
