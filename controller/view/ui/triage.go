package ui

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// maxDown limits the workloads listed per node.
	maxDown = 12
	// maxLead limits those that precede a remedy.
	maxLead = 1
	// maxStranded limits triage.Stranded.
	maxStranded = 50
)

// triage sorts cases by who must act.
type triage struct {
	// Needs groups the cases that need an operator by reason, worst first.
	Needs []attentionGroup
	// Works lists the cases that nodefence is handling.
	Works []caseSummary
	// Rests groups the cases that can wait by their remaining step.
	Rests []deferredGroup
	// Stranded lists the workloads that are free to restart but have not.
	Stranded []stranded
	// MoreStranded counts those beyond maxStranded.
	MoreStranded int
	// Affected summarises the workloads that have lost pods.
	Affected affected
}

// attentionGroup lists the nodes that need an operator for one reason.
type attentionGroup struct {
	fencing.Text
	// Remedy applies to all nodes. A command that names a node is in its caseSummary.
	Remedy inspect.Remedy
	// Lead has the node and the first workload of a group with one node. Everything else follows the remedy, so that its command is on
	// a phone's first screen.
	Lead     caseSummary
	Nodes    []caseSummary
	severity fencing.Severity
	reason   string
}

// Key identifies the group across refreshes.
func (g attentionGroup) Key() string { return g.reason }

// Critical reports whether the reason is critical.
func (g attentionGroup) Critical() bool { return g.severity == fencing.Critical }

// Outage returns a sentence that says which of the group's nodes are down, or "" if none is.
func (g attentionGroup) Outage() string {
	down := slices.DeleteFunc(slices.Clone(g.Nodes), func(c caseSummary) bool { return c.Ready })
	switch len(down) {
	case 0:
		return ""
	case 1:
		return down[0].Node + " is down."
	}
	return message.Plural(len(down), "node") + " are down."
}

// deferredGroup lists the nodes that share a step that can wait.
type deferredGroup struct {
	What  string
	Nodes []caseSummary
}

// caseSummary is a case as the overview shows it.
type caseSummary struct {
	Case, Node string
	Since      time.Time
	// Power is what the machine reads, unless Facts says that. Ready is set if the node is Ready again.
	Power string
	Ready bool
	// Facts is the message of the hold or verdict.
	Facts   string
	Command string
	Next    inspect.NextStep
	// Starting is set if the workloads in Down are free to start elsewhere.
	Starting bool
	// At is when the case was read.
	At time.Time
	// Down lists the workloads that are down, and MoreDown counts the rest.
	Down     []inspect.Outage
	MoreDown int
}

// stranded is a workload that has not restarted, with a command to diagnose it.
type stranded struct {
	inspect.Outage
	Command string
}

// newTriage sorts the cases that were read in full.
func newTriage(snap *snapshot) triage {
	var all []inspect.Outage
	complete := true
	for _, row := range snap.cases {
		if fc := snap.full[row.Name]; fc != nil {
			all = append(all, inspect.DownOf(fc, snap.at)...)
		} else if row.Open() {
			complete = false
		}
	}
	if complete { // Otherwise a workload may have lost its other pods too.
		inspect.MarkDegraded(all)
	}
	t := triage{Affected: countAffected(all)}
	for _, row := range snap.cases {
		if fc := snap.full[row.Name]; fc != nil {
			t.add(fc, snap, slices.DeleteFunc(slices.Clone(all), func(o inspect.Outage) bool { return o.Case != fc.Name }))
		}
	}
	for i := range t.Needs {
		if g := &t.Needs[i]; len(g.Nodes) == 1 {
			only := &g.Nodes[0]
			n := min(maxLead, len(only.Down))
			g.Lead, only.Down = caseSummary{Case: only.Case, Node: only.Node, Since: only.Since, At: only.At, Down: only.Down[:n]}, only.Down[n:]
		}
	}
	slices.SortStableFunc(t.Needs, func(a, b attentionGroup) int {
		return cmp.Or(cmp.Compare(b.severity, a.severity), len(b.Nodes)-len(a.Nodes), cmp.Compare(a.reason, b.reason))
	})
	return t
}

