package inspect

import (
	"cmp"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// proofText is how the views describe a kind of proof.
type proofText struct {
	// value is Outage.Proof, which is part of its stable JSON form.
	value string
	// label completes the phrase "the machine was".
	label string
	// by completes the phrase "proof by".
	by string
}

var proofTexts = map[fencing.ProofKind]proofText{
	fencing.NoProof:            {"unrecorded", "declared out of service", "evidence that this case did not record"},
	fencing.ProofMachineOff:    {"proved off", "proved off", "a power reading"},
	fencing.ProofBootEnded:     {"proved ended", "stopped by its watchdog", "a watchdog"},
	fencing.ProofManual:        {"confirmed off", "manually confirmed off", "manual confirmation"},
	fencing.ProofStorageFenced: {"storage fenced", "cut off from its storage", "a storage fence"},
}

// describeProof returns the text for a proof, naming its provider if it has one. A summarised case has no readings, so
// only its list of watchdogs shows that a provider is one.
func describeProof(s *v1alpha1.FencingCaseStatus, kind fencing.ProofKind, provider string) proofText {
	if kind == fencing.ProofMachineOff && slices.Contains(s.WatchdogProviders(), provider) {
		kind = fencing.ProofBootEnded
	}
	text := proofTexts[kind]
	text.by = cmp.Or(provider, text.by)
	return text
}

// verdictProof describes the proof of a case whose verdict is Off.
func verdictProof(s *v1alpha1.FencingCaseStatus) proofText {
	if s.Verdict.Provider == "" {
		return proofTexts[fencing.ProofManual]
	}
	return describeProof(s, fencing.ProofMachineOff, s.Verdict.Provider)
}

// taintProof describes the proof on which the case's taint was applied.
func taintProof(s *v1alpha1.FencingCaseStatus) proofText {
	relevant := v1alpha1.FencingCase{Status: v1alpha1.FencingCaseStatus{Taint: s.Taint, Storage: s.Storage}}
	c, err := relevant.ToCase()
	if err != nil { // A later version may have other kinds of proof.
		return proofTexts[fencing.NoProof]
	}
	kind, provider := c.TaintProof()
	return describeProof(s, kind, provider)
}

// provedAt returns when the proof on which the case's taint rests was complete. That can be long before the taint, for example
// during a pause. It returns zero if the case no longer has that time.
func provedAt(s *v1alpha1.FencingCaseStatus) (at time.Time) {
	if s.Taint == nil || s.Taint.IntendedAt == nil {
		return time.Time{}
	}
	intended := timeOf(s.Taint.IntendedAt)
	if at := timeOf(s.ProvedOffAt); !at.IsZero() && !at.After(intended) {
		return at
	}
	for _, e := range s.Timeline { // ProvedOffAt is cleared when the machine returns.
		kind, reason := verdictOf(&e)
		if kind == "" || e.At.After(intended) {
			continue
		}
		proves := kind == fencing.VerdictOff.String() || reason == fencing.ReasonStorageFenced
		switch {
		case proves && at.IsZero():
			at = e.At.UTC()
		case !proves && kind != fencing.Unverifiable.String(): // A failed reading refutes no proof.
			at = time.Time{}
		}
	}
	return at
}

// proofBegan returns the time of the first Off reading or the manual confirmation that led to the case's taint, or zero.
func proofBegan(s *v1alpha1.FencingCaseStatus) time.Time {
	value := taintProof(s).value
	measured := value == proofTexts[fencing.ProofMachineOff].value || value == proofTexts[fencing.ProofManual].value
	if began := timeOf(s.Taint.OffSince); measured && !began.After(provedAt(s)) { // A later proof replaces OffSince.
		return began
	}
	return time.Time{}
}

// proof returns the label of the outage's proof. Without a recorded proof, that is the label of a power reading.
func (o Outage) proof() string {
	for _, text := range proofTexts {
		if text.value == o.Proof {
			return text.label
		}
	}
	return cmp.Or(o.Proof, proofTexts[fencing.ProofMachineOff].label)
}
