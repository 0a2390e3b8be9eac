package controller

import (
	"sync"
	"time"

	"github.com/nodefence/nodefence/controller/leader/health"
	"github.com/nodefence/nodefence/fencing"
)

// attempts remembers this leader's last changes to each node, for the next decision. The zero value is ready to use.
type attempts struct {
	mu    sync.Mutex
	nodes map[string]lastAttempt
}

type lastAttempt struct {
	failure   string
	renewedAt time.Time
	// taintedAt is when an attempt to apply the taint last ended.
	taintedAt time.Time
}

func (a *attempts) note(node string, action fencing.ActionKind, begin, end time.Time, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.nodes == nil {
		a.nodes = map[string]lastAttempt{}
	}
	last := a.nodes[node]
	last.failure = health.Quote(err)
	if action == fencing.ActionRenewTaint || action == fencing.ActionCompleteTaint {
		last.renewedAt = begin
	}
	if action == fencing.ActionTaint {
		last.taintedAt = end
	}
	a.nodes[node] = last
}

func (a *attempts) addTo(o *fencing.Observation) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.nodes[o.Node.Name]
	o.ActionError, o.Node.Taint.RenewedAt = last.failure, last.renewedAt
}

func (a *attempts) taintedAt(node string) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.nodes[node].taintedAt
}

func (a *attempts) forget(node string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.nodes, node)
}
