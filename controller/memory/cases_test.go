package memory

import (
	"runtime"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// TestUnconfirmedWriteKeepsBudgetSlot checks that a case keeps its budget slot from the decision to act until the outcome of the
// write is known. No other case may see the slot free at any moment in between (S6).
func TestUnconfirmedWriteKeepsBudgetSlot(t *testing.T) {
	for name, known := range map[string]bool{"stored case": true, "new case": false} {
		t.Run(name, func(t *testing.T) {
			for range 15000 {
				b := newCases()
				kase := fencing.Case{Name: "c", Node: "n", State: fencing.Suspected}
				if known {
					b.Put(kase, &v1alpha1.FencingCase{})
				}
				kase.State = fencing.PoweringOffMachine
				dec := b.Decide("n", time.Unix(1, 0), func([]string) fencing.Decision {
					return fencing.Decision{Case: kase, Entries: []fencing.Entry{{At: time.Unix(1, 0)}}}
				})
				done := make(chan struct{})
				go func() {
					defer close(done)
					if !known {
						b.Created(fencing.Case{Name: "c", Node: "n", State: fencing.Suspected}, &v1alpha1.FencingCase{})
					}
					b.NotStored("n", dec, true, time.Unix(1, 0))
				}()
				for ended := false; !ended; {
					select {
					case <-done:
						ended = true
					default:
					}
					if others := b.InAction("another", time.Unix(1, 0)); len(others) != 1 {
						t.Fatalf("got %v in action, want one node", others)
					}
					runtime.Gosched()
				}
			}
		})
	}
}

// TestBudgetSlotOfUnstoredCase checks that a case can occupy a budget slot before its object is known to exist.
func TestBudgetSlotOfUnstoredCase(t *testing.T) {
	b := newCases()
	decide := func() fencing.Decision {
		return b.Decide("n", time.Unix(1, 0), func([]string) fencing.Decision {
			return fencing.Decision{Case: fencing.Case{Name: "c", Node: "n", State: fencing.PoweringOffMachine}}
		})
	}
	b.NotStored("n", decide(), true, time.Unix(1, 0))
	if others := b.InAction("another", time.Unix(1, 0)); len(others) != 1 {
		t.Errorf("after a lost response: got %v in action, want one node", others)
	}
	b = newCases()
	b.NotStored("n", decide(), false, time.Unix(1, 0))
	if others := b.InAction("another", time.Unix(1, 0)); len(others) != 0 {
		t.Errorf("after a rejected write: got %v in action, want none", others)
	}
}

// TestUnconfirmedIntentExpires checks that earlier failed writes do not shorten the time for which an unconfirmed intent
// occupies a budget slot, and that an intent that is never stored eventually frees it.
func TestUnconfirmedIntentExpires(t *testing.T) {
	quiet, intent := fencing.Case{Node: "n", State: fencing.Suspected}, fencing.Case{Node: "n", State: fencing.PoweringOffMachine}
	for name, c := range map[string]struct {
		failed []fencing.Case // failed writes, 30 seconds apart
		since  int            // seconds since the last write
		held   bool
	}{
		"no intent":                         {[]fencing.Case{quiet}, 0, false},
		"recent intent":                     {[]fencing.Case{intent}, 0, true},
		"expired intent":                    {[]fencing.Case{intent}, 61, false},
		"intent after other failed writes":  {[]fencing.Case{quiet, quiet, quiet, quiet, intent}, 0, true},
		"intent before other failed writes": {[]fencing.Case{intent, quiet, quiet}, 0, true},
		"intent that keeps failing":         {[]fencing.Case{intent, intent, intent, intent}, 0, false},
	} {
		b := newCases()
		for i, kase := range c.failed {
			b.NotStored("n", fencing.Decision{Case: kase}, true, time.Unix(int64(30*i), 0))
		}
		now := time.Unix(int64(30*(len(c.failed)-1)+c.since), 0)
		if held := len(b.InAction("other", now)) == 1; held != c.held {
			t.Errorf("%s: slot occupied: got %t, want %t", name, held, c.held)
		}
	}
}
