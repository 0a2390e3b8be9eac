package queue

import (
	"slices"
	"sync"
	"time"
)

// Lane is how urgent it is that a node's case is written and the node changed.
type Lane int

const (
	// Releases is for nodes that are being tainted: their workloads wait for nothing but us.
	Releases Lane = iota
	// UnderWay is for the other cases in which something moves.
	UnderWay
	// Others is for all else.
	Others
	allLanes
)

// othersEvery: so many turns go by before one of the others has its own, however many are urgent. People have to learn
// of these, too (S14).
const othersEvery = 4

// besideReleases is how many other turns may call the API server while nodes are being tainted. Kubernetes calls nodes
// not Ready in waves, and what is only written down can wait until one is over. With fewer, proofs break that
// wait to be stored.
const maxDuringTaints = minSlots

// Places bound how many turns call the API server at once. In an outage it is slow, and most turns have only something
// to write down. Releases have places of their own, which the rest cannot take.
type Places struct {
	wake         func(node string)
	taints, rest *throttle
	// most is how many of the others may have a place.
	maxOthers int

	mu sync.Mutex
	// taken are the nodes that have a place, by their lane.
	taken   map[string]Lane
	count   [allLanes]int
	waiting [allLanes][]string
	// since is how many places were given since one of the others had one.
	since int
}

// NewPlaces gives places for so many turns of the others, and for more that are urgent: these wait for none of the
// others, which wait for the API server. wake has a node decided about anew whose place is free.
func NewPlaces(others int, wake func(node string)) *Places {
	return &Places{
		wake: wake, maxOthers: others, taken: map[string]Lane{},
		taints: newThrottle(taintsEach*others, slowForTaint, patienceForTaint), rest: newThrottle(restEach*others, slowResponse, 0),
	}
}

// For each place of the others there are so many for releases, and so many for all the rest together.
const taintsEach, restEach = 4, 2

// Workers is how many there have to be, so that each place is of use and a decision waits for nobody who has one.
func (p *Places) Workers() int {
	if p.maxOthers == 1 {
		return 1 // one node after the other
	}
	return (taintsEach + restEach + 1) * p.maxOthers
}

// Enter gives the node a place. Where there is none it waits, is woken when there is one, and is to be decided about
// anew then: what was known is old by now.
func (p *Places) Enter(node string, in Lane) bool {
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

// Leave gives the node's place to the next. It ends each turn but one that found no place.
func (p *Places) Leave(node string) {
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

// Answered takes in how long the API server took for an answer.
func (p *Places) Answered(took time.Duration) {
	p.taints.answered(took)
	p.rest.answered(took)
}

// wait has a node wait in a lane. One that is decided about again meanwhile keeps its place there.
func (p *Places) wait(node string, in Lane) {
	if slices.Contains(p.waiting[in], node) {
		return
	}
	for l := range p.waiting {
		p.waiting[l] = slices.DeleteFunc(p.waiting[l], func(n string) bool { return n == node })
	}
	p.waiting[in] = append(p.waiting[in], node)
}

// give gives the free places away, and tells to whom.
func (p *Places) assign() (nodes []string) {
	for next := p.next(); next != allLanes; next = p.next() {
		node := p.waiting[next][0]
		p.waiting[next] = p.waiting[next][1:]
		p.taken[node] = next
		p.count[next]++
		nodes = append(nodes, node)
	}
	return nodes
}

// next is the lane whose turn it is; allLanes when nobody waits who may have a place.
func (p *Places) next() Lane {
	others := p.mayEnter(Others)
	for l := Releases; l < Others; l++ {
		if p.mayEnter(l) && !(others && p.since >= othersEvery-1) {
			p.since++
			return l
		}
	}
	if !others {
		return allLanes
	}
	p.since = 0
	return Others
}

// mayEnter tells whether somebody waits in a lane, and there is room.
func (p *Places) mayEnter(in Lane) bool {
	rest := p.count[UnderWay] + p.count[Others]
	switch {
	case len(p.waiting[in]) == 0, len(p.taken) >= p.Workers():
		return false
	case in == Releases:
		return p.count[Releases] < p.taints.allowed()
	case in == Others && p.count[Others] >= p.maxOthers:
		return false
	case p.count[Releases] > 0:
		return rest < maxDuringTaints
	}
	return rest < p.rest.allowed()
}
