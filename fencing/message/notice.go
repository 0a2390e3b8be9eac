// Package message says in words what was decided: one notice for each thing that people
// may want to know, and its text, short enough for a phone.
//
// What lives here: notice.go finds out of a decision what there is to say, view.go puts it
// into words, template.go writes them. What must not: who is told, and how. It is as pure as
// package fencing.
package message

import (
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Kind is what a notice is about.
type Kind string

// The kinds.
const (
	// Held: a case may not go on; told again while it lasts.
	Held Kind = "Held"
	// Step: something was done about a node or its machine, or somebody should look.
	Step Kind = "Step"
	// Detail: any other entry of a case's timeline.
	Detail Kind = "Detail"
	// Closed: the end of a case.
	Closed Kind = "Closed"
	// Storm: so many nodes are silent that no machine is powered off, or no more.
	Storm Kind = "Storm"
	// Machine: the machine of a healthy node could not be fenced, or could be again.
	Machine Kind = "Machine"
	// Illness: a node shows a sign of illness, or no more.
	Illness Kind = "Illness"
	// Channel: a channel reaches nobody, or works again. The other channels tell of it.
	Channel Kind = "Channel"
	// Workload: what the loss of a node means for a workload. Only channels for its namespace tell of it.
	Workload Kind = "Workload"
	// Test: somebody tries whether people are told. Everybody wants it.
	Test Kind = "Test"
)

// Kinds lists those that a channel may choose from.
func Kinds() []Kind { return []Kind{Held, Step, Detail, Closed, Storm, Machine, Channel, Illness} }

// UnmarshalText takes exactly the names above.
func (k *Kind) UnmarshalText(text []byte) error {
	for _, known := range Kinds() {
		if string(known) == string(text) {
			*k = known
			return nil
		}
	}
	return fmt.Errorf("is %q, but must be one of Held, Step, Detail, Closed, Storm, Machine, Channel, Illness", text)
}

// Notice is one thing that people may want to know.
type Notice struct {
	Kind Kind
	// Entry is what happened, when, and how much it matters.
	Entry fencing.Entry
	// Node is empty for a storm.
	Node string
	// Group is the node's group in the configuration.
	Group string
	// Channel is the name of the channel that a notice of that kind is about.
	Channel string
	// Namespace and Workload, its kind and name, are what a notice of that kind is about.
	Namespace, Workload string
	// Remedy is what a person can do, where the entry's reason does not say it.
	Remedy string
	// Case is the case as it was stored; the zero Case where there is none.
	Case fencing.Case
	// Again is set when people were told the same before.
	Again bool
	// Over is set when something has ended.
	Over bool
	// Quiet is set when there is nothing new to say, and only what is so is to be known.
	Quiet bool
	// Resumed is set for what a new leader finds, and the last one may have told.
	Resumed bool
}

// ReplayFor is for how long after it was stored a new leader tells again what the last one
// may not have come to tell: longer than it takes to take the lead over.
const ReplayFor = 2 * time.Minute

// steps are the entries of little severity that people want to know of all the same.
var steps = map[fencing.Reason]bool{
	fencing.ReasonTaintApplied: true, fencing.ReasonPowerOnIntended: true,
}

// OfDecision gives what a decision, which was stored, has to say. The last notice has the
// case as it is now.
func OfDecision(dec fencing.Decision) []Notice {
	var notices []Notice
	told := map[fencing.Reason]bool{}
	for _, a := range dec.Actions {
		if a.Kind == fencing.ActionAlert {
			told[a.Alert.Reason] = true
			notices = append(notices, held(dec.Case, a.Alert))
		}
	}
	var said []Notice
	for i, e := range dec.Entries {
		if !told[e.Reason] {
			said = append(said, ofEntry(dec.Case, e, i == len(dec.Entries)-1))
		}
	}
	return append(said, notices...)
}

func held(kase fencing.Case, alert fencing.Entry) Notice {
	first := alert.At
	for _, e := range kase.Timeline {
		if IsHold(e) && e.Reason == alert.Reason && e.At.Before(first) {
			first = e.At
		}
	}
	n := Notice{Kind: Held, Entry: alert, Node: kase.Node, Group: kase.Group, Case: kase, Again: first.Before(alert.At)}
	if !kase.Open() {
		// Nothing more will be heard of the case: a warning as its last word ends it, too.
		n.Kind = Closed
		n.Over = true
		n.Again = false
	}
	return n
}

func ofEntry(kase fencing.Case, e fencing.Entry, last bool) Notice {
	n := Notice{Kind: kindOf(e), Entry: e, Node: kase.Node, Group: kase.Group, Case: kase}
	if last && kase.State == fencing.Closed {
		n.Kind = Closed
		n.Over = true
	}
	return n
}

// kindOf tells what an entry of a timeline is, but for the last of a closed case.
func kindOf(e fencing.Entry) Kind {
	switch {
	case IsHold(e):
		return Held
	case e.Reason == fencing.ReasonVerdict:
		return Detail // what follows from it is said
	case e.Severity > fencing.Info || steps[e.Reason]:
		return Step
	}
	return Detail
}

// IsHold tells whether an entry of a timeline is the beginning of a hold.
func IsHold(e fencing.Entry) bool { return strings.HasPrefix(e.Message, fencing.HeldPrefix) }

// Told gives what people may have been told of a case so far, without its end.
func Told(kase fencing.Case) []Notice {
	notices := make([]Notice, 0, len(kase.Timeline))
	for _, e := range kase.Timeline {
		if !IsHold(e) || !e.ToldForAll() {
			notices = append(notices, Notice{Kind: kindOf(e), Entry: e, Node: kase.Node, Group: kase.Group, Case: kase})
		}
	}
	return notices
}

// OfResumed gives what a new leader has to say of a case that it finds: what is so, and what
// the last leader may not have come to tell. Of a closed case that is no warning any more.
func OfResumed(kase fencing.Case, now time.Time) []Notice {
	notices := []Notice{{Kind: Detail, Entry: fencing.Entry{At: now}, Node: kase.Node, Group: kase.Group, Case: kase, Quiet: true}}
	if !kase.Open() {
		notices[0] = OfDeleted(kase, kase.ClosedAt)
	}
	since := now.Add(-ReplayFor)
	for i, e := range kase.Timeline {
		if e.At.After(since) && !IsHold(e) && (kase.Open() || e.Severity == fencing.Info || i == len(kase.Timeline)-1) {
			notices = append(notices, ofEntry(kase, e, i == len(kase.Timeline)-1))
		}
	}
	if h := kase.Hold; kase.Open() && kase.Held() && !h.ToldForAll() {
		n := held(kase, h.Alert(h.AlertedAt))
		n.Quiet = !h.AlertedAt.After(since)
		notices = append(notices, n)
	}
	for i := range notices {
		notices[i].Resumed = true
	}
	return notices
}

// OfDeleted gives the end of a case whose object somebody has deleted.
func OfDeleted(kase fencing.Case, now time.Time) Notice {
	kase.State = fencing.Closed
	kase.ClosedAt = now
	kase.Hold = fencing.Hold{}
	return Notice{Kind: Closed, Entry: fencing.Entry{At: now}, Node: kase.Node, Group: kase.Group, Case: kase, Over: true, Quiet: true}
}

// OfTest gives what is said to try a channel.
func OfTest(now time.Time) Notice {
	return Notice{Kind: Test, Entry: fencing.Entry{At: now, Message: "if you can read this, nodefence can notify you when a node fails"}}
}

// OfChannel gives what the other channels say of one that fails, and why; without a reason it
// works again.
func OfChannel(name, why string, now time.Time) Notice {
	e := fencing.Entry{At: now, Severity: fencing.Warning, Message: why}
	if why == "" {
		e.Severity = fencing.Info
	}
	return Notice{Kind: Channel, Entry: e, Channel: name, Over: why == ""}
}

// OfRemoved ends what was said of a channel that the configuration has no more.
func OfRemoved(name string, now time.Time) Notice {
	return Notice{Kind: Channel, Entry: fencing.Entry{At: now}, Channel: name, Over: true, Quiet: true}
}

// OfStorm gives what is said of a storm, again as long as it lasts.
func OfStorm(e fencing.Entry) Notice {
	return Notice{Kind: Storm, Entry: e, Over: e.Reason == fencing.ReasonStormOver}
}

// OfForgotten ends what was said of a machine that is not looked at any more: nothing is
// known of it now.
func OfForgotten(node string, now time.Time) Notice {
	return Notice{Kind: Machine, Entry: fencing.Entry{At: now}, Node: node, Over: true, Quiet: true}
}

// OfMachine gives what is said of the machine of a healthy node. The zero Readiness is one
// that can be fenced again.
func OfMachine(node, group string, r fencing.Readiness, now time.Time) Notice {
	e := fencing.Entry{At: now, Severity: fencing.Warning, Reason: r.Reason, Message: r.Message}
	if r.Reason == "" {
		e.Severity = fencing.Info
		e.Message = "the machine can be fenced again"
	}
	return Notice{Kind: Machine, Entry: e, Node: node, Group: group, Over: r.Reason == ""}
}

// OfIllness gives what is said of a node that is ill, or was.
func OfIllness(node, group string, e fencing.Entry) Notice {
	return Notice{Kind: Illness, Entry: e, Node: node, Group: group, Over: e.Reason == fencing.ReasonWell}
}
