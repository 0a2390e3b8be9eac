package fencing

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

func defaultBudget() Budget {
	return Budget{
		MaxConcurrent: 1, MaxUnhealthy: 40, MaxUnhealthyPercent: true,
		PerDomain: DomainBudget{Label: "topology.kubernetes.io/zone", MaxUnhealthy: 50, MaxUnhealthyPercent: true},
		Cooldown:  5 * time.Minute,
	}
}

// Limit returns how many of total nodes may be unresponsive. A percentage is rounded down, but to
// no less than 1.
func (b Budget) Limit(total int) int {
	if !b.MaxUnhealthyPercent {
		return b.MaxUnhealthy
	}
	return max(1, total*b.MaxUnhealthy/100)
}

// Limit returns how many of a domain's total nodes may be unresponsive: at least 1, and all only
// with 100%. A wholly unresponsive domain has more likely lost its network than all its machines.
func (b DomainBudget) Limit(total int) int {
	limit := b.MaxUnhealthy
	if b.MaxUnhealthyPercent {
		if b.MaxUnhealthy == 100 {
			return total
		}
		limit = total * b.MaxUnhealthy / 100
	}
	return max(1, min(limit, total-1))
}

func (b Budget) validate(check func(ok bool, field, format string, args ...any)) {
	check(b.MaxConcurrent >= 1, "Budget.MaxConcurrent", "is %d, but must be at least 1", b.MaxConcurrent)
	check(b.MaxUnhealthy >= 1 && (!b.MaxUnhealthyPercent || b.MaxUnhealthy <= 100),
		"Budget.MaxUnhealthy", "is %d, but must be at least 1, and at most 100 as a percentage", b.MaxUnhealthy)
	check(b.Cooldown >= 0 && b.Cooldown <= 24*time.Hour, "Budget.Cooldown", "is %s, but must be between 0s and 24h0m0s", b.Cooldown)
	d := b.PerDomain
	check(d.Label != "", "Budget.PerDomain.Label", "is empty, but must be a label key")
	check(d.MaxConcurrent >= 0, "Budget.PerDomain.MaxConcurrent", "is %d, but must be at least 1, or 0 to use the cluster-wide limit", d.MaxConcurrent)
	check(d.MaxUnhealthy >= 1 && (!d.MaxUnhealthyPercent || d.MaxUnhealthy <= 100),
		"Budget.PerDomain.MaxUnhealthy", "is %d, but must be at least 1, and at most 100 as a percentage", d.MaxUnhealthy)
}

// ForgottenAfter is how long the Ready condition of an empty node must be Unknown for the counts to omit the node (S6).
const ForgottenAfter = time.Hour

// Unexplained returns how many nodes are unresponsive for no known reason.
func (c Counts) Unexplained() int { return c.NotReady + c.Late - c.Explained }

// unhealthy returns how many nodes count against MaxUnhealthy. Our own power-off does not explain why a node failed,
// so it must not take the node out of the count: a slow trickle of kubelet failures would power off the whole cluster.
func (c Counts) unhealthy() int { return c.Unexplained() + c.PoweredOff }

// describe returns that count in words, for example "3 of 10 nodes in zone=a are unresponsive".
func (c Counts) describe(where string) string {
	if c.PoweredOff == 0 {
		return fmt.Sprintf("%d of %d nodes%s are unresponsive", c.unhealthy(), c.Nodes, where)
	}
	return fmt.Sprintf("%d of %d nodes%s are unresponsive (nodefence has powered off %d of them)", c.unhealthy(), c.Nodes, where, c.PoweredOff)
}

