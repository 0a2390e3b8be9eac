package inspect

import (
	"cmp"
	"strings"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// proofStage is a stage of a normal proof. Its stored verdict is Unverifiable, which reads like a failure.
type proofStage uint8

const (
	noProofStage proofStage = iota
	querying
	provingOff
)

var (
	proofStages      = map[fencing.Reason]proofStage{fencing.ReasonNoReading: querying, fencing.ReasonOffNotProved: provingOff, fencing.ReasonNotEnded: provingOff}
	proofStageLabels = map[proofStage]string{querying: "querying", provingOff: "proving off"}
)

// proofStageOf returns the stage of a case's proof. A proof is no longer normal once the case is held because that proof does not complete.
func proofStageOf(fc *v1alpha1.FencingCase) proofStage {
	v, hold := fc.Status.Verdict, HoldOf(fc)
	if v == nil || v.Kind != fencing.Unverifiable.String() || hold != nil && hold.Why() == v.Why() {
		return noProofStage
	}
	return proofStages[fencing.Reason(v.Why())]
}

// VerdictLabel returns a case's verdict for people, or "" if it has none.
func VerdictLabel(fc *v1alpha1.FencingCase) string {
	if fc.Status.Verdict == nil {
		return ""
	}
	return cmp.Or(proofStageLabels[proofStageOf(fc)], fc.Status.Verdict.Kind)
}

// verdictOf returns the verdict that a timeline entry records, or empty values.
func verdictOf(e *v1alpha1.TimelineEntry) (kind string, reason fencing.Reason) {
	switch {
	case e.Why() != string(fencing.ReasonVerdict):
		return "", ""
	case e.VerdictKind == "":
		return legacyVerdict(e.Message)
	}
	return e.VerdictKind, fencing.Reason(e.VerdictReason)
}

// TimelineText returns the message of a timeline entry for people. It names a stage of a normal proof as VerdictLabel does.
func TimelineText(e *v1alpha1.TimelineEntry) string {
	kind, reason := verdictOf(e)
	if stage := proofStages[reason]; stage != noProofStage && kind == fencing.Unverifiable.String() {
		return proofStageLabels[stage] + ": " + strings.TrimPrefix(e.Message, fencing.VerdictPrefix(kind, reason))
	}
	return e.Message
}
