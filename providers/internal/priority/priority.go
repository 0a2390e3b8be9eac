// Package priority tells a driver, through the context, on whose behalf it reads a machine. Rate limits serve the most
// urgent caller first, and a driver may save requests on the power watch's readings.
package priority

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Level is the urgency of a call. A greater level is more urgent.
type Level int

const (
	// Watch is a reading of a healthy node's machine that only the power watch needs.
	Watch Level = iota
	// Check is a reading for the periodic check.
	Check
	// Case is every other call, such as an open case's readings and commands.
	Case
)

// SkippedCode is the error code of a request that was skipped.
const SkippedCode = "NoSpareCapacity"

// Caller is the party that waits for a reading. Its methods are called concurrently, and must not block.
type Caller interface {
	// Level returns the current urgency, which can rise during the reading.
	Level() Level
	// Paused reports that a request must wait for d, because the endpoint has rejected one.
	Paused(d time.Duration)
	// Skipped reports that a request was not sent, to leave the rate limit to more urgent callers.
	Skipped()
}

// Level returns l, which is thus a Caller with a fixed level.
func (l Level) Level() Level { return l }

// Paused ignores the report.
func (Level) Paused(time.Duration) {}

// Skipped ignores the report.
func (Level) Skipped() {}

// Reader is a Caller that remembers a skipped request.
type Reader struct {
	// Urgency implements Level.
	Urgency func() Level
	// OnPause, if set, implements Paused.
	OnPause func(time.Duration)

	skipped atomic.Bool
}

// Level calls Urgency.
func (r *Reader) Level() Level { return r.Urgency() }

// Paused calls OnPause.
func (r *Reader) Paused(d time.Duration) {
	if r.OnPause != nil {
		r.OnPause(d)
	}
}

// Skipped records the report.
func (r *Reader) Skipped() { r.skipped.Store(true) }

// WasSkipped reports whether any request was skipped.
func (r *Reader) WasSkipped() bool { return r.skipped.Load() }

// Call is one reading, which may consist of several requests.
type Call struct {
	Caller
	// Admitted has a key for each rate limit that has allowed one of the requests.
	Admitted sync.Map
}

type callKey struct{}

// With returns the context of a new call.
func With(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callKey{}, &Call{Caller: c})
}

// CallOf returns the context's call. Without With, its level is Case.
func CallOf(ctx context.Context) *Call {
	if c, ok := ctx.Value(callKey{}).(*Call); ok {
		return c
	}
	return &Call{Caller: Case}
}

// Of returns the current level of the context's call.
func Of(ctx context.Context) Level { return CallOf(ctx).Level() }

// ForCase reports whether the controller has marked the call as a case's, so that its node may be unhealthy.
func ForCase(ctx context.Context) bool { return ctx.Value(callKey{}) != nil && Of(ctx) == Case }

// Group is the Caller of a shared call.
type Group []Caller

// Level returns the level of the most urgent member.
func (g Group) Level() Level {
	level := Watch
	for _, c := range g {
		level = max(level, c.Level())
	}
	return level
}

// Paused reports to every member.
func (g Group) Paused(d time.Duration) {
	for _, c := range g {
		c.Paused(d)
	}
}

// Skipped reports to every member.
func (g Group) Skipped() {
	for _, c := range g {
		c.Skipped()
	}
}
