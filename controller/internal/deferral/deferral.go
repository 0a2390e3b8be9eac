// Package deferral times the deletion of stateful pods under a taint whose eviction is deferred. Nothing here is stored, so each
// leader makes its own attempt.
package deferral

import (
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Tracker holds the progress of each node with a deferred taint. The zero value is ready to use.
type Tracker struct {
	mu    sync.Mutex
	nodes map[string]*progress
}

type progress struct {
	fencing.Deferral
	deletedAt time.Time
}

// Observe returns a node's progress, given the number of stateful pods that remain. It forgets the node unless proceeds is set.
func (t *Tracker) Observe(node string, proceeds bool, remaining int, now time.Time) fencing.Deferral {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !proceeds {
		delete(t.nodes, node)
		return fencing.Deferral{}
	}
	if t.nodes == nil {
		t.nodes = map[string]*progress{}
	}
	p := t.nodes[node]
	if p == nil || p.Since.After(now) { // The clock may have been set back.
		p = &progress{Deferral: fencing.Deferral{Since: now}}
		t.nodes[node] = p
	}
	switch {
	case p.Refused:
		p.DoneAt = p.deletedAt
	case remaining > 0:
		p.DoneAt = time.Time{}
	case p.DoneAt.IsZero():
		p.DoneAt = now
	}
	return p.Deferral
}

// Deadline returns when the node's deletions must have ended. It is zero if none may start.
func (t *Tracker) Deadline(node string) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.nodes[node]; p != nil {
		return p.Since.Add(fencing.DeleteStatefulWithin)
	}
	return time.Time{}
}

// Attempted records whether an attempt has deleted any pod, and whether any deletion was refused.
func (t *Tracker) Attempted(node string, deleted, refused bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.nodes[node]
	if p == nil {
		return
	}
	p.Refused = refused
	if deleted {
		p.deletedAt = now
	}
}
