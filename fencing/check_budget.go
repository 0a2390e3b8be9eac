package fencing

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
