package scenario

import (
	"fmt"
	"slices"
	"time"
)

// event is a scheduled action. Its functions must not capture a World, because worlds are copied.
type event struct {
	at time.Time
	// what names the event, for Key.
	what string
	// valid, if set, reports whether the event still applies. Once false, it must stay false.
	valid func(*World) bool
	do    func(*World)
}

// at schedules an event.
func (w *World) at(t time.Time, what string, valid func(*World) bool, do func(*World)) {
	after, _ := slices.BinarySearchFunc(w.events, t, func(e event, t time.Time) int {
		if e.at.After(t) {
			return 1
		}
		return -1 // Simultaneous events run in the order of scheduling.
	})
	w.events = slices.Insert(w.events, after, event{t, what, valid, do})
}

// run advances time for all nodes to until, or until done returns true.
func (w *World) run(until time.Time, done func() bool) {
	for next := w.first(until); next != nil; next = w.first(until) {
		e := next.events[0]
		next.events = next.events[1:]
		w.setTime(e.at)
		if e.valid == nil || e.valid(next) {
			e.do(next)
		}
		if done() {
			return
		}
	}
	w.setTime(until)
}

// first returns the node with the earliest event, or nil if none is due by until.
func (w *World) first(until time.Time) *World {
	var first *World
	for _, n := range w.all {
		if len(n.events) > 0 && !n.events[0].at.After(until) && (first == nil || n.events[0].at.Before(first.events[0].at)) {
			first = n
		}
	}
	return first
}

func (w *World) setTime(now time.Time) {
	for _, n := range w.all {
		n.now = now
	}
}

// printf adds a line to the transcript, which all nodes share.
func (w *World) printf(format string, args ...any) {
	d := w.now.Sub(w.all[0].began)
	stamp := fmt.Sprintf("%d:%02d", int(d.Minutes()), int(d.Seconds())%60)
	whose := ""
	if len(w.all) > 1 {
		whose = w.node.Name + "  "
	}
	fmt.Fprintf(&w.all[0].out, "%6s  %s%s\n", stamp, whose, fmt.Sprintf(format, args...))
}
