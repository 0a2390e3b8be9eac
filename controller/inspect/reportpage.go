package inspect

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// Page formats the report.
func (r Report) Page() Page {
	head := Part{Title: fmt.Sprintf("Node %s, %s", r.Node, stamp(r.OpenedAt)), Text: []string{
		fmt.Sprintf("Case %s is in state %s. Outcome: %s.", r.Case, r.State, r.Outcome), "All times are UTC."}}
	if r.Summary {
		head.Text = append(head.Text, "This case is old, so only a summary is stored.")
	}
	if r.Problem != "" {
		head.Text = append(head.Text, r.Problem)
	}
	page := Page{head, r.phasesPart(), r.timelinePart()}
	for _, part := range []Part{r.workloadsPart(), r.evidencePart(), r.actionsPart(), disruptionPart(r.Disruption)} {
		if len(part.Rows)+len(part.Text) > 0 {
			page = append(page, part)
		}
	}
	return append(page, r.policyParts()...)
}

func (r Report) phasesPart() Part {
	p := Part{Title: "Milestones", Head: []string{"elapsed", "time", "event"}}
	for _, h := range r.Phases {
		p.Rows = append(p.Rows, Row{Cells: []string{h.After, timeOfDay(h.At), h.What}})
	}
	return p
}

func (r Report) timelinePart() Part {
	p := Part{Title: "Timeline", Head: []string{"time", "reason", "message"}}
	for _, e := range r.Timeline {
		row := Row{Cells: []string{timeOfDay(e.At.Time), e.Why(), e.Message}}
		if e.Severity != "Info" {
			row.Tone = Alarming
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

func (r Report) workloadsPart() Part {
	p := Part{Title: "Workloads", Head: []string{"workload", "pods", "down at", "recovered at", "time per step"}}
	for _, w := range r.Workloads {
		row := Row{Cells: []string{w.Namespace + " " + w.Workload(), fmt.Sprint(w.PodsTotal), timeOfDay(w.DownSince), "-", w.Went()}}
		switch {
		case w.RunsSince != nil:
			row.Cells[3] = timeOfDay(*w.RunsSince)
		case w.Down:
			row.Tone = Alarming
			row.Cells[3] = "waiting for " + w.WaitsFor
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// evidencePart merges consecutive equal readings into one row.
func (r Report) evidencePart() Part {
	p := Part{Title: "Readings", Head: []string{"from", "to", "count", "provider", "power", "identity", "response"}}
	times := 0
	for i := range r.Evidence {
		e := &r.Evidence[i]
		answer := e.Raw
		if e.Failure != nil {
			answer = e.Failure.Kind + ": " + e.Failure.Message
		}
		said := []string{e.Provider, e.Said(), e.Identity, answer}
		at := timeOfDay(e.AskedAt.Time)
		if last := len(p.Rows) - 1; last >= 0 && slices.Equal(p.Rows[last].Cells[3:], said) {
			times++
			p.Rows[last].Cells[1], p.Rows[last].Cells[2] = at, fmt.Sprint(times)
			continue
		}
		times = 1
		p.Rows = append(p.Rows, Row{Cells: append([]string{at, at, "1"}, said...)})
	}
	return p
}

func (r Report) actionsPart() Part {
	p := Part{Title: "Actions", Head: []string{"time", "actor", "action", "reason"}}
	for _, d := range r.Deeds {
		p.Rows = append(p.Rows, Row{Cells: []string{timeOfDay(d.At), d.By, d.What, d.Why}})
	}
	return p
}

func disruptionPart(d *v1alpha1.Disruption) Part {
	p := Part{Title: "Disruption"}
	if d == nil {
		return p
	}
	p.Text = []string{fmt.Sprintf("Pods to evict: %d. Pods that tolerate the taint: %d. Volumes to detach: %d.", total(d.Pods), total(d.Staying), total(d.Volumes))}
	if d.Problem != "" {
		p.Text = append(p.Text, d.Problem)
	}
	p.Head = []string{"object", "pods", "disruptions allowed"}
	for _, o := range d.Controllers {
		p.Rows = append(p.Rows, Row{Cells: []string{o.Kind + " " + o.Name, fmt.Sprint(o.Pods), ""}})
	}
	for _, b := range d.Budgets {
		row := Row{Cells: []string{"PodDisruptionBudget " + b.Name, fmt.Sprint(b.Pods), fmt.Sprintf("%d before, %d now", b.AllowedBefore, b.AllowedNow)}}
		if b.AllowedNow <= 0 {
			row.Tone = Alarming
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// policyParts shows the first policy in full, then only the changes.
func (r Report) policyParts() Page {
	var page Page
	before := map[string]string{}
	for _, in := range r.Policies {
		p := Part{Title: "Configuration in effect from " + timeOfDay(in.From), Head: []string{"field", "value"}}
		names := slices.Sorted(maps.Keys(in.Policy))
		for name := range before {
			if _, still := in.Policy[name]; !still {
				names = append(names, name)
			}
		}
		for _, name := range names {
			if in.Policy[name] != before[name] {
				p.Rows = append(p.Rows, Row{Cells: []string{name, dash(in.Policy[name])}})
			}
		}
		page = append(page, p)
		before = in.Policy
	}
	return page
}

func total(n *v1alpha1.Names) int32 {
	if n == nil {
		return 0
	}
	return n.Total
}

func timeOfDay(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("15:04:05")
}
