package providers

import (
	"context"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// room opens numbered things, and notes which were ended, and when.
type room struct {
	kept   Kept[string, int]
	mu     sync.Mutex
	opened int
	ended  map[int]time.Duration
}

func newRoom(keep time.Duration) *room {
	r, began := &room{ended: map[int]time.Duration{}}, time.Now()
	r.kept.For = keep
	r.kept.End = func(_ context.Context, n int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if _, twice := r.ended[n]; twice {
			panic("ended twice")
		}
		r.ended[n] = time.Since(began)
	}
	return r
}

// state gives what was ended, and how many keys are remembered.
func (r *room) state() (ended map[int]time.Duration, places int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.kept.mu.Lock()
	defer r.kept.mu.Unlock()
	return maps.Clone(r.ended), len(r.kept.slots)
}

// use takes what is kept, or opens another, and needs it for a time.
func (r *room) use(ctx context.Context, key string, takes time.Duration) (n int, err error) {
	err = r.kept.Use(ctx, key, func(open int) int {
		if n = open; n == 0 {
			r.mu.Lock()
			r.opened++
			n = r.opened
			r.mu.Unlock()
		}
		time.Sleep(takes)
		return n
	})
	return n, err
}

// TestKept: one thing for each key, until nobody has used it for the time.
func TestKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRoom(10 * time.Second)
		for range 5 {
			if n, err := r.use(t.Context(), "a", time.Second); n != 1 || err != nil {
				t.Errorf("%d is used: %v", n, err)
			}
			time.Sleep(9 * time.Second)
		}
		if n, _ := r.use(t.Context(), "b", 0); n != 2 {
			t.Errorf("another key has %d", n)
		}
		time.Sleep(time.Minute)
		if ended, places := r.state(); len(ended) != 2 || ended[1] != 51*time.Second || ended[2] != 60*time.Second || places != 0 {
			t.Errorf("ended: %v; %d places are left", ended, places)
		}
		if n, _ := r.use(t.Context(), "a", 0); n != 3 {
			t.Errorf("afterwards %d is used", n)
		}
		r.kept.Close()
		if ended, places := r.state(); len(ended) != 3 || places != 0 {
			t.Errorf("closed: %v", ended)
		}
		n, _ := r.use(t.Context(), "a", 0)
		if ended, _ := r.state(); n != 4 || len(ended) != 4 {
			t.Errorf("after it was closed, %d is used and %v ended", n, ended)
		}
	})
}

// TestKeptWaits: one caller at a time, and nobody waits longer than their own context allows.
func TestKeptWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRoom(0)
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = r.use(t.Context(), "a", 10*time.Second) })
		synctest.Wait()
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			_, err := r.use(ctx, "a", 0)
			if p := ProblemOf(err); p.Kind != fencing.TimedOut || !p.Refused || !strings.Contains(p.Text, "earlier request") {
				t.Errorf("who waits in vain is told %v", err)
			}
		})
		wg.Go(func() {
			if n, err := r.use(t.Context(), "a", 0); n != 2 || err != nil {
				t.Errorf("who waits gets %d: %v", n, err)
			}
		})
		wg.Wait()
		if ended, places := r.state(); len(ended) != 2 || ended[1] != 10*time.Second || places != 0 {
			t.Errorf("ended: %v; %d places are left", ended, places)
		}
	})
}

// TestKeptCloses: what is in use is waited for, but not for long, and is ended all the same.
func TestKeptCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRoom(time.Hour), time.Now()
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = r.use(t.Context(), "quick", time.Second) })
		wg.Go(func() { _, _ = r.use(t.Context(), "slow", time.Minute) })
		synctest.Wait()
		r.kept.Close()
		if ended, _ := r.state(); time.Since(began) != closeTimeout || len(ended) != 1 {
			t.Errorf("closed after %v: %v", time.Since(began), ended)
		}
		wg.Wait()
		if ended, places := r.state(); len(ended) != 2 || places != 0 {
			t.Errorf("ended: %v; %d places are left", ended, places)
		}
	})
}
