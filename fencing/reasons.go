package fencing

import (
	"slices"
	"strings"
)

// Reason is a one-word code for a verdict, a hold or an event. Each has a row in reasons_table.go,
// from which docs/reasons.md is generated.
type Reason string

// Verdict reasons.
const (
	ReasonUnaddressed      Reason = "Unaddressed"
	ReasonNoReading        Reason = "NoReading"
	ReasonStateUnknown     Reason = "StateUnknown"
	ReasonUnreachable      Reason = "Unreachable"
	ReasonUntrusted        Reason = "Untrusted"
	ReasonRefused          Reason = "CredentialsRefused"
	ReasonForbidden        Reason = "PrivilegeMissing"
	ReasonBusy             Reason = "ProviderBusy"
	ReasonNotFound         Reason = "MachineNotFound"
	ReasonAmbiguous        Reason = "SeveralMachines"
	ReasonMalformed        Reason = "AnswerMalformed"
	ReasonMisconfigured    Reason = "Misconfigured"
	ReasonProviderFailed   Reason = "ProviderFailed"
	ReasonWrongMachine     Reason = "WrongMachine"
	ReasonIdentityUnproved Reason = "IdentityUnproved"
	ReasonWitnessConflict  Reason = "WitnessesDisagree"
	ReasonSuspended        Reason = "Suspended"
	ReasonTransitional     Reason = "InTransition"
	ReasonRestarted        Reason = "Restarted"
	ReasonPoweredOn        Reason = "PoweredOn"
	ReasonOffNotProved     Reason = "OffNotProved"
	ReasonProvedOff        Reason = "ProvedOff"
	ReasonContradiction    Reason = "Contradiction"

	// For a machine with several providers.
	ReasonSupplied          Reason = "SuppliedWithPower"
	ReasonProvidersDisagree Reason = "ProvidersDisagree"

	// For a watchdog.
	ReasonEnded      Reason = "BootEnded"
	ReasonNotEnded   Reason = "EndNotProved"
	ReasonNotCovered Reason = "NotCovered"

	// For a manual confirmation.
	ReasonConfirmedOff Reason = "ConfirmedOff"
	ReasonWordRefuted  Reason = "WordRefuted"
	ReasonWordDoubted  Reason = "WordDoubted"
)

// Other reasons for a held case.
const (
	ReasonObserveOnly    Reason = "ObserveOnly"
	ReasonBudget         Reason = "Budget"
	ReasonStorm          Reason = "Storm"
	ReasonQuorum         Reason = "Quorum"
	ReasonPaused         Reason = "Paused"
	ReasonOwnNode        Reason = "OwnNode"
	ReasonForeignTaint   Reason = "ForeignTaint"
	ReasonTaintRemoved   Reason = "TaintRemoved"
	ReasonLeaseMissing   Reason = "LeaseMissing"
	ReasonSilentButReady Reason = "SilentButReady"
	ReasonPowerOffFailed Reason = "PowerOffFailed"
	ReasonPowerOnFailed  Reason = "PowerOnFailed"
	ReasonOffByWhom      Reason = "SwitchedOffByWhom"
	ReasonWorkloadsStuck Reason = "WorkloadsStuck"
	ReasonVolumeKept     Reason = "VolumeKept"
	ReasonActionStuck    Reason = "ActionStuck"
	ReasonClaimed        Reason = "ClaimedByAnother"
	ReasonCordoned       Reason = "Cordoned"
	ReasonNothingToMove  Reason = "NothingToMove"
	ReasonRetireWaits    Reason = "RetireWaits"
	ReasonCrashDump      Reason = "CrashDump"
	ReasonNothingLeaving Reason = "NothingLeavingYet"
)

