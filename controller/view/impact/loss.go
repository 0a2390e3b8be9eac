package impact

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// Outcome is what happens to a workload that loses pods. Its values are stable.
type Outcome string

// The outcomes, worst first.
const (
	// Gone means that no pod runs until the nodes return.
	Gone Outcome = "Gone"
	// Interrupted means that no pod runs until rescheduled.
	Interrupted Outcome = "Interrupted"
	// Fewer means that some pods do not run until the nodes return.
	Fewer Outcome = "Fewer"
	// Moves means that some pods do not run until rescheduled.
	Moves Outcome = "Moves"
)

var outcomes = []Outcome{Gone, Interrupted, Fewer, Moves}

// Loss is the impact of a power loss of some nodes. Its JSON form is stable: fields are added,
// never renamed.
type Loss struct {
	Nodes []string `json:"nodes"`
	// Workloads lists the workloads that lose pods, worst first.
	Workloads []Workload `json:"workloads"`
	// Pods is the number of pods lost. DaemonSet pods serve only their node and do not count.
	Pods int `json:"pods"`
}

// Workload is the impact on one controller's pods.
type Workload struct {
	// Kind is the controller's kind, Pod for an unmanaged pod, or staticPod.
	Kind      string  `json:"kind"`
	Namespace string  `json:"namespace"`
	Name      string  `json:"name"`
	Outcome   Outcome `json:"outcome"`
	// Pods is the total, Lost the number lost, and Stuck the number of those that cannot run
	// elsewhere.
	Pods  int `json:"pods"`
	Lost  int `json:"lost"`
	Stuck int `json:"stuck"`
	// Unjudged counts the lost pods that may be stuck too, for a cause that Reasons names but the
	// model cannot evaluate. Outcome and Down assume that they move.
	Unjudged int `json:"unjudged,omitempty"`
	// Down is the time until the lost pods run elsewhere. It is absent if all are stuck.
	Down *Recovery `json:"down,omitempty"`
	// Reasons explains any impact beyond rescheduling.
	Reasons []Reason `json:"reasons,omitempty"`
}

// String returns "KIND NAMESPACE/NAME".
func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

// Count returns the number of workloads with an outcome.
func (l Loss) Count(o Outcome) (n int) {
	for i := range l.Workloads {
		if l.Workloads[i].Outcome == o {
			n++
		}
	}
	return n
}

// Compare orders the worse loss first.
func (l Loss) Compare(o Loss) int {
	for _, of := range outcomes {
		if c := cmp.Compare(o.Count(of), l.Count(of)); c != 0 {
			return c
		}
	}
	return cmp.Or(cmp.Compare(o.Pods, l.Pods), slices.Compare(l.Nodes, o.Nodes))
}

// In returns the part of the loss that affects one namespace.
func (l Loss) In(namespace string) Loss {
	there := Loss{Nodes: l.Nodes, Workloads: []Workload{}}
	for _, w := range l.Workloads {
		if w.Namespace == namespace {
			there.Workloads = append(there.Workloads, w)
			there.Pods += w.Lost
		}
	}
	return there
}

// Nodes returns the sorted names of the nodes whose labels match.
func (s *Snapshot) Nodes(selects func(labels map[string]string) bool) (names []string) {
	for i := range s.nodes {
		if o := s.nodes[i].object; o != nil && selects(o.Labels) {
			names = append(names, o.Name)
		}
	}
	slices.Sort(names)
	return names
}

// LoseEach yields the loss of each node on its own.
func (s *Snapshot) LoseEach() iter.Seq[Loss] {
	return func(yield func(Loss) bool) {
		for _, name := range s.Nodes(func(map[string]string) bool { return true }) {
			if !yield(s.lose(name)) {
				return
			}
		}
	}
}

// Lose returns the impact of the named nodes losing power together.
func (s *Snapshot) Lose(names ...string) (Loss, error) {
	for _, name := range names {
		if at, known := s.byName[name]; !known || s.nodes[at].object == nil {
			return Loss{}, fmt.Errorf("there is no Node %q", name)
		}
	}
	return s.lose(names...), nil
}

func (s *Snapshot) lose(names ...string) Loss {
	s.buildIndexes()
	lost := newNodeSet(len(s.nodes))
	for _, name := range names {
		lost.add(s.byName[name])
	}
	sim := s.newSimulation(lost)
	all := affectedSet{}
	var waiting []*pod
	lost.each(0, func(n int32) bool {
		for _, at := range s.nodes[n].pods {
			p := &s.pods[at]
			if p.workload == nil || p.immovable == daemon {
				continue
			}
			all.of(p).addLost(sim, p)
			if p.immovable == "" {
				waiting = append(waiting, p)
			}
		}
		return true
	})
	stuck := sim.placeAll(waiting)
	for at := range sim.displaced {
		if p := &s.pods[at]; p.workload != nil {
			all.of(p).addDisplaced(p)
			waiting = append(waiting, p)
		}
	}
	for _, p := range waiting {
		if p.immovable == "" && stuck[p] == nil {
			all.of(p).addUnjudged(s, p)
		}
	}
	for p, why := range stuck {
		all.of(p).addStuck(why)
	}
	s.addViolatedPDBs(all)
	loss := Loss{Nodes: slices.Sorted(slices.Values(names)), Workloads: []Workload{}}
	for _, h := range all {
		if w, counts := h.result(); counts {
			loss.Workloads = append(loss.Workloads, w)
			loss.Pods += w.Lost
		}
	}
	slices.SortFunc(loss.Workloads, func(a, b Workload) int {
		return cmp.Or(cmp.Compare(slices.Index(outcomes, a.Outcome), slices.Index(outcomes, b.Outcome)), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Kind+a.Name, b.Kind+b.Name))
	})
	return loss
}

// placeAll schedules the pods and returns those that find no node. It retries pods that failed on
// affinity or spread while others make progress, because a later placement may satisfy them.
func (sim *simulation) placeAll(waiting []*pod) map[*pod]*Reason {
	slices.SortStableFunc(waiting, func(a, b *pod) int {
		return cmp.Or(cmp.Compare(priority(b.template), priority(a.template)), strings.Compare(a.template.namespace, b.template.namespace), strings.Compare(a.name, b.name))
	})
	stuck := map[*pod]*Reason{}
	for {
		var again []*pod
		for _, p := range waiting {
			why := sim.place(p)
			if why == nil {
				delete(stuck, p)
				continue
			}
			stuck[p] = why
			if why.Cause == PodAffinity || why.Cause == TopologySpread {
				again = append(again, p)
			}
		}
		if len(again) == len(waiting) {
			return stuck
		}
		waiting = slices.Concat(again, sim.evicted)
		sim.evicted = nil
	}
}

func priority(of *template) int32 {
	if of.spec.Priority == nil {
		return 0
	}
	return *of.spec.Priority
}
