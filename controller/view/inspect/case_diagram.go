package inspect

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/diagram"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// maxReadingGap is about the longest interval between readings of a responsive provider. Across a
// longer gap, the machine's state is unknown.
const maxReadingGap = time.Minute

// CaseDiagram draws a case with lanes for the node, each provider, nodefence's actions and the
// workloads. It shows only what was stored. An open case extends to now.
func CaseDiagram(fc *v1alpha1.FencingCase, now time.Time) diagram.Diagram {
	s := &fc.Status
	dia := diagram.Diagram{Title: "Timeline of " + fc.Spec.NodeName}
	end := timeOf(s.ClosedAt)
	if !closed(fc) {
		end = now.UTC()
		dia.Now = end
	}
	if s.OpenedAt == nil || end.Before(timeOf(s.OpenedAt)) {
		return diagram.Diagram{}
	}
	decisions, _ := journal.Read(s.ZippedJournal) // a damaged journal yields its readable part
	begin := startTime(s)
	decisions = slices.DeleteFunc(decisions, func(d journal.Decision) bool { return d.Observation.Now.Before(begin) })
	dia.Lanes = append(dia.Lanes, nodeLane(fc, decisions, end))
	dia.Lanes = append(dia.Lanes, machineLanes(s, decisions, end)...)
	dia.Lanes = append(dia.Lanes, actionsLane(fc, decisions, end))
	dia.Lanes = append(dia.Lanes, workloadLanes(OutagesOf(fc), end)...)
	return dia
}

// change is the start of a state.
type change struct {
	at    time.Time
	label string
	tone  diagram.Tone
}

// spans converts changes to consecutive spans, dropping changes after end.
func spans(changes []change, end time.Time) []diagram.Span {
	changes = slices.DeleteFunc(changes, func(c change) bool { return c.at.IsZero() || !c.at.Before(end) })
	slices.SortStableFunc(changes, func(a, b change) int { return a.at.Compare(b.at) })
	var all []diagram.Span
	for _, c := range changes {
		if last := len(all) - 1; last >= 0 && all[last].From.Equal(c.at) {
			all = all[:last] // the span has zero length
		}
		if last := len(all) - 1; last >= 0 {
			if all[last].Label == c.label {
				all[last].To = end
				continue
			}
			all[last].To = c.at
		}
		all = append(all, diagram.Span{From: c.at, To: end, Label: c.label, Tone: c.tone})
	}
	return all
}

// startTime returns the node's last heartbeat before the case opened, or else the opening time.
func startTime(s *v1alpha1.FencingCaseStatus) time.Time {
	if s.LeaseRenewedAt != nil && s.LeaseRenewedAt.Before(s.OpenedAt) {
		return timeOf(s.LeaseRenewedAt)
	}
	return timeOf(s.OpenedAt)
}

// nodeLane shows the node's state in Kubernetes.
func nodeLane(fc *v1alpha1.FencingCase, decisions []journal.Decision, end time.Time) diagram.Lane {
	s := &fc.Status
	lane := diagram.Lane{Title: fc.Spec.NodeName}
	var changes []change
	if s.Early {
		changes = append(changes, change{timeOf(s.OpenedAt), "sending heartbeats", diagram.Plain})
	} else {
		changes = append(changes, change{startTime(s), "unresponsive", diagram.Lost})
	}
	add := func(at time.Time, label string, tone diagram.Tone) {
		if !at.IsZero() {
			changes = append(changes, change{at, label, tone})
		}
	}
	for _, e := range s.Timeline {
		switch fencing.Reason(e.Why()) {
		case fencing.ReasonNodeNotReady, fencing.ReasonRelapsed:
			add(e.At.UTC(), "NotReady", diagram.Lost)
		case fencing.ReasonNodeReady:
			add(e.At.UTC(), "Ready", diagram.Healthy)
		case fencing.ReasonClosedRecovered, fencing.ReasonClosedRestarted, fencing.ReasonOutlived:
			lane.Marks = []diagram.Mark{{At: e.At.UTC(), Label: "recovered", Tone: diagram.Healthy}}
		}
	}
	add(timeOf(s.NotReadySince), "NotReady", diagram.Lost)
	add(timeOf(s.ReadySince), "Ready", diagram.Healthy)
	for i := range decisions {
		add(decisions[i].Case.NotReadySince, "NotReady", diagram.Lost)
		add(decisions[i].Case.ReadySince, "Ready", diagram.Healthy)
	}
	lane.Spans = spans(dropInitialReady(changes), end)
	if last := len(lane.Spans) - 1; last >= 0 && lane.Spans[last].Tone == diagram.Healthy {
		lane.Marks = nil
	}
	return lane
}

