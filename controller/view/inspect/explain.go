package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/diagram"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// Explanation describes why a node was or was not fenced. Its JSON form is stable.
type Explanation struct {
	Node string `json:"node"`
	// Answer is a summary of a few sentences.
	Answer []string `json:"answer"`
	// Case names the node's open case, or else its latest closed case.
	Case string `json:"case,omitempty"`
	// At is the time of the decision to which Rules refers.
	At *time.Time `json:"at,omitempty"`
	// Rules has the result of each safety rule.
	Rules []Rule `json:"rules"`
	// IfItFailed describes what would happen if the node failed now.
	IfItFailed []string `json:"ifItFailed"`
	diagram    diagram.Diagram
	// obsolete is true if the case closed without a taint. The document then shows the outcome instead of the last verdict's rules.
	obsolete bool
	// proving is true during a normal proof, in which an unmet rule is no problem.
	proving bool
}

// Rule is the result of one safety rule.
type Rule struct {
	Rule string `json:"rule"`
	Name string `json:"name"`
	// Satisfied is false if the rule blocks the taint.
	Satisfied bool   `json:"holds"`
	Evidence  string `json:"evidence"`
}

// Explain returns the explanation for a node. An unknown name is an error, so that a typo is not
// mistaken for good news.
func (c Cluster) Explain(name string) (Explanation, error) {
	e := Explanation{Node: name, Rules: []Rule{}, IfItFailed: []string{}}
	node, exists := c.node(name)
	fc := c.newest(name)
	if !exists && fc == nil {
		return e, fmt.Errorf("there is no node %q and no stored case for it; list the names with kubectl get nodes or nodefence history", name)
	}
	if fc != nil {
		e.Case, e.Answer = fc.Name, summary(fc, c.Now)
		e.Answer = append(e.Answer, c.unresolved(name)...)
		if ObservesOnly(fc) {
			e.Answer = append(e.Answer, ObserveNotice)
		} else {
			e.proving = !closed(fc) && HoldOf(fc) == nil && taintIsDue(&fc.Status)
		}
		e.diagram = CaseDiagram(fc, c.Now)
		e.addRules(fc)
	} else {
		e.Answer = []string{"The node is not fenced. nodefence has no stored case for it."}
	}
	switch {
	case !exists:
		e.Answer = append(e.Answer, "The Node object no longer exists.")
	case fc == nil || closed(fc):
		if node.broken() {
			e.Answer = append(e.Answer, "The node is NotReady, but sends heartbeats. "+BrokenAdvice)
		}
		e.IfItFailed = ifItFailed(node, c.machine(name))
	}
	return e, nil
}

// unresolved returns what needs an operator in a node's current cases, apart from a hold.
func (c Cluster) unresolved(node string) (text []string) {
	for _, current := range Summarize(c.Cases, c.Now).cases() {
		if current.Node != node {
			continue
		}
		for _, a := range current.Alerts {
			text = append(text, "Open alert: "+a.Text())
		}
		if len(current.stranded) > 0 {
			text = append(text, "Not recovered: "+cmdline.EndSentence(workloadNames(current.stranded, Outage.withWait)))
		}
		if r := current.Remedy(c.Now); current.ByAlert() || current.key.Stranded {
			text = append(text, strings.TrimSpace(r.Before+" "+r.Command))
		}
	}
	return text
}

func summary(fc *v1alpha1.FencingCase, now time.Time) []string {
	s, hold := &fc.Status, HoldOf(fc)
	if closed(fc) {
		return []string{
			fmt.Sprintf("The node's last case closed at %s UTC. Outcome: %s.", stamp(timeOf(s.ClosedAt)), outcome(fc)),
			"For the full timeline, run: nodefence report " + fc.Name,
		}
	}
	state := "The node's case has just been opened."
	switch {
	case s.Taint != nil && s.Taint.AppliedAt != nil && s.Taint.RemovedAt == nil:
		state = "The node is fenced. " + taintOrigin(s, now)
	case hold != nil:
		state = "The node is not fenced."
	case s.Verdict != nil && ObservesOnly(fc):
		state = "The node is not fenced: " + cmdline.EndSentence(s.Verdict.Message)
	case s.Verdict != nil:
		state = "The node is not fenced yet: " + cmdline.EndSentence(s.Verdict.Message)
	}
	next := NextStepOf(fc)
	nextLine := "Next: " + cmdline.EndSentence(next.Text(now))
	if hold == nil {
		return []string{state, nextLine}
	}
	why := fencing.Reason(hold.Why())
	text := []string{fmt.Sprintf("%s Its case has been held (blocked) since %s with reason %s: %s", state, clock(hold.Since, now), why, cmdline.EndSentence(hold.Message))}
	if !message.NeedsOperator(why) {
		return append(text, nextLine)
	}
	switch { // Without a time, the next step begins with the remedy's first sentence.
	case !next.By.IsZero():
		text = append(text, nextLine)
	case next.Afterwards != "":
		text = append(text, Capitalize(cmdline.EndSentence(next.Afterwards)))
	}
	remedy, advice, advises := strings.Cut(hold.Remedy, "\n")
	text = append(text, remedy)
	if advises {
		text = append(text, "Note: "+advice) // Stored text could otherwise start a heading.
	}
	return text
}

