package scenario

import (
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Copy gives a world that goes on from here by itself, with all its nodes and an empty transcript.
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
	c.providers = make([]*bmc, len(w.providers))
	for i, b := range w.providers {
		own := *b
		c.providers[i] = &own
	}
	return &c
}

// Facts are how a world is at one moment.
type Facts struct {
	// Now is the time in the story.
	Now time.Time
	// Power is the truth about the machine, and Speaks whether its kubelet runs.
	Power  fencing.PowerState
	Speaks bool
	// Node is the Node object.
	Node fencing.NodeFacts
	// Case is the node's case as it is stored.
	Case fencing.Case
	// Down: no controller leads.
	Down bool
	// TellsRestarts: some provider tells when the machine was last reset.
	TellsRestarts bool
	// Wrong is what nodefence has done against the truth.
	Wrong []string
}

// Nodes gives the nodes of the story, in the order in which they came.
func (w *World) Nodes() []*World { return w.all }

// Pass lets time pass until the node is as wanted, at most for so long.
func (w *World) Pass(limit time.Duration, wanted func(Facts) bool) {
	w.run(w.now.Add(limit), func() bool { return wanted(w.Facts()) })
}

// Facts gives how the node is now.
func (w *World) Facts() Facts {
	return Facts{Now: w.now, Power: w.machine.power, Speaks: w.machine.alive, Node: w.node, Case: w.ctl.stored, Down: w.ctl.down,
		TellsRestarts: slices.ContainsFunc(w.providers, func(b *bmc) bool { return b.lastReset }), Wrong: w.violations}
}
