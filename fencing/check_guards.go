package fencing

import "time"

// requireCurrentView requires a reliable view of which nodes are unresponsive (S6).
func (k *checker) requireCurrentView() {
	if k.byForce() {
		return
	}
	cl := k.o.Cluster
	b := k.p.Budget
	k.require(cl.Nodes > 0, "S6", "%d of %d nodes are known", 0, cl.Nodes)
	unnoticed := Counts{Nodes: cl.Nodes, Late: cl.Unnoticed}
	k.require(withinLimit(unnoticed, b.MaxUnhealthy, b.MaxUnhealthyPercent), "S6", "%d of %d nodes have stopped sending heartbeats, but are still Ready", cl.Unnoticed, cl.Nodes)
	sight := k.o.Now.Sub(cl.RegainedAt)
	k.require(sight >= UnresponsiveAfter, "S6", "the connection to the API server has been back for %s of the required %s", sight, UnresponsiveAfter)
}

// requireNoStorm requires the cluster and the node's failure domain to be within their limits, and
// past the cooldown (S6).
func (k *checker) requireNoStorm() {
	k.requireCurrentView()
	if k.byForce() {
		return
	}
	cl := k.o.Cluster
	b := k.p.Budget
	k.require(withinLimit(cl.Counts, b.MaxUnhealthy, b.MaxUnhealthyPercent), "S6", "%d of %d nodes are unresponsive", unexplained(cl.Counts), cl.Nodes)
	calm := k.o.Now.Sub(cl.StormSeenAt)
	k.require(calm >= b.Cooldown, "S6", "too many nodes were unresponsive %s ago, and the cooldown is %s", calm, b.Cooldown)
	if cl.Domain.Name == "" {
		return
	}
	d := cl.Domain
	per := b.PerDomain
	k.require(withinLimit(d.Counts, per.MaxUnhealthy, per.MaxUnhealthyPercent), "S6", "%d of %d nodes in failure domain %s are unresponsive", unexplained(d.Counts), d.Nodes, d.Name)
	wholeMay := d.Nodes == 1 || (per.MaxUnhealthyPercent && per.MaxUnhealthy == 100)
	k.require(unexplained(d.Counts) < d.Nodes || wholeMay, "S6", "all %d nodes in failure domain %s are unresponsive", d.Nodes, d.Name)
}

// withinLimit reports whether the number of unresponsive nodes is within the limit. A percentage
// always allows one.
func withinLimit(c Counts, limit int, percent bool) bool {
	silent := unexplained(c)
	if percent {
		return silent <= 1 || silent*100 <= c.Nodes*limit
	}
	return silent <= limit
}

// unexplained counts the unresponsive nodes, except those that were drained or whose machines went off by themselves.
func unexplained(c Counts) int { return c.NotReady + c.Late - c.Explained + c.PoweredOff }

// requirePathVerified rules out one fault that reports several running machines as off (S6). The
// path must have reported a healthy machine as on or, if none is available, the proof must span
// HoldDomain.
func (k *checker) requirePathVerified(s Source, from time.Time, span time.Duration) {
	n := s.Neighbours
	d := k.o.Cluster.Domain
	k.require(n.FalseOff < 2 && (n.FalseOff == 0 || n.On > 0), "S6", "%s: the same path reports %d running machines as off", s.Provider, n.FalseOff)
	whole := d.Name != "" && d.Nodes > 1 && d.NotReady+d.Late == d.Nodes
	long := span >= k.p.longWindow()
	k.require(!whole || long, "S6", "all nodes in %s are unresponsive, and %s has reported the machine as off for only %s of the required %s", d.Name, s.Provider, span, k.p.longWindow())
	if n.Off > 0 || (n.Server && n.Healthy > 0) {
		asked := !n.AskedAt.Before(from)
		nobody := n.Healthy == 0 || (asked && n.On+n.FalseOff+n.Pending == 0)
		verified := asked && n.On > 0
		excused := long && nobody && (!n.Server || n.Off == 0)
		k.require(verified || excused, "S6", "%s: the same path has reported no healthy machine as on, and %d others as off", s.Provider, n.Off)
	}
}

