package search

import (
	"math/rand/v2"
	"slices"

	"github.com/nodefence/nodefence/fencing"
)

// situation is a coarse description of a state. Many states differ only in the age of a timestamp, and would dominate a
// uniform sample.
type situation struct {
	state                         fencing.CaseState
	verdict, hold                 fencing.Reason
	power                         fencing.PowerState
	heartbeats, tainted, noLeader bool
}

func situationOf(s *state) situation {
	f := s.world.Nodes()[s.node].Facts()
	return situation{f.Case.State, f.Case.Verdict.Reason, f.Case.Hold.Reason, f.Power, f.KubeletAlive, f.Node.Taint.Present, f.Down}
}

// sample returns up to n random states, spread as evenly as possible over their situations.
func sample(random *rand.Rand, states []*state, n int) []*state {
	counts := map[situation]int{}
	rounds := make([][]*state, len(states))
	for _, i := range random.Perm(len(states)) {
		s := situationOf(states[i])
		rounds[counts[s]] = append(rounds[counts[s]], states[i])
		counts[s]++
	}
	return slices.Clone(slices.Concat(rounds...)[:min(n, len(states))])
}
