package memory

import "sync"

// Planned is the set of nodes that have a scheduled reconcile.
type Planned struct {
	mu    sync.Mutex
	nodes map[string]bool
}

func newPlanned() *Planned { return &Planned{nodes: map[string]bool{}} }

// Set records whether the node has a scheduled reconcile.
func (p *Planned) Set(node string, planned bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if planned {
		p.nodes[node] = true
	} else {
		delete(p.nodes, node)
	}
}

// Has reports whether the node has a scheduled reconcile.
func (p *Planned) Has(node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.nodes[node]
}
