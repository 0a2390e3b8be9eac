package fencing

import (
	"slices"
	"time"
)

// Order is an external detector's request to remediate a node, and lasts until the detector
// withdraws it. It proves nothing and does not override the group's mode. It waives powerOff.after,
// because the detector has already waited (S5), and the detector's own Lease does not count as a
// claim (S8).
type Order struct {
	// By names the detector, for messages.
	By string `json:"By"`
	// Holder is the detector's holder identity in the node's remediation Lease, or empty.
	Holder string `json:"Holder"`
	// At is when the order was made, by the controller's clock. An order from before the case
	// opened is about an earlier failure, because a detector may keep it for a while after the node
	// is back.
	At time.Time `json:"At"`
}

// ordered reports whether a detector has made an order during this case, and the machine is
// running, not rebooting.
func (d *decider) ordered() bool {
	return d.c.Verdict.Kind == Running && slices.ContainsFunc(d.o.Orders, func(r Order) bool { return r.At.After(d.c.OpenedAt) })
}

// describeOrders returns a message suffix that names the detectors.
func (d *decider) describeOrders() string {
	words := ""
	for _, r := range d.o.Orders {
		words += "; " + Truncate(r.By, MaxRawLength) + " requested it"
	}
	return words
}

// foreign reports whether a claim is from another fencer, and not from a detector that has made an
// order.
func (o *Observation) foreign(c Claim) bool {
	return c.Holder == "" || !slices.ContainsFunc(o.Orders, func(r Order) bool { return r.Holder == c.Holder })
}
