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
func (p *Slots) Workers() int {
	if p.maxOthers == 1 {
		return 1 // strictly sequential
	}
	return (taintsEach + restEach + 1) * p.maxOthers
}

// Enter reports whether the node has a slot. If not, the node is woken when it gets one, and must
// then be decided again from fresh state.
func (p *Slots) Enter(node string, in Lane) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, has := p.taken[node]; has {
		return true
	}
	p.wait(node, in)
	for _, other := range p.assign() {
		if other != node {
			p.wake(other)
		}
	}
	_, has := p.taken[node]
	return has
}

// Leave frees the node's slot. Call it after every reconcile, unless Enter returned false.
func (p *Slots) Leave(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if in, has := p.taken[node]; has {
		p.count[in]--
		delete(p.taken, node)
	}
	for _, other := range p.assign() {
		p.wake(other)
	}
}

// Answered records the latency of an API call.
func (p *Slots) Answered(took time.Duration) {
	p.taints.answered(took)
	p.rest.answered(took)
}

// wait adds a node to a lane. A node that is already in that lane keeps its position.
func (p *Slots) wait(node string, in Lane) {
	if slices.Contains(p.waiting[in], node) {
		return
	}
	for l := range p.waiting {
		p.waiting[l] = slices.DeleteFunc(p.waiting[l], func(n string) bool { return n == node })
	}
	p.waiting[in] = append(p.waiting[in], node)
}

// assign hands out the free slots and returns the nodes that got one.
func (p *Slots) assign() (nodes []string) {
	for next := p.next(); next != allLanes; next = p.next() {
		node := p.waiting[next][0]
		p.waiting[next] = p.waiting[next][1:]
		p.taken[node] = next
		p.count[next]++
		nodes = append(nodes, node)
	}
	return nodes
}

// next returns the lane to serve, or allLanes if none can be served.
func (p *Slots) next() Lane {
	others := p.mayEnter(DefaultLane)
	for l := TaintLane; l < DefaultLane; l++ {
		if p.mayEnter(l) && !(others && p.since >= othersEvery-1) {
			p.since++
			return l
		}
	}
	if !others {
		return allLanes
	}
	p.since = 0
	return DefaultLane
}

// mayEnter reports whether a lane has both a waiting node and a free slot.
func (p *Slots) mayEnter(in Lane) bool {
	rest := p.count[ProgressLane] + p.count[DefaultLane]
	switch {
	case len(p.waiting[in]) == 0, len(p.taken) >= p.Workers():
		return false
	case in == TaintLane:
		return p.count[TaintLane] < p.taints.allowed()
	case in == DefaultLane && p.count[DefaultLane] >= p.maxOthers:
		return false
	case p.count[TaintLane] > 0:
		return rest < maxDuringTaints
	}
	return rest < p.rest.allowed()
}
