package inspect

import (
	"cmp"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// Urgency says who must act on a case, and when.
type Urgency uint8

// The urgencies, highest first.
const (
	// NeedsAttention means that the case waits for an operator.
	NeedsAttention Urgency = iota
	// InProgress means that the case continues by itself.
	InProgress
	// CanWait means that the remaining step can wait until working hours.
	CanWait
)

// Counts counts all open cases and their workloads. Its JSON form is stable.
type Counts struct {
	// Each open case is counted in one of these three fields.
	NeedAttention int `json:"needAttention"`
	InProgress    int `json:"inProgress"`
	CanWait       int `json:"canWait"`
	// Each workload that lacks pods is counted in one of these three fields.
	WorkloadsDown     int `json:"workloadsDown"`
	WorkloadsDegraded int `json:"workloadsDegraded"`
	WorkloadsPodsLost int `json:"workloadsPodsLost"`
}

// Summary sorts all open cases by urgency and cause. Both the status command and the overview page show it.
type Summary struct {
	// Groups has each open case once, the most urgent group first.
	Groups []CaseGroup
	// Affected counts the workloads of the open cases.
	Affected Affected
	// Untracked is set if a node had more workloads than its case follows, so that Affected may be too low.
	Untracked bool
	// Lingering lists the workloads that are still down although their cases have closed. The status command reads no closed
	// cases, so these workloads are in no other field.
	Lingering []Outage
}

// Summarize returns the summary of the cases at a time.
func Summarize(cases []*v1alpha1.FencingCase, now time.Time) Summary {
	var s Summary
	open := Cluster{Cases: cases}.open()
	var down []Outage
	for _, fc := range open {
		down = append(down, DownOf(fc, now)...)
		s.Untracked = s.Untracked || int(fc.Status.WorkloadsTotal) > len(fc.Status.Workloads) && !evacuated(fc)
	}
	MarkDegraded(down)
	s.Affected = CountAffected(down)
	downByCase := map[string][]Outage{}
	for _, o := range down {
		downByCase[o.Case] = append(downByCase[o.Case], o)
	}
	index := map[groupKey]int{}
	for _, fc := range open {
		c := newGroupedCase(fc, downByCase[fc.Name], now)
		i, known := index[c.key]
		if !known {
			i = len(s.Groups)
			index[c.key] = i
			s.Groups = append(s.Groups, CaseGroup{groupKey: c.key})
		}
		s.Groups[i].Cases = append(s.Groups[i].Cases, c)
	}
	for i := range s.Groups {
		s.Groups[i].complete(now)
	}
	slices.SortStableFunc(s.Groups, func(a, b CaseGroup) int {
		return cmp.Or(cmp.Compare(a.Urgency, b.Urgency), fencing.TrueFirst(a.Critical(), b.Critical()), fencing.TrueFirst(a.storm(), b.storm()),
			fencing.TrueFirst(len(a.Workloads) > 0, len(b.Workloads) > 0), fencing.TrueFirst(!a.Stranded, !b.Stranded), len(b.Cases)-len(a.Cases), cmp.Compare(a.Key(), b.Key()))
	})
	s.Lingering = lingering(cases, down, now)
	return s
}

// lingering returns the workloads of closed cases that are down. others has those of the open cases.
func lingering(cases []*v1alpha1.FencingCase, others []Outage, now time.Time) []Outage {
	all := slices.Clone(others)
	for _, fc := range cases {
		if closed(fc) {
			all = append(all, DownOf(fc, now)...)
		}
	}
	MarkDegraded(all)
	return mergeOutages(all[len(others):])
}

// With returns the groups of one urgency.
func (s Summary) With(u Urgency) []CaseGroup {
	return slices.DeleteFunc(slices.Clone(s.Groups), func(g CaseGroup) bool { return g.Urgency != u })
}

// Counts returns the summary's numbers.
func (s Summary) Counts() Counts {
	var cases [CanWait + 1]int
	for i := range s.Groups {
		cases[s.Groups[i].Urgency] += len(s.Groups[i].Cases)
	}
	return Counts{
		NeedAttention: cases[NeedsAttention], InProgress: cases[InProgress], CanWait: cases[CanWait],
		WorkloadsDown: s.Affected.Down, WorkloadsDegraded: s.Affected.Degraded, WorkloadsPodsLost: s.Affected.PodsLost,
	}
}

// Headline returns the most urgent fact about the open cases, or "" if all of them can wait.
func (s Summary) Headline() string {
	counts, urgent := s.Counts(), s.With(NeedsAttention)
	attention := message.Plural(counts.NeedAttention, "node") + " " + agree(counts.NeedAttention, "needs", "need") + " attention"
	switch {
	case slices.ContainsFunc(urgent, CaseGroup.storm):
		return "Storm: " + attention
	case len(urgent) == 1 && urgent[0].Stranded:
		return NotRestarted(len(urgent[0].Workloads))
	case len(urgent) > 0:
		return attention
	case slices.ContainsFunc(s.With(InProgress), func(g CaseGroup) bool { return !g.Observed }):
		return "nodefence is handling " + message.Plural(counts.InProgress, "node")
	case counts.InProgress > 0:
		return "nodefence is only observing " + message.Plural(counts.InProgress, "failed node")
	}
	return ""
}

// NotRestarted returns the heading for a number of workloads that are free to restart, but have not.
func NotRestarted(workloads int) string {
	return message.Plural(workloads, "workload") + " " + agree(workloads, "has", "have") + " not restarted"
}

// Impact returns a sentence that counts the affected workloads, or "" if there are none.
func (s Summary) Impact(now time.Time) string {
	a := s.Affected
	if a.Total() == 0 {
		return ""
	}
	text := a.Clause() + ", " + agree(a.Total(), "since ", "the earliest since ") + Clock(a.Since, now) + " UTC."
	if s.Untracked {
		return "At least " + text
	}
	return text
}

func agree(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

func evacuated(fc *v1alpha1.FencingCase) bool {
	return fc.Status.Taint != nil && fc.Status.Taint.EvacuatedAt != nil
}

// Stranded reports whether a workload needs an operator although its pods have left the failed node: it cannot start, or it has
// not started for message.StuckAfter.
func (o Outage) Stranded(now time.Time) bool {
	free := o.closedAt
	for _, step := range o.Steps {
		if step.What == "released" || step.What == "detached" {
			free = step.At
		}
	}
	return !free.IsZero() && (o.NeedsOperator() || o.Starting() && now.Sub(free) >= message.StuckAfter)
}

// mergeOutages returns one outage for each workload, with the pods that it lost on all nodes. Workloads that may have no pod left
// come first, and the stateful ones among them.
func mergeOutages(all []Outage) []Outage {
	var merged []Outage
	index := map[workloadKey]int{}
	for _, o := range all {
		i, known := index[o.key()]
		if !known {
			index[o.key()] = len(merged)
			o.Pods = slices.Clone(o.Pods)
			merged = append(merged, o)
			continue
		}
		m := &merged[i]
		m.Pods, m.PodsTotal, m.Replicas = append(m.Pods, o.Pods...), m.PodsTotal+o.PodsTotal, max(m.Replicas, o.Replicas)
		if o.DownSince.Before(m.DownSince) {
			m.DownSince = o.DownSince
		}
	}
	sortDown(merged)
	slices.SortStableFunc(merged, func(a, b Outage) int { return fencing.TrueFirst(a.Extent() != Degraded, b.Extent() != Degraded) })
	return merged
}
