package memory

import (
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Line is who waits for a place in the budget. It is changed under the casebook's lock,
// with the decision, so that two cases never see different lines.
type WaitList struct {
	mu      sync.Mutex
	waiting map[string]waiter
}

// waiter is a case in the line, for as long as it is certain to be decided again.
type waiter struct {
	fencing.Waiting
	until time.Time
}

// waiterMargin is how late a waiting case's next decision may be before it loses its
// place in the line: one that is not decided any more must not keep others back.
const waiterMargin = 5 * time.Second

func newWaitList() *WaitList { return &WaitList{waiting: map[string]waiter{}} }

// Others gives those that wait beside the node, in any order.
func (l *WaitList) Others(node string, now time.Time) []fencing.Waiting {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []fencing.Waiting
	for n, w := range l.waiting {
		if now.After(w.until) {
			delete(l.waiting, n)
		} else if n != node {
			all = append(all, w.Waiting)
		}
	}
	return all
}

// Set puts a node into the line as it was decided, or takes it out.
func (l *WaitList) Set(node string, dec fencing.Decision) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if dec.Waiting == (fencing.Waiting{}) {
		delete(l.waiting, node)
		return
	}
	l.waiting[node] = waiter{dec.Waiting, dec.NextAt.Add(waiterMargin)}
}

// Nodes names all that wait.
func (l *WaitList) Nodes() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	names := make([]string, 0, len(l.waiting))
	for n := range l.waiting {
		names = append(names, n)
	}
	slices.Sort(names)
	return names
}
