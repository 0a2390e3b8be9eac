package fencing

import "slices"

// Transition is a change of a case's state that one decision can make.
type Transition struct {
	From, To CaseState
	// Cause says when it usually happens.
	Cause string
}

// AnyOpenState is the From of a transition that can start in every state but NoCase and Closed. No case has this state,
// so it is not one of the constants that a switch must cover.
var AnyOpenState = Closed + 1

// Transitions is the state machine of a case. Decide does not consult it. Package scenario checks every decision against it, and the
// diagram in docs/development/architecture.md is generated from it.
var Transitions = []Transition{
	{NoCase, Suspected, "the node fails"},
	{NoCase, Tainted, "a taint has no case"},

	{Suspected, PoweringOffMachine, "a power-off is allowed"},
	{Suspected, Tainting, "the proof is complete"},
	{Suspected, Tainted, "a late or foreign taint is seen"},

	{PoweringOffMachine, Tainting, "the proof is complete"},
	{PoweringOffMachine, Suspected, "the power-off is given up"},

	{Tainting, Tainted, "the taint is seen"},
	{Tainting, Suspected, "the intent is withdrawn"},
	{Tainting, Recovering, "the taint is gone and the node is Ready"},

	{Tainted, Recovering, "the machine or the node is back"},
	{Tainted, Untainting, "an operator releases the node"},

	{Recovering, Untainting, "nothing needs the taint"},
	{Recovering, Tainted, "the machine is proved off again"},

	{Untainting, Closed, "the taint is gone"},
	{Untainting, Recovering, "the intent is withdrawn"},

	{Distrusted, Suspected, "trust is restored while the node is down"},
	{Distrusted, Tainted, "trust is restored under a storage fence"},

	{AnyOpenState, Distrusted, "the evidence is contradicted"},
	{AnyOpenState, Closed, "the incident ends, or the Node is gone"},
}

// CanBecome reports whether one decision may take a case from s to next. The decision that opens a case also advances it, and so
// can make two transitions.
func (s CaseState) CanBecome(next CaseState) bool {
	open := s != NoCase && s != Closed
	return s == next || slices.ContainsFunc(Transitions, func(t Transition) bool {
		starts := t.From == s || (t.From == AnyOpenState && open)
		ends := t.To == next || (s == NoCase && starts && t.To.CanBecome(next))
		return starts && ends
	})
}
