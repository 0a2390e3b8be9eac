package queue

import (
	"slices"
	"sync"
	"time"
)

// Lane is the priority of a node's API calls.
type Lane int

const (
	// TaintLane is for nodes that are being tainted. Their workloads are waiting only for nodefence.
	TaintLane Lane = iota
	// ProgressLane is for other cases that are making progress.
	ProgressLane
	// DefaultLane is for everything else.
	DefaultLane
	allLanes
)

// othersEvery reserves every nth slot for DefaultLane, so that its alerts are never starved (S14).
const othersEvery = 4

// maxDuringTaints bounds the other slots while nodes are being tainted. Nodes become NotReady in
// waves, and status writes can wait for a wave to end. A lower limit would break proofs that are
// waiting to be stored.
const maxDuringTaints = minSlots

// Slots hands out slots that bound how many reconciles call the API server concurrently, because
// it is slow in an outage. Taints have reserved slots.
type Slots struct {
	wake         func(node string)
	taints, rest *throttle
	maxOthers    int

	mu sync.Mutex
	// taken maps each node that has a slot to its lane.
	taken   map[string]Lane
	count   [allLanes]int
	waiting [allLanes][]string
	// since counts the slots assigned since DefaultLane last got one.
	since int
}

// NewSlots returns the given number of slots for DefaultLane, and more for the urgent lanes. wake is
// called for a waiting node that gets a slot.
func NewSlots(others int, wake func(node string)) *Slots {
	return &Slots{
		wake: wake, maxOthers: others, taken: map[string]Lane{},
		taints: newThrottle(taintsEach*others, slowForTaint, patienceForTaint), rest: newThrottle(restEach*others, slowResponse, 0),
	}
}

// For each slot of DefaultLane, TaintLane has taintsEach, and ProgressLane and DefaultLane share restEach.
const taintsEach, restEach = 4, 2

// Workers returns how many workers can fill every slot and still leave some to make decisions.
func (s *Slots) Workers() int {
	if s.maxOthers == 1 {
		return 1 // strictly sequential
	}
	return (taintsEach + restEach + 1) * s.maxOthers
}

// Enter reports whether the node has a slot. If not, the node is woken when it gets one, and must
// then be decided again from fresh state.
func (s *Slots) Enter(node string, in Lane) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, has := s.taken[node]; has {
		return true
	}
	s.wait(node, in)
	for _, other := range s.assign() {
		if other != node {
			s.wake(other)
		}
	}
	_, has := s.taken[node]
	return has
}

// Leave frees the node's slot. Call it after every reconcile, unless Enter returned false.
func (s *Slots) Leave(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if in, has := s.taken[node]; has {
		s.count[in]--
		delete(s.taken, node)
	}
	for _, other := range s.assign() {
		s.wake(other)
	}
}

// Answered records the latency of an API call.
func (s *Slots) Answered(took time.Duration) {
	s.taints.answered(took)
	s.rest.answered(took)
}

// wait adds a node to a lane. A node that is already in that lane keeps its position.
func (s *Slots) wait(node string, in Lane) {
	if slices.Contains(s.waiting[in], node) {
		return
	}
	for l := range s.waiting {
		s.waiting[l] = slices.DeleteFunc(s.waiting[l], func(n string) bool { return n == node })
	}
	s.waiting[in] = append(s.waiting[in], node)
}

// assign hands out the free slots and returns the nodes that got one.
func (s *Slots) assign() (nodes []string) {
	for next := s.next(); next != allLanes; next = s.next() {
		node := s.waiting[next][0]
		s.waiting[next] = s.waiting[next][1:]
		s.taken[node] = next
		s.count[next]++
		nodes = append(nodes, node)
	}
	return nodes
}

// next returns the lane to serve, or allLanes if none can be served.
func (s *Slots) next() Lane {
	others := s.mayEnter(DefaultLane)
	for l := TaintLane; l < DefaultLane; l++ {
		if s.mayEnter(l) && !(others && s.since >= othersEvery-1) {
			s.since++
			return l
		}
	}
	if !others {
		return allLanes
	}
	s.since = 0
	return DefaultLane
}

// mayEnter reports whether a lane has both a waiting node and a free slot.
func (s *Slots) mayEnter(in Lane) bool {
	rest := s.count[ProgressLane] + s.count[DefaultLane]
	switch {
	case len(s.waiting[in]) == 0, len(s.taken) >= s.Workers():
		return false
	case in == TaintLane:
		return s.count[TaintLane] < s.taints.allowed()
	case in == DefaultLane && s.count[DefaultLane] >= s.maxOthers:
		return false
	case s.count[TaintLane] > 0:
		return rest < maxDuringTaints
	}
	return rest < s.rest.allowed()
}
