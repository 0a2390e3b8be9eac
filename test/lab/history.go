package lab

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// EventKind names something that happened to a machine.
type EventKind string

const (
	PoweredOn         EventKind = "PoweredOn"         // recorded before any code runs on the machine
	PoweredOff        EventKind = "PoweredOff"        // recorded after the operating system has stopped
	BootStarted       EventKind = "BootStarted"       // after a power-on or reset, with the new boot ID
	OSUp              EventKind = "OSUp"              // the operating system started
	OSFailed          EventKind = "OSFailed"          // the operating system did not start
	ShutdownRequested EventKind = "ShutdownRequested" // a graceful shutdown was requested
	ResetDone         EventKind = "ResetDone"         // a warm reset; power stayed on
	Hung              EventKind = "Hung"              // the operating system froze; power stayed on
	Unhung            EventKind = "Unhung"            // the operating system continued after a hang
	SuspendedNow      EventKind = "Suspended"         // suspended to memory
	Resumed           EventKind = "Resumed"           // resumed from memory
	MainsLost         EventKind = "MainsLost"         // mains power failed
	MainsBack         EventKind = "MainsBack"         // mains power returned
)

// Event is an entry in a machine's history.
type Event struct {
	At     time.Time
	Kind   EventKind
	By     string // the actor that caused the event
	BootID string // the boot that the event belongs to, if any
}

func (e Event) String() string {
	return fmt.Sprintf("%s %s by %s boot %s", e.At.Format("15:04:05.000"), e.Kind, e.By, e.BootID)
}

// History lists a machine's events, oldest first.
type History []Event

func (h History) String() string {
	var b strings.Builder
	for _, e := range h {
		fmt.Fprintln(&b, e)
	}
	return b.String()
}

// Count returns the number of events of a kind.
func (h History) Count(kind EventKind) int {
	n := 0
	for _, e := range h {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

// Last returns the newest event of a kind.
func (h History) Last(kind EventKind) (Event, bool) {
	for _, e := range slices.Backward(h) {
		if e.Kind == kind {
			return e, true
		}
	}
	return Event{}, false
}

// OffThroughout reports whether the machine was continuously off between from and to, inclusive. If several events
// happened at the instant from, the last one counts. A time before the first event counts as not off, because the
// state is unknown.
func (h History) OffThroughout(from, to time.Time) bool {
	off := false
	for _, e := range h {
		switch {
		case e.At.After(to):
		case e.Kind == PoweredOn && e.At.After(from):
			return false
		case e.Kind == PoweredOn:
			off = false
		case e.Kind == PoweredOff && !e.At.After(from):
			off = true
		}
	}
	return off && !to.Before(from)
}

// OffAt reports whether the machine was off at t.
func (h History) OffAt(t time.Time) bool { return h.OffThroughout(t, t) }