// requireUnclaimed requires that no other controller is handling the node (S8).
func (k *checker) requireUnclaimed() {
	if k.byForce() {
		return
	}
	proved := k.c.Verdict.Reason != ReasonConfirmedOff && !k.c.ProvedOffAt.IsZero()
	failsOver := k.action == ActionTaint || k.action == ActionNotReady || k.action == ActionForceDelete
	failsOverOnProof := failsOver && proved && k.c.Verdict.Kind == VerdictOff
	timedOut := k.action == ActionTaint && proved && k.p.ClaimTimeout > 0 && k.o.Now.Sub(k.c.ProvedOffAt) >= k.p.ClaimTimeout
	for _, c := range k.o.Node.Claims {
		deletes := c.By == "cluster-autoscaler" || c.By == "karpenter" || c.By == "karpenter-before-v1"
		ignored := timedOut || (deletes && failsOverOnProof)
		for _, r := range k.o.DetectorRequests {
			ignored = ignored || (r.Holder != "" && r.Holder == c.Holder)
			ignored = ignored || (r.CurrentStep && c.By == "medik8s-remediation")
		}
		for _, name := range k.p.IgnoreClaims {
			ignored = ignored || name == c.By
		}
		k.require(ignored, "S8", "%s claims the node: %s", c.By, c.Sign)
	}
	k.require(!k.o.Node.Cordoned || !k.p.HoldCordoned, "S5", "the node is cordoned")
}

// requireNotRemoved forbids reapplying a taint that someone else has removed (S10).
func (k *checker) requireNotRemoved() {
	t := k.o.Node.Taint
	again := t.Removed == k.c.Name && t.RemovedSince.Equal(k.c.Taint.IntendedAt.Truncate(time.Second))
	k.require(!again, "S10", "someone else removed this case's taint after it was applied")
}

// requireQuorum requires an etcd majority and an API server without this machine, and no other
// control plane node down (S7).
func (k *checker) requireQuorum() {
	if !k.o.Node.ControlPlane || k.byForce() {
		return
	}
	q := k.o.Quorum
	majority := q.Members/2 + 1
	k.require(q.Members > 0 && q.HealthyMembers >= majority, "S7", "this is a control plane node: %d other etcd members are healthy, but quorum needs %d of %d", q.HealthyMembers, majority, q.Members)
	cannotVote := k.portSilent() && k.c.RestartedAt.IsZero()
	k.require(q.Announced == 0 || q.HealthyMembers-q.Announced >= majority || cannotVote, "S7", "this is a control plane node whose etcd may still vote, and work is announced on %s", q.AnnouncedOn)
	k.require(q.APIServers > 0, "S7", "this is a control plane node, and no other API server is known to be healthy")
	k.require(q.Busy == "", "S7", "this is a control plane node, and another one, %s, is unhealthy or being fenced", q.Busy)
}

// requireBudget requires room for one more power-off, in the cluster and in the node's failure domain (S6).
func (k *checker) requireBudget() {
	if k.byForce() {
		return
	}
	b, cl := k.p.Budget, k.o.Cluster
	k.requireRoom("the cluster", cl.Counts, b.MaxConcurrent, b.MaxUnhealthy, b.MaxUnhealthyPercent)
	if per := b.PerDomain; cl.Domain.Name != "" {
		k.requireRoom("failure domain "+cl.Domain.Name, cl.Domain.Counts, per.MaxConcurrent, per.MaxUnhealthy, per.MaxUnhealthyPercent)
	}
}

// requireRoom applies one set of limits. A maxConcurrent of 0 is no limit.
func (k *checker) requireRoom(where string, c Counts, maxConcurrent, maxUnhealthy int, percent bool) {
	k.require(maxConcurrent == 0 || c.InAction < maxConcurrent, "S6", "%d other power-offs are in progress in %s, and the budget allows %d", c.InAction, where, maxConcurrent)
	if c.Fenced > 0 { // Otherwise requireNoStorm has applied the limit.
		c.NotReady += c.Fenced
		k.require(withinLimit(c, maxUnhealthy, percent), "S6", "%d of %d nodes in %s are unresponsive or still tainted", unexplained(c), c.Nodes, where)
	}
}
