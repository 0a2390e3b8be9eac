package fencing

import (
	"maps"
	"slices"
	"strings"
)

// reasonRow is everything that depends on a reason. No column has a valid zero value.
type reasonRow struct {
	severity holdSeverity
	grouping holdGrouping
	alert    holdAlert
	answer   holdAnswer
	// holdRule is the safety rule that a hold for this reason enforces.
	holdRule safetyRule
	// doubtRule is the safety rule that an Unverifiable or Rebooting verdict with this reason fails.
	doubtRule safetyRule
	wording
}

// holdSeverity says how a hold is announced.
type holdSeverity uint8

const (
	neverHolds holdSeverity = iota + 1
	infoOnce                // Info, without reminders
	info
	warning
	critical
)

// holdGrouping says which holds share one announcement.
type holdGrouping uint8

const (
	perCase   holdGrouping = iota + 1
	perOutage              // shared during an outage, because one fault can hold many cases
	perStorm               // always shared
)

// holdAlert names the rule in config/alerts that fires for a hold.
type holdAlert string

const (
	noAlert            holdAlert = "none"
	alertHeld          holdAlert = "NodefenceCaseHeld"
	alertWaits         holdAlert = "NodefenceCaseWaits" // for expected holds, only after a long wait
	alertStorm         holdAlert = "NodefenceStorm"
	alertContradiction holdAlert = "NodefenceContradiction"
)

// holdAnswer is the answer to a detector's request while a hold blocks the case.
type holdAnswer uint8

const (
	noAnswer     holdAnswer = iota + 1 // The reason never holds a case.
	waits                              // nodefence continues by itself.
	declines                           // The hold needs an operator or another remediator.
	declinesLate                       // The hold usually ends by itself, but may never do so.
)

// safetyRule is the number of a rule in docs/safety.md, or noRule.
type safetyRule string

const noRule safetyRule = "none"

// or returns the rule's number, or fallback if there is no rule.
func (r safetyRule) or(fallback string) string {
	if r == noRule || r == "" {
		return fallback
	}
	return string(r)
}

// wording holds the parts from which a reason's texts are assembled. CONTRIBUTING.md says how to write them.
type wording struct {
	// sentence says what happened, in at most 80 characters.
	sentence string
	// why explains what nodefence does about it.
	why string
	// impact says what is at risk. It is empty if nothing is, or if that depends on the state of the node.
	impact string
	// first is the first sentence of the remedy. It must make sense, and be safe, without the rest.
	first string
	// then continues the remedy.
	then string
	// unresponsive continues the remedy with advice that applies only to an unresponsive node.
	unresponsive string
	// offer is the command that follows. A case omits it if it would be refused.
	offer offer
	// aside follows on a line of its own, so that a shortened alert keeps the instructions, and the command ends its line.
	aside string
}

func (w wording) remedy(node string) string {
	text := sentences(node, w.first, w.then, w.unresponsive, w.offer.text())
	if w.aside != "" {
		return text + "\n" + w.aside
	}
	return text
}

const (
	nothingToDo      = "No action is needed."
	continuesWhenOff = "nodefence continues automatically once it is off."
	thenCheckData    = "Check the data of any workloads that failed over. " + thenFindCause
	thenFindCause    = "Then find out why the machine was wrongly reported or confirmed as off."
)

// HoldAlert returns the name of the Prometheus alert that fires for a case held for the reason, or "" if the reason never
// holds a case.
func (r Reason) HoldAlert() string {
	if alert := reasonTable[r].alert; alert != noAlert {
		return string(alert)
	}
	return ""
}

// Text is the description of a reason for operators.
type Text struct {
	// Sentence says what happened.
	Sentence string
	// Explanation says why nodefence acts or waits, and what is at risk.
	Explanation string
	// Remedy says what an operator can do.
	Remedy string
}

// Text returns the reason's description, or false for an unknown reason.
func (r Reason) Text() (Text, bool) {
	w, ok := reasonTable[r]
	return Text{Sentence: w.sentence, Explanation: sentences("", w.why, w.impact), Remedy: r.Remedy("")}, ok
}

// Known reports whether this version defines the reason. A later version may have stored others before a rollback.
func (r Reason) Known() bool {
	_, known := reasonTable[r]
	return known
}

// Impact returns what is at risk. It is empty if nothing is, or if that depends on the state of the node.
func (r Reason) Impact() string { return reasonTable[r].impact }

// Remedy returns what an operator can do about the reason. Its commands name the node, or NODE if node is empty.
func (r Reason) Remedy(node string) string {
	return reasonTable[r].remedy(node)
}

// RemedyWhenHealthy returns the remedy for a healthy node. It omits advice, such as confirm-off, that applies only to an unresponsive node.
func (r Reason) RemedyWhenHealthy(node string) string {
	if remedy, replaced := remediesBeforeFailure[r]; replaced {
		return sentences(node, remedy)
	}
	w := reasonTable[r]
	if w.offer.whenHealthy {
		return sentences(node, w.first, w.then, w.offer.text())
	}
	return sentences(node, w.first, w.then)
}

// Command returns the command with which Remedy ends, or "".
func (r Reason) Command(node string) string { return sentences(node, reasonTable[r].offer.command) }

// FirstStep returns the first sentence of Remedy, which makes sense on its own, and also for a healthy node.
func (r Reason) FirstStep(node string) string { return sentences(node, reasonTable[r].first) }

// sentences joins the parts that are not empty, and replaces NODE with node if that is set.
func sentences(node string, parts ...string) string {
	text := strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " ")
	if node == "" {
		return text
	}
	return strings.ReplaceAll(text, "NODE", node)
}

// Reasons returns all reasons in alphabetical order.
func Reasons() []Reason { return slices.Sorted(maps.Keys(reasonTable)) }

// failureReason returns the verdict reason for a kind of failure.
func failureReason(k FailureKind) Reason {
	switch k {
	case Unreachable, TimedOut:
		return ReasonUnreachable
	case Untrusted:
		return ReasonUntrusted
	case Unauthorized:
		return ReasonRefused
	case Forbidden:
		return ReasonForbidden
	case Busy:
		return ReasonBusy
	case NotFound:
		return ReasonNotFound
	case Ambiguous:
		return ReasonAmbiguous
	case Malformed:
		return ReasonMalformed
	case WrongMachine:
		return ReasonWrongMachine
	case Misconfigured:
		return ReasonMisconfigured
	}
	return ReasonProviderFailed
}
