package fencing

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Budget bounds how much may be taken from the cluster at once (S6): machines that may run, and are
// powered off. The release of a machine that is proved off takes nothing, and needs none of this. It is
// the same for all groups.
type Budget struct {
	// MaxConcurrent is how many cases may be in action (their machines being powered
	// off, until the workloads have left) at once. At least 1.
	MaxConcurrent int
	// MaxUnhealthy is how many of the cluster's nodes may be silent or powered off by nodefence. Above it a common cause
	// is suspected, and no machine is powered off.
	// Percent of all nodes when MaxUnhealthyPercent is set.
	MaxUnhealthy        int
	MaxUnhealthyPercent bool
	// PerDomain bounds the same within each failure domain.
	PerDomain DomainBudget
	// Cooldown is how long no machine is powered off after a storm: in the gaps of a
	// network that comes and goes the nodes look well.
	Cooldown time.Duration
}

// DomainBudget bounds what happens at once in each failure domain: the nodes that
// have the same value of a label, and with it a switch, a feed or a building that
// can fail as one.
//
// Nodes without the label are in no domain and have the cluster's limits alone:
// nothing says that they share anything, and taken together they would be, in a
// cluster without such labels, the whole cluster, which has limits of its own.
type DomainBudget struct {
	// Label is the label's key.
	Label string
	// MaxConcurrent is how many cases may be in action at once in one domain; 0 for
	// as many as in the whole cluster.
	MaxConcurrent int
	// MaxUnhealthy is how many of a domain's nodes may be silent. Percent of
	// the domain's nodes when MaxUnhealthyPercent is set.
	MaxUnhealthy        int
	MaxUnhealthyPercent bool
}

func defaultBudget() Budget {
	return Budget{
		MaxConcurrent: 1, MaxUnhealthy: 40, MaxUnhealthyPercent: true,
		PerDomain: DomainBudget{Label: "topology.kubernetes.io/zone", MaxUnhealthy: 50, MaxUnhealthyPercent: true},
		Cooldown:  5 * time.Minute,
	}
}

// Limit is the highest number of silent nodes that the budget allows among
// total nodes. A percentage is rounded down, but one node may always fail.
func (b Budget) Limit(total int) int {
	if !b.MaxUnhealthyPercent {
		return b.MaxUnhealthy
	}
	return max(1, total*b.MaxUnhealthy/100)
}

// Limit is the highest number of silent nodes that the budget allows among the
// total of a domain. One may always fail; all at once only where the budget says so
// in as many words (100%): a domain that is silent as a whole has lost its network
// more often than all its machines.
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

// validate gives check every value that is out of bounds.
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

// ClusterFacts are what the budget needs to know (S6).
type ClusterFacts struct {
	// Counts are those of all nodes. Without any it is not known how many there are.
	Counts
	// Domain is the node's failure domain.
	Domain DomainFacts
	// Waiting are the other cases that could act if the budget had a place for them.
	Waiting []Waiting
	// StormSeenAt is when too many nodes were silent for the last time, in the
	// cluster or in the domain; zero for never.
	StormSeenAt time.Time
	// RegainedAt is when our connection to the API server came back for the last
	// time; zero when it was never lost.
	RegainedAt time.Time
}

// DomainFacts are what the budget needs to know of a failure domain.
type DomainFacts struct {
	// Name is the value of the domain's label; empty for a node that is in none.
	Name string
	Counts
}

// Counts are numbers of nodes.
type Counts struct {
	// Nodes is how many there are.
	Nodes int
	// NotReady is how many are not Ready, this one included.
	NotReady int
	// Late is how many are Ready, but have not renewed their Lease for LateAfter.
	Late int
	// Fenced is how many are Ready and carry an out-of-service taint still: they
	// are not back yet.
	Fenced int
	// InAction is how many other cases are being powered off and still have workloads
	// on them.
	InAction int
	// Explained is how many of NotReady and Late are no sign of a broken network
	// (Case.Explained), or have a kubelet that speaks.
	Explained int
	// PoweredOff is how many of Explained nodefence has powered off itself (Case.PoweredOff).
	PoweredOff int
	// Lately is how many of the rest have fallen silent within the last HiddenFor.
	Lately int
	// Unnoticed is how many of Late have no such reason: the control plane has not seen it yet, or
	// is stale, or our own view is.
	Unnoticed int
}

// Silent is how many nodes are not heard of for no reason that is known.
func (c Counts) Silent() int { return c.NotReady + c.Late - c.Explained }

// unhealthy returns how many nodes count against MaxUnhealthy. Our own power-off does not explain why a node failed,
// so it must not take the node out of the count: a slow trickle of kubelet failures would power off the whole cluster.
func (c Counts) unhealthy() int { return c.Silent() + c.PoweredOff }

