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

// NewLatencyTracker returns a Pacer that calls note for each taint, and answered for each API response.
func NewLatencyTracker(now func() time.Time, note func(own time.Duration), answered func(took time.Duration)) *LatencyTracker {
	return &LatencyTracker{now: now, note: note, answered: answered, due: map[string]time.Time{}, active: map[string]*measurement{}}
}

// Due records that a node has entered the queue.
func (p *LatencyTracker) Due(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.due[node] = p.now()
	if u := p.active[node]; u != nil && !u.failed.IsZero() {
		u.waited += p.due[node].Sub(u.failed)
		u.failed = time.Time{}
	}
}

// Refused records a failed reconcile. The back-off counts as a wait for the API server.
func (p *LatencyTracker) Refused(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if u := p.active[node]; u != nil {
		u.failed = p.now()
	}
}

// Decided starts a measurement if the decision taints the node, and drops it if the case no longer
// intends to.
func (p *LatencyTracker) Decided(node string, dec fencing.Decision) {
	p.mu.Lock()
	defer p.mu.Unlock()
	u := p.active[node]
	switch taints := slices.ContainsFunc(dec.Actions, func(a fencing.Action) bool { return a.Kind == fencing.ActionTaint }); {
	case taints && (u == nil || u.caseName != dec.Case.Name):
		p.active[node] = &measurement{caseName: dec.Case.Name, begun: p.due[node]}
	case !taints && dec.Case.State != fencing.Tainting:
		delete(p.active, node)
	}
}

// Forbidden drops the measurement of a taint that the final safety check rejected.
func (p *LatencyTracker) Forbidden(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.active, node)
}

// Reconciled records the end of a reconcile.
func (p *LatencyTracker) Reconciled(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.due, node)
}

// TimeAPICall starts timing an API call for a node. Call answered when it returns.
func (p *LatencyTracker) TimeAPICall(node string) (answered func()) {
	begin := p.now()
	return func() {
		took := p.now().Sub(begin)
		p.answered(took)
		p.mu.Lock()
		defer p.mu.Unlock()
		if u := p.active[node]; u != nil {
			u.waited += took
		}
	}
}

// Tainted ends the measurement.
func (p *LatencyTracker) Tainted(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if u := p.active[node]; u != nil && !u.begun.IsZero() {
		p.note(max(0, p.now().Sub(u.begun)-u.waited))
	}
	delete(p.active, node)
}
