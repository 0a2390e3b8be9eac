package fencing

import (
	"slices"
	"time"
)

// Order is what a detector outside nodefence asks: that somebody deal with the node. It proves nothing, and permits
// nothing that the group's mode forbids. The detector has waited for the node already, so that powerOff.after need not
// be waited for as well (S5); and its own Lease is no claim of another fencer (S8). It lasts for as long as the detector
// asks.
type Order struct {
	// By is who asks, for people.
	By string
	// Holder is the name by which the detector holds the Lease of a node that it deals with; empty if it takes none.
	Holder string
	// At is when it asked, by our clock. What it asked before the node fell silent was about something else: a detector
	// may ask for a while after a node is back.
	At time.Time
}

// ordered tells whether a detector has asked since the node fell silent, and its machine runs and does not just restart.
func (d *decider) ordered() bool {
	return d.c.Verdict.Kind == Running && slices.ContainsFunc(d.o.Orders, func(r Order) bool { return r.At.After(d.c.OpenedAt) })
}

// orderers says in words who asks, after something else.
func (d *decider) describeOrders() string {
	words := ""
	for _, r := range d.o.Orders {
		words += "; " + cut(r.By) + " requested it"
	}
	return words
}

// foreign tells whether a claim is that of another fencer, and not of a detector that asks nodefence.
func (o *Observation) foreign(c Claim) bool {
	return c.Holder == "" || !slices.ContainsFunc(o.Orders, func(r Order) bool { return r.Holder == c.Holder })
}
