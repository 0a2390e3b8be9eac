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
	// Holds is false where the rule stands in the way of the taint.
	Holds bool
	// Evidence is what that rests on.
	Evidence string
}

// rulesOfTaint are the rules on which a taint depends, each with what speaks for it.
var rulesOfTaint = []struct {
	rule, name string
	evidence   func(Policy, Case, Observation) string
}{
	{"S1", "off is proved", func(_ Policy, c Case, _ Observation) string { return c.Verdict.Message }},
	{"S2", "nothing is in doubt", func(_ Policy, c Case, _ Observation) string { return newestWords(c) }},
	{"S3", "it is the right machine", func(_ Policy, c Case, _ Observation) string { return whichMachine(c) }},
	{"S4", "the node is silent", func(_ Policy, _ Case, o Observation) string {
		return fmt.Sprintf("its Ready condition is %s, its Lease was last renewed at %s", o.Node.Ready, timeOrNone(o.Lease.RenewedAt))
	}},
	{"S5", "its group permits it", func(p Policy, _ Case, _ Observation) string {
		return fmt.Sprintf("mode %s, and nobody has paused the node", p.Mode)
	}},
	{"S6", "no one cause for many", func(_ Policy, c Case, o Observation) string { return whatOthersSay(c, o) }},
	{"S8", "nobody else deals with it", func(Policy, Case, Observation) string { return "no other program claims the node" }},
	{"S10", "no other taint is in the way", func(Policy, Case, Observation) string { return "the taint is this case's own" }},
	{"S11", "the evidence agrees", func(Policy, Case, Observation) string { return "nothing contradicts what the provider says" }},
	{"S12", "the machine is not asleep", func(_ Policy, c Case, _ Observation) string { return newestWords(c) }},
}

// Explain holds a case against each rule that a taint depends on: what speaks for it, or
// what stands in its way. The judgement is that of Check and of the verdict.
//
//nolint:gocritic // by value on purpose, as Decide
func Explain(p Policy, c Case, o Observation) []RuleFinding {
	c = c.Clone()
	if c.State == Suspected || c.State == PoweringOffMachine { // as if the taint were intended now
		c.State = Tainting
		c.Taint.IntendedAt = o.Now
	}
	o.Asked = nil // only the last look asks whether persons have said what the case has of them
	for _, g := range c.Requests {
		o.Asked = append(o.Asked, g.Request)
	}
	against := map[string][]string{}
	object := func(rule, why string) {
		if rule == "S17" {
			rule = "S1" // it stands in that one's place
		}
		if why != "" && !slices.Contains(against[rule], why) {
			against[rule] = append(against[rule], why)
		}
	}
	if c.Verdict.Kind != VerdictOff {
		object(c.Verdict.Rule(), c.Verdict.Message)
		if e, ok := c.Deciding(); !ok || e.Failed() { // what is not known speaks for nothing
			object("S3", "the machine has not said which one it is")
			object("S12", "the machine has not said what it does")
		}
	}
	for _, v := range Check(p, c, o, ActionTaint) {
		object(v.Rule, v.Message)
	}
	if c.Hold.Reason == ReasonBudget {
		object("S6", c.Hold.Message)
	}
	findings := make([]RuleFinding, 0, len(rulesOfTaint))
	for _, r := range rulesOfTaint {
		f := RuleFinding{Rule: r.rule, Name: r.name, Holds: len(against[r.rule]) == 0}
		f.Evidence = strings.Join(against[r.rule], "; ")
		if f.Holds {
			f.Evidence = r.evidence(p, c, o)
		}
		findings = append(findings, f)
	}
	return findings
}

// personsWord is the evidence where somebody has vouched for the machine.
const personsWord = "a person's word takes the place of the provider's"

// whatOthersSay is why the same cause cannot have many machines called off that run.
func whatOthersSay(c Case, o Observation) string {
	if c.Verdict.proof() == ProofBootEnded {
		return "each machine ends its own boot, and its peers confirm that"
	}
	for _, s := range o.Sources {
		switch n := s.Neighbours; {
		case s.Provider != c.Verdict.Provider || !n.needed():
		case n.Off == 0 && n.On > 0:
			return fmt.Sprintf("the same path (%s) reports %d healthy machines as on", n.Way, n.On)
		case n.Off == 0:
		case n.On > 0:
			return fmt.Sprintf("%d other machines are called off, too; the same way (%s) calls %d on that run", n.Off, n.Way, n.On)
		default:
			return fmt.Sprintf("%d other machines are called off, too, and this one for longer than a BMC needs to start", n.Off)
		}
	}
	return "no other machine that is reached the same way is called off"
}

func whichMachine(c Case) string {
	if c.Verdict.proof() == ProofManual {
		return personsWord
	}
	e, _ := c.Deciding()
	return e.MatchReason
}

func newestWords(c Case) string {
	if c.Verdict.proof() == ProofManual {
		return personsWord
	}
	e, ok := c.Deciding()
	if !ok {
		return "no provider was needed"
	}
	return fmt.Sprintf("%s says %s", e.Provider, e.Said())
}

func timeOrNone(t time.Time) string {
	if t.IsZero() {
		return "no time that is known"
	}
	return clock(t)
}
