package fenceagent

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

// queueLoad makes calls with the default timeout of a reading, whose agents only take time.
type queueLoad struct {
	sync.WaitGroup
	t      *testing.T
	queue  queue
	agents atomic.Int32
}

// queuedCall is one of them. Its results are set once queueLoad.Wait has returned.
type queuedCall struct {
	level   atomic.Int32
	waited  time.Duration
	err     error
	skipped bool
}

func withQueue(t *testing.T, test func(*testing.T, *queueLoad)) {
	synctest.Test(t, func(t *testing.T) {
		l := &queueLoad{t: t}
		defer l.Wait()
		test(t, l)
	})
}

// start makes a call for each of n nodes, always in the same order.
func (l *queueLoad) start(n int, prefix string, level priority.Level, takes time.Duration) (calls []*queuedCall) {
	for i := range n {
		c := &queuedCall{}
		c.level.Store(int32(level))
		calls = append(calls, c)
		l.Go(func() { l.call(c, fmt.Sprint(prefix, i), takes) })
		synctest.Wait()
	}
	return calls
}

func (l *queueLoad) call(c *queuedCall, node string, takes time.Duration) {
	reader := &priority.Reader{Urgency: func() priority.Level { return priority.Level(c.level.Load()) }}
	ctx, cancel := context.WithTimeout(priority.With(l.t.Context(), reader), 8*time.Second)
	defer cancel()
	began := time.Now()
	c.err = l.queue.do(ctx, node, func(ctx context.Context) error {
		c.waited = time.Since(began)
		defer l.agents.Add(-1)
		if n := l.agents.Add(1); n > maxAgents {
			l.t.Errorf("got %d concurrent agents, want at most %d", n, maxAgents)
		}
		select {
		case <-time.After(takes):
			return nil
		case <-ctx.Done():
			return providers.Problemf(fencing.TimedOut, "killed")
		}
	})
	c.skipped = c.err != nil && reader.WasSkipped() && providers.ProblemOf(c.err).Throttled
}

func (l *queueLoad) expectServed(calls []*queuedCall, within time.Duration) {
	l.t.Helper()
	for i, c := range calls {
		if c.err != nil || c.waited > within {
			l.t.Errorf("call %d: got %v after a wait of %v, want success after at most %v", i, c.err, c.waited, within)
		}
	}
}

// expectNoFailure returns how many of the calls succeeded. The others must have been skipped.
func (l *queueLoad) expectNoFailure(calls []*queuedCall) (served int) {
	l.t.Helper()
	for i, c := range calls {
		switch {
		case c.err == nil:
			served++
		case !c.skipped:
			l.t.Errorf("call %d: got %v, want success or a skipped reading", i, c.err)
		}
	}
	return served
}

// Cases get every slot immediately, and stop no more readings than they must.
func TestHealthyNodesNeverDelayACase(t *testing.T) {
	for name, c := range map[string]struct{ checks, cases, watchesLeft, checksLeft int }{
		"spare slots":          {cases: 4, watchesLeft: 4},
		"one case too many":    {cases: 5, watchesLeft: 3},
		"every slot":           {cases: 8},
		"the watch goes first": {checks: 30, cases: 4, checksLeft: 4},
		"then the checks":      {checks: 30, cases: 7, checksLeft: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, func(t *testing.T, l *queueLoad) {
				watches := l.start(48, "watched", priority.Watch, 5*time.Second)
				checks := l.start(c.checks, "checked", priority.Check, 5*time.Second)
				cases := l.start(c.cases, "failed", priority.Case, 5*time.Second)
				l.Wait()
				l.expectServed(cases, 0)
				if w, k := l.expectNoFailure(watches), l.expectNoFailure(checks); w != c.watchesLeft || k != c.checksLeft {
					t.Errorf("%d readings of the watch and %d checks finished, want %d and %d", w, k, c.watchesLeft, c.checksLeft)
				}
			})
		})
	}
}

// A node can fail while the power watch's reading of its machine is running or waiting.
func TestReadingThatACaseNeedsIsNotSkipped(t *testing.T) {
	withQueue(t, func(_ *testing.T, l *queueLoad) {
		watches := l.start(12, "watched", priority.Watch, 5*time.Second)
		needed := []*queuedCall{watches[maxWatching-1], watches[11]}
		for _, c := range needed {
			c.level.Store(int32(priority.Case))
		}
		cases := l.start(maxAgents-len(needed), "failed", priority.Case, 5*time.Second)
		l.Wait()
		l.expectServed(cases, 0)
		l.expectServed(needed, pollEvery)
	})
}

func TestCasesWaitForEachOtherUntilTheDeadline(t *testing.T) {
	withQueue(t, func(t *testing.T, l *queueLoad) {
		slow := l.start(2*maxAgents, "failed", priority.Case, 3*time.Second)
		l.Wait()
		l.expectServed(slow, 3*time.Second)
		hung := l.start(maxAgents+1, "hung", priority.Case, time.Hour)
		l.Wait()
		for _, c := range hung {
			if c.err == nil || c.skipped || providers.ProblemOf(c.err).Kind != fencing.TimedOut {
				t.Errorf("got %v, want a timeout", c.err)
			}
		}
	})
}

// The controller repeats skipped readings at the same instants, so they can arrive in the same order every time.
func TestPowerWatchReadsEveryNodeInTurn(t *testing.T) {
	for _, c := range []struct {
		takes  time.Duration
		rounds int
	}{{300 * time.Millisecond, 1}, {900 * time.Millisecond, 2}, {4500 * time.Millisecond, 6}} {
		withQueue(t, func(t *testing.T, l *queueLoad) {
			const nodes = 24
			read := map[int]bool{}
			for range c.rounds {
				tick := time.After(5 * time.Second)
				calls := l.start(nodes, "watched", priority.Watch, c.takes)
				l.Wait()
				l.expectNoFailure(calls)
				for i, call := range calls {
					if call.err == nil {
						read[i] = true
					}
				}
				<-tick
			}
			if len(read) != nodes {
				t.Errorf("agents of %v: got %d nodes read in %d rounds, want all %d", c.takes, len(read), c.rounds, nodes)
			}
		})
	}
}

// A skipped node may never be read again, for example because it was deleted.
func TestKeptPlacesBlockNoReadingAndExpire(t *testing.T) {
	withQueue(t, func(t *testing.T, l *queueLoad) {
		l.start(24, "deleted", priority.Watch, 3*time.Second)
		l.Wait()
		late := l.start(1, "late", priority.Watch, time.Second)
		l.Wait()
		l.expectServed(late, 2*time.Second)
		time.Sleep(keepPlaceFor)
		later := l.start(maxWatching, "later", priority.Watch, time.Second)
		l.Wait()
		l.expectServed(later, 0)
		if n := len(l.queue.waiting) + len(l.queue.running); n != 0 {
			t.Errorf("the idle queue holds %d calls, want none", n)
		}
	})
}

// A device that hangs may be restarting, which the power watch must report (S1).
func TestPowerWatchReportsATimeout(t *testing.T) {
	withQueue(t, func(t *testing.T, l *queueLoad) {
		c := l.start(1, "hung", priority.Watch, time.Hour)[0]
		l.Wait()
		if c.err == nil || c.skipped {
			t.Errorf("got %v (skipped: %t), want a failure", c.err, c.skipped)
		}
	})
}