// dropInitialReady removes Ready changes before the first NotReady, because they only show that
// Kubernetes had not noticed yet.
func dropInitialReady(changes []change) []change {
	slices.SortStableFunc(changes, func(a, b change) int { return a.at.Compare(b.at) })
	lost := false
	return slices.DeleteFunc(changes, func(c change) bool {
		lost = lost || c.label == "NotReady"
		return c.tone == diagram.Healthy && !lost
	})
}

// machineLanes shows each provider's stored readings. A span runs from the first to the last equal
// reading, and the time between differing readings stays blank.
func machineLanes(s *v1alpha1.FencingCaseStatus, decisions []journal.Decision, end time.Time) []diagram.Lane {
	earlier := journalReadings(decisions)
	lanes := make([]diagram.Lane, 0, len(s.Witnesses))
	for i := range s.Witnesses {
		w := &s.Witnesses[i]
		readings := slices.Concat(earlier[w.Provider], w.Readings)
		slices.SortStableFunc(readings, func(a, b v1alpha1.Reading) int { return a.AskedAt.Compare(b.AskedAt.Time) })
		lane := diagram.Lane{Title: w.Provider + " reports"}
		for k := range readings {
			at := readings[k].AskedAt.UTC()
			if at.After(end) {
				continue
			}
			label, tone := readingLabel(&readings[k])
			if label == labelOff && w.WrongSince != nil && !at.Before(w.WrongSince.UTC()) {
				label = "Off (not trusted)"
				tone = diagram.Unclear
			}
			last := len(lane.Spans) - 1
			if last >= 0 && lane.Spans[last].Label == label && (at.Sub(lane.Spans[last].To) <= maxReadingGap || unchanged(s, w, lane.Spans[last].To, at)) {
				lane.Spans[last].To = at
				continue
			}
			lane.Spans = append(lane.Spans, diagram.Span{From: at, To: at, Label: label, Tone: tone})
		}
		lanes = append(lanes, lane)
	}
	return lanes
}

// unchanged reports whether the readings between two stored ones were certainly equal. That is so
// within an Off streak, or if a sole provider's verdict did not change.
func unchanged(s *v1alpha1.FencingCaseStatus, w *v1alpha1.Witness, from, to time.Time) bool {
	if w.Streak != nil && !from.Before(w.Streak.First.UTC()) {
		return true
	}
	changed := func(e v1alpha1.TimelineEntry) bool {
		return e.Why() == string(fencing.ReasonVerdict) && e.At.After(from) && !e.At.After(to)
	}
	return len(s.Witnesses) == 1 && len(s.Timeline) < fencing.MaxTimeline && !slices.ContainsFunc(s.Timeline, changed)
}

// journalReadings returns the readings in the journal, because the case itself keeps only the latest.
func journalReadings(decisions []journal.Decision) map[string][]v1alpha1.Reading {
	readings := map[string][]v1alpha1.Reading{}
	for i := range decisions {
		_, s := v1alpha1.FromCase(decisions[i].Case)
		for _, w := range s.Witnesses {
			readings[w.Provider] = append(readings[w.Provider], w.Readings...)
		}
	}
	return readings
}

// labelOff labels an Off reading without conflicting evidence.
const labelOff = "Off"

// readingLabel summarises a reading. It returns labelOff only if the reading is conclusive.
func readingLabel(r *v1alpha1.Reading) (string, diagram.Tone) {
	switch {
	case r.Failure != nil:
		return failureLabel(r.Failure.Kind), diagram.Unclear
	case r.Identity == "Mismatch":
		return "wrong machine", diagram.Unclear
	case r.Watchdog != nil && r.Watchdog.EndedBy != nil:
		return r.Said(), diagram.Off
	case r.ChassisOn:
		return "Off, but chassis On", diagram.Unclear
	case r.Conflict != "":
		return "inconsistent", diagram.Unclear
	case r.Power == "Off" && r.Identity != "Proved":
		return "Off, identity unproved", diagram.Unclear
	case r.Power == "Off":
		return labelOff, diagram.Off
	case r.Power == "On":
		return "On", diagram.Plain
	}
	return cmp.Or(r.Said(), "Unknown"), diagram.Unclear
}

