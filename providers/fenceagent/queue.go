package fenceagent

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

const (
	// maxAgents limits the concurrent agents per provider. Each is an interpreter of 20 to 30 MB.
	maxAgents = 8
	// maxWatching limits the power watch's share of them, so that a case rarely has to stop one.
	maxWatching = maxAgents / 2
	// keepPlaceFor is how long a node keeps its place after the power watch has skipped it. The controller tries again within
	// 5 seconds.
	keepPlaceFor = 10 * time.Second
	// pollEvery is how late a waiting reading notices that a case needs it.
	pollEvery = 100 * time.Millisecond
)

// errYielded is why a healthy node's reading was stopped.
var errYielded = errors.New("a case needs the agent")

// queue decides which calls may run an agent. It serves cases first, then the periodic check, then the power watch, each in order
// of arrival. If a case finds every slot taken, the queue stops a healthy node's reading, which then counts as skipped.
type queue struct {
	mu               sync.Mutex
	waiting, running []*call
}

// call is a reading or a command. It holds one slot for all its agents, which run in turn, so that it waits only once however
// many plugs the machine has.
type call struct {
	node   string
	caller priority.Caller
	// started is closed when the call gets a slot.
	started chan struct{}
	stop    context.CancelCauseFunc

	// queue.mu guards the remaining fields.
	level   priority.Level
	stopped bool
	// skippedAt is set if the call has returned, and only keeps a place for the node's next one. Without that, an overloaded
	// power watch could skip the same nodes every time.
	skippedAt time.Time
}

// do calls work once there is a slot for it.
func (q *queue) do(ctx context.Context, node string, work func(context.Context) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	c := &call{node: node, caller: priority.CallOf(ctx), level: priority.Of(ctx), started: make(chan struct{}), stop: stop}
	q.change(func() { q.join(c) })
	defer q.change(func() { q.leave(c) })
	err := q.await(ctx, c)
	if err == nil {
		err = work(ctx)
	}
	if err != nil && errors.Is(context.Cause(ctx), errYielded) {
		return c.skip()
	}
	return err
}

// await returns nil once c has a slot. A healthy node's reading waits for only a quarter of its time. If it began later it could
// time out, which suggests a restart (S1).
func (q *queue) await(ctx context.Context, c *call) error {
	deadline, _ := ctx.Deadline() // providers.WithDefaultTimeout has set one.
	patience := time.After(time.Until(deadline) / 4)
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for {
		select {
		case <-c.started:
			return nil
		case <-ctx.Done():
			return providers.Refusedf(fencing.TimedOut, "nothing was sent: no agent became free before the deadline; at most %d run concurrently", maxAgents)
		case <-poll.C:
			q.promote(c)
		case <-patience:
			q.promote(c)
			if q.giveUp(c) {
				return c.skip()
			}
		}
	}
}

// skip returns the error of a skipped reading, which is neither a failure nor evidence.
func (c *call) skip() error {
	c.caller.Skipped()
	p := providers.Refusedf(fencing.Busy, "the reading was skipped, because no agent is spare")
	p.Code, p.Throttled = priority.SkippedCode, true
	return p
}

// promote moves a waiting call forward if it has become more urgent.
func (q *queue) promote(c *call) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if level := c.caller.Level(); level != c.level {
		c.level = level
		q.dispatch()
	}
}

// giveUp ends the wait of a healthy node's reading, and reports whether it must be skipped. As a last resort, the reading takes a
// slot that was kept for a skipped node.
func (q *queue) giveUp(c *call) (skipped bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if c.level == priority.Case || slices.Contains(q.running, c) {
		return false
	}
	if q.freeSlots(c.level) > 0 {
		q.start(c)
		return false
	}
	c.skippedAt = time.Now()
	return true
}

// change edits the queue, and then starts the calls that may run.
func (q *queue) change(edit func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	edit()
	q.dispatch()
}

// The callers of the remaining methods hold mu.

// join puts c at the place that was kept for its node, or else at the end.
func (q *queue) join(c *call) {
	if i := slices.IndexFunc(q.waiting, func(w *call) bool { return w.node == c.node && !w.skippedAt.IsZero() }); i >= 0 {
		q.waiting[i] = c
		return
	}
	q.waiting = append(q.waiting, c)
}

// leave removes c, unless it is a reading of the power watch that keeps its place.
func (q *queue) leave(c *call) {
	q.running = without(q.running, c)
	if c.skippedAt.IsZero() || c.level != priority.Watch {
		q.waiting = without(q.waiting, c)
	}
}

// dispatch assigns the free slots to the calls that are first in line, and makes room for the cases that get none.
func (q *queue) dispatch() {
	q.waiting = slices.DeleteFunc(q.waiting, func(c *call) bool { return !c.skippedAt.IsZero() && time.Since(c.skippedAt) > keepPlaceFor })
	for level := priority.Case; level >= priority.Watch; level-- {
		line := slices.DeleteFunc(slices.Clone(q.waiting), func(c *call) bool { return c.level != level })
		served := min(len(line), q.freeSlots(level))
		for _, c := range line[:served] {
			if c.skippedAt.IsZero() {
				q.start(c)
			}
		}
		if level == priority.Case {
			q.makeRoom(len(line) - served)
		}
	}
}

// freeSlots returns the number of slots that calls of the level may take.
func (q *queue) freeSlots(level priority.Level) int {
	all, ofWatch := maxAgents-len(q.running), maxWatching
	if level != priority.Watch {
		return all
	}
	for _, c := range q.running {
		if c.level == priority.Watch {
			ofWatch--
		}
	}
	return max(0, min(all, ofWatch))
}

func (q *queue) start(c *call) {
	q.waiting, q.running = without(q.waiting, c), append(q.running, c)
	close(c.started)
}

// makeRoom stops the least urgent readings of healthy nodes, until the given number of slots are about to become free.
func (q *queue) makeRoom(slots int) {
	for _, c := range q.running {
		if c.stopped {
			slots--
		}
	}
	for level := priority.Watch; level < priority.Case; level++ {
		for _, c := range slices.Backward(q.running) {
			// A case may have begun to need the reading since it started.
			if slots > 0 && !c.stopped && c.caller.Level() == level {
				c.stopped = true
				c.stop(errYielded)
				slots--
			}
		}
	}
}

func without(calls []*call, c *call) []*call {
	return slices.DeleteFunc(calls, func(other *call) bool { return other == c })
}