// add sorts a case, given its workloads that are down.
func (t *triage) add(fc *v1alpha1.FencingCase, snap *snapshot, down []inspect.Outage) {
	s := &fc.Status
	why := inspect.AttentionOf(fc)
	closed := s.State == fencing.Closed.String()
	evacuated := why == "" && s.Taint != nil && s.Taint.EvacuatedAt != nil
	if closed || evacuated {
		down = t.takeStranded(down, snap.at)
	}
	tr := caseSummary{Case: fc.Name, Node: fc.Spec.NodeName, Since: moment(s.OpenedAt), Next: snap.nextSteps[fc.Name], At: snap.at, Down: down}
	tr.MoreDown = cutTo(&tr.Down, maxDown)
	switch {
	case why != "":
		t.addAttention(fc, string(why), tr)
	case len(down) > 0:
		tr.Starting = closed || evacuated
		t.Works = append(t.Works, tr)
	case closed:
	case tr.Next.By.IsZero() && (inspect.HoldOf(fc) != nil || evacuated && s.State == fencing.Tainted.String()):
		t.addDeferred(tr.Next.What, tr)
	default:
		t.Works = append(t.Works, tr)
	}
}

// addAttention adds a case to the group for its reason.
func (t *triage) addAttention(fc *v1alpha1.FencingCase, why string, tr caseSummary) {
	switch s, hold := &fc.Status, inspect.HoldOf(fc); {
	case why == string(fencing.ReasonDetachAhead) && s.Detach != nil:
		tr.Facts = s.Detach.Message
	case hold != nil:
		tr.Facts = hold.Message
	case s.Verdict != nil:
		tr.Facts = s.Verdict.Message
	}
	tr.Power, tr.Ready = inspect.PowerOf(fc), fc.Status.ReadySince != nil
	r := inspect.RemedyFor(fc, tr.At)
	tr.Next = stepNotInRemedy(r, tr.Next)
	if strings.Contains(r.Command, tr.Node) {
		tr.Command = r.Command
		r.Command = ""
	}
	i := slices.IndexFunc(t.Needs, func(n attentionGroup) bool { return n.reason == why && n.Remedy.Before == r.Before })
	if i < 0 {
		text, _ := fencing.Reason(why).Text()
		text.Sentence = cmp.Or(text.Sentence, why)
		severity := fencing.Hold{Reason: fencing.Reason(why)}.Alert(time.Time{}).Severity
		if why == string(fencing.ReasonStorm) {
			severity = fencing.Warning // a storm alerts once for all nodes, but is still a warning
		}
		i = len(t.Needs)
		t.Needs = append(t.Needs, attentionGroup{Text: text, Remedy: r, severity: severity, reason: why})
	}
	t.Needs[i].Nodes = append(t.Needs[i].Nodes, tr)
}

// addDeferred adds a case to the group for its remaining step.
func (t *triage) addDeferred(what string, tr caseSummary) {
	i := slices.IndexFunc(t.Rests, func(c deferredGroup) bool { return c.What == what })
	if i < 0 {
		i = len(t.Rests)
		t.Rests = append(t.Rests, deferredGroup{What: what})
	}
	t.Rests[i].Nodes = append(t.Rests[i].Nodes, tr)
}

// takeStranded records the workloads that have been free to restart for message.StuckAfter, and returns
// the others.
func (t *triage) takeStranded(down []inspect.Outage, now time.Time) (others []inspect.Outage) {
	for _, o := range down {
		free := o.DownSince
		if n := len(o.Steps); n > 0 {
			free = o.Steps[n-1].At
		}
		if now.Sub(free) < message.StuckAfter {
			others = append(others, o)
			continue
		}
		if len(t.Stranded) == maxStranded {
			t.MoreStranded++
			continue
		}
		s := stranded{Outage: o}
		if o.Kind != "Pod" { // an unmanaged pod no longer exists
			s.Command = "kubectl -n " + o.Namespace + " describe " + o.Workload()
		}
		t.Stranded = append(t.Stranded, s)
	}
	return others
}
