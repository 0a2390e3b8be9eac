package page

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/impact"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// fleetPage is the part of the first page.
type fleetPage struct {
	triage
	At time.Time
	// Nodes is how many there are, and Heard are those that report and are in no case.
	Nodes   int
	Heard   []nodeView
	Domains []domainView
	// Silent is how many nodes are silent and have no case.
	Silent int
	// Storm is set while cases are held because many nodes are silent.
	Storm bool
	// Outages are the channels that do not reach people.
	Outages []message.Outage
	// Fragile are the workloads that would not survive the loss of one node.
	Fragile impact.Fragile
	// MoreNeeds and MoreOpen are cases that were not read in full: those that need a person, and the others.
	MoreNeeds, MoreOpen links
	// Weak are the nodes that could not be fenced if they failed now.
	Weak []unfenceableGroup
	// Past are the newest closed cases.
	Past []inspect.Past
}

// links lead to cases that are not told of.
type links struct {
	Names []string
	// Unnamed is how many others there are.
	Unnamed int
}

// mostLinks bounds them.
const maxLinks = 100

func (l *links) add(name string) {
	if len(l.Names) == maxLinks {
		l.Unnamed++
		return
	}
	l.Names = append(l.Names, name)
}

func (l *links) count() int { return len(l.Names) + l.Unnamed }

// headline says the most important thing that is so.
func (f *fleetPage) headline() string {
	needed := f.MoreNeeds.count()
	for _, n := range f.Needs {
		needed += len(n.Nodes)
	}
	switch {
	case f.Storm:
		return "Storm: many nodes are unresponsive"
	case needed == 1:
		return "1 node needs attention"
	case needed > 0:
		return counted(needed, "node") + " need attention"
	case len(f.Stranded) == 1:
		return "1 workload has not restarted"
	case len(f.Stranded) > 0:
		return counted(len(f.Stranded)+f.MoreStranded, "workload") + " have not restarted"
	case f.Silent > 0:
		return counted(f.Silent, "node") + " unresponsive with no open case"
	case len(f.Outages) > 0:
		return "Notifications are failing"
	case len(f.Works)+f.MoreOpen.count() > 0:
		return "nodefence is handling " + counted(len(f.Works)+f.MoreOpen.count(), "node")
	}
	return "No action needed now"
}

// Well says in a sentence how the nodes are that report.
func (f *fleetPage) Well() string {
	parts := countConditions(f.Heard)
	if len(f.Heard) == f.Nodes && len(parts) == 1 && parts[0].Condition == Fenceable {
		return fmt.Sprintf("All nodes (%d) are healthy and could be fenced if they failed.", f.Nodes)
	}
	words := make([]string, 0, len(parts))
	for _, p := range parts {
		words = append(words, fmt.Sprintf("%d %s", p.Count, p.Condition.label()))
	}
	return strings.TrimSuffix(fmt.Sprintf("%d of %s healthy: %s", len(f.Heard), counted(f.Nodes, "node"), strings.Join(words, ", ")), ": ") + "."
}

// past gives the closed cases that were read in full, each in a line.
func past(l *snapshot) []inspect.Past {
	var c inspect.Cluster
	for _, fc := range l.full {
		c.Cases = append(c.Cases, fc)
	}
	return c.History(inspect.Filter{})
}

// nodesPage is the part of the list of nodes.
type nodesPage struct {
	Text       string
	Condition  Condition
	Conditions []Condition
	Nodes      []nodeView
	Total      int
	// More is how many were found that are not listed.
	More int
}

// decision is an entry of a case's timeline.
type timelineEntry struct {
	At                        time.Time
	Severity, Sentence, Words string
}

// conclusion is how the timeline tells of a new verdict: its kind, its reason, and what was found out.
var verdictMessage = regexp.MustCompile(`^\w+ \((\w+)\): (.*)$`)

