// Package degraded reports, cordons and drains degraded nodes, as fencing.DegradedPolicy.Decide decides. The
// reconcile loop never waits for it.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package degraded

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/election"
	"github.com/nodefence/nodefence/controller/reporting"
	"github.com/nodefence/nodefence/controller/tasks/requests"
	"github.com/nodefence/nodefence/fencing"
)

const checkEvery = 10 * time.Second

// Drainer handles degraded nodes while the controller is the leader.
type Drainer struct {
	Clock    clock.Clock
	Kube     *kube.Cluster
	Election *election.Election
	Requests *requests.Cache
	Reporter *reporting.Reporter
	// Rules and Budget return the current configuration. Run does nothing if Rules is nil.
	Rules  func(*corev1.Node) fencing.DegradedPolicy
	Budget func() fencing.Budget
	// Storm, Lease and DetectorRequests return the controller's state.
	Storm            func() bool
	Lease            func(node string) fencing.LeaseFacts
	DetectorRequests func(node string) []fencing.DetectorRequest

	// records tracks each node from its first symptom until it recovers.
	records map[string]*nodeRecord
	// watching is set after the first check.
	watching bool
}

// nodeRecord is what this leader has observed and reported about a node.
type nodeRecord struct {
	uid         types.UID
	group       string
	onsets      map[onset]time.Time
	unhealthyAt time.Time
	// unattended is fencing.DegradedPolicy.PowerOff.
	unattended bool
	// sentFor is the resource version for which a cordon was sent. The patch can apply only while
	// the Node has that version.
	sentFor    string
	reported   fencing.Entry
	reportedAt map[fencing.Reason]time.Time
}

// onset identifies one occurrence of a condition. A new transition time means that the condition
// cleared between two checks.
type onset struct {
	condition, status string
	transition        int64
}

// Run checks all nodes periodically until ctx ends. After a start or an API server outage, it first
// waits until unresponsive nodes can be detected (S6).
func (d *Drainer) Run(ctx context.Context) {
	if d.Rules == nil {
		return
	}
	d.records = map[string]*nodeRecord{}
	begun := d.Clock.Now()
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		known := d.Clock.Now().Add(-fencing.UnresponsiveAfter)
		if !begun.After(known) && !d.Clock.At(d.Election.Regained()).After(known) {
			d.checkNodes(ctx)
			d.watching = true
		}
	}
}

func (d *Drainer) checkNodes(ctx context.Context) {
	for name, c := range d.records {
		if n, there := d.Kube.Node(name); !there || n.UID != c.uid {
			d.report(name, fencing.DrainDecision{Reason: fencing.ReasonWell, Message: "the Node was deleted"})
		}
	}
	var all, tracked []*corev1.Node
	for _, o := range d.Kube.Nodes.GetStore().List() {
		if n, ok := o.(*corev1.Node); ok {
			all = append(all, n)
			if d.track(n) {
				tracked = append(tracked, n)
			}
		}
	}
	if len(tracked) == 0 {
		return
	}
	counts := fencing.HealthCounts{Now: d.Clock.Now(), Budget: d.Budget(), Storm: d.Storm()}
	for _, n := range all {
		rules := d.Rules(n)
		counts.Count(rules.Group, d.observe(n, rules))
	}
	slices.SortFunc(tracked, func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range tracked {
		decision := d.reconcile(ctx, n, &counts)
		if ctx.Err() != nil {
			return // Do not report the end of the term as a problem of the node.
		}
		d.report(n.Name, decision)
	}
}

// track reports whether the node has a record. It creates one for a symptom or for nodefence's
// cordon annotation.
func (d *Drainer) track(n *corev1.Node) bool {
	if d.records[n.Name] != nil {
		return true
	}
	cordon, _ := kube.CordonOf(n)
	if !cordon.Marked() && len(n.Status.Conditions) == 1 && n.Status.Conditions[0].Type == corev1.NodeReady {
		return false // Ready is never a sign, and matching thousands of nodes to groups is slow.
	}
	rules := d.Rules(n)
	if !cordon.Marked() && !HasSign(n, rules.Signs) {
		return false
	}
	d.records[n.Name] = &nodeRecord{uid: n.UID, group: rules.Group, unhealthyAt: d.Clock.Now(), reportedAt: map[fencing.Reason]time.Time{}}
	return true
}

// HasSign reports whether one of the node's conditions matches a sign, however briefly.
func HasSign(n *corev1.Node, signs []fencing.Sign) bool {
	return slices.ContainsFunc(signs, func(s fencing.Sign) bool { return matchingCondition(n, s) != nil })
}

// matchingCondition returns the node's condition that matches the sign, or nil.
func matchingCondition(n *corev1.Node, s fencing.Sign) *corev1.NodeCondition {
	for i := range n.Status.Conditions {
		if c := &n.Status.Conditions[i]; string(c.Type) == s.Condition && string(c.Status) == s.Status {
			return c
		}
	}
	return nil
}

// observe returns the node's health and updates its record.
func (d *Drainer) observe(n *corev1.Node, rules fencing.DegradedPolicy) fencing.DrainCandidate {
	p := fencing.DrainCandidate{Node: kube.NodeFacts(n), Lease: d.Lease(n.Name)}
	p.Cordon, _ = kube.CordonOf(n)
	c := d.records[n.Name]
	if c == nil {
		return p
	}
	now := d.Clock.Now()
	onsets := map[onset]time.Time{}
	for _, s := range rules.Signs {
		shown := matchingCondition(n, s)
		if shown == nil {
			continue
		}
		key := onset{s.Condition, s.Status, shown.LastTransitionTime.Unix()}
		since, known := c.onsets[key]
		if !known {
			since = d.symptomSince(shown.LastTransitionTime.Time, now)
		}
		onsets[key] = since
		p.Symptoms = append(p.Symptoms, fencing.Symptom{Sign: s, Since: since})
	}
	c.onsets = onsets
	if len(onsets) > 0 || !p.Up(now) {
		c.unhealthyAt = now
	}
	p.UnhealthyAt = c.unhealthyAt
	p.CordonSent = c.sentFor == n.ResourceVersion
	p.DetectorRequests = d.DetectorRequests(n.Name)
	return p
}

// symptomSince returns when a newly seen symptom began. The node's own timestamp is trusted only in
// a new leader's first check.
func (d *Drainer) symptomSince(transition, now time.Time) time.Time {
	if d.watching || transition.IsZero() || d.Clock.FromWallTime(transition).After(now) {
		return now
	}
	return d.Clock.FromWallTime(transition)
}
