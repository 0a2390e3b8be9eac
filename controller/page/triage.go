package page

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// mostDown bounds the workloads that are named for one node.
	maxDown = 12
	// mostStranded bounds those that are named because they do not start elsewhere.
	maxStranded = 50
	// startsWithin is how long workloads may take to start elsewhere until a person is asked to look.
	startsWithin = 2 * time.Minute
)

// triage is who has to do what about the open cases.
type triage struct {
	// Needs are those that a person has to do something about, by its cause: the worst first.
	Needs []attentionGroup
	// Works are those that nodefence goes on with by itself.
	Works []caseSummary
	// Rests are those that harm nobody now, by what is left to do.
	Rests []deferredGroup
	// Stranded are workloads that may run elsewhere, and do not.
	Stranded []stranded
	// MoreStranded is how many others there are.
	MoreStranded int
	// Down is how many workloads are down, and Longest since when the first of them is.
	Down    int
	Longest time.Time
}

// need is a cause with the nodes that a person is needed for.
type attentionGroup struct {
	fencing.Text
	// Remedy is what all of them have in common. A command for one node stands beside that.
	Remedy   remedy
	Nodes    []caseSummary
	severity fencing.Severity
	reason   string
}

// Critical tells whether more is lost with every minute.
func (n attentionGroup) Critical() bool { return n.severity == fencing.Critical }

// chore is what can wait, with the nodes that it is so for.
type deferredGroup struct {
	What  string
	Nodes []caseSummary
}

// trouble is the case of one node.
type caseSummary struct {
	Case, Node string
	Since      time.Time
	// Facts are what was found out about this node.
	Facts   string
	Command string
	// Next is what nodefence does about it.
	Next inspect.Coming
	// At is when it was looked at.
	At time.Time
	// Down are its workloads that are down, and MoreDown is how many others there are.
	Down     []inspect.Outage
	MoreDown int
}

// stranded is a workload that does not start elsewhere.
type stranded struct {
	inspect.Outage
	Command string
}

// sortOut says of each case that was read in full who is next.
func newTriage(l *snapshot) triage {
	var t triage
	for _, row := range l.cases {
		fc := l.full[row.Name]
		if fc == nil {
			continue
		}
		down := inspect.DownOf(fc, l.at)
		t.count(down)
		free := !row.Open() || evacuated(&fc.Status)
		if free {
			down = t.takeStranded(down, l.at)
		}
		tr := caseSummary{Case: fc.Name, Node: fc.Spec.NodeName, Since: moment(fc.Status.OpenedAt), Next: l.coming[fc.Name], At: l.at}
		tr.MoreDown = max(0, len(down)-maxDown)
		tr.Down = down[:len(down)-tr.MoreDown]
		h := fc.Status.Hold
		switch {
		case free && len(down) > 0:
			tr.Next = inspect.Coming{What: "its workloads are starting"}
			t.Works = append(t.Works, tr)
		case !row.Open():
		case free:
			t.addDeferred(tr.Next.What, tr)
		case fc.Status.State == fencing.Distrusted.String():
			t.addAttention(fc, string(fencing.ReasonContradiction), tr)
		case h != nil && informational(h.Why()) && len(down) == 0:
			t.addDeferred(sentenceOf(h), tr)
		case h != nil && informational(h.Why()):
			tr.Next = inspect.Coming{What: sentenceOf(h)}
			t.Works = append(t.Works, tr)
		case h != nil:
			t.addAttention(fc, h.Why(), tr)
		default:
			t.Works = append(t.Works, tr)
		}
	}
	slices.SortStableFunc(t.Needs, func(a, b attentionGroup) int {
		return cmp.Or(cmp.Compare(b.severity, a.severity), len(b.Nodes)-len(a.Nodes), cmp.Compare(a.reason, b.reason))
	})
	return t
}

// letGo tells whether nothing of a case is in the way of the workloads any more.
func evacuated(s *v1alpha1.FencingCaseStatus) bool {
	return s.Hold == nil && s.State == fencing.Tainted.String() && s.Taint != nil && s.Taint.EvacuatedAt != nil
}

func (t *triage) count(down []inspect.Outage) {
	t.Down += len(down)
	for _, o := range down {
		if t.Longest.IsZero() || o.DownSince.Before(t.Longest) {
			t.Longest = o.DownSince
		}
	}
}

// need adds a node to its cause.
func (t *triage) addAttention(fc *v1alpha1.FencingCase, why string, tr caseSummary) {
	if h := fc.Status.Hold; h != nil {
		tr.Facts = h.Message
	} else if v := fc.Status.Verdict; v != nil {
		tr.Facts = v.Message
	}
	r := remedyFor(fc, why)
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
			severity = fencing.Warning // told once for all, which makes it no less
		}
		i = len(t.Needs)
		t.Needs = append(t.Needs, attentionGroup{Text: text, Remedy: r, severity: severity, reason: why})
	}
	t.Needs[i].Nodes = append(t.Needs[i].Nodes, tr)
}

// rest adds a node to what is left to do.
func (t *triage) addDeferred(what string, tr caseSummary) {
	i := slices.IndexFunc(t.Rests, func(c deferredGroup) bool { return c.What == what })
	if i < 0 {
		i = len(t.Rests)
		t.Rests = append(t.Rests, deferredGroup{What: what})
	}
	t.Rests[i].Nodes = append(t.Rests[i].Nodes, tr)
}

// strand takes out the workloads that could run elsewhere for a while and do not: they wait for something that is not
// nodefence's.
func (t *triage) takeStranded(down []inspect.Outage, now time.Time) (others []inspect.Outage) {
	for _, o := range down {
		free := o.DownSince
		if n := len(o.Steps); n > 0 {
			free = o.Steps[n-1].At
		}
		if now.Sub(free) < startsWithin {
			others = append(others, o)
			continue
		}
		if len(t.Stranded) == maxStranded {
			t.MoreStranded++
			continue
		}
		s := stranded{Outage: o}
		if o.Kind != "Pod" { // of one that nothing starts anew there is nothing to see
			s.Command = "kubectl -n " + o.Namespace + " describe " + o.Workload()
		}
		t.Stranded = append(t.Stranded, s)
	}
	return others
}

// quiet tells whether a hold for that reason harms nobody.
func informational(held string) bool {
	why := fencing.Reason(held)
	return why != fencing.ReasonObserveOnly && fencing.Hold{Reason: why}.Alert(time.Time{}).Severity == fencing.Info && why != fencing.ReasonStorm
}

// sentenceOf says why a case is held, without a full stop.
func sentenceOf(h *v1alpha1.Hold) string {
	text, _ := fencing.Reason(h.Why()).Text()
	return strings.TrimSuffix(cmp.Or(text.Sentence, h.Message), ".")
}
