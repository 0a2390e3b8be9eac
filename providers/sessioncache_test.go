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

// cacheFixture opens numbered sessions, and records when each one ends.
type cacheFixture struct {
	kept   SessionCache[string, int]
	mu     sync.Mutex
	opened int
	ended  map[int]time.Duration
}

func newCacheFixture(keep time.Duration) *cacheFixture {
	r, began := &cacheFixture{ended: map[int]time.Duration{}}, time.Now()
	r.kept.TTL = keep
	r.kept.OnEvict = func(_ context.Context, n int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if _, twice := r.ended[n]; twice {
			panic("ended twice")
		}
		r.ended[n] = time.Since(began)
	}
	return r
}

// state returns the ended sessions and the number of cached keys.
func (f *cacheFixture) state() (ended map[int]time.Duration, keys int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.kept.mu.Lock()
	defer f.kept.mu.Unlock()
	return maps.Clone(f.ended), len(f.kept.slots)
}

// use occupies the key's session for the given time, and opens one if none is cached.
func (f *cacheFixture) use(ctx context.Context, key string, duration time.Duration) (n int, err error) {
	err = f.kept.Use(ctx, key, func(open int) int {
		if n = open; n == 0 {
			f.mu.Lock()
			f.opened++
			n = f.opened
			f.mu.Unlock()
		}
		time.Sleep(duration)
		return n
	})
	return n, err
}

// TestSessionCache checks that each key has one session, which ends after the idle time.
func TestSessionCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCacheFixture(10 * time.Second)
		for range 5 {
			if n, err := r.use(t.Context(), "a", time.Second); n != 1 || err != nil {
				t.Errorf("got session %d, %v; want session 1", n, err)
			}
			time.Sleep(9 * time.Second)
		}
		if n, _ := r.use(t.Context(), "b", 0); n != 2 {
			t.Errorf("another key: got session %d, want 2", n)
		}
		time.Sleep(time.Minute)
		if ended, keys := r.state(); len(ended) != 2 || ended[1] != 51*time.Second || ended[2] != 60*time.Second || keys != 0 {
			t.Errorf("got ended sessions %v and %d cached keys; want 1 at 51s, 2 at 1m and no keys", ended, keys)
		}
		if n, _ := r.use(t.Context(), "a", 0); n != 3 {
			t.Errorf("after the idle time: got session %d, want 3", n)
		}
		r.kept.Close()
		if ended, keys := r.state(); len(ended) != 3 || keys != 0 {
			t.Errorf("after Close: got ended sessions %v, want 3 sessions and no cached keys", ended)
		}
		n, _ := r.use(t.Context(), "a", 0)
		if ended, _ := r.state(); n != 4 || len(ended) != 4 {
			t.Errorf("use after Close: got session %d and ended sessions %v, want session 4 and all ended", n, ended)
		}
	})
}

// TestSessionCacheWaits checks that one caller uses a session at a time, and that the others wait only until their own
// deadlines.
func TestSessionCacheWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCacheFixture(0)
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = r.use(t.Context(), "a", 10*time.Second) })
		synctest.Wait()
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			_, err := r.use(ctx, "a", 0)
			if p := ProblemOf(err); p.Kind != fencing.TimedOut || !p.Refused || !strings.Contains(p.Text, "earlier request") {
				t.Errorf("caller with a deadline: got %v, want a timeout that mentions the earlier request", err)
			}
		})
		wg.Go(func() {
			if n, err := r.use(t.Context(), "a", 0); n != 2 || err != nil {
				t.Errorf("caller without a deadline: got session %d, %v; want session 2", n, err)
			}
		})
		wg.Wait()
		if ended, keys := r.state(); len(ended) != 2 || ended[1] != 10*time.Second || keys != 0 {
			t.Errorf("got ended sessions %v and %d cached keys; want 2 sessions, the first at 10s, and no keys", ended, keys)
		}
	})
}

// TestSessionCacheCloses checks that Close waits only briefly for a session in use, and that the session still ends later.
func TestSessionCacheCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newCacheFixture(time.Hour), time.Now()
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = r.use(t.Context(), "quick", time.Second) })
		wg.Go(func() { _, _ = r.use(t.Context(), "slow", time.Minute) })
		synctest.Wait()
		r.kept.Close()
		if ended, _ := r.state(); time.Since(began) != closeTimeout || len(ended) != 1 {
			t.Errorf("Close took %v and ended sessions %v, want %v and 1 session", time.Since(began), ended, closeTimeout)
		}
		wg.Wait()
		if ended, keys := r.state(); len(ended) != 2 || keys != 0 {
			t.Errorf("got ended sessions %v and %d cached keys, want 2 sessions and no keys", ended, keys)
		}
	})
}