func failureLabel(kind string) string {
	switch kind {
	case "Unreachable", "TimedOut":
		return "no response"
	case "Failed":
		return "provider error"
	}
	return "failed: " + kind
}

// actionsLane shows nodefence's actions and holds.
func actionsLane(fc *v1alpha1.FencingCase, decisions []journal.Decision, end time.Time) diagram.Lane {
	s := &fc.Status
	lane := diagram.Lane{Title: "nodefence", Spans: holds(fc, decisions, end)}
	add := func(at *metav1.MicroTime, label string, tone diagram.Tone) {
		if at != nil && !at.After(end) {
			lane.Marks = append(lane.Marks, diagram.Mark{At: at.UTC(), Label: label, Tone: tone})
		}
	}
	add(s.OpenedAt, "case opened", diagram.Plain)
	for _, g := range s.Requests {
		add(g.GrantedAt, g.RequestedBy+" requested "+g.Action, diagram.Plain)
	}
	if p := s.PowerOff; p != nil {
		add(p.EndedAt, powerLabel("off", p.Failure), diagram.Plain)
	}
	if v := s.Verdict; v != nil && v.Reason == string(fencing.ReasonProvedOff) && (s.Taint == nil || s.Taint.IntendedAt == nil) {
		add(v.Since, verdictProof(s).label, diagram.Off)
	}
	if t := s.Taint; t != nil {
		if proof := taintProof(s); proof != proofTexts[fencing.ProofManual] && !provedAt(s).IsZero() { // a manual confirmation already appears as a request
			add(&metav1.MicroTime{Time: provedAt(s)}, proof.label, diagram.Off)
		}
		add(t.AppliedAt, "tainted", diagram.Off)
		add(t.EvacuatedAt, "evacuated", diagram.Plain)
		add(t.WithdrawnAt, "taint withdrawn", diagram.Waiting)
		add(t.RemovedAt, "taint removed", diagram.Healthy)
	}
	if p := s.PowerOn; p != nil {
		add(p.EndedAt, powerLabel("on", p.Failure), diagram.Plain)
	}
	add(s.ClosedAt, "case closed", diagram.Plain)
	slices.SortStableFunc(lane.Marks, func(a, b diagram.Mark) int { return a.At.Compare(b.At) })
	return lane
}

func powerLabel(what string, f *v1alpha1.Failure) string {
	if f != nil {
		return "power-" + what + " failed: " + strings.Replace(f.Kind, "Failed", "provider error", 1)
	}
	return "powered " + what
}

// holds returns a span for each hold, labelled with its reason.
func holds(fc *v1alpha1.FencingCase, decisions []journal.Decision, end time.Time) []diagram.Span {
	s := &fc.Status
	const goesOn = ""
	var changes []change
	for i := range decisions { // the timeline omits a hold that soon recurs
		c := change{decisions[i].Observation.Now, goesOn, diagram.Plain}
		if held := decisions[i].Outcome.Held; held != "" {
			c = change{c.at, string(held), diagram.Waiting}
		}
		changes = append(changes, c)
	}
	for _, e := range s.Timeline {
		switch entry, _ := e.ToEntry(); { // The severity does not matter.
		case entry.StartsHold:
			changes = append(changes, change{e.At.UTC(), e.Why(), diagram.Waiting})
		case e.Why() == string(fencing.ReasonReleased):
			changes = append(changes, change{e.At.UTC(), goesOn, diagram.Plain})
		}
	}
	if h := s.Hold; h != nil {
		changes = append(changes, change{timeOf(h.Since), h.Why(), diagram.Waiting})
	}
	all := slices.DeleteFunc(spans(changes, end), func(s diagram.Span) bool { return s.Label == goesOn })
	if p := s.PowerOff; p != nil && p.Failure == nil { // See HoldOf.
		began := timeOf(p.IntendedAt)
		for i, span := range all {
			why := fencing.Reason(span.Label)
			stillHeld := span.To.Equal(end) && HoldOf(fc) != nil
			if endsWithFailover(why) && why != fencing.ReasonPowerOffFailed && !stillHeld && span.From.Before(began) && span.To.After(began) {
				all[i].To = began
			}
		}
	}
	for i := range all {
		all[i].Label = "held: " + all[i].Label
	}
	return all
}
