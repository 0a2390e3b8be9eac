package main

// ofMany are the rules for what many nodes have in common (S6).
var ofMany = []mutation{
	{"S6", "the budget of cases in action", []edit{
		{budgetFile, "case c.InAction >= maxInAction:", "case false:"},
	}},
	{"S6", "a place in the budget, when the answer that says so is lost", []edit{
		{"controller/memory/cases.go", "n != node && perhapsInAction(writes, now)", "n != node && len(writes) < 0"},
	}},
	{"S6", "the budget of a failure domain", []edit{
		{budgetFile, "if domain.Name != \"\" {", "if domain.Name == \"\" {"},
	}},
	{"S6", "nodes that are being fenced are unhealthy", []edit{
		{budgetFile, "unhealthy := c.unhealthy() + c.Fenced;", "unhealthy := c.unhealthy();"},
	}},
	{"S6", "storms", []edit{
		{stormFile, "n, limit := cl.unhealthy(), b.Limit(cl.Nodes); n > limit {", "n, limit := cl.unhealthy(), b.Limit(cl.Nodes); n > limit && false {"},
		{checkBudgetFile, "k.require(withinLimit(cl.Counts,", "k.require(true || withinLimit(cl.Counts,"},
	}},
	{"S6", "storms in a failure domain", []edit{
		{stormFile, "cl.Domain.Name != \"\" && n > limit {", "cl.Domain.Name != \"\" && n > limit && false {"},
		{checkBudgetFile, "if cl.Domain.Name == \"\" {", "if true {"},
	}},
	{"S6", "the cooldown after a storm", []edit{
		{stormFile, "d.o.Now.Before(calm) {", "d.o.Now.Before(calm) && false {"},
		{checkBudgetFile, "k.require(calm >= b.Cooldown,", "k.require(true,"},
	}},
	{"S6", "Leases of which no renewal is seen", []edit{
		{"controller/memory/renewals.go", "if r.Late(now, fencing.LateAfter) {", "if r.Late(now, 1<<60) {"},
	}},
	{"S6", "a connection that has just come back", []edit{
		{stormFile, "d.o.Now.Before(known) {", "d.o.Now.Before(known) && false {"},
		{checkBudgetFile, "k.require(sight >= LateAfter,", "k.require(true,"},
	}},
	{"S6", "a new leader in the gap of a storm", []edit{
		{"controller/controller.go", "if err := c.resumeStorm(ctx); err != nil {", "if err := ctx.Err(); err != nil {"},
	}},
	{"S6", "whose loss hurts most goes first", []edit{
		{"fencing/guard_budget.go", "v.compare(w) >= 0 {", "true {"},
	}},
	{"S6", "a case keeps its place while others wait", []edit{
		{budgetFile, "if d.c.InAction() {", "if false {"},
	}},
	{"S6", "a taint that may arrive yet has its place", []edit{
		{caseFile, "return !c.Taint.WithdrawnAt.IsZero()", "return false"},
	}},
	{"S6", "a storm holds power-offs", []edit{
		{stepsFile, "if !d.heldByStorm() {\n\t\t\td.considerPowerOff()", "if true {\n\t\t\td.considerPowerOff()"},
		{powerOffFile, "|| d.heartbeatsResumed() || d.heldByStorm() {", "|| d.heartbeatsResumed() {"},
		{checkFile, "\tk.requireNoStorm()\n", "\tk.requireCurrentView()\n"},
	}},
	{"S6", "nothing is begun while it is not known who is silent", []edit{
		{stormFile, "	if d.c.forced(d.o) {\n\t\treturn \"\"\n", "	if true {\n\t\treturn \"\"\n"},
		{checkBudgetFile, "func (k *checker) requireCurrentView() {\n\tif k.byForce() {", "func (k *checker) requireCurrentView() {\n\tif true {"},
	}},
	{"S6", "silent nodes that are called Ready for too long", []edit{
		{stormFile, "n := cl.Unnoticed; n > b.Limit(cl.Nodes) {", "n := cl.Unnoticed; n > b.Limit(cl.Nodes) && false {"},
		{checkBudgetFile, "k.require(withinLimit(unnoticed,", "k.require(true || withinLimit(unnoticed,"},
	}},
	{"S6", "a living witness, where others are called off, too", []edit{
		{streakFile, "return s.Neighbours.lacking(w.Streak.CountedFrom)", "return \"\""},
		{checkBudgetFile, "k.require(asked && n.On > 0 ||", "k.require(true || asked && n.On > 0 ||"},
	}},
	{"S6", "a way that calls machines off that run", []edit{
		{neighboursFile, "case n.contradicted():", "case false:"},
		{checkBudgetFile, "k.require(n.Lying < 2 &&", "k.require(true || n.Lying < 2 &&"},
	}},
	{"S6", "a provider that was wrong while its node was well", []edit{
		{neighboursFile, "case !wrong.IsZero():", "case false:"},
		{proofFile, "lacks.require(wrong.IsZero(),", "lacks.require(true || wrong.IsZero(),"},
	}},
	{"S6", "the long hold, where nobody is left to bear witness", []edit{
		{streakFile, ", !own && (o.Cluster.Domain.allSilent()", ", false && (o.Cluster.Domain.allSilent()"},
		{checkBudgetFile, "long := span >= k.p.HoldDomain", "long := true"},
	}},
	{"S6", "no hold replaces the witness against a server that speaks for all", []edit{
		{neighboursFile, " && (!n.Server || n.Off == 0)", ""},
		{checkBudgetFile, "long && nobody && (!n.Server || n.Off == 0),", "long && nobody,"},
	}},
	{"S6", "nodes that a broken switch may hide", []edit{
		{startsFile, "if n <= d.p.Budget.MaxConcurrent || d.c.forced(d.o) {", "if n >= 0 {"},
	}},
	{"S6", "a power-off of which the outcome is not known has its place", []edit{
		{powerOffFile, "const outcomeWithin = 10 * time.Minute", "const outcomeWithin = 10 * time.Second"},
	}},
	{"S6", "that place is given up some time", []edit{
		{powerOffFile, "case d.blocked(), !d.o.Now.Before(over):", "case d.blocked():"},
	}},
	{"S6", "a power-off has its place until the workloads have left", []edit{
		{caseFile, "return c.PowerOff.Attempts > 0 && c.Moving()", "return false"},
	}},
	{"S6", "no silence is explained without proof", []edit{
		{caseFile, "return c.Open() && (c.Verdict.Kind == VerdictOff ||", "return c.Open() && (c.readsOff() ||"},
	}},
	{"S6", "who was wrong is found out while the node is well", []edit{
		{pathFile, "	return h.OffSince\n", "	return time.Time{}\n"},
	}},
	{"S6", "it stays so in a later boot", []edit{
		{pathFile, "return h.Wrong || alive(", "return alive("},
	}},
	{"S6", "living neighbours are asked until the release", []edit{
		{neighboursFile, "!n.needed() && !n.contradicted() || n.Living == 0 {", "!n.needed() && !n.contradicted() || n.Living == 0 || n.On > 0 {"},
	}},
	{"S5", "a restart is not forgotten with the readings that told of it", []edit{
		{startsFile, "; !d.c.RestartedAt.IsZero() || e.Hints.starting() {", "; d.c.Verdict.Kind == Rebooting || e.Hints.starting() {"},
	}},
	{"S6", "a domain that is silent as a whole has every provider asked", []edit{
		{combineFile, "if o.Cluster.Domain.allSilent() &&", "if false &&"},
	}},
}
