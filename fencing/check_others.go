package fencing

import "time"

// requireUnclaimed: nobody else deals with the node (S8).
func (k *checker) requireUnclaimed() {
	if k.byForce() {
		return
	}
	for _, c := range k.o.Node.Claims {
		ignored := false
		for _, r := range k.o.Orders {
			ignored = ignored || r.Holder != "" && r.Holder == c.Holder
		}
		for _, name := range k.p.IgnoreClaims {
			ignored = ignored || name == c.By
		}
		k.require(ignored, "S8", "%s claims the node: %s", c.By, c.Sign)
	}
	k.require(!k.o.Node.Cordoned || !k.p.HoldCordoned, "S5", "the node is cordoned")
}

// ordered: a detector asks for a machine that hangs, and has asked in this outage (S5).
func (k *checker) ordered() bool {
	asks := false
	for _, r := range k.o.Orders {
		asks = asks || r.At.After(k.c.OpenedAt)
	}
	return asks && k.c.Verdict.Kind == Running
}

// requireNotRemoved: the taint that is intended was not set already and removed by
// somebody else (S10).
func (k *checker) requireNotRemoved() {
	t := k.o.Node.Taint
	again := t.Removed == k.c.Name && t.RemovedSince.Equal(k.c.Taint.IntendedAt.Truncate(time.Second))
	k.require(!again, "S10", "someone else removed this case's taint after it was applied")
}