// timeline gives a case's entries, the newest first.
func timeline(fc *v1alpha1.FencingCase) []timelineEntry {
	entries := make([]timelineEntry, 0, len(fc.Status.Timeline))
	for _, e := range slices.Backward(fc.Status.Timeline) {
		why := fencing.Reason(e.Why())
		words := strings.TrimPrefix(e.Message, fencing.HeldPrefix)
		if found := verdictMessage.FindStringSubmatch(e.Message); why == fencing.ReasonVerdict && found != nil {
			why = fencing.Reason(found[1])
			words = found[2]
		}
		text, _ := why.Text()
		if strings.EqualFold(strings.TrimSuffix(text.Sentence, "."), words) {
			words = "" // it says the same
		}
		d := timelineEntry{At: e.At.Time, Severity: e.Severity, Sentence: cmp.Or(text.Sentence, string(why)), Words: words}
		if last := len(entries) - 1; last < 0 || entries[last] != d { // a verdict and its hold may say the same
			entries = append(entries, d)
		}
	}
	return entries
}

// caseView is a case with the words of its reasons.
type caseView struct {
	*v1alpha1.FencingCase
	Timeline []timelineEntry
	// Verdict and Hold are what the reasons of both say to people.
	Verdict, Hold fencing.Text
	// Remedy is what a person can do about the hold.
	Remedy remedy
	// Next is what nodefence does about a case that is open and not held.
	Next inspect.Coming
	// At is when it was looked at.
	At time.Time
	// Outcome says how a closed case ended. The page shows it instead of the last verdict.
	Outcome string
	pictures
}

func newCaseView(fc *v1alpha1.FencingCase, now time.Time) caseView {
	v := caseView{FencingCase: fc, Timeline: timeline(fc), At: now, pictures: draw(inspect.Picture(fc, now))}
	if fc.Status.State == fencing.Closed.String() {
		v.Outcome = inspect.Cluster{Cases: []*v1alpha1.FencingCase{fc}}.History(inspect.Filter{})[0].Outcome
		return v
	}
	if fc.Status.Hold == nil {
		v.Next = inspect.ComingOf(fc)
	}
	if fc.Status.Verdict != nil {
		v.Verdict, _ = fencing.Reason(fc.Status.Verdict.Why()).Text()
	}
	if fc.Status.Hold != nil {
		v.Hold, _ = fencing.Reason(fc.Status.Hold.Why()).Text()
		v.Remedy = remedyFor(fc, fc.Status.Hold.Why())
	}
	return v
}

// Doubt is what the verdict says, unless the case is held for the same.
func (c caseView) Doubt() string {
	v := c.Status.Verdict
	h := c.Status.Hold
	if v == nil || h != nil && h.Why() == v.Reason {
		return ""
	}
	return v.Message
}

// said is a reading, with how often the provider said the same one after the other.
type readingRun struct {
	v1alpha1.Reading
	// First is when it was asked the first time, and Times how often.
	First time.Time
	Times int
}

// readings gives a provider's, the newest first.
func readings(w v1alpha1.Witness) []readingRun {
	var all []readingRun
	for _, r := range slices.Backward(w.Readings) {
		if last := len(all) - 1; last >= 0 && sameResult(&all[last].Reading, &r) {
			all[last].First = r.AskedAt.Time
			all[last].Times++
			continue
		}
		all = append(all, readingRun{Reading: r, First: r.AskedAt.Time, Times: 1})
	}
	return all
}

func sameResult(a, b *v1alpha1.Reading) bool {
	if (a.Failure == nil) != (b.Failure == nil) || a.Failure != nil && (a.Failure.Kind != b.Failure.Kind || a.Failure.Message != b.Failure.Message) {
		return false
	}
	return a.Power == b.Power && a.Identity == b.Identity && a.IdentityReason == b.IdentityReason && a.Address == b.Address && a.Conflict == b.Conflict && a.Raw == b.Raw
}

// counted gives a number, of whichever kind the objects have, with its noun.
func counted(n any, noun string) string {
	if text := fmt.Sprint(n); text != "1" {
		return text + " " + noun + "s"
	}
	return "1 " + noun
}

// unnamed is how many there are beside the first ones that are named.
func unnamed(n *v1alpha1.Names) int { return max(0, int(n.Total)-len(n.Names)) }

// moment gives the time of whichever kind the objects have; zero for none.
func moment(t any) time.Time {
	switch t := t.(type) {
	case time.Time:
		return t
	case metav1.MicroTime:
		return t.Time
	case *metav1.MicroTime:
		if t != nil {
			return t.Time
		}
	}
	return time.Time{}
}
