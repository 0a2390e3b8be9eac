package inspect

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// Report is the full record of a case, for a post-mortem. Its JSON form is stable.
type Report struct {
	Case     string    `json:"case"`
	Node     string    `json:"node"`
	Group    string    `json:"group"`
	State    string    `json:"state"`
	Outcome  string    `json:"outcome"`
	OpenedAt time.Time `json:"openedAt"`
	// FailedAt is when the failure began, or else when the case opened. The durations in Outcome and Phases count from then.
	FailedAt time.Time `json:"failedAt"`
	// TaintedAt is absent if the node was not tainted.
	TaintedAt time.Time `json:"taintedAt,omitzero"`
	// Hold is what blocks an open case, if anything does.
	Hold *v1alpha1.Hold `json:"hold,omitempty"`
	// ClosedAt is absent while the case is open.
	ClosedAt *time.Time `json:"closedAt,omitempty"`
	// Summary is set if the case is old and only its summary is stored.
	Summary bool `json:"summary,omitempty"`
	// LongWindow says why the proof needed the long window, if it did.
	LongWindow string `json:"longWindow,omitempty"`
	// Phases lists the milestones.
	Phases   []Phase                  `json:"phases"`
	Timeline []v1alpha1.TimelineEntry `json:"timeline"`
	// Evidence has each provider's latest readings.
	Evidence []v1alpha1.Reading `json:"evidence"`
	// Policies lists the policies that applied, in order.
	Policies   []PolicyInForce      `json:"policies"`
	Disruption *v1alpha1.Disruption `json:"disruption,omitempty"`
	// Workloads lists the affected workloads. Cases from earlier versions have none.
	Workloads []Outage `json:"workloads,omitempty"`
	// Actions lists the actions of users and nodefence.
	Actions []Action `json:"deeds"`
	// Problem describes any part of the case that is unreadable.
	Problem string `json:"problem,omitempty"`
	// observed is the result of ObservesOnly.
	observed bool
}

// Phase is a milestone of a case.
type Phase struct {
	What string    `json:"what"`
	At   time.Time `json:"at"`
	// After is the time since Report.FailedAt. It is empty for an earlier event, as in the case of a node that has failed again.
	After string `json:"after"`
}

// PolicyInForce is a policy, keyed by the field names of fencing.Policy.
type PolicyInForce struct {
	From   time.Time         `json:"from"`
	Policy map[string]string `json:"policy"`
}

// Action is an action on the node or its machine.
type Action struct {
	At time.Time `json:"at"`
	// By is a user name, or "nodefence".
	By   string `json:"by"`
	What string `json:"what"`
	Why  string `json:"why,omitempty"`
}

// ReportOf returns the report of a case.
func ReportOf(fc *v1alpha1.FencingCase) Report {
	s := &fc.Status
	r := Report{
		Case: fc.Name, Node: fc.Spec.NodeName, Group: s.Group, State: s.State, Outcome: outcome(fc), OpenedAt: timeOf(s.OpenedAt), Summary: s.SummarizedAt != nil,
		FailedAt: timeOf(failedAt(s)), Hold: HoldOf(fc), Phases: phases(s), Timeline: append([]v1alpha1.TimelineEntry{}, s.Timeline...), Evidence: []v1alpha1.Reading{}, Policies: []PolicyInForce{}, Disruption: s.Disruption, Actions: actions(s),
		observed: ObservesOnly(fc),
	}
	if s.Taint != nil {
		r.TaintedAt = timeOf(s.Taint.AppliedAt)
	}
	if s.ClosedAt != nil {
		at := timeOf(s.ClosedAt)
		r.ClosedAt = &at
	}
	if len(s.Workloads) > 0 {
		r.Workloads = OutagesOf(fc)
		for i := range r.Workloads {
			if !r.Workloads[i].Down {
				r.Workloads[i].WaitsFor = ""
			}
		}
	}
	for _, w := range s.Witnesses {
		r.Evidence = append(r.Evidence, w.Readings...)
	}
	slices.SortStableFunc(r.Evidence, func(a, b v1alpha1.Reading) int { return a.AskedAt.Compare(b.AskedAt.Time) })
	decisions, err := journal.Read(s.ZippedJournal)
	if err != nil {
		r.Problem = "the configuration in effect cannot be shown: " + err.Error()
	}
	r.addPolicies(decisions)
	r.LongWindow = whyLongWindow(decisions)
	return r
}

