// Package search explores sequences of events that can happen to a node, its machine, its providers and nodefence. It uses
// the world of package scenario, and merges worlds that have the same key.
//
// The search is exhaustive only for short sequences, and continues from a seeded sample. An event can follow the previous
// one immediately, after any line of the transcript, or after each 45 seconds without one. Every state is checked for safety
// violations. A sample is also checked for liveness (liveness.go), which costs far more.
package search

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/nodefence/nodefence/fencing/scenario"
)

// Setting is the initial state of a search, with the events that can occur.
type Setting struct {
	Name string
	// Setup holds the scenario commands that create the initial state.
	Setup  string
	Events []Event
}

// Event is one thing that may happen.
type Event struct {
	// Commands holds the event's scenario commands.
	Commands string
	// Enabled reports whether the event is possible in a state. If it is nil, the event is always possible.
	Enabled func(scenario.Facts) bool
	// Node is the index of the node that the event affects.
	Node int
}

// Bounds limit a search.
type Bounds struct {
	// Exhaustive is the number of events up to which every sequence is explored, and Depth the length of the sampled ones.
	Exhaustive, Depth int
	// States is how many states are checked for liveness, and sets the size of the samples. A state of two nodes counts twice.
	States int
	// Seed selects the samples.
	Seed uint64
	// Workers is how many states are explored concurrently.
	Workers int
}

// Result is the outcome of a search.
type Result struct {
	// Exhaustive is the number of events up to which every sequence was explored, and Depth the length of the longest one.
	Exhaustive, Depth int
	// States counts the distinct states, and Live those that were checked for liveness.
	States, Live int
	Findings     []Finding
}

// Finding is a violation of safety or liveness.
type Finding struct {
	// Violation describes the problem, and Scenario holds the commands that reproduce it.
	Violation, Scenario string
}

// state is a world that the search has reached, with a link to its predecessor.
type state struct {
	world  *scenario.World
	key    uint64
	before *state
	event  string
	// node is the node to which the last event happened.
	node       int
	violations []string
}

// commands returns the commands that lead to the state.
func (s *state) commands(setup string) string {
	var events []string
	for ; s.before != nil; s = s.before {
		events = append(events, s.event)
	}
	slices.Reverse(events)
	return setup + strings.Join(events, "\n") + "\n"
}

// Run searches breadth first, and stops at the first depth that has a violation. It returns an error if a command is invalid.
func Run(s Setting, b Bounds) (Result, error) {
	begin := scenario.New()
	if _, err := begin.Exec(s.Setup); err != nil {
		return Result{}, err
	}
	level := []*state{{world: begin, key: begin.Key()}}
	seen := map[uint64]bool{level[0].key: true}
	random := rand.New(rand.NewPCG(b.Seed, 0))
	budget := b.States / len(begin.Nodes())
	var r Result
	for r.Depth < b.Depth && len(r.Findings) == 0 {
		next, err := expand(s, level, b.Workers)
		if err != nil {
			return r, err
		}
		level = unseen(next, seen)
		if len(level) == 0 {
			break
		}
		width := max(1, (budget-r.Live)/(b.Depth-r.Depth))
		moved := level
		r.Depth++
		if r.Depth <= b.Exhaustive {
			r.Exhaustive++
		} else {
			moved = sample(random, level, 1+width/2)
		}
		for len(moved) > 0 {
			moved = unseen(advance(moved, b.Workers), seen)
			level = append(level, moved...)
		}
		chosen := sample(random, level, width)
		each(b.Workers, chosen, func(_ int, n *state) { n.violations = append(n.violations, checkLiveness(n.world)...) })
		r.States += len(level)
		r.Live += len(chosen)
		for _, n := range level {
			for _, w := range n.violations {
				r.Findings = append(r.Findings, Finding{w, n.commands(s.Setup)})
			}
		}
		if r.Depth >= b.Exhaustive {
			level = chosen
		}
	}
	return r, nil
}

// unseen returns the states that are new. A violation changes the key.
func unseen(all []*state, seen map[uint64]bool) []*state {
	var fresh []*state
	for _, n := range all {
		if !seen[n.key] {
			seen[n.key] = true
			fresh = append(fresh, n)
		}
	}
	return fresh
}

// timeStep advances time to the next line of the transcript, or by 45 seconds if there is none.
const timeStep = "run 45s news=true"

// advance returns the states that follow when time advances by one step.
func advance(from []*state, workers int) []*state {
	next := make([]*state, len(from))
	each(workers, from, func(i int, n *state) {
		w := n.world.Copy()
		_, _ = w.Exec(timeStep)
		next[i] = &state{world: w, key: w.Key(), before: n, event: timeStep, node: n.node, violations: safetyViolations(w)}
	})
	return next
}

// expand returns the result of each possible event in each state of a level.
func expand(s Setting, level []*state, workers int) ([]*state, error) {
	follow := make([][]*state, len(level))
	errs := make([]error, len(level))
	each(workers, level, func(i int, from *state) {
		nodes := factsOf(from.world)
		for _, d := range s.Events {
			if d.Enabled != nil && !d.Enabled(nodes[d.Node]) {
				continue
			}
			w := from.world.Copy()
			if _, err := w.Exec(d.Commands); err != nil {
				errs[i] = err
				return
			}
			follow[i] = append(follow[i], &state{world: w, key: w.Key(), before: from, event: d.Commands, node: d.Node, violations: safetyViolations(w)})
		}
		from.world = nil
	})
	for _, err := range errs {
		if err != nil {
			return nil, err
		}
	}
	return slices.Concat(follow...), nil
}

func factsOf(w *scenario.World) []scenario.Facts {
	all := make([]scenario.Facts, len(w.Nodes()))
	for i, n := range w.Nodes() {
		all[i] = n.Facts()
	}
	return all
}

// safetyViolations returns the safety violations of all nodes.
func safetyViolations(w *scenario.World) []string {
	var all []string
	for _, n := range factsOf(w) {
		all = append(all, n.Violations...)
	}
	return all
}

// each calls do for all states, concurrently.
func each(workers int, all []*state, do func(int, *state)) {
	var wait sync.WaitGroup
	for w := range workers {
		wait.Go(func() {
			for i := w; i < len(all); i += workers {
				do(i, all[i])
			}
		})
	}
	wait.Wait()
}