// taintOrigin returns a sentence that says when and why the node was tainted.
func taintOrigin(s *v1alpha1.FencingCaseStatus, now time.Time) string {
	t := s.Taint
	if t.IntendedAt == nil {
		return "It already had nodefence's taint, which this case adopted."
	}
	return "nodefence tainted it at " + clock(t.AppliedAt, now) + ", after its machine was " + taintProof(s).label + "."
}

func clock(t *metav1.MicroTime, now time.Time) string {
	if t == nil {
		return "an unknown time"
	}
	return Clock(t.Time, now) + " UTC"
}

// addRules adds the rules of the decision that applied the taint, or else of the last decision that could have applied it.
// The rules guard the taint, so they do not apply to a decision in any later state.
func (e *Explanation) addRules(fc *v1alpha1.FencingCase) {
	decisions, err := journal.Read(fc.Status.ZippedJournal)
	if err != nil {
		e.Answer = append(e.Answer, "The safety rules cannot be shown: "+err.Error())
	}
	at := -1
	tainted := false
	for i, d := range decisions {
		taints := slices.Contains(d.Outcome.Actions, fencing.ActionTaint.String())
		if taints || !tainted && slices.Contains(beforeTaint, d.Outcome.State) {
			at, tainted = i, taints
		}
	}
	if at < 0 {
		return
	}
	d := decisions[at]
	e.At = &d.Observation.Now
	e.obsolete = closed(fc) && !tainted
	for _, f := range fencing.Explain(d.Policy, d.Decide().Case, d.Observation) {
		e.Rules = append(e.Rules, Rule(f))
	}
}

// beforeTaint lists the states in which a case can still lead to a taint.
var beforeTaint = []fencing.CaseState{fencing.Suspected, fencing.PoweringOffMachine, fencing.Tainting}

// modeSteps describes what nodefence does with an unresponsive node in each mode.
var modeSteps = map[string][]string{
	"Observe": {"nodefence would query the machine and report the result. In Observe mode, it neither taints nor powers off."},
	"Confirm": {"nodefence would query the machine, and taint the node once the machine is proved off.", "If the machine hung but stayed on, nodefence would only raise an alert, because Confirm mode never powers off by itself."},
	"Fence":   {"nodefence would query the machine, and power it off if it hung.", "nodefence would taint the node once the machine is proved off."},
}

// ifItFailed describes what would happen if a healthy node failed now.
func ifItFailed(n Node, m *v1alpha1.FencingMachine) []string {
	f := fenceable(m)
	switch {
	case n.Paused != "":
		return []string{"nodefence would take no action, because the node is paused (" + n.Paused + ")."}
	case f.Status == metav1.ConditionFalse:
		return []string{"nodefence could not prove the machine off, so it would only raise an alert: " + f.Message}
	case checkOf(m).Held():
		return []string{Capitalize(f.Message)}
	case m.Status.Mode == "":
		return []string{"Unknown, because nodefence has not checked the machine. To see whether a group selects the node, run: nodefence check"}
	}
	steps := slices.Clone(modeSteps[m.Status.Mode])
	if f.Status != metav1.ConditionTrue {
		steps = append(steps, "The periodic check does not cover this machine, so it is unknown whether nodefence can query it.")
	}
	return steps
}

// Document formats the explanation.
func (e Explanation) Document() document.Document {
	doc := document.Document{{Title: "Node " + e.Node, Diagram: e.diagram, Text: e.Answer}}
	if len(e.Rules) > 0 && !e.obsolete {
		section := document.Section{Title: "Safety rules for the taint, as of " + e.At.UTC().Format("2006-01-02 15:04:05") + " UTC", Head: []string{"rule", "requirement", "met", "evidence"}}
		for _, r := range e.Rules {
			row := document.Row{Cells: []string{r.Rule, r.Name, "yes", r.Evidence}, Tone: document.Good}
			switch {
			case r.Satisfied:
			case e.proving:
				row.Cells[2], row.Tone = "not yet", document.Plain
			default:
				row.Cells[2], row.Tone = "NO", document.Alarming
			}
			section.Rows = append(section.Rows, row)
		}
		doc = append(doc, section)
	}
	if len(e.IfItFailed) > 0 {
		doc = append(doc, document.Section{Title: "If the node failed now", Text: e.IfItFailed})
	}
	return doc
}
