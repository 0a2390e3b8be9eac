package v1alpha1

import "github.com/nodefence/nodefence/fencing"

// Outcome is how a case ended. Its fields have the names of a verdict's, so that one kubectl column can show either.
type Outcome struct {
	// Fenced if the node was tainted, otherwise NotFenced.
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind"`
	// Why the case was closed.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Reason string `json:"reason,omitempty"`
}

// SetOutcome derives Outcome from the rest of the status.
func (s *FencingCaseStatus) SetOutcome() {
	s.Outcome = nil
	if s.State != fencing.Closed.String() {
		return
	}
	s.Outcome = &Outcome{Kind: "NotFenced"}
	if s.Taint != nil && s.Taint.AppliedAt != nil {
		s.Outcome.Kind = "Fenced"
	}
	if n := len(s.Timeline); n > 0 {
		s.Outcome.Reason = s.Timeline[n-1].Why()
	}
}
