package drill

import (
	"fmt"

	"github.com/nodefence/nodefence/controller/view/document"
)

// verdict is how a drill ended. Its values are stable.
type verdict string

const (
	passed       verdict = "Passed"
	failed       verdict = "Failed"
	inconclusive verdict = "Inconclusive"
)

// result is the output of -o json. Its fields are stable: add new ones, but never rename any.
type result struct {
	Node     string      `json:"node"`
	Group    string      `json:"group"`
	Mode     string      `json:"mode"`
	Fault    fault       `json:"fault"`
	Expected expectation `json:"expected"`
	conclusion
	// Case is the name of the FencingCase, if there is one.
	Case     string   `json:"case,omitempty"`
	Seconds  times    `json:"seconds"`
	Warnings []string `json:"warnings,omitempty"`
}

// expectation is the public part of a forecast.
type expectation struct {
	// Hold is the reason of the expected hold, or empty if the node should fail over.
	Hold            string `json:"hold,omitempty"`
	DeadlineSeconds int    `json:"deadlineSeconds"`
	Summary         string `json:"summary"`
}

type conclusion struct {
	Verdict verdict `json:"verdict"`
	// Cause is empty if the drill passed. It is a reason from docs/reasons.md if one applies.
	Cause   string `json:"cause,omitempty"`
	Message string `json:"message"`
	Remedy  string `json:"remedy,omitempty"`
}

// times holds the seconds from the last heartbeat to each step that has happened.
type times struct {
	PowerOff     *int `json:"powerOff,omitempty"`
	Proof        *int `json:"proof,omitempty"`
	Hold         *int `json:"hold,omitempty"`
	Page         *int `json:"page,omitempty"`
	Taint        *int `json:"taint,omitempty"`
	PodRunning   *int `json:"podRunning,omitempty"`
	NodeReady    *int `json:"nodeReady,omitempty"`
	TaintRemoved *int `json:"taintRemoved,omitempty"`
}

func newResult(s *situation, f *forecast) *result {
	r := &result{
		Node: s.node.Name, Group: s.policy.Group, Mode: s.policy.Mode.String(), Fault: f.fault, Warnings: f.warnings,
		Expected: expectation{DeadlineSeconds: int(f.deadline.Seconds()), Summary: f.summary()},
	}
	if len(f.holds) > 0 {
		r.Expected.Hold = string(f.holds[0])
	}
	return r
}

func (r *result) document() document.Document {
	title := fmt.Sprintf("%s: %s of %s in %s mode", r.Verdict, r.Fault, r.Node, r.Mode)
	summary := document.Section{Title: title, Text: []string{"Result: " + r.Message + "."}}
	if r.Cause != "" {
		summary.Text = []string{"Cause: " + r.Cause + ": " + r.Message}
	}
	if r.Remedy != "" {
		summary.Text = append(summary.Text, "To do: "+r.Remedy)
	}
	for _, warning := range r.Warnings {
		summary.Text = append(summary.Text, "Warning: "+warning+".")
	}
	if r.Case != "" {
		summary.Text = append(summary.Text, "More: nodefence report "+r.Case)
	}
	steps := document.Section{Title: "Times since the last heartbeat", Head: []string{"step", "seconds"}}
	t := &r.Seconds
	for _, step := range []struct {
		name  string
		after *int
	}{
		{"power-off", t.PowerOff}, {"proof", t.Proof}, {"hold", t.Hold}, {"page accepted", t.Page}, {"taint", t.Taint},
		{"canary running on another node", t.PodRunning}, {"node Ready", t.NodeReady}, {"taint removed", t.TaintRemoved},
	} {
		if step.after != nil {
			steps.Rows = append(steps.Rows, document.Row{Cells: []string{step.name, fmt.Sprint(*step.after)}})
		}
	}
	if len(steps.Rows) == 0 {
		return document.Document{summary}
	}
	return document.Document{summary, steps}
}
