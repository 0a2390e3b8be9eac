package inspect

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// Outage is what the loss of a node did to one workload, for those who own it: of the machine it has no more than the
// node's name. Its JSON form is stable.
type Outage struct {
	// Kind is StatefulSet, Deployment, Job, …; Pod for one that nothing runs anew.
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Pods are the first of those that ran on the node, and PodsTotal is how many there were.
	Pods      []string `json:"pods"`
	PodsTotal int      `json:"podsTotal"`
	Node      string   `json:"node"`
	Case      string   `json:"case"`
	// Down is set while they do not run again.
	Down      bool      `json:"down"`
	DownSince time.Time `json:"downSince"`
	// RunsSince is when as many ran again, and RunsOn where; absent while they are down, and where nobody wrote it down.
	RunsSince *time.Time `json:"runsSince,omitempty"`
	RunsOn    []string   `json:"runsOn,omitempty"`
	// WaitsFor is what those wait for that are down.
	WaitsFor string `json:"waitsFor,omitempty"`
	// Steps are where the time went, in their order.
	Steps []Step `json:"steps"`
	// Proof is what the taint rests on: "proved off", "proved ended" by a watchdog, or "confirmed off" by a person.
	Proof string `json:"proof,omitempty"`
	// closedAt is set where the case was closed before the workload was seen to run again.
	closedAt time.Time
}

// followedFor is how long the controller looks after workloads whose case is closed.
const followedFor = 10 * time.Minute

// Step is a part of the time that a workload was down.
type Step struct {
	// What is noticed, proved, released, detached or started: what had been done at its end.
	What string    `json:"what"`
	At   time.Time `json:"at"`
	// Took is how long it took, in words.
	Took string `json:"took"`
}

// Workload names what was down, as kubectl does.
func (o Outage) Workload() string { return strings.ToLower(o.Kind) + "/" + o.Name }

// proof allows for the page of an earlier version, which does not tell.
func (o Outage) proof() string { return proofLabel(cmp.Or(o.Proof, provedOff)) }

// Lasted is how long it was down; empty where that is not known.
func (o Outage) Lasted(now time.Time) string {
	switch {
	case o.RunsSince != nil:
		return age(*o.RunsSince, o.DownSince)
	case o.Down:
		return age(now, o.DownSince)
	}
	return ""
}

// OutagesOf gives what a case was for each workload. A case of an earlier version has the first ones, and not what became
// of them.
func OutagesOf(fc *v1alpha1.FencingCase) []Outage {
	s := &fc.Status
	recorded := s.Workloads
	legacy := len(recorded) == 0
	if legacy {
		recorded = legacyWorkloads(s)
	}
	all := make([]Outage, 0, len(recorded))
	for i := range recorded {
		w := &recorded[i]
		since := cmp.Or(w.DownSince, s.OpenedAt)
		o := Outage{
			Kind: w.Kind, Namespace: w.Namespace, Name: w.Name, Pods: append([]string{}, w.Pods.Names...), PodsTotal: int(w.Pods.Total), Node: fc.Spec.NodeName, Case: fc.Name,
			Down: w.RunsSince == nil && !closed(fc) && !(legacy && w.ReleasedAt != nil), DownSince: timeOf(since), Steps: steps(s, w, since),
		}
		switch {
		case w.RunsSince != nil:
			at := timeOf(w.RunsSince)
			o.RunsSince = &at
		case !legacy:
			o.closedAt = timeOf(s.ClosedAt)
		}
		if s.Taint != nil {
			o.Proof = proofBy(s, s.Taint.Provider)
		}
		if w.RunsOn != nil {
			o.RunsOn = w.RunsOn.Names
		}
		if w.RunsSince == nil {
			o.WaitsFor = cmp.Or(w.WaitsFor, waitsFor(fc, w))
		}
		all = append(all, o)
	}
	return all
}

// earlierWorkloads makes the same of what the loss of the node was seen to hit. Once all had left it, an earlier version
// looked no further.
func legacyWorkloads(s *v1alpha1.FencingCaseStatus) []v1alpha1.WorkloadOutage {
	if s.Disruption == nil {
		return nil
	}
	found := make([]v1alpha1.WorkloadOutage, 0, len(s.Disruption.Controllers))
	for _, c := range s.Disruption.Controllers {
		namespace, name, _ := strings.Cut(c.Name, "/")
		w := v1alpha1.WorkloadOutage{Kind: c.Kind, Namespace: namespace, Name: name, Pods: v1alpha1.Names{Total: c.Pods}}
		if s.Taint != nil {
			w.ReleasedAt = s.Taint.EvacuatedAt
		}
		found = append(found, w)
	}
	return found
}