func phases(s *v1alpha1.FencingCaseStatus) []Phase {
	all := []Phase{}
	origin := timeOf(failedAt(s))
	add := func(what string, at time.Time) {
		switch {
		case at.IsZero():
		case at.Before(origin):
			all = append(all, Phase{What: what, At: at})
		default:
			all = append(all, Phase{What: what, At: at, After: age(at, origin)})
		}
	}
	if !origin.Equal(timeOf(s.OpenedAt)) {
		add("the failure began", origin)
	}
	add("the case was opened", timeOf(s.OpenedAt))
	if p := s.PowerOff; p != nil {
		what := "the machine was powered off"
		if p.Failure != nil {
			what = "the power-off failed"
		}
		add(what, timeOf(p.EndedAt))
	}
	if v := s.Verdict; v != nil && v.Kind == fencing.VerdictOff.String() && (s.Taint == nil || s.Taint.IntendedAt == nil && s.Taint.AppliedAt == nil) {
		add("the machine was "+verdictProof(s).label, timeOf(cmp.Or(s.ProvedOffAt, v.Since)))
	}
	if t := s.Taint; t != nil {
		proof := "the machine was " + taintProof(s).label
		if proved := provedAt(s); proved.IsZero() {
			add("nodefence decided to taint the node, because "+proof, timeOf(t.IntendedAt))
		} else {
			add(proof, proved)
		}
		add("the node was tainted", timeOf(t.AppliedAt))
		add("the node was evacuated", timeOf(t.EvacuatedAt))
		add("the taint was withdrawn before it appeared on the Node", timeOf(t.WithdrawnAt))
		add("the taint was removed", timeOf(t.RemovedAt))
	}
	add("the case was closed", timeOf(s.ClosedAt))
	slices.SortStableFunc(all, func(a, b Phase) int { return a.At.Compare(b.At) })
	return all
}

func actions(s *v1alpha1.FencingCaseStatus) []Action {
	all := []Action{}
	for _, g := range s.Requests {
		all = append(all, Action{At: timeOf(g.GrantedAt), By: g.RequestedBy, What: "requested " + g.Action, Why: g.Reason})
	}
	add := func(what string, at time.Time, why string) {
		if !at.IsZero() {
			all = append(all, Action{At: at, By: "nodefence", What: what, Why: why})
		}
	}
	if p := s.PowerOff; p != nil {
		add(fmt.Sprintf("powered the machine off through %s (attempt %d)", p.Provider, p.Attempts), timeOf(p.IntendedAt), failure(p.Failure))
	}
	if p := s.PowerOn; p != nil {
		add(fmt.Sprintf("powered the machine on through %s (attempt %d)", p.Provider, p.Attempts), timeOf(p.IntendedAt), failure(p.Failure))
	}
	if r := s.Storage; r != nil {
		for _, f := range r.Fences {
			add("fenced the node's storage", timeOf(f.IntendedAt), "NetworkFence "+f.Name)
		}
		add("lifted the storage fence", timeOf(r.LiftIntendedAt), "")
	}
	if t := s.Taint; t != nil {
		add("tainted the node", timeOf(t.IntendedAt), "proof by "+taintProof(s).by)
		add("removed the taint", timeOf(t.UntaintIntendedAt), "")
	}
	slices.SortStableFunc(all, func(a, b Action) int { return a.At.Compare(b.At) })
	return all
}

func failure(f *v1alpha1.Failure) string {
	if f == nil {
		return ""
	}
	if f.Kind == "Failed" {
		return "failed: " + f.Message
	}
	return "failed: " + f.Kind + ": " + f.Message
}

// addPolicies adds the first policy in the journal and each change.
func (r *Report) addPolicies(decisions []journal.Decision) {
	for _, d := range decisions {
		in := PolicyInForce{From: d.Observation.Now, Policy: map[string]string{}}
		flattenFields(reflect.ValueOf(d.Policy), "", in.Policy)
		if last := len(r.Policies) - 1; last < 0 || !maps.Equal(in.Policy, r.Policies[last].Policy) {
			r.Policies = append(r.Policies, in)
		}
	}
}

// flattenFields adds the fields of a struct to into, keyed by dotted path. It omits zero values, except those of switches and
// enumerations, such as the mode Observe.
func flattenFields(v reflect.Value, path string, into map[string]string) {
	for i := range v.NumField() {
		name := path + v.Type().Field(i).Name
		field := v.Field(i)
		switch {
		case field.Kind() == reflect.Struct:
			flattenFields(field, name+".", into)
		case !field.IsZero(), field.Kind() == reflect.Bool, field.Kind() == reflect.Uint8:
			into[name] = fmt.Sprint(field.Interface())
		}
	}
}
