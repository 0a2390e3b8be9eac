package queue

import (
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// LatencyTracker measures nodefence's own latency for each taint. It counts from when the reconcile that
// allowed the taint was due, and excludes waits for the API server.
type LatencyTracker struct {
	now      func() time.Time
	note     func(own time.Duration)
	answered func(took time.Duration)
	mu       sync.Mutex
	// due is when each node entered the queue.
	due map[string]time.Time
	// active holds the taints in progress, by node.
	active map[string]*measurement
}

type measurement struct {
	caseName string
	begun    time.Time
	waited   time.Duration
	// failed is when a reconcile failed. It is cleared when the retry is due.
	failed time.Time
}

// NewLatencyTracker returns a LatencyTracker that calls note for each taint, and answered for each API response.
func NewLatencyTracker(now func() time.Time, note func(own time.Duration), answered func(took time.Duration)) *LatencyTracker {
	return &LatencyTracker{now: now, note: note, answered: answered, due: map[string]time.Time{}, active: map[string]*measurement{}}
}

// Due records that a node has entered the queue.
func (t *LatencyTracker) Due(node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.due[node] = t.now()
	if u := t.active[node]; u != nil && !u.failed.IsZero() {
		u.waited += t.due[node].Sub(u.failed)
		u.failed = time.Time{}
	}
}

// Refused records a failed reconcile. The back-off counts as a wait for the API server.
func (t *LatencyTracker) Refused(node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.active[node]; u != nil {
		u.failed = t.now()
	}
}

// Decided starts a measurement if the decision taints the node, and drops it if the case no longer
// intends to.
func (t *LatencyTracker) Decided(node string, dec fencing.Decision) {
	t.mu.Lock()
	defer t.mu.Unlock()
	u := t.active[node]
	switch taints := slices.ContainsFunc(dec.Actions, func(a fencing.Action) bool { return a.Kind == fencing.ActionTaint }); {
	case taints && (u == nil || u.caseName != dec.Case.Name):
		t.active[node] = &measurement{caseName: dec.Case.Name, begun: t.due[node]}
	case !taints && dec.Case.State != fencing.Tainting:
		delete(t.active, node)
	}
}

// Forbidden drops the measurement of a taint that the final safety check rejected.
func (t *LatencyTracker) Forbidden(node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.active, node)
}

// Reconciled records the end of a reconcile.
func (t *LatencyTracker) Reconciled(node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.due, node)
}

// TimeAPICall starts timing an API call for a node. Call answered when it returns.
func (t *LatencyTracker) TimeAPICall(node string) (answered func()) {
	begin := t.now()
	return func() {
		took := t.now().Sub(begin)
		t.answered(took)
		t.mu.Lock()
		defer t.mu.Unlock()
		if u := t.active[node]; u != nil {
			u.waited += took
		}
	}
}

// Tainted ends the measurement.
func (t *LatencyTracker) Tainted(node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.active[node]; u != nil && !u.begun.IsZero() {
		t.note(max(0, t.now().Sub(u.begun)-u.waited))
	}
	delete(t.active, node)
}
