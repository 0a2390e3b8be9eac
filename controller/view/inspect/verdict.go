package inspect

import (
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

const provingOff = "proving off"

// proofStages names the stages of a normal proof. Their stored verdict is Unverifiable, which reads like a failure.
var proofStages = map[fencing.Reason]string{
	fencing.ReasonNoReading:    "querying",
	fencing.ReasonOffNotProved: provingOff,
	fencing.ReasonNotEnded:     provingOff,
}

// VerdictLabel returns a case's verdict for people, or "" if it has none. A proof is no longer normal once the case is held
// because that proof does not complete.
func VerdictLabel(fc *v1alpha1.FencingCase) string {
	v := fc.Status.Verdict
	if v == nil {
		return ""
	}
	stage, proving := proofStages[fencing.Reason(v.Why())]
	hold := HoldOf(fc)
	stalled := hold != nil && hold.Why() == v.Why()
	if proving && !stalled && v.Kind == fencing.Unverifiable.String() {
		return stage
	}
	return v.Kind
}

// EntryText returns the message of a timeline entry for people. It names a stage of a normal proof as VerdictLabel does.
func EntryText(why fencing.Reason, message string) string {
	found := verdictEntry.FindStringSubmatch(message)
	if why != fencing.ReasonVerdict || found == nil || found[1] != fencing.Unverifiable.String() {
		return message
	}
	if stage, proving := proofStages[fencing.Reason(found[2])]; proving {
		return stage + ": " + message[len(found[0]):]
	}
	return message
}
