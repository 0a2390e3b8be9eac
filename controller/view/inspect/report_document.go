package inspect

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// Document formats the report.
func (r Report) Document() document.Document {
	head := document.Section{Title: fmt.Sprintf("Node %s, %s", r.Node, stamp(r.FailedAt)), Text: []string{
		fmt.Sprintf("Case %s is in state %s. Outcome: %s.", r.Case, r.State, r.Outcome)}}
	if h := r.Hold; h != nil {
		head.Text = append(head.Text, fmt.Sprintf("It has been held (blocked) since %s with reason %s: %s", r.clock(timeOf(h.Since)), h.Why(), cmdline.EndSentence(h.Message)))
	}
	if r.LongWindow != "" {
		head.Text = append(head.Text, r.LongWindow)
	}
	if r.observed {
		head.Text = append(head.Text, ObserveNotice)
	}
	origin := "the start of the failure"
	if r.FailedAt.Equal(r.OpenedAt) {
		origin = "the opening of the case"
	}
	head.Text = append(head.Text, fmt.Sprintf("All times are UTC. The outcome and the milestones count from %s, at %s.", origin, r.clock(r.FailedAt)))
	if r.Summary {
		head.Text = append(head.Text, "This case is old, so only a summary is stored.")
	}
	if r.Problem != "" {
		head.Text = append(head.Text, r.Problem)
	}
	doc := document.Document{head, r.phasesSection(), r.timelineSection()}
	for _, section := range []document.Section{r.workloadsSection(), r.evidenceSection(), r.actionsSection(), r.disruptionSection()} {
		if len(section.Rows)+len(section.Text) > 0 {
			doc = append(doc, section)
		}
	}
	return append(doc, r.policySections()...)
}

func (r Report) phasesSection() document.Section {
	section := document.Section{Title: "Milestones", Head: []string{"elapsed", "time", "event"}}
	for _, h := range r.Phases {
		section.Rows = append(section.Rows, document.Row{Cells: []string{dash(h.After), r.clock(h.At), h.What}})
	}
	return section
}

func (r Report) timelineSection() document.Section {
	section := document.Section{Title: "Timeline", Head: []string{"time", "reason", "message"}}
	for _, e := range r.Timeline {
		row := document.Row{Cells: []string{r.clock(e.At.Time), e.Why(), TimelineText(&e)}}
		if e.Severity != "Info" {
			row.Tone = document.Alarming
		}
		section.Rows = append(section.Rows, row)
	}
	return section
}

func (r Report) workloadsSection() document.Section {
	section := document.Section{Title: "Workloads", Head: []string{"workload", "effect", "from", "until", "duration", "time per step"}}
	for _, w := range r.Workloads {
		row := document.Row{Cells: []string{w.Namespace + " " + w.Workload(), w.Effect(), r.clock(w.DownSince), "-", "-", w.Went()}}
		switch {
		case w.RunsSince != nil:
			row.Cells[3], row.Cells[4] = r.clock(*w.RunsSince), w.Lasted(*w.RunsSince)
		case w.Down:
			row.Tone = document.Alarming
			section.Text = append(section.Text, cmdline.EndSentence(row.Cells[0]+" is waiting for "+w.WaitsFor))
		}
		section.Rows = append(section.Rows, row)
	}
	return section
}

// evidenceSection merges consecutive equal readings into one row.
func (r Report) evidenceSection() document.Section {
	section := document.Section{Title: "Readings", Head: []string{"from", "to", "count", "provider", "power", "identity", "response"}}
	times := 0
	for i := range r.Evidence {
		e := &r.Evidence[i]
		answer := e.Raw
		if e.Failure != nil {
			answer = e.Failure.Kind + ": " + e.Failure.Message
		}
		cells := []string{e.Provider, e.Said(), e.Identity, answer}
		at := r.clock(e.AskedAt.Time)
		if last := len(section.Rows) - 1; last >= 0 && slices.Equal(section.Rows[last].Cells[3:], cells) {
			times++
			section.Rows[last].Cells[1], section.Rows[last].Cells[2] = at, fmt.Sprint(times)
			continue
		}
		times = 1
		section.Rows = append(section.Rows, document.Row{Cells: append([]string{at, at, "1"}, cells...)})
	}
	return section
}

func (r Report) actionsSection() document.Section {
	section := document.Section{Title: "Actions", Head: []string{"time", "actor", "action", "reason"}}
	for _, d := range r.Actions {
		section.Rows = append(section.Rows, document.Row{Cells: []string{r.clock(d.At), d.By, d.What, d.Why}})
	}
	return section
}

func (r Report) disruptionSection() document.Section {
	p, d := document.Section{Title: "Disruption"}, r.Disruption
	if d == nil {
		return p
	}
	p.Text = []string{fmt.Sprintf("Pods to evict: %d. Pods that tolerate the taint: %d. Volumes to detach: %d.", total(d.Pods), total(d.Staying), total(d.Volumes))}
	if r.ClosedAt != nil && r.TaintedAt.IsZero() {
		p.Text = []string{fmt.Sprintf("Pods on the node: %d. Volumes: %d.", total(d.Pods)+total(d.Staying), total(d.Volumes))}
	}
	if d.Problem != "" {
		p.Text = append(p.Text, d.Problem)
	}
	p.Head = []string{"object", "pods", "disruptions allowed"}
	for _, o := range d.Controllers {
		p.Rows = append(p.Rows, document.Row{Cells: []string{o.Kind + " " + o.Name, fmt.Sprint(o.Pods), ""}})
	}
	for _, b := range d.Budgets {
		row := document.Row{Cells: []string{"PodDisruptionBudget " + b.Name, fmt.Sprint(b.Pods), fmt.Sprintf("%d before, %d now", b.AllowedBefore, b.AllowedNow)}}
		if b.AllowedNow <= 0 {
			row.Tone = document.Alarming
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// policySections shows the first policy in full, then only the changes.
func (r Report) policySections() document.Document {
	var doc document.Document
	before := map[string]string{}
	for _, in := range r.Policies {
		section := document.Section{Title: "Configuration in effect from " + r.clock(in.From), Head: []string{"setting", "value"}}
		settings := in.settings()
		names := slices.Sorted(maps.Keys(settings))
		for _, name := range slices.Sorted(maps.Keys(before)) {
			if _, still := settings[name]; !still {
				names = append(names, name)
			}
		}
		for _, name := range names {
			if settings[name] != before[name] {
				section.Rows = append(section.Rows, document.Row{Cells: []string{name, dash(settings[name])}})
			}
		}
		doc = append(doc, section)
		before = settings
	}
	return doc
}

func total(n *v1alpha1.Names) int32 {
	if n == nil {
		return 0
	}
	return n.Total
}

// clock formats a time, with its date if that differs from the one in the report's title.
func (r Report) clock(t time.Time) string { return Clock(t, r.FailedAt) }
