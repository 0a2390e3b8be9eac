package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// WentOff shortens a proof window, and Check trusts it (S1). These tests cover each guard on the way to it.

func TestGapInTheWatch(t *testing.T) {
	renewed, never := at(100), time.Time{}
	for name, c := range map[string]struct {
		resumed, wentOffWith time.Time
		unwatched, wentOff   bool
	}{
		"no gap":                              {never, never, false, false},
		"a gap after the renewal":             {at(110), never, true, false},
		"a gap just before the renewal":       {at(71), never, true, false},
		"a gap 30 s before the renewal":       {at(70), never, false, false},
		"the machine went off with it":        {at(110), renewed, true, true},
		"it went off with an earlier renewal": {at(110), at(90), true, false},
	} {
		l := fencing.LeaseFacts{Exists: true, RenewedAt: renewed, SeenAt: renewed}
		if l.NoteGapInWatch(c.resumed, c.wentOffWith); l.Unwatched != c.unwatched || l.WentOff != c.wentOff {
			t.Errorf("%s: got Unwatched %t and WentOff %t, want %t and %t", name, l.Unwatched, l.WentOff, c.unwatched, c.wentOff)
		}
	}
}

func TestOffThatExplainsTheLastHeartbeat(t *testing.T) {
	seen := at(100)
	for name, c := range map[string]struct {
		lease fencing.LeaseFacts
		offAt time.Time
		want  bool
	}{
		"30 s after it":            {fencing.LeaseFacts{SeenAt: seen}, at(130), true},
		"later":                    {fencing.LeaseFacts{SeenAt: seen}, at(131), false},
		"long before it":           {fencing.LeaseFacts{SeenAt: seen}, at(69), false},
		"no Off":                   {fencing.LeaseFacts{SeenAt: seen}, time.Time{}, false},
		"after a gap in the watch": {fencing.LeaseFacts{SeenAt: seen, Unwatched: true}, at(105), false},
		"the heartbeat was unseen": {fencing.LeaseFacts{SeenAt: seen, Inherited: true}, at(105), false},
		"seen in an earlier term":  {fencing.LeaseFacts{SeenAt: seen, Inherited: true, WentOff: true}, at(105), true},
	} {
		if got := c.lease.EndedByOff(c.offAt); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
