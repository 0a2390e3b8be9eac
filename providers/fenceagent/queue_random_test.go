package fenceagent

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

var queueSeeds = flag.Uint64("queue-seeds", 25, "number of seeds of TestQueueUnderRandomCalls")

// Under random calls, promotions and cancellations, the queue stops no case, turns no healthy node's wait into a failure, loses no
// slot, and serves every node's periodic check.
func TestQueueUnderRandomCalls(t *testing.T) {
	for seed := range *queueSeeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			withQueue(t, func(_ *testing.T, l *queueLoad) { l.runRandomly(seed) })
		})
	}
}

// runRandomly reads a random number of nodes for 3 minutes.
func (l *queueLoad) runRandomly(seed uint64) {
	random := rand.New(rand.NewPCG(seed, 16))
	nodes, failing := 3+random.IntN(38), random.IntN(8)
	takes := time.Duration(100+random.IntN(4000)) * time.Millisecond
	end := time.Now().Add(3 * time.Minute)
	for i := range nodes {
		own := rand.New(rand.NewPCG(seed, uint64(i)))
		l.Go(func() {
			checked, watched := false, false
			for checkAt := time.Now().Add(time.Duration(own.IntN(30)) * time.Second); time.Now().Before(end); {
				level := priority.Watch
				if i < failing {
					level = priority.Case
				} else if !checked && time.Now().After(checkAt) {
					level = priority.Check
				}
				served := l.callRandomly(own, fmt.Sprint("node-", i), level, takes)
				checked, watched = checked || served && level == priority.Check, watched || served && level == priority.Watch
				time.Sleep(time.Until(time.Now().Add(5 * time.Second).Truncate(5 * time.Second)))
			}
			// Many cases stop some readings, whose next turn may come after these 3 minutes.
			healthy, fewCases := i >= failing, failing <= maxAgents-maxWatching
			if healthy && fewCases && (!checked || !watched) {
				l.t.Errorf("node-%d of %d, %d failed, %s per agent: checked %t, watched %t; want both", i, nodes, failing, takes, checked, watched)
			}
		})
	}
	l.Wait()
	time.Sleep(keepPlaceFor + time.Second)
	last := l.start(maxAgents, "last", priority.Case, time.Second)
	l.Wait()
	l.expectServed(last, 0)
	if n := len(l.queue.waiting) + len(l.queue.running); n != 0 {
		l.t.Errorf("the idle queue holds %d calls, want none", n)
	}
}

// callRandomly makes one call, which may be cancelled or become a case's.
func (l *queueLoad) callRandomly(own *rand.Rand, node string, first priority.Level, takes time.Duration) (served bool) {
	var level atomic.Int32
	level.Store(int32(first))
	reader := &priority.Reader{Urgency: func() priority.Level { return priority.Level(level.Load()) }}
	ctx, cancel := context.WithTimeout(priority.With(l.t.Context(), reader), 8*time.Second)
	defer cancel()
	switch after := time.Duration(own.IntN(3000)) * time.Millisecond; own.IntN(30) {
	case 0:
		defer time.AfterFunc(after, cancel).Stop()
	case 1:
		defer time.AfterFunc(after, func() { level.Store(int32(priority.Case)) }).Stop()
	}
	err := l.queue.do(ctx, node, func(work context.Context) error {
		defer l.agents.Add(-1)
		if n := l.agents.Add(1); n > maxAgents {
			l.t.Errorf("got %d concurrent agents, want at most %d", n, maxAgents)
		}
		select {
		case <-time.After(takes):
			return nil
		case <-work.Done():
			if ctx.Err() == nil && first == priority.Case {
				l.t.Errorf("%s: a case's agent was stopped", node)
			}
			time.Sleep(20 * time.Millisecond) // Killing an agent takes time.
			return providers.Problemf(fencing.TimedOut, "killed")
		}
	})
	skipped := err != nil && reader.WasSkipped()
	failed := err != nil && !skipped && !errors.Is(ctx.Err(), context.Canceled)
	if failed || skipped && first == priority.Case {
		l.t.Errorf("%s at level %d: got %v, want success or a healthy node's skipped reading", node, first, err)
	}
	return err == nil
}
