package providers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var errBad = errors.New("one of them does not exist")

// fakeAPI is an API that returns each key in upper case. The whole call fails if one key is "bad".
type fakeAPI struct {
	mu      sync.Mutex
	calls   []string
	latency time.Duration
}

func (a *fakeAPI) ask(ctx context.Context, group string, keys []string) (map[string]string, error) {
	sorted := slices.Sorted(slices.Values(keys))
	a.mu.Lock()
	a.calls = append(a.calls, group+":"+strings.Join(sorted, ","))
	a.mu.Unlock()
	select {
	case <-time.After(a.latency):
	case <-ctx.Done():
		a.mu.Lock()
		defer a.mu.Unlock()
		a.calls = append(a.calls, "given up")
		return nil, ctx.Err()
	}
	if slices.Contains(keys, "bad") {
		return nil, errBad
	}
	out := map[string]string{}
	for _, k := range keys {
		if k != "unknown" {
			out[k] = strings.ToUpper(k)
		}
	}
	return out, nil
}

func (a *fakeAPI) sortedCalls() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	slices.Sort(a.calls)
	return strings.Join(a.calls, " ")
}

func newBatch(a *fakeAPI) *Batch[string, string, string] {
	return &Batch[string, string, string]{Call: a.ask, ShouldSplit: func(err error) bool { return errors.Is(err, errBad) }, MaxKeys: 4}
}

// getAll looks up all keys concurrently and returns their results as one string.
func getAll(t *testing.T, b *Batch[string, string, string], group string, keys ...string) string {
	t.Helper()
	got := make([]string, len(keys))
	var wg sync.WaitGroup
	for i, k := range keys {
		wg.Go(func() {
			v, err := b.Get(t.Context(), group, k)
			if got[i] = k + "=" + v; err != nil {
				got[i] = fmt.Sprintf("%s: %v", k, err)
			}
		})
	}
	wg.Wait()
	return strings.Join(got, "; ")
}

func TestBatch(t *testing.T) {
	for name, x := range map[string]struct {
		keys        []string
		want, calls string
	}{
		"one key":               {[]string{"a"}, "a=A", "g:a"},
		"several keys":          {[]string{"a", "b", "c"}, "a=A; b=B; c=C", "g:a,b,c"},
		"duplicate key":         {[]string{"a", "a"}, "a=A; a=A", "g:a"},
		"one is unknown":        {[]string{"a", "unknown"}, "a=A; unknown: " + ErrNoAnswer.Error(), "g:a,unknown"},
		"only a bad one":        {[]string{"bad"}, "bad: " + errBad.Error(), "g:bad"},
		"one of two keys fails": {[]string{"a", "bad"}, "a=A; bad: " + errBad.Error(), "g:a g:a,bad g:bad"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := &fakeAPI{}
				if got := getAll(t, newBatch(a), "g", x.keys...); got != x.want {
					t.Errorf("got  %s\nwant %s", got, x.want)
				}
				if got := a.sortedCalls(); got != x.calls {
					t.Errorf("got calls %q, want %q", got, x.calls)
				}
			})
		})
	}
}

// TestBatchHasALimit checks that a full batch is sent immediately, and that further keys go into the next call.
func TestBatchHasALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, began := &fakeAPI{}, time.Now()
		b := newBatch(a)
		if got := getAll(t, b, "g", "a", "b", "c", "d"); got != "a=A; b=B; c=C; d=D" || time.Since(began) != 0 {
			t.Errorf("got %s after %v, want all 4 values without a delay", got, time.Since(began))
		}
		getAll(t, b, "g", "a", "b", "c", "d", "e", "f")
		if n := len(a.calls); n != 3 {
			t.Errorf("got %d calls (%s), want 3", n, a.sortedCalls())
		}
	})
}

// TestBatchKeepsGroupsApart checks that each group has its own call, so that one zone's failure does not affect
// another.
func TestBatchKeepsGroupsApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &fakeAPI{}
		b := newBatch(a)
		var wg sync.WaitGroup
		wg.Go(func() { getAll(t, b, "g", "a") })
		wg.Go(func() { getAll(t, b, "h", "b") })
		wg.Wait()
		if got := a.sortedCalls(); got != "g:a h:b" {
			t.Errorf("got calls %q, want one for each group", got)
		}
	})
}

// TestBatchDoesNotJoinACallInFlight checks that a lookup does not join a call in flight, whose response could predate
// the lookup.
func TestBatchDoesNotJoinACallInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &fakeAPI{latency: time.Second}
		b := newBatch(a)
		var wg sync.WaitGroup
		wg.Go(func() { getAll(t, b, "g", "a") })
		time.Sleep(defaultGather + time.Millisecond)
		getAll(t, b, "g", "a")
		wg.Wait()
		if got := a.sortedCalls(); got != "g:a g:a" {
			t.Errorf("got calls %q, want two separate calls", got)
		}
	})
}

// TestBatchHonoursEachContext checks that a caller's timeout does not affect the other callers, and that the call
// is cancelled when its last caller gives up.
func TestBatchHonoursEachContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &fakeAPI{latency: time.Minute}
		b, began := newBatch(a), time.Now()
		leave := func(after time.Duration, key string) {
			ctx, cancel := context.WithTimeout(t.Context(), after)
			defer cancel()
			if _, err := b.Get(ctx, "g", key); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != after {
				t.Errorf("%s: got %v after %v, want the deadline after %v", key, err, time.Since(began), after)
			}
		}
		var wg sync.WaitGroup
		wg.Go(func() { leave(time.Second, "a") })
		wg.Go(func() { leave(2*time.Second, "b") })
		wg.Go(func() {
			if got := getAll(t, b, "g", "c"); got != "c=C" {
				t.Error(got)
			}
		})
		wg.Wait()

		began = time.Now()
		leave(time.Second, "d")
		synctest.Wait()
		if got := a.sortedCalls(); got != "g:a,b,c g:d given up" {
			t.Errorf("got calls %q, want one that completes and one that is cancelled", got)
		}
		began = time.Now()
		leave(time.Millisecond, "e") // before anything is sent
		time.Sleep(time.Second)
		if got := a.sortedCalls(); strings.Contains(got, "g:e") {
			t.Errorf("got calls %q, want none for the abandoned key e", got)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := b.Get(ctx, "g", "f"); !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled context: got %v, want context.Canceled", err)
		}
	})
}
