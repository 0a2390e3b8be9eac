package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/fencing/message"
)

// outcomeTitles lists the section of each outcome, worst first.
var outcomeTitles = []struct {
	impact.Outcome
	title string
}{
	{impact.Gone, "Down until power is restored"},
	{impact.Interrupted, "Down until rescheduled"},
	{impact.Fewer, "Fewer pods until power is restored"},
	{impact.Moves, "Fewer pods until rescheduled"},
}

// ImpactDocument formats a loss.
func ImpactDocument(l impact.Loss) document.Document {
	if len(l.Workloads) == 0 {
		return document.Document{{Text: []string{ifLost(l.Nodes) + ", no workload would lose a pod."}}}
	}
	doc := document.Document{{Text: []string{fmt.Sprintf("%s, %s would lose %s.", ifLost(l.Nodes), message.Plural(len(l.Workloads), "workload"), message.Plural(l.Pods, "pod"))}}}
	remedies := document.Section{Title: "Recommendations for workload owners"}
	for _, f := range outcomeTitles {
		section := document.Section{Title: f.title, Head: []string{"workload", "pods lost", "downtime", "reason"}}
		for i := range l.Workloads {
			w := &l.Workloads[i]
			if w.Outcome != f.Outcome {
				continue
			}
			row := document.Row{Cells: []string{w.String(), fmt.Sprintf("%d of %d", w.Lost, w.Pods), downFor(w), reasons(w)}}
			if w.Outcome == impact.Gone {
				row.Tone = document.Alarming
			}
			section.Rows = append(section.Rows, row)
			addRemedies(&remedies, w.Reasons)
		}
		if len(section.Rows) > 0 {
			doc = append(doc, section)
		}
	}
	if len(remedies.Rows) > 0 {
		doc = append(doc, remedies)
	}
	if text := bases(l); len(text) > 0 {
		doc = append(doc, document.Section{Text: text})
	}
	return doc
}

// reasons formats a workload's reasons, each with the cause under which its remedy is listed.
func reasons(w *impact.Workload) string {
	why := make([]string, 0, len(w.Reasons))
	for _, r := range w.Reasons {
		text := string(r.Cause) + ": " + r.Message
		if r.Pods < w.Lost {
			text += fmt.Sprintf(" (%s)", message.Plural(r.Pods, "pod"))
		}
		if r.Estimated {
			text += " (estimated)"
		}
		why = append(why, text)
	}
	return dash(strings.Join(why, "; "))
}

// addRemedies adds the remedies that are not listed yet.
func addRemedies(sec *document.Section, reasons []impact.Reason) {
	for _, r := range reasons {
		if !slices.ContainsFunc(sec.Rows, func(row document.Row) bool { return row.Cells[0] == string(r.Cause) }) {
			sec.Rows = append(sec.Rows, document.Row{Cells: []string{string(r.Cause), r.Remedy}})
		}
	}
}

func downFor(w *impact.Workload) string {
	switch {
	case w.Down == nil:
		return "-"
	case w.Down.Seconds == 0:
		return "unknown"
	}
	about := "about " + duration.HumanDuration(time.Duration(w.Down.Seconds)*time.Second)
	if w.Unjudged > 0 {
		return about + " at best"
	}
	return about
}

// bases returns a sentence on the source of each downtime estimate.
func bases(l impact.Loss) (text []string) {
	seen := map[impact.Recovery]bool{}
	for i := range l.Workloads {
		if d := l.Workloads[i].Down; d != nil && !seen[*d] {
			seen[*d] = true
			text = append(text, basis(*d))
		}
	}
	slices.Sort(text)
	text = slices.Compact(text)
	return text
}

func basis(r impact.Recovery) string {
	took := duration.HumanDuration(time.Duration(r.Seconds) * time.Second)
	switch r.Basis {
	case impact.Measured:
		return fmt.Sprintf("%s is the median downtime of %s in this cluster.", took, message.Plural(r.Cases, "case"))
	case impact.Policy:
		return took + " is calculated from the policy of the nodes' group. It excludes the time that the pods take to start."
	case impact.Kubernetes:
		return took + " is the time that Kubernetes takes on its own, because nodefence would not fence these nodes or the pods tolerate its taint."
	case impact.NeedsOperator:
		return "Unknown downtime: nodefence would not fence these nodes, so Kubernetes waits until an operator confirms that the machine is off."
	}
	return took + " is the expected time with the default settings (see docs/performance.md)."
}

// EachLossDocument formats the losses of single nodes. It only counts those whose pods all move without an
// outage.
func EachLossDocument(losses []impact.Loss) document.Document {
	section := document.Section{Title: "Workloads affected if a single node lost power now", Head: []string{"node", "down until restored", "down until rescheduled", "fewer pods", "most affected"}}
	harmless := 0
	var unjudged []string
	for _, l := range losses {
		gone := l.Count(impact.Gone)
		interrupted := l.Count(impact.Interrupted)
		fewer := l.Count(impact.Fewer)
		uncertain := slices.ContainsFunc(l.Workloads, func(w impact.Workload) bool { return w.Unjudged > 0 })
		if uncertain {
			unjudged = append(unjudged, l.Nodes...)
		}
		if gone+interrupted+fewer == 0 {
			if !uncertain {
				harmless++
			}
			continue
		}
		row := document.Row{Cells: []string{strings.Join(l.Nodes, ", "), fmt.Sprint(gone), fmt.Sprint(interrupted), fmt.Sprint(fewer), worst(l)}}
		if gone > 0 {
			row.Tone = document.Alarming
		}
		section.Rows = append(section.Rows, row)
	}
	doc := document.Document{}
	if len(section.Rows) > 0 {
		doc = append(doc, section)
	}
	if len(unjudged) > 0 {
		doc = append(doc, document.Section{Text: []string{"Cannot judge whether all pods would be rescheduled after the loss of " + nodeList(unjudged) + ". For details, run: nodefence impact " + unjudged[0]}})
	}
	if harmless > 0 {
		doc = append(doc, document.Section{Text: []string{fmt.Sprintf("Not listed: %s whose loss would stop no workload, because the pods would be rescheduled.", message.Plural(harmless, "node"))}})
	}
	return doc
}

// worst names the most affected workloads.
func worst(l impact.Loss) string {
	const maxNames = 3
	names := make([]string, 0, maxNames)
	for i := range l.Workloads[:min(maxNames, len(l.Workloads))] {
		if l.Workloads[i].Outcome != impact.Moves {
			names = append(names, l.Workloads[i].String())
		}
	}
	return strings.Join(names, ", ")
}

func ifLost(names []string) string { return "If " + nodeList(names) + " lost power now" }

// nodeList names the first nodes and counts the rest.
func nodeList(names []string) string {
	const maxNames = 5
	switch n := len(names); {
	case n <= 1:
		return strings.Join(names, "")
	case n > maxNames:
		return strings.Join(names[:maxNames], ", ") + " and " + message.Plural(n-maxNames, "other node")
	default:
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
}
