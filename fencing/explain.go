package fencing

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// RuleFinding is what a rule of safety says of a node's case at one moment.
type RuleFinding struct {
	// Rule is its number, as docs/safety.md has it; Name says what it asks.
	Rule, Name string
	// Satisfied is false where the rule stands in the way of the taint.
	Satisfied bool
	// Evidence is what that rests on.
	Evidence string
}

// taintRule is a rule on which a taint depends.
type taintRule struct {
	rule, name string
	// evidence returns why the rule is satisfied, or "" if the rule does not apply to the case.
	evidence func(Policy, Case, Observation) string
}

var rulesOfTaint = []taintRule{
	{"S1", "the machine is proved off", func(_ Policy, c Case, _ Observation) string { return c.Verdict.Message }},
	{"S2", "the readings are conclusive", func(_ Policy, c Case, _ Observation) string { return latestReading(c) }},
	{"S3", "it is the correct machine", func(_ Policy, c Case, _ Observation) string {
		e, _ := usableReading(c)
		return e.MatchReason
	}},
	{"S4", "the node is unresponsive", func(_ Policy, _ Case, o Observation) string {
		return fmt.Sprintf("its Ready condition is %s, and its Lease was last renewed at %s", o.Node.Ready, timeOrNone(o.Lease.RenewedAt))
	}},
	{"S5", "the group allows tainting", func(p Policy, c Case, o Observation) string {
		if p.Mode == Observe && c.forced(o) {
			return "a forced request overrides mode Observe, and the node is not paused"
		}
		return fmt.Sprintf("the mode is %s, and the node is not paused", p.Mode)
	}},
	{"S6", "no wider outage blocks it", func(_ Policy, c Case, o Observation) string { return whyPathTrusted(c, o) }},
	{"S8", "no other controller acts", func(Policy, Case, Observation) string { return "no claim by another controller blocks the case" }},
	{"S10", "there is no foreign taint", func(Policy, Case, Observation) string { return "the node has no other out-of-service taint" }},
	{"S11", "the evidence is consistent", func(_ Policy, c Case, _ Observation) string {
		if !c.ReportedOff() && c.Verdict.Kind != VerdictOff {
			return ""
		}
		return "nothing contradicts the evidence"
	}},
	{"S12", "the machine is not suspended", func(_ Policy, c Case, _ Observation) string {
		if c.Verdict.Kind != VerdictOff && !c.ReportedOff() {
			return ""
		}
		return latestReading(c)
	}},
}

// Explain returns a finding for each rule that applies to tainting the case's node: the evidence that satisfies the rule, or
// what violates it. The findings come from Check and from the verdict. Explain omits a rule that has nothing to judge, such
// as the identity of an unreachable machine, and returns no findings for a case that is past its taint.
//
//nolint:gocritic // by value on purpose, as Decide
func Explain(p Policy, c Case, o Observation) []RuleFinding {
	if c.State == Tainted || c.State == Recovering || c.State == Untainting || !c.Open() {
		return nil
	}
	o.RereadRequests = nil // Only the final safety check re-reads requests from the API server.
	for _, g := range c.Requests {
		o.RereadRequests = append(o.RereadRequests, g.Request)
	}
	against := objections(p, c.Clone(), o)
	findings := make([]RuleFinding, 0, len(rulesOfTaint))
	for _, r := range rulesOfTaint {
		f := RuleFinding{Rule: r.rule, Name: r.name, Satisfied: len(against[r.rule]) == 0, Evidence: strings.Join(against[r.rule], "; ")}
		if f.Satisfied {
			f.Evidence = r.evidence(p, c, o)
		}
		switch proof := c.Verdict.proof(); {
		case r.rule == "S1" && proof == ProofBootEnded:
			f.Rule, f.Name = "S17", "the watchdog ended the boot"
		case r.rule == "S1" && proof == ProofStorageFenced:
			f.Rule, f.Name = "S19", "the node's storage is fenced"
		case r.rule == "S1" && proof == ProofManual:
			f.Name = "the machine is confirmed off"
		}
		if f.Evidence != "" {
			findings = append(findings, f)
		}
	}
	return findings
}

// objections returns, by rule, what would prevent the taint if it were intended now.
func objections(p Policy, c Case, o Observation) map[string][]string {
	if c.State == Suspected || c.State == PoweringOffMachine {
		c.State = Tainting
		c.Taint.IntendedAt = o.Now
	}
	if o.Node.Taint.Case == c.Name {
		o.Node.Taint.Present = false // The case's own taint is not an obstacle.
	}
	against := map[string][]string{}
	object := func(rule, why string) {
		if rule == "S17" || rule == "S19" {
			rule = "S1" // They replace S1.
		}
		if why != "" && !slices.Contains(against[rule], why) {
			against[rule] = append(against[rule], why)
		}
	}
	if c.Verdict.proof() == NoProof {
		object(c.Verdict.Rule(), c.Verdict.Message)
	}
	for _, v := range Check(p, c, o, ActionTaint) {
		object(v.Rule, v.Message)
	}
	return against
}

// whyPathTrusted returns why a faulty management path is ruled out, or "" if no Off reading needs that check.
func whyPathTrusted(c Case, o Observation) string {
	switch proof := c.Verdict.proof(); {
	case proof == NoProof && (c.Hold.Reason == ReasonBudget || c.Hold.Reason == ReasonStorm):
		return "storms and the budget limit only power-offs, so the node fails over if you power its machine off; " + c.Hold.Message
	case proof == ProofBootEnded:
		return "each machine's own watchdog ends its boot, and its peers confirm that"
	case proof == ProofManual, c.Verdict.Kind != VerdictOff:
		return ""
	}
	for _, s := range o.Sources {
		switch n := s.Neighbours; {
		case s.Provider != c.Verdict.Provider || !n.needed():
		case n.Off == 0 && n.On > 0:
			return fmt.Sprintf("the same path (%s) reports %d healthy machines as on", n.SharedPath, n.On)
		case n.Off == 0:
		case n.On > 0:
			return fmt.Sprintf("%d other machines read Off too, but the same path (%s) reports %d healthy machines as on", n.Off, n.SharedPath, n.On)
		default:
			return fmt.Sprintf("%d other machines read Off too, but this one has read Off for longer than a BMC needs to restart", n.Off)
		}
	}
	return "no other machine on the same management path is reported as off"
}

// usableReading returns the reading on which the verdict rests, unless it failed or a manual confirmation replaces it.
func usableReading(c Case) (Evidence, bool) {
	e, ok := c.VerdictReading()
	if !ok || e.Failed() || c.Verdict.proof() == ProofManual {
		return Evidence{}, false
	}
	return e, true
}

func latestReading(c Case) string {
	e, ok := usableReading(c)
	if !ok {
		return ""
	}
	return fmt.Sprintf("%s reports %s", e.Provider, e.Summary())
}

func timeOrNone(t time.Time) string {
	if t.IsZero() {
		return "an unknown time"
	}
	return clock(t)
}