// queueIfOverBudget queues the case if the budget does not allow it to act (S6), and returns why. Otherwise it returns "".
func (d *decider) queueIfOverBudget() (Reason, string) {
	if d.c.forced(d.o) {
		return "", ""
	}
	b := d.p.Budget
	all := d.o.Cluster.Counts
	domain := d.o.Cluster.Domain
	why := d.withLive(all).whyFull(b.MaxConcurrent, b.Limit(all.Nodes))
	inDomain := ""
	limit := b.PerDomain.MaxConcurrent
	if limit == 0 {
		limit = b.MaxConcurrent
	}
	if domain.Name != "" {
		inDomain = d.withLive(domain.Counts).whyFull(limit, b.PerDomain.Limit(domain.Nodes))
	}
	if why == "" && inDomain != "" {
		why = "in " + b.PerDomain.named(domain.Name) + ", " + inDomain
	}
	if why != "" && d.c.Live {
		why = "counting this node as unresponsive, " + why
	}
	if d.c.InAction() {
		return budgetReason(why), why // The case is already in action, so it must not block others from the queue too.
	}
	d.waiting = d.queueEntry(inDomain != "")
	ahead, first := d.waiting.ahead(d.o.Cluster.Waiting, "")
	var near int
	var firstNear *BudgetWaiter
	if domain.Name != "" && ahead > 0 {
		near, firstNear = d.waiting.ahead(d.o.Cluster.Waiting, domain.Name)
	}
	switch {
	case why != "" && ahead > 0:
		why += "; " + first.describe()
	case why != "":
	case all.InAction+ahead >= b.MaxConcurrent:
		why = "this case is waiting for the power-off budget: " + first.describe()
	case near > 0 && domain.InAction+near >= limit:
		why = "this case is waiting for the power-off budget in " + b.PerDomain.named(domain.Name) + ": " + firstNear.describe()
	default:
		d.waiting = BudgetWaiter{}
	}
	return budgetReason(why), why
}

func budgetReason(why string) Reason {
	if why == "" {
		return ""
	}
	return ReasonBudget
}

// whyFull returns why no further case may act among these nodes, or "".
func (c Counts) whyFull(maxInAction, maxUnhealthy int) string {
	switch unhealthy := c.unhealthy() + c.Fenced; {
	case c.InAction >= maxInAction:
		return fmt.Sprintf("the power-off budget is in use (%d in progress, %d allowed)", c.InAction, maxInAction)
	case unhealthy > maxUnhealthy:
		return fmt.Sprintf("%d of %d nodes are unresponsive or still have an out-of-service taint, which exceeds the budget of %d", unhealthy, c.Nodes, maxUnhealthy)
	}
	return ""
}

// named returns the domain's label selector.
func (b DomainBudget) named(domain string) string { return b.Label + "=" + domain }

// queueEntry returns this case's queue entry.
func (d *decider) queueEntry(domainFull bool) BudgetWaiter {
	w := BudgetWaiter{Node: d.c.Node, Since: d.c.OpenedAt, Terminating: d.o.Workloads.Terminating, Volumes: len(d.o.Workloads.Attachments),
		Domain: d.o.Cluster.Domain.Name, DomainFull: domainFull, SplitBrain: d.c.Exposure.splitBrain()}
	for _, o := range d.c.Disruption.Owners {
		if o.keepsState() {
			w.StatefulSets++
		}
	}
	for _, b := range d.c.Disruption.Budgets {
		if b.Now <= 0 {
			w.ExhaustedPDBs++
		}
	}
	return w
}

// compare orders the queue by impact, then by age. It takes pointers because hundreds of cases may
// be compared pairwise.
func (w *BudgetWaiter) compare(v *BudgetWaiter) int {
	loss := cmp.Or(-TrueFirst(v.SplitBrain, w.SplitBrain), v.Terminating-w.Terminating, v.StatefulSets-w.StatefulSets, v.Volumes-w.Volumes, v.ExhaustedPDBs-w.ExhaustedPDBs)
	if loss != 0 {
		return loss
	}
	return cmp.Or(w.Since.Compare(v.Since), strings.Compare(w.Node, v.Node))
}

// ahead returns how many competing cases rank before w, and the first of them. A domain restricts
// it to that domain.
func (w *BudgetWaiter) ahead(others []BudgetWaiter, domain string) (count int, first *BudgetWaiter) {
	for i := range others {
		v := &others[i]
		samePlace := !v.DomainFull || v.Domain == w.Domain
		if !samePlace || (domain != "" && v.Domain != domain) || v.compare(w) >= 0 {
			continue
		}
		count++
		if first == nil || v.compare(first) < 0 {
			first = v
		}
	}
	return count, first
}

func (w *BudgetWaiter) describe() string {
	if w.SplitBrain {
		return w.Node + " goes first, because its workloads may be running twice"
	}
	return fmt.Sprintf("%s goes first (pods stuck in Terminating: %d, StatefulSets: %d, volumes: %d, exhausted disruption budgets: %d; unresponsive since %s)",
		w.Node, w.Terminating, w.StatefulSets, w.Volumes, w.ExhaustedPDBs, clock(w.Since))
}
