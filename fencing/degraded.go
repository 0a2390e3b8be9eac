package fencing

import (
	"fmt"
	"slices"
	"time"
)

// DegradedPolicy is a group's policy for degraded nodes. It is separate from Policy, and an Observation
// has no symptoms, so Decide can never taint or power off a node for its conditions alone.
type DegradedPolicy struct {
	// Group, Mode and IgnoreClaims are those of the group's Policy.
	Group        string
	Mode         Mode
	IgnoreClaims []string
	// Signs are the conditions that make a node degraded. One is enough.
	Signs []Sign
	// Drain permits cordoning a degraded node and evicting its pods.
	Drain bool
	// PowerOff is Policy.PowerOffWhenDegraded. The cordon is then a step of an automatic failover, and no warning.
	PowerOff bool
	// MaxNodes is how many nodes in the cluster nodefence may have cordoned, including this one.
	MaxNodes int
	// WellFor is how long a node must be Ready and free of symptoms to count as healthy again.
	WellFor time.Duration
}

// Sign is a Node condition that has had a given status for a given time.
type Sign struct {
	Condition, Status string
	For               time.Duration
}

// Symptom is a sign whose condition has that status now, however briefly.
type Symptom struct {
	Sign
	Since time.Time
}

// Cordon says whether a node is cordoned, and by whom.
type Cordon uint8

// The cordons. The zero value is none.
const (
	NoCordon Cordon = iota
	// OthersCordon was set by someone else.
	OthersCordon
	// OurCordon was set by nodefence.
	OurCordon
	// LiftedCordon means that the Node has nodefence's mark, but someone has uncordoned it.
	LiftedCordon
	// OverruledCordon means that the mark records that override. Any present cordon is someone
	// else's.
	OverruledCordon
)

// Marked reports whether the Node has nodefence's mark.
func (c Cordon) Marked() bool { return c >= OurCordon }

// DrainCandidate describes one node's health.
type DrainCandidate struct {
	Node             NodeFacts
	Lease            LeaseFacts
	DetectorRequests []DetectorRequest
	Symptoms         []Symptom
	// UnhealthyAt is when the node last had a symptom or was NotReady, or else when it was first seen.
	UnhealthyAt time.Time
	Cordon      Cordon
	// CordonSent is set if nodefence has sent a cordon that it may not have observed yet.
	CordonSent bool
}

// HealthCounts summarises the health of all nodes, which limits drains (S6).
type HealthCounts struct {
	Now time.Time
	// Budget is the cluster's, and Storm is Storm.On.
	Budget Budget
	Storm  bool

	nodes, unfit int
	cordoned     map[string]bool // the nodes that nodefence has cordoned
	hasRoom      map[string]bool // the groups with a healthy, schedulable node
}

// Count adds a node of a group.
func (c *HealthCounts) Count(group string, p DrainCandidate) {
	if c.nodes == 0 {
		c.cordoned = map[string]bool{}
		c.hasRoom = map[string]bool{}
	}
	c.nodes++
	ours := p.Cordon == OurCordon || p.CordonSent
	if ours {
		c.AddCordon(p.Node.Name)
	}
	if ours || len(p.Symptoms) > 0 || p.Node.Cordoned || !p.Up(c.Now) {
		c.unfit++
		return
	}
	c.hasRoom[group] = true
}

// AddCordon records that nodefence cordons a node. Call Count first.
func (c *HealthCounts) AddCordon(node string) { c.cordoned[node] = true }

// Up reports whether the node is Ready, untainted and sending heartbeats. Any other node is left to
// its case.
func (c DrainCandidate) Up(now time.Time) bool {
	return c.Node.Ready == ReadyTrue && !c.Node.Taint.Present && c.Lease.Exists && !c.Lease.Late(now, UnresponsiveAfter)
}

// DrainAction is an action on a degraded node.
type DrainAction uint8

// The drain actions. The zero value is none.
const (
	NoDrainAction DrainAction = iota
	// SetCordon cordons and marks the node in one step (S9).
	SetCordon
	// EvictPods evicts the node's pods, as far as their disruption budgets allow.
	EvictPods
	// YieldCordon records in the mark that someone has overridden the cordon.
	YieldCordon
	// EndCordon removes the mark, and the cordon if it is nodefence's (S10).
	EndCordon
)

// DrainDecision is the action to take on a node, and its status afterwards. An empty Reason means that there
// is nothing new to report.
type DrainDecision struct {
	Do      DrainAction
	Reason  Reason
	Message string
}

