// Package clock provides a clock that ignores changes to the system time.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package clock

import "time"

// Clock starts at the wall time and advances monotonically. Otherwise a step forwards would make
// every node look unresponsive, and a step back would hide failures.
//
// It stops while the machine is suspended. Old readings then look fresh, but the leader's lease
// still expires (S8).
type Clock struct {
	read  func() time.Time
	begin time.Time
}

// New returns a clock that starts now. Like time.Now, read must include a monotonic reading.
func New(read func() time.Time) Clock { return Clock{read: read, begin: read()} }

// Now returns the current time. The zero Clock returns the system time.
func (c Clock) Now() time.Time {
	if c.read == nil {
		return time.Now()
	}
	return c.At(c.read())
}

// FromWallTime converts a wall time from a user or another controller to this clock. The two differ if the
// system time was corrected after the clock started.
func (c Clock) FromWallTime(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	read := c.read()
	return c.At(read).Add(t.Round(0).Sub(read.Round(0)))
}

// At converts a time read in this process to this clock, in the microsecond precision that cases
// store. The zero time stays zero.
func (c Clock) At(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return c.begin.Add(t.Sub(c.begin)).UTC().Truncate(time.Microsecond)
}
