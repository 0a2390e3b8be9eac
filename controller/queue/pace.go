package queue

import (
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Pacer measures how long nodefence itself takes for each taint, from when the node's turn was due in which
// it was permitted, apart from the time in which it waits for the API server.
type Pacer struct {
	now  func() time.Time
	note func(own time.Duration)
	// answered is told how long each answer took.
	answered func(took time.Duration)
	mu       sync.Mutex
	// due is since when nodes wait for their turns.
	due map[string]time.Time
	// under are the taints under way, by node.
	active map[string]*measurement
}

type measurement struct {
	kase   string
	begun  time.Time
	waited time.Duration
	// failed is when the API server last failed us, until the turn is due again.
	failed time.Time
}

// NewPacer makes one that tells note of each taint, and answered of each answer of the API server.
func NewPacer(now func() time.Time, note func(own time.Duration), answered func(took time.Duration)) *Pacer {
	return &Pacer{now: now, note: note, answered: answered, due: map[string]time.Time{}, active: map[string]*measurement{}}
}

// Due takes in that a node waits for its turn.
func (p *Pacer) Due(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.due[node] = p.now()
	if u := p.active[node]; u != nil && !u.failed.IsZero() {
		u.waited += p.due[node].Sub(u.failed)
		u.failed = time.Time{}
	}
}

// Refused takes in that the API server has failed the node's turn. Until the next one we wait for it.
func (p *Pacer) Refused(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if u := p.active[node]; u != nil {
		u.failed = p.now()
	}
}

// Decided begins to measure when a decision asks for the taint, and ends where the case goes on without.
func (p *Pacer) Decided(node string, dec fencing.Decision) {
	p.mu.Lock()
	defer p.mu.Unlock()
	u := p.active[node]
	switch taints := slices.ContainsFunc(dec.Actions, func(a fencing.Action) bool { return a.Kind == fencing.ActionTaint }); {
	case taints && (u == nil || u.kase != dec.Case.Name):
		p.active[node] = &measurement{kase: dec.Case.Name, begun: p.due[node]}
	case !taints && dec.Case.State != fencing.Tainting:
		delete(p.active, node)
	}
}

// Forbidden takes in that the last look forbids the taint: it is measured from when it is permitted again.
func (p *Pacer) Forbidden(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.active, node)
}

// Turned ends the turn.
func (p *Pacer) Turned(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.due, node)
}

// Asks begins to wait for the API server about a node; what it gives ends that.
func (p *Pacer) Asks(node string) (answered func()) {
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
func (p *Pacer) Tainted(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if u := p.active[node]; u != nil && !u.begun.IsZero() {
		p.note(max(0, p.now().Sub(u.begun)-u.waited))
	}
	delete(p.active, node)
}
