package fencing

import (
	"fmt"
	"slices"
	"time"
)

// Illness is what a group says of nodes that run and are not well. It is no part of Policy, and no sign is part of an
// Observation: Decide cannot see one, and so never taints or powers off for it.
type Illness struct {
	// Group, Mode and IgnoreClaims are those of the group's Policy.
	Group        string
	Mode         Mode
	IgnoreClaims []string
	// Signs make a node ill, each by itself.
	Signs []Sign
	// Drain permits to cordon an ill node, and to evict its pods.
	Drain bool
	// MaxNodes is how many nodes of the whole cluster may bear our cordon, this one included.
	MaxNodes int
	// WellFor is how long a node must be Ready, and without any sign, to be well again.
	WellFor time.Duration
}

// Sign is a condition of a Node that has had a status for a time.
type Sign struct {
	Condition, Status string
	For               time.Duration
}

// Symptom is a sign whose condition has its status now, for however long.
type Symptom struct {
	Sign
	Since time.Time
}

// Cordon says whether a node is cordoned, and by whom.
type Cordon uint8

// The cordons. The zero value is none.
const (
	NoCordon Cordon = iota
	// OthersCordon is anybody's but ours.
	OthersCordon
	// OurCordon was set for an illness.
	OurCordon
	// LiftedCordon: the Node has our mark, and somebody has taken our cordon off.
	LiftedCordon
	// OverruledCordon: the mark says so by now. A cordon that is there is somebody else's.
	OverruledCordon
)

// Marked tells whether the Node has a mark of ours.
func (c Cordon) Marked() bool { return c >= OurCordon }

// Patient is what is known of one node's health.
type Patient struct {
	Node     NodeFacts
	Lease    LeaseFacts
	Orders   []Order
	Symptoms []Symptom
	// UnwellAt is when it was last seen with a symptom or not Ready, or else first looked at.
	UnwellAt time.Time
	Cordon   Cordon
	// CordonSent: we have asked for its cordon, which may have been set without our seeing it yet.
	CordonSent bool
}

// Census is what bounds drains: how all nodes are (S6).
type Census struct {
	Now time.Time
	// Budget is the cluster's, and Storm is Storm.On.
	Budget Budget
	Storm  bool

	nodes, unfit int
	cordoned     map[string]bool // by us, by node
	hasRoom      map[string]bool // by group
}

// Count adds a node of a group.
func (c *Census) Count(group string, p Patient) {
	if c.nodes == 0 {
		c.cordoned = map[string]bool{}
		c.hasRoom = map[string]bool{}
	}
	c.nodes++
	ours := p.Cordon == OurCordon || p.CordonSent
	if ours {
		c.Cordons(p.Node.Name)
	}
	if ours || len(p.Symptoms) > 0 || p.Node.Cordoned || !p.Up(c.Now) {
		c.unfit++
		return
	}
	c.hasRoom[group] = true
}

// Cordons gives a place to a node that was counted.
func (c *Census) Cordons(node string) { c.cordoned[node] = true }

// Up tells whether the node is in service, and its kubelet speaks. All others are left to their cases.
func (p Patient) Up(now time.Time) bool {
	return p.Node.Ready == ReadyTrue && !p.Node.Taint.Present && p.Lease.Exists && !p.Lease.Late(now, LateAfter)
}

// Treatment is what is done about an illness.
type Treatment uint8

// The treatments. The zero value is none.
const (
	NoTreatment Treatment = iota
	// SetCordon cordons the node and marks that as ours, in one step (S9).
	SetCordon
	// EvictPods asks its pods to leave, as far as their disruption budgets allow.
	EvictPods
	// YieldCordon has the mark say that somebody has overruled us.
	YieldCordon
	// EndCordon removes our mark, and the cordon if that is ours (S10).
	EndCordon
)

// Care is what to do about a node, and how it stands after that. Without a Reason there is nothing new to say.
type Care struct {
	Do      Treatment
	Reason  Reason
	Message string
}

