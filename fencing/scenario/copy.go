package scenario

import (
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Copy returns an independent copy of the world and its other nodes, with an empty transcript.
func (w *World) Copy() *World {
	all := make([]*World, len(w.all))
	for i, n := range w.all {
		all[i] = n.copyAlone()
		all[i].all = all
	}
	return all[slices.Index(w.all, w)]
}

func (w *World) copyAlone() *World {
	c := *w
	c.out = strings.Builder{}
	c.events, c.requests, c.violations = slices.Clone(w.events), slices.Clone(w.requests), slices.Clone(w.violations)
	c.storage.fences = slices.Clone(w.storage.fences)
	c.providers = make([]*bmc, len(w.providers))
	for i, b := range w.providers {
		own := *b
		c.providers[i] = &own
	}
	return &c
}

// Facts is a snapshot of one node.
type Facts struct {
	// Now is the simulated time.
	Now time.Time
	// Power is the machine's real power state. KubeletAlive is true while its kubelet runs.
	Power        fencing.PowerState
	KubeletAlive bool
	// Node is the Node object.
	Node fencing.NodeFacts
	// Case is the node's stored case.
	Case fencing.Case
	// Down is true while there is no leader.
	Down bool
	// ReportsRestarts is true if a provider reports the machine's last reset time.
	ReportsRestarts bool
	// Violations lists the safety violations so far.
	Violations []string
}

// Nodes returns the scenario's nodes, in the order in which they were added.
func (w *World) Nodes() []*World { return w.all }

// Pass advances time until wanted returns true, by at most limit.
func (w *World) Pass(limit time.Duration, wanted func(Facts) bool) {
	w.run(w.now.Add(limit), func() bool { return wanted(w.Facts()) })
}

// Facts returns the node's current state.
func (w *World) Facts() Facts {
	return Facts{Now: w.now, Power: w.machine.power, KubeletAlive: w.machine.alive, Node: w.node, Case: w.ctl.stored, Down: w.ctl.down,
		ReportsRestarts: slices.ContainsFunc(w.providers, func(b *bmc) bool { return b.lastReset }), Violations: w.violations}
}