// Timeline reasons.
const (
	ReasonOpened            Reason = "CaseOpened"
	ReasonNodeNotReady      Reason = "NodeNotReady"
	ReasonVerdict           Reason = "Verdict"
	ReasonReleased          Reason = "HoldReleased"
	ReasonPowerOffIntended  Reason = "PowerOffIntended"
	ReasonPowerOffAccepted  Reason = "PowerOffAccepted"
	ReasonPowerOffRefused   Reason = "PowerOffRefused"
	ReasonPowerOffLost      Reason = "PowerOffResultLost"
	ReasonPowerOnIntended   Reason = "PowerOnIntended"
	ReasonPowerOnAccepted   Reason = "PowerOnAccepted"
	ReasonPowerOnRefused    Reason = "PowerOnRefused"
	ReasonPowerOnLost       Reason = "PowerOnResultLost"
	ReasonTaintIntended     Reason = "TaintIntended"
	ReasonTaintWithdrawn    Reason = "TaintIntentWithdrawn"
	ReasonTaintApplied      Reason = "TaintApplied"
	ReasonTaintAdopted      Reason = "TaintAdopted"
	ReasonFastLane          Reason = "FastLane"
	ReasonEvacuated         Reason = "WorkloadsGone"
	ReasonMachineOn         Reason = "MachineOn"
	ReasonNodeReady         Reason = "NodeReady"
	ReasonRelapsed          Reason = "Relapsed"
	ReasonUntaintIntended   Reason = "UntaintIntended"
	ReasonUntaintOverdue    Reason = "UntaintOverdue"
	ReasonUntaintWithdrawn  Reason = "UntaintIntentWithdrawn"
	ReasonTaintGone         Reason = "TaintGone"
	ReasonClosedRecovered   Reason = "NodeRecovered"
	ReasonClosedNodeDeleted Reason = "NodeDeleted"
	ReasonClosedReplaced    Reason = "NodeReplaced"
	ReasonClosedRestarted   Reason = "NodeRestarted"
	ReasonShutdownAnnounced Reason = "ShutdownAnnounced"
	ReasonRequestGranted    Reason = "RequestGranted"
	ReasonRequestRefused    Reason = "RequestRefused"
	ReasonDeletionIntended  Reason = "NodeDeletionIntended"
	ReasonClosedTrusted     Reason = "TrustedAgain"
	ReasonDetachAhead       Reason = "DetachAhead"
	ReasonDetachedUnproved  Reason = "DetachedUnproved"
	ReasonWentOff           Reason = "MachineWentOff"
	ReasonOutlived          Reason = "KubeletSpeaks"
	ReasonDrainWaits        Reason = "DrainWaits"
)

// Reasons for the cluster, or for a node without a case.
const (
	ReasonStormOver Reason = "StormOver"
	// ReasonPauseVoid is a pause that had already expired when it was set.
	ReasonPauseVoid Reason = "PauseVoid"
	// Illness.Treat returns ReasonIll and the reasons after it.
	ReasonIll           Reason = "NodeIll"
	ReasonIllCordoned   Reason = "IllNodeCordoned"
	ReasonIllDrainStuck Reason = "IllNodeNotEmpty"
	ReasonWell          Reason = "IllnessOver"
)

// Additional reasons from the periodic check.
const (
	ReasonOffWhileReady Reason = "OffWhileReady"
	ReasonTrustEnds     Reason = "CertificateExpires"
	ReasonSetting       Reason = "SettingMissing"
)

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
	w, ok := texts[r]
	return Text{Sentence: w.sentence, Explanation: sentences("", w.why, w.impact), Remedy: r.Remedy("")}, ok
}

// Impact returns what is at risk. It is empty if nothing is, or if that depends on the state of the node.
func (r Reason) Impact() string { return texts[r].impact }

// Remedy returns what an operator can do about the reason. Its commands name the node, or NODE if node is empty.
func (r Reason) Remedy(node string) string {
	w := texts[r]
	return sentences(node, w.first, w.then, w.unresponsive)
}

// Mend returns the remedy for a healthy node. It omits advice, such as confirm-off, that applies only to an unresponsive node.
func (r Reason) Mend(node string) string {
	w := texts[r]
	return sentences(node, w.first, w.then)
}

// FirstStep returns the first sentence of Remedy and Mend, which makes sense on its own.
func (r Reason) FirstStep(node string) string { return sentences(node, texts[r].first) }

// sentences joins the parts that are not empty, and replaces NODE with node if that is set.
func sentences(node string, parts ...string) string {
	text := strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " ")
	if node == "" {
		return text
	}
	return strings.ReplaceAll(text, "NODE", node)
}

// Reasons returns all reasons in alphabetical order.
func Reasons() []Reason {
	all := make([]Reason, 0, len(texts))
	for r := range texts {
		all = append(all, r)
	}
	slices.Sort(all)
	return all
}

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
