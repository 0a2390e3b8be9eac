package simulation

import (
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// actor is whoever injects a fault or does some work. A test is one actor, and aims at node-1. A history has several, which run
// the same code concurrently on other nodes.
type actor struct {
	random *rand.Rand
	// shift is added to the number of each node that a fault names.
	shift int
	// touched lists the nodes that the actor has hit.
	touched []string
	// yield, if set, suspends the actor for one second. It returns false once the run has ended.
	yield func(struct{}) bool
	// pauseRequest is the name of the actor's last pause.
	pauseRequest string
	// cutRoutes lists the routes that the actor has cut.
	cutRoutes []route
}

// hit returns the node that takes the place of the named one for this actor.
func (p *product) hit(node string) string {
	return p.touch(p.nodes[(numberOf(node)-1+p.shift)%p.size])
}

func (p *product) touch(node string) string {
	if !slices.Contains(p.touched, node) {
		p.touched = append(p.touched, node)
	}
	return node
}

// target returns the node that a fault of a single machine hits.
func (p *product) target() string { return p.hit("node-1") }

// endpoint returns the number of the target's BMC, or of another management endpoint that serves it.
func (p *product) endpoint() int { return p.shift%len(p.managementHosts) + 1 }

// runEnded is the panic that unwinds an actor that is still at work when its run ends.
type runEnded struct{}

// spawn prepares work on a node, with random numbers of its own. Each call of resume lets the work proceed until it waits, and
// reports whether any is left.
func (p *product) spawn(node string, seed uint64, work func(*product)) (resume func() bool, stop func()) {
	next, stop := iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if r := recover(); r != nil && r != (runEnded{}) {
				panic(r)
			}
		}()
		work(&product{p.installation, actor{random: rand.New(rand.NewPCG(seed, 0)), shift: numberOf(node) - 1, yield: yield}})
	})
	return func() bool { _, more := next(); return more }, stop
}

func (p *product) concurrent() bool { return p.yield != nil }

// overtaken reports whether a concurrent actor has merely found its machine off.
func (p *product) overtaken(err error) bool { return p.concurrent() && errors.Is(err, lab.ErrOff) }

// until is like the world's, but a concurrent actor leaves the clock to its history.
func (p *product) until(d time.Duration, done func() bool) bool {
	if !p.concurrent() {
		return p.world.until(d, done)
	}
	for end := time.Now().Add(d); !done() && time.Now().Before(end); {
		if !p.yield(struct{}{}) {
			panic(runEnded{})
		}
	}
	return done()
}

func (p *product) run(d time.Duration) { p.until(d, func() bool { return false }) }

// await is like the world's, but a concurrent actor allows for the others' faults, and continues in any case.
func (p *product) await(d time.Duration, what string, done func() bool) {
	p.t.Helper()
	if p.concurrent() {
		p.until(d+time.Hour, done)
		return
	}
	p.world.await(d, what, done)
}