// describe returns that count in words, for example "3 of 10 nodes in zone=a are silent".
func (c Counts) describe(where string) string {
	if c.PoweredOff == 0 {
		return fmt.Sprintf("%d of %d nodes%s are unresponsive", c.unhealthy(), c.Nodes, where)
	}
	return fmt.Sprintf("%d of %d nodes%s are unresponsive (nodefence has powered off %d of them)", c.unhealthy(), c.Nodes, where, c.PoweredOff)
}

// overBudget says why the budget does not allow another case in action (S6), or
// nothing.
func (d *decider) overBudget() (Reason, string) {
	if d.c.forced(d.o) {
		return "", ""
	}
	b := d.p.Budget
	all := d.o.Cluster.Counts
	domain := d.o.Cluster.Domain
	why := all.full(b.MaxConcurrent, b.Limit(all.Nodes))
	inDomain := ""
	limit := b.PerDomain.MaxConcurrent
	if limit == 0 {
		limit = b.MaxConcurrent
	}
	if domain.Name != "" {
		inDomain = domain.full(limit, b.PerDomain.Limit(domain.Nodes))
	}
	if why == "" && inDomain != "" {
		why = "in " + b.PerDomain.named(domain.Name) + ", " + inDomain
	}
	if d.c.InAction() {
		return budgetReason(why), why // it has its place, and nobody is to wait for it while it waits
	}
	d.waiting = d.waitsNow(inDomain != "")
	ahead, first := d.waiting.ahead(d.o.Cluster.Waiting, "")
	var near int
	var firstNear *Waiting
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
		d.waiting = Waiting{}
	}
	return budgetReason(why), why
}

func budgetReason(why string) Reason {
	if why == "" {
		return ""
	}
	return ReasonBudget
}

// full says why no other case may come into action among the nodes, or nothing.
func (c Counts) full(maxInAction, maxUnhealthy int) string {
	switch unhealthy := c.unhealthy() + c.Fenced; {
	case c.InAction >= maxInAction:
		return fmt.Sprintf("the power-off budget is in use (%d in progress, %d allowed)", c.InAction, maxInAction)
	case unhealthy > maxUnhealthy:
		return fmt.Sprintf("%d of %d nodes are unresponsive or still have an out-of-service taint, and the budget allows %d", unhealthy, c.Nodes, maxUnhealthy)
	}
	return ""
}

// named gives a domain as people select its nodes.
func (b DomainBudget) named(domain string) string { return b.Label + "=" + domain }

// Waiting is a case that could act if the budget had a place for it (S6), with what
// the loss of its node hurts. The zero value is a case that does not wait.
type Waiting struct {
	Node string
	// Since is when its case was opened.
	Since time.Time
	// Terminating is how many pods are being deleted and cannot leave, StatefulSets
	// and Volumes how many there are on the node, and FullBudgets how many
	// PodDisruptionBudgets have no room left.
	Terminating, StatefulSets, Volumes, FullBudgets int
	// Domain is the node's failure domain. DomainFull is set while that has no place:
	// the case is then in nobody's way elsewhere.
	Domain     string
	DomainFull bool
}

// waitsNow is this case in the line.
func (d *decider) waitsNow(domainFull bool) Waiting {
	w := Waiting{Node: d.c.Node, Since: d.c.OpenedAt, Terminating: d.o.Workloads.Terminating, Volumes: len(d.o.Workloads.Attachments),
		Domain: d.o.Cluster.Domain.Name, DomainFull: domainFull}
	for _, o := range d.c.Disruption.Owners {
		if o.keepsState() {
			w.StatefulSets++
		}
	}
	for _, b := range d.c.Disruption.Budgets {
		if b.Now <= 0 {
			w.FullBudgets++
		}
	}
	return w
}

// compare orders the line: whose loss hurts most comes first, then who has waited
// longest. It takes pointers because a line may have hundreds of cases, each of which is
// compared with all others.
func (w *Waiting) compare(v *Waiting) int {
	loss := cmp.Or(v.Terminating-w.Terminating, v.StatefulSets-w.StatefulSets, v.Volumes-w.Volumes, v.FullBudgets-w.FullBudgets)
	if loss != 0 {
		return loss
	}
	return cmp.Or(w.Since.Compare(v.Since), strings.Compare(w.Node, v.Node))
}

// ahead counts those that wait for the same place and go before this one, and gives the first of
// them; with a domain, only those in it.
func (w *Waiting) ahead(others []Waiting, domain string) (count int, first *Waiting) {
	for i := range others {
		v := &others[i]
		samePlace := !v.DomainFull || v.Domain == w.Domain
		if !samePlace || domain != "" && v.Domain != domain || v.compare(w) >= 0 {
			continue
		}
		count++
		if first == nil || v.compare(first) < 0 {
			first = v
		}
	}
	return count, first
}

// words say who it is and why.
func (w *Waiting) describe() string {
	return fmt.Sprintf("%s goes first (pods stuck in Terminating: %d, StatefulSets: %d, volumes: %d, exhausted disruption budgets: %d; unresponsive since %s)",
		w.Node, w.Terminating, w.StatefulSets, w.Volumes, w.FullBudgets, clock(w.Since))
}
