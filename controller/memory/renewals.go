package memory

import (
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Renewals remembers when each node's Lease renewal was first seen, by the
// controller's own clock: kubelets' clocks differ and are not to be compared
// with it. It also knows for which nodes there is nothing to do until their Lease
// is late: nearly all, nearly always, so that these are in no queue.
type Renewals struct {
	mu   sync.Mutex
	seen map[string]renewal
	// next is when the next Lease may be late, and sooner tells that this has changed.
	next   time.Time
	Sooner chan struct{}
	// noneLateBefore spares the look at thousands of Leases each second.
	noneLateBefore time.Time
	// termBegan is when this process became the leader.
	termBegan time.Time
}

type renewal struct {
	fencing.LeaseFacts
	// awaited is set while the node is to be decided about when the Lease is late, and least is
	// the least time that this takes.
	awaited bool
	minAge  time.Duration
}

func newRenewals() *Renewals {
	return &Renewals{seen: map[string]renewal{}, Sooner: make(chan struct{}, 1)}
}

// Observe notes a renewal and gives when it was first seen.
func (w *Renewals) Observe(node string, l fencing.LeaseFacts, now time.Time) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.seen[node]
	l = r.Next(l, now)
	if l != r.LeaseFacts {
		r.LeaseFacts = l
		w.seen[node] = r
		w.plan(r)
		w.expect(r)
	}
	return l.SeenAt
}

// expect takes in when the node would count as silent.
func (w *Renewals) expect(r renewal) {
	if at := r.LateAt(fencing.LateAfter); at.Before(w.noneLateBefore) {
		w.noneLateBefore = at
	}
}

// plan has the next look made in time for a renewal.
func (w *Renewals) plan(r renewal) {
	due := r.LateAt(r.minAge)
	if !r.awaited || !w.next.IsZero() && !due.Before(w.next) {
		return
	}
	w.next = due
	select {
	case w.Sooner <- struct{}{}:
	default: // it is told already
	}
}

// Late tells whether the node's last renewal was seen so long ago that the node counts
// as silent. One that has no Lease is not late: it may have none for good.
func (w *Renewals) Late(node string, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	r, ok := w.seen[node]
	return ok && r.Late(now, fencing.LateAfter)
}

// allLate gives the nodes of which the same is true, and how long ago the renewal was seen.
func (w *Renewals) allLate(now time.Time) map[string]time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Before(w.noneLateBefore) {
		return nil
	}
	w.noneLateBefore = now.Add(fencing.LateAfter)
	late := map[string]time.Duration{}
	for node, r := range w.seen {
		w.expect(r)
		if r.Late(now, fencing.LateAfter) {
			late[node] = r.Age(now)
		}
	}
	return late
}

// Await has the node decided about when its Lease is late, after such a time at least.
func (w *Renewals) Await(node string, least time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r, ok := w.seen[node]
	if !ok {
		return
	}
	r.awaited = true
	r.minAge = least
	w.seen[node] = r
	w.plan(r)
}

// Overdue gives the nodes whose Lease has become late, and when the next one may be; zero when
// nobody waits.
func (w *Renewals) Overdue(now time.Time) (nodes []string, next time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next = time.Time{}
	for node, r := range w.seen {
		if !r.awaited {
			continue
		}
		due := r.LateAt(r.minAge)
		if !now.Before(due) {
			nodes = append(nodes, node)
			r.awaited = false
			w.seen[node] = r
		} else if w.next.IsZero() || due.Before(w.next) {
			w.next = due
		}
	}
	slices.Sort(nodes)
	return nodes, w.next
}

// Get gives what is known of a node's Lease.
func (w *Renewals) Get(node string) fencing.LeaseFacts {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.seen[node].LeaseFacts
	if !l.Exists {
		return fencing.LeaseFacts{}
	}
	for i, sent := range l.Sent {
		if sent.Before(w.termBegan) {
			l.Sent[i] = time.Time{}
		}
	}
	return l
}

// BeginTerm hides the renewals from before now in LeaseFacts.Sent. They cannot be compared with the times that an earlier
// leader stored, because its clock may differ.
func (w *Renewals) BeginTerm(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.termBegan = now
}

// Gone notes that a Lease was deleted. While its node is there, that is silent, too.
func (w *Renewals) Gone(node string, hasNode bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r, ok := w.seen[node]
	r.Exists = false
	if ok && hasNode {
		w.seen[node] = r
	} else {
		delete(w.seen, node)
	}
}

// Others names the nodes that have a Lease and are not among these.
func (w *Renewals) Others(these map[string]bool) (nodes []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for node, r := range w.seen {
		if r.Exists && !these[node] {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Forget drops a deleted node. Its Lease goes after it, or finds another Node of that name.
func (w *Renewals) Forget(node string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.seen[node]
	r.awaited = false
	if r.Exists {
		w.seen[node] = r
	} else {
		delete(w.seen, node)
	}
}