// steps says where the time went until the workload ran again. What came later was not waited for.
func steps(s *v1alpha1.FencingCaseStatus, w *v1alpha1.WorkloadOutage, since *metav1.MicroTime) []Step {
	all := []Step{}
	last := timeOf(since)
	add := func(what string, at *metav1.MicroTime) {
		if at == nil || w.RunsSince != nil && at.After(w.RunsSince.Time) {
			return
		}
		end := timeOf(at)
		if end.Before(last) {
			end = last
		}
		all = append(all, Step{What: what, At: end, Took: age(end, last)})
		last = end
	}
	add("noticed", s.OpenedAt)
	if s.Taint != nil {
		add("proved", s.Taint.IntendedAt)
	}
	released := w.ReleasedAt
	if s.Taint != nil && s.Taint.EvacuatedAt.Before(released) {
		released = s.Taint.EvacuatedAt // all had left the node by then; workloads are looked at less often
	}
	add("released", released)
	if s.Taint != nil {
		add("detached", s.Taint.EvacuatedAt)
	}
	add("started", w.RunsSince)
	return all
}

// waitsFor says what comes next for a workload where nobody has written it down.
func waitsFor(fc *v1alpha1.FencingCase, w *v1alpha1.WorkloadOutage) string {
	s := &fc.Status
	switch {
	case w.Kind == "Pod" && w.ReleasedAt != nil:
		return "you to recreate it, because no controller manages it"
	case closed(fc) || w.ReleasedAt != nil:
		return "its pods to run again"
	case s.Taint != nil && s.Taint.AppliedAt != nil:
		return "Kubernetes to delete its old pods"
	case s.Hold != nil && s.Verdict != nil && s.Verdict.Kind == fencing.VerdictOff.String():
		return "a cluster operator: " + fc.Spec.NodeName + " is off but not tainted yet"
	case s.Hold != nil:
		return "a cluster operator: " + fc.Spec.NodeName + " is not proved off"
	}
	return "proof that " + fc.Spec.NodeName + " is off"
}

// Outages are what losses of nodes did to the workloads of one namespace. The JSON form is stable.
type Outages struct {
	Namespace string    `json:"namespace"`
	AsOf      time.Time `json:"asOf"`
	// Down are those that do not run again, the longest first.
	Down []Outage `json:"down"`
	// Over are the others, the newest first.
	Over []Outage `json:"over"`
	// Unread is how many more nodes were lost with pods of the namespace: many at once, or long ago.
	Unread int `json:"unread,omitempty"`
}

// OutagesIn gives what is about one namespace, and about nothing else.
func OutagesIn(namespace string, now time.Time, all []Outage) Outages {
	in := Outages{Namespace: namespace, AsOf: now.UTC(), Down: []Outage{}, Over: []Outage{}}
	for _, o := range all {
		if o.Namespace != namespace {
			continue
		}
		if o.downAt(now) {
			o.Down = true
			in.Down = append(in.Down, o)
			continue
		}
		o.WaitsFor = ""
		in.Over = append(in.Over, o)
	}
	longestFirst(in.Down)
	slices.SortStableFunc(in.Over, func(a, b Outage) int {
		return cmp.Or(b.DownSince.Compare(a.DownSince), cmp.Compare(a.Workload(), b.Workload()))
	})
	return in
}

// downAt tells whether a workload is down: a while after its case was closed it is still looked after.
func (o Outage) downAt(now time.Time) bool {
	return o.Down || !o.closedAt.IsZero() && now.Sub(o.closedAt) < followedFor
}

func longestFirst(all []Outage) {
	slices.SortStableFunc(all, func(a, b Outage) int {
		return cmp.Or(a.DownSince.Compare(b.DownSince), cmp.Compare(a.Workload(), b.Workload()))
	})
}

// DownOf gives the workloads that are down because of a case, the longest first.
func DownOf(fc *v1alpha1.FencingCase, now time.Time) []Outage {
	down := slices.DeleteFunc(OutagesOf(fc), func(o Outage) bool { return !o.downAt(now) })
	longestFirst(down)
	return down
}

// OutageFilter says which outages are wanted; what is empty is not asked for.
type OutageFilter struct {
	// Workload is a name, or a kind and a name as in statefulset/db.
	Workload   string
	Node, Case string
	// Since leaves out what was over before.
	Since time.Time
}

// Only gives those that are wanted.
func (o Outages) Only(f OutageFilter) Outages {
	kind, name, both := strings.Cut(f.Workload, "/")
	if !both {
		name = kind
		kind = ""
	}
	unwanted := func(w Outage) bool {
		return name != "" && w.Name != name || kind != "" && !isKind(w.Kind, kind) || f.Node != "" && w.Node != f.Node || f.Case != "" && w.Case != f.Case ||
			!w.Down && cmp.Or(w.RunsSince, &w.DownSince).Before(f.Since)
	}
	o.Down = slices.DeleteFunc(slices.Clone(o.Down), unwanted)
	o.Over = slices.DeleteFunc(slices.Clone(o.Over), unwanted)
	return o
}

// shortNames are kubectl's for what runs pods.
var shortNames = map[string]string{"sts": "statefulset", "deploy": "deployment", "ds": "daemonset", "rs": "replicaset", "rc": "replicationcontroller", "cj": "cronjob", "po": "pod"}

// isKind tells whether a kind is meant by a word, as kubectl takes it.
func isKind(kind, word string) bool {
	word = strings.ToLower(word)
	kind = strings.ToLower(kind)
	return word == kind || word == kind+"s" || shortNames[word] == kind
}