// Decide decides what to do about one node. Its state is stored on the Node, so every leader decides
// the same.
func (d DegradedPolicy) Decide(p DrainCandidate, c HealthCounts) DrainDecision {
	sign := p.sign(c.Now)
	well := len(d.Signs) == 0 || (len(p.Symptoms) == 0 && p.Up(c.Now) && c.Now.Sub(p.UnhealthyAt) >= d.WellFor)
	exempt := d.whyExempt(p)
	switch {
	case p.Cordon.Marked() && exempt != "":
		return DrainDecision{Reason: ReasonIll, Message: "nodefence cordoned the degraded node, and is now leaving it unchanged: " + exempt}
	case p.Cordon.Marked() && (well || !d.Drain):
		return DrainDecision{Do: EndCordon}
	case well:
		return DrainDecision{Reason: ReasonWell, Message: "the node has none of the conditions in its group's illness.signs"}
	case p.Cordon == LiftedCordon:
		return DrainDecision{Do: YieldCordon}
	case sign == "" && p.Cordon == OurCordon:
		return DrainDecision{Reason: ReasonIllCordoned, Message: fmt.Sprintf("pods are evicted only while the problem lasts; nodefence uncordons the node once it has been Ready and free of problems for %s", d.WellFor)}
	case sign == "":
		return DrainDecision{}
	case d.PowerOff && p.Cordon == OurCordon && !p.Up(c.Now): // Its case reports it.
		return DrainDecision{}
	case exempt != "":
		return notDrained(sign, exempt)
	}
	if why := d.whyNoDrain(p, c); why != "" {
		return notDrained(sign, why)
	}
	if p.Cordon == OurCordon {
		return DrainDecision{Do: EvictPods, Reason: ReasonIllCordoned, Message: sign}
	}
	return DrainDecision{Do: SetCordon, Reason: ReasonIllCordoned, Message: sign}
}

func notDrained(sign, why string) DrainDecision {
	return DrainDecision{Reason: ReasonIll, Message: sign + "; no pods are being evicted, because " + why}
}

// sign describes the first symptom that has lasted long enough, or returns "".
func (c DrainCandidate) sign(now time.Time) string {
	for _, s := range c.Symptoms {
		if now.Sub(s.Since) >= s.For {
			return fmt.Sprintf("%s has been %s for %s or longer", s.Condition, s.Status, s.For)
		}
	}
	return ""
}

// whyExempt returns why the node must not be changed at all, or "". A claimant may rely on the
// node's cordon (S8).
func (d DegradedPolicy) whyExempt(p DrainCandidate) string {
	if d.Mode == Observe {
		return "the mode is Observe"
	}
	o := Observation{DetectorRequests: p.DetectorRequests}
	for _, c := range p.Node.Claims {
		if o.foreign(c) && !slices.Contains(d.IgnoreClaims, c.By) {
			return c.By + " claims the node: " + c.Sign
		}
	}
	return p.Node.Paused
}

// whyNoDrain returns why a drain may neither start nor continue, or "".
func (d DegradedPolicy) whyNoDrain(p DrainCandidate, c HealthCounts) string {
	others := len(c.cordoned)
	if c.cordoned[p.Node.Name] {
		others--
	}
	switch {
	case !d.Drain:
		return "the group does not set illness.drain"
	case p.Cordon == OthersCordon:
		return "someone else has cordoned the node"
	case p.Cordon == OverruledCordon:
		return "someone has removed nodefence's cordon"
	case !p.Up(c.Now):
		return "the node is unresponsive, NotReady or out of service"
	case c.Storm:
		return "too many nodes are unresponsive (a storm)"
	case c.unfit > c.Budget.Limit(c.nodes):
		return "more nodes are degraded, unresponsive or cordoned than budget.maxUnhealthy allows"
	case !c.hasRoom[d.Group]:
		return "no other node in the group is healthy and schedulable"
	case others >= d.MaxNodes:
		return "nodefence has already cordoned as many nodes as illness.maxNodes allows"
	}
	return ""
}

const (
	// cordonLag is how long after the cordon a pod may be created and still be evicted. The
	// scheduler sees a cordon late, and clocks differ.
	cordonLag = time.Minute
	// drainWithin is how long a drain may take before the remaining pods are reported.
	drainWithin = 10 * time.Minute
)

// MovablePod is a pod on a degraded node that could run elsewhere.
type MovablePod struct {
	CreatedAt time.Time
	// Owned is set if a controller would replace the pod, and Leaving if it is terminating.
	Owned, Leaving bool
}

// Evicted reports whether to evict the pod. A pod without an owner would be lost, and one that was
// scheduled despite the cordon would come back.
func (p MovablePod) Evicted(cordonedAt time.Time) bool {
	return p.Owned && !p.Leaving && p.CreatedAt.Before(cordonedAt.Add(cordonLag))
}

// WithRemainingPods returns the drain's status, given the remaining pods and the time since the cordon (S14).
func (d DrainDecision) WithRemainingPods(pods []string, after time.Duration) DrainDecision {
	if len(pods) > 0 && after >= drainWithin {
		d.Reason = ReasonIllDrainStuck
		d.Message += "; " + listing("remaining pods", pods)
	}
	return d
}
