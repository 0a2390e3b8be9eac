package inspect

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/picture"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// Explanation says why a node was fenced or not. Its JSON form is stable.
type Explanation struct {
	Node string `json:"node"`
	// Answer is the explanation in a few sentences.
	Answer []string `json:"answer"`
	// Case is the node's open case, or the one that was closed last.
	Case string `json:"case,omitempty"`
	// At is when the decision was made that the rules are shown for.
	At *time.Time `json:"at,omitempty"`
	// Rules are what each rule of safety said then.
	Rules []Rule `json:"rules"`
	// IfItFailed says what would happen if the node failed now.
	IfItFailed []string `json:"ifItFailed"`
	picture    picture.Picture
}

// Rule is what a rule of safety said.
type Rule struct {
	Rule string `json:"rule"`
	Name string `json:"name"`
	// Holds is false where it stands in the way of the taint.
	Holds    bool   `json:"holds"`
	Evidence string `json:"evidence"`
}

// Explain says why a node was fenced or not, and what would happen if it failed now. It fails
// for a name that nothing is known of: nobody is to take a slip of the pen for good news.
func (c Cluster) Explain(name string) (Explanation, error) {
	e := Explanation{Node: name, Rules: []Rule{}, IfItFailed: []string{}}
	node, exists := c.node(name)
	fc := c.newest(name)
	if !exists && fc == nil {
		return e, fmt.Errorf("there is no node %q, and no case of one is kept: kubectl get nodes and nodefence history have the names", name)
	}
	if fc != nil {
		e.Case, e.Answer = fc.Name, answer(fc)
		e.picture = Picture(fc, c.Now)
		e.addRules(fc)
	} else {
		e.Answer = []string{"It was not fenced: no case of it is kept, so it was not silent lately."}
	}
	switch {
	case !exists:
		e.Answer = append(e.Answer, "There is no Node of that name now.")
	case fc == nil || closed(fc):
		e.IfItFailed = ifItFailed(node, c.machine(name))
	}
	return e, nil
}

func answer(fc *v1alpha1.FencingCase) []string {
	s := &fc.Status
	fenced := s.Taint != nil && s.Taint.AppliedAt != nil
	switch {
	case closed(fc):
		return []string{fmt.Sprintf("Its last case is closed since %s: %s.", stamp(when(s.ClosedAt)), outcome(fc))}
	case fenced:
		why := "its machine was " + proofBy(s, s.Taint.Provider)
		if s.Taint.Provider == "" {
			why = "a person had vouched that its machine is off"
		}
		return []string{"It is fenced: tainted at " + clock(s.Taint.AppliedAt) + ", after " + why + ".", "Next: " + next(fc) + "."}
	case s.Hold != nil:
		return []string{fmt.Sprintf("It is not fenced: the case is held since %s for %s: %s.", clock(s.Hold.Since), s.Hold.Why(), s.Hold.Message),
			s.Hold.Remedy}
	case s.Verdict != nil:
		return []string{fmt.Sprintf("It is not fenced yet: %s.", s.Verdict.Message)}
	}
	return []string{"Its case has just begun."}
}

func clock(t *metav1.MicroTime) string {
	if t == nil {
		return "a time that is not known"
	}
	return t.UTC().Format("15:04:05")
}

// addRules shows the decision that set the taint, or else the last one of a silent node.
func (e *Explanation) addRules(fc *v1alpha1.FencingCase) {
	decisions, err := journal.Read(fc.Status.ZippedJournal)
	if err != nil {
		e.Answer = append(e.Answer, "What each rule said cannot be shown: "+err.Error())
	}
	at := -1
	for i, d := range decisions {
		taints := slices.Contains(d.Outcome.Actions, fencing.ActionTaint.String())
		if taints || at < 0 || !slices.Contains(decisions[at].Outcome.Actions, fencing.ActionTaint.String()) && d.Outcome.State != fencing.Closed {
			at = i
		}
	}
	if at < 0 {
		return
	}
	d := decisions[at]
	e.At = &d.Observation.Now
	for _, f := range fencing.Explain(d.Policy, d.Decide().Case, d.Observation) {
		e.Rules = append(e.Rules, Rule(f))
	}
}

// does says what each mode has done when a node falls silent.
var does = map[string][]string{
	"Observe": {"Its machine would be read, and people told what is found. Mode Observe changes nothing."},
	"Confirm": {"Its machine would be read, and the node tainted once it is proved off.", "A machine that hangs but has power would be left on, and people told: mode Confirm powers none off."},
	"Fence":   {"Its machine would be read, and powered off if it hangs.", "The node would be tainted once the machine is proved off."},
}

// ifItFailed says what would happen if a node failed now that is well.
func ifItFailed(n Node, m *v1alpha1.FencingMachine) []string {
	f := fenceable(m)
	switch {
	case n.Paused != "":
		return []string{"Nothing would be done: the node is left alone (" + n.Paused + ")."}
	case f.Status == metav1.ConditionFalse:
		return []string{"Its machine could not be proved off, so people would be told, and nothing be done: " + f.Message}
	case m.Status.Mode == "":
		return []string{"It is not known: nodefence has not looked at its machine. nodefence check shows whether a group selects the node."}
	}
	steps := slices.Clone(does[m.Status.Mode])
	if f.Status != metav1.ConditionTrue {
		steps = append(steps, "Whether its machine can be read is not known: it is not surveyed.")
	}
	return steps
}

// Page gives the explanation for people.
func (e Explanation) Page() Page {
	page := Page{{Title: "Node " + e.Node, Picture: e.picture, Text: e.Answer}}
	if len(e.Rules) > 0 {
		p := Part{Title: "What each rule said at " + e.At.UTC().Format("2006-01-02 15:04:05"), Head: []string{"rule", "asks that", "holds", "evidence"}}
		for _, r := range e.Rules {
			row := Row{Cells: []string{r.Rule, r.Name, "yes", r.Evidence}, Tone: Good}
			if !r.Holds {
				row.Cells[2] = "NO"
				row.Tone = Alarming
			}
			p.Rows = append(p.Rows, row)
		}
		page = append(page, p)
	}
	if len(e.IfItFailed) > 0 {
		page = append(page, Part{Title: "If it failed now", Text: e.IfItFailed})
	}
	return page
}
