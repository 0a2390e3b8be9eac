package rehearsal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

var titles = map[Failure]string{PowerLoss: "If the machine lost power now", Hang: "If the machine hung but stayed on"}

// Document formats the rehearsal.
func (r *Rehearsal) Document() document.Document {
	doc := document.Document{{Text: r.summary()}}
	if len(r.Warnings) > 0 {
		doc = append(doc, bullets("Warnings", document.Alarming, r.Warnings))
	}
	if problems := r.problemsSection(); len(problems.Rows) > 0 {
		doc = append(doc, problems)
	}
	reported := map[fencing.Reason]bool{}
	for i := range r.Machine {
		reported[r.Machine[i].Reason] = true
	}
	for i := range r.Stories {
		doc = append(doc, r.Stories[i].section(reported))
	}
	doc = append(doc, inspect.StorageFenceDocument(map[string]*v1alpha1.MachineStorage{r.Node: r.StorageFence})...)
	if r.Loss != nil {
		doc = append(doc, inspect.ImpactDocument(*r.Loss)...)
	}
	return append(doc, r.observedSection(), bullets("Assumptions", document.Plain, r.Assumed))
}

func bullets(title string, tone document.Tone, items []string) document.Section {
	section := document.Section{Title: title}
	for _, item := range items {
		section.Rows = append(section.Rows, document.Row{Cells: []string{"-", item}, Tone: tone})
	}
	return section
}

// summary returns the opening sentences.
func (r *Rehearsal) summary() []string {
	text := []string{fmt.Sprintf("Node %s, group %s, mode %s. Nothing was changed.", r.Node, r.Group, r.Mode)}
	if r.Mode != r.Played {
		text = append(text, fmt.Sprintf("%s mode only reports, so this rehearsal shows what nodefence would do in %s mode.", r.Mode, r.Played))
	}
	power := &r.Stories[0]
	hang := &r.Stories[1]
	if !power.Released {
		return append(text, "After a power loss, the node's workloads would not fail over, and nodefence would raise an alert. "+power.Held.Sentence)
	}
	free := fmt.Sprintf("The node's workloads could start elsewhere at most %s (min:s) after a power loss", stamp(power.ReleasedAfter))
	switch {
	case hang.Released:
		free += fmt.Sprintf(", and %s after a hang.", stamp(hang.ReleasedAfter))
	case r.Good:
		free += "."
	default:
		free += ". After a hang, they would not fail over. " + hang.Held.Sentence
	}
	text = append(text, free)
	if r.Loss != nil && r.Loss.Count(impact.Gone)+r.Loss.Count(impact.Fewer) > 0 {
		text = append(text, "Some of the pods could not run on any other node.")
	}
	if r.Loss != nil && slices.ContainsFunc(r.Loss.Workloads, func(w impact.Workload) bool { return w.Unjudged > 0 }) {
		text = append(text, "For some of the pods, nodefence cannot judge whether they would run again.")
	}
	return text
}

// problemsSection lists the providers' problems with their remedies.
func (r *Rehearsal) problemsSection() document.Section {
	section := document.Section{Title: "Problems to fix before the node fails"}
	for i := range r.Machine {
		if m := &r.Machine[i]; m.Reason != "" {
			remedy := fencing.Fenceability{Reason: m.Reason, OnlyRecordDiffers: m.onlyRecordDiffers}.Remedy(r.Node)
			section.Rows = append(section.Rows, document.Row{Cells: []string{m.Provider, cmdline.JoinSentences(m.Message, remedy)}, Tone: document.Alarming})
		}
	}
	return section
}

func lower(sentence string) string {
	return strings.ToLower(sentence[:min(1, len(sentence))]) + sentence[min(1, len(sentence)):]
}

// section formats a story. It adds the hold's remedy unless its reason is in reported.
func (s *Story) section(reported map[fencing.Reason]bool) document.Section {
	section := document.Section{Title: titles[s.Failure], Diagram: s.diagram}
	add := func(tone document.Tone, cells ...string) {
		section.Rows = append(section.Rows, document.Row{Cells: cells, Tone: tone})
	}
	tones := map[string]document.Tone{"Released": document.Good, "Held": document.Alarming}
	for _, m := range s.Moments {
		add(tones[m.Event], stamp(m.After), m.What)
	}
	if s.Held == nil || reported[s.Held.Reason] {
		return section
	}
	reported[s.Held.Reason] = true
	add(document.Plain, "cause", s.Held.Message)
	add(document.Plain, "to do", s.Held.Remedy)
	if s.Held.Detach != "" {
		add(document.Plain, "note", s.Held.Detach)
	}
	return section
}

// observedSection lists what was observed instead of assumed.
func (r *Rehearsal) observedSection() document.Section {
	o := &r.collected.Observation
	section := document.Section{Title: "Observed in the cluster"}
	add := func(what, format string, args ...any) {
		section.Rows = append(section.Rows, document.Row{Cells: []string{what, fmt.Sprintf(format, args...)}})
	}
	add("Lease", "renewed every %d s", r.LeaseRenewedEvery)
	for i := range r.Machine {
		add(r.Machine[i].Provider, "%s", r.Machine[i].summary())
	}
	add("workloads", "%s and %s would have to leave the node", message.Plural(len(o.Workloads.Leaving), "pod"), message.Plural(len(o.Workloads.Attachments), "volume"))
	if r.collected.GraceKnown {
		add("Kubernetes", "marks an unresponsive node NotReady after %s", r.collected.GracePeriod)
	}
	if silent := o.Cluster.NotReady + o.Cluster.Late; silent > 0 {
		add("cluster", "%d of %d nodes currently unresponsive", silent, o.Cluster.Nodes)
	}
	if d := o.Cluster.Domain; d.Name != "" {
		add("failure domain", "%s, with %s", d.Name, message.Plural(d.Nodes, "node"))
	}
	return section
}

// summary describes a provider's readings in one line.
func (m *Machine) summary() string {
	if m.Readings == 0 {
		return "not queried"
	}
	parts := []string{fmt.Sprintf("%s at %s: %d of %d readings succeeded", m.Driver, m.Address, m.Readings-m.Failed, m.Readings)}
	if m.Power != "" {
		parts = append(parts, fmt.Sprintf("power %s, identity %s, slowest response %d ms", m.Power, lower(m.Identity), m.Milliseconds))
	}
	if m.PowerOff != "" {
		parts = append(parts, "power-off "+lower(m.PowerOff))
	}
	if m.TrustedUntil != nil {
		parts = append(parts, "certificate valid until "+m.TrustedUntil.UTC().Format("2006-01-02"))
	}
	return strings.Join(parts, "; ")
}
