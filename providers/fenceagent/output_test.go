package fenceagent

import (
	"context"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// Virtual time stands still while a goroutine blocks on a real pipe, so these tests supply the goroutine that copies an output.

// pausedOutput returns an output that is first read after the given pause.
func pausedOutput(t *testing.T, pause time.Duration) (_ *output, lost func() bool) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.WriteString("Status: OFF\n"); err != nil {
		t.Fatal(err)
	}
	o := &output{r: r, w: w, copied: make(chan struct{})}
	go func() {
		defer close(o.copied)
		time.Sleep(pause)
		_, _ = io.Copy(&o.buffer, r)
	}()
	return o, func() bool { return o.buffer.text.String() != "Status: OFF\n" }
}

// A pod with a CPU limit can be paused between an agent's exit and the reading of its output.
func TestPauseLosesNoOutput(t *testing.T) {
	for _, pause := range []time.Duration{0, 100 * time.Millisecond, 500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			stdout, stdoutLost := pausedOutput(t, pause)
			stderr, stderrLost := pausedOutput(t, pause)
			began := time.Now()
			drain(t.Context(), stdout, stderr)
			if took := time.Since(began); stdoutLost() || stderrLost() || took != pause {
				t.Errorf("a pause of %s: got %q and %q after %s, want both outputs and no further delay", pause, &stdout.buffer.text, &stderr.buffer.text, took)
			}
		})
	}
}

// heldOutput returns an output that a child keeps open. Its copying ends only when its pipe is closed.
func heldOutput(t *testing.T) *output {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	o := &output{r: r, w: w, copied: make(chan struct{})}
	go func() {
		defer close(o.copied)
		for r.SetDeadline(time.Time{}) == nil {
			time.Sleep(time.Millisecond)
		}
	}()
	return o
}

func TestOutputThatStaysOpenNeverOutlastsTheDeadline(t *testing.T) {
	for left, want := range map[time.Duration]time.Duration{0: 0, 300 * time.Millisecond: 300 * time.Millisecond, time.Minute: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), left)
			defer cancel()
			began := time.Now()
			drain(ctx, heldOutput(t), heldOutput(t))
			if took := time.Since(began); took < want || took > want+10*time.Millisecond {
				t.Errorf("with %s left: got a wait of %s, want %s", left, took, want)
			}
		})
	}
}
