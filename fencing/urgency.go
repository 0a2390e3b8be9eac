package fencing

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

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
func (w *Waiting) words() string {
	return fmt.Sprintf("%s goes first (pods stuck in Terminating: %d, StatefulSets: %d, volumes: %d, exhausted disruption budgets: %d; unresponsive since %s)",
		w.Node, w.Terminating, w.StatefulSets, w.Volumes, w.FullBudgets, clock(w.Since))
}
