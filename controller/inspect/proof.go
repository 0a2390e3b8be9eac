package inspect

import (
	"cmp"
	"slices"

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

// proof returns the label of the outage's proof. Without a recorded proof, that is the label of a power reading.
func (o Outage) proof() string {
	for _, text := range proofTexts {
		if text.value == o.Proof {
			return text.label
		}
	}
	return cmp.Or(o.Proof, proofTexts[fencing.ProofMachineOff].label)
}