// Treat judges one node. All that it has to remember is on the Node, so that any leader comes to the same.
func (i Illness) Treat(p Patient, c Census) Care {
	sign := p.sign(c.Now)
	well := len(i.Signs) == 0 || len(p.Symptoms) == 0 && p.Up(c.Now) && c.Now.Sub(p.UnwellAt) >= i.WellFor
	hands := i.handsOff(p)
	switch {
	case p.Cordon.Marked() && hands != "":
		return Care{Reason: ReasonIll, Message: "nodefence cordoned the degraded node, and is now leaving it unchanged: " + hands}
	case p.Cordon.Marked() && (well || !i.Drain):
		return Care{Do: EndCordon}
	case well:
		return Care{Reason: ReasonWell, Message: "the node has none of the conditions in its group's illness.signs"}
	case p.Cordon == LiftedCordon:
		return Care{Do: YieldCordon}
	case sign == "" && p.Cordon == OurCordon:
		return Care{Reason: ReasonIllCordoned, Message: fmt.Sprintf("pods are evicted only while the problem lasts; nodefence uncordons the node once it has been Ready and free of problems for %s", i.WellFor)}
	case sign == "":
		return Care{}
	case hands != "":
		return notDrained(sign, hands)
	}
	if why := i.noDrain(p, c); why != "" {
		return notDrained(sign, why)
	}
	if p.Cordon == OurCordon {
		return Care{Do: EvictPods, Reason: ReasonIllCordoned, Message: sign}
	}
	return Care{Do: SetCordon, Reason: ReasonIllCordoned, Message: sign}
}

func notDrained(sign, why string) Care {
	return Care{Reason: ReasonIll, Message: sign + "; no pods are being evicted, because " + why}
}

// sign says which symptom has lasted long enough, or nothing.
func (p Patient) sign(now time.Time) string {
	for _, s := range p.Symptoms {
		if now.Sub(s.Since) >= s.For {
			return fmt.Sprintf("%s has been %s for %s or longer", s.Condition, s.Status, s.For)
		}
	}
	return ""
}

// handsOff says why nothing at all is changed, or nothing. Who claims the node may count on its cordon (S8).
func (i Illness) handsOff(p Patient) string {
	if i.Mode == Observe {
		return "the mode is Observe"
	}
	o := Observation{Orders: p.Orders}
	for _, c := range p.Node.Claims {
		if o.foreign(c) && !slices.Contains(i.IgnoreClaims, c.By) {
			return c.By + " claims the node: " + c.Sign
		}
	}
	return p.Node.Paused
}

// noDrain says why a drain may neither begin nor go on, or nothing.
func (i Illness) noDrain(p Patient, c Census) string {
	others := len(c.cordoned)
	if c.cordoned[p.Node.Name] {
		others--
	}
	switch {
	case !i.Drain:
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
	case !c.hasRoom[i.Group]:
		return "no other node in the group is healthy and schedulable"
	case others >= i.MaxNodes:
		return "nodefence has already cordoned as many nodes as illness.maxNodes allows"
	}
	return ""
}

const (
	// lateComers is how long after the cordon a pod may have been made and is still evicted: the scheduler learns of a
	// cordon a moment later, and clocks differ.
	cordonLag = time.Minute
	// drainWithin is how long a drain may take before people are told what is left.
	drainWithin = 10 * time.Minute
)

// Resident is a pod that could run elsewhere than on its ill node.
type Resident struct {
	CreatedAt time.Time
	// Owned: a controller would make another. Leaving: it is being deleted.
	Owned, Leaving bool
}

// Evicted tells whether the pod is asked to leave. One without an owner would be lost, and one that came in spite of
// the cordon would come again.
func (r Resident) Evicted(cordonedAt time.Time) bool {
	return r.Owned && !r.Leaving && r.CreatedAt.Before(cordonedAt.Add(cordonLag))
}

// Left gives how a drain stands with the pods that are still there, so long after its cordon (S14).
func (c Care) Left(pods []string, after time.Duration) Care {
	if len(pods) > 0 && after >= drainWithin {
		c.Reason = ReasonIllDrainStuck
		c.Message += "; " + listing("remaining pods", pods)
	}
	return c
}
