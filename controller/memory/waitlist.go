package memory

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// WaitList holds the nodes that are waiting for a slot in the budget. It changes only inside
// Cases.Decide, so all decisions see a consistent list.
type WaitList struct {
	mu      sync.Mutex
	waiting map[string]waiter
}

// waiter is an entry that expires unless its case is decided again.
type waiter struct {
	fencing.BudgetWaiter
	until time.Time
}

// waiterMargin is how late that decision may be. A stalled case must not block others.
const waiterMargin = 5 * time.Second

func newWaitList() *WaitList { return &WaitList{waiting: map[string]waiter{}} }

// Others returns the other waiting nodes, in no particular order.
func (l *WaitList) Others(node string, now time.Time) []fencing.BudgetWaiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []fencing.BudgetWaiter
	for n, w := range l.waiting {
		if now.After(w.until) {
			delete(l.waiting, n)
		} else if n != node {
			all = append(all, w.BudgetWaiter)
		}
	}
	return all
}

// Set adds or removes a node according to its decision.
func (l *WaitList) Set(node string, dec fencing.Decision) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if dec.Waiting == (fencing.BudgetWaiter{}) {
		delete(l.waiting, node)
		return
	}
	l.waiting[node] = waiter{dec.Waiting, dec.NextAt.Add(waiterMargin)}
}

// Nodes returns the waiting nodes, sorted by name.
func (l *WaitList) Nodes() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.waiting))
}
