package fencing

import "slices"

// This file predicts what would hold the failover of a healthy node. No decision about a node depends on it.

// WouldHold returns the reason and the message of the hold that a healthy node's case would get if its machine were proved off now,
// or the zero Hold. It asks the guard that such a case would meet, so a new guard needs no entry here. Storms, budgets and the quorum
// depend on the moment of the failure, and do not count. state is that of the node's case. drained is set if the node is
// Draining, and has nothing left to fail over.
//
//nolint:gocritic // by value on purpose, as Decide
func WouldHold(p Policy, state CaseState, o Observation, drained bool) Hold {
	switch {
	case p.Mode == Observe:
		return Hold{}
	case state == Distrusted:
		return Hold{Reason: ReasonContradiction, Message: "the node is distrusted, because evidence that its machine was off has been contradicted"}
	case drained:
		return Hold{}
	}
	// A tainted node needs no other taint, and the standby replaces a leader that fails.
	o.Node.Taint, o.Node.HostsController = TaintFacts{}, false
	claims := slices.Clone(o.Node.Claims)
	for i := range claims {
		claims[i].Since = o.Now.Add(-claimSettles)
	}
	o.Node.Claims = claims
	d := &decider{p: p, o: o, c: Case{State: Tainting, Verdict: Verdict{Kind: VerdictOff}, ProvedOffAt: o.Now}}
	d.holdIfBlocked()
	cause := d.causes[rankStep]
	if cause.reason == ReasonClaimed { // The case's own message has the time of its taint, and says how to ignore the claim.
		cause.message = claims[d.claimIndex(d.countsAgainstFailover)].facts()
	}
	return Hold{Reason: cause.reason, Message: cause.message}
}

// HeldForMaintenance reports whether routine work can explain a result of WouldHold: a cordon, or the claim of a tool that drains
// nodes. That includes a claim by Lease, which n lacks, because such a Lease does not say what it is for.
func HeldForMaintenance(r Reason, ignoredClaims []string, n NodeFacts) bool {
	ofFencer := func(c Claim) bool {
		by, _ := claimant(c.By)
		return !by.drains && !slices.Contains(ignoredClaims, c.By)
	}
	return r == ReasonCordoned || (r == ReasonClaimed && !slices.ContainsFunc(n.Claims, ofFencer))
}

// remediesBeforeFailure replace the remedies that offer to disable a guard or to stop the machine. Only workloads that are down can justify that.
var remediesBeforeFailure = map[Reason]string{
	ReasonWitnessesDisagree: "Restart or update the BMC, because it reports a running machine as off.",
	ReasonClaimed:           "Let the other controller finish. Only if it has stopped working on the node, remove its claim.",
	ReasonCordoned:          "Finish draining the node. Only if nobody is working on it, run: kubectl uncordon NODE",
}
