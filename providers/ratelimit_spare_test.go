package providers_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

// takeAs takes a token for a new reading, and returns how long that took.
func takeAs(t *testing.T, b *providers.RateLimiter, caller priority.Caller) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(priority.With(t.Context(), caller), 8*time.Second)
	defer cancel()
	began := time.Now()
	err := b.Take(ctx, "account")
	return time.Since(began), err
}

func TestRateLimiterServesTheMostUrgentFirst(t *testing.T) {
	for flood, urgent := range map[priority.Level]priority.Level{priority.Watch: priority.Check, priority.Check: priority.Case} {
		synctest.Test(t, func(t *testing.T) {
			b := &providers.RateLimiter{PerSecond: 10, Burst: 20}
			var all sync.WaitGroup
			var served atomic.Int32
			for range 20 {
				for range 20 {
					all.Go(func() {
						caller := &priority.Reader{Urgency: flood.Level}
						if _, err := takeAs(t, b, caller); err == nil {
							served.Add(1)
						} else if !caller.WasSkipped() {
							t.Errorf("got %v, want a skipped request", err)
						}
					})
				}
				time.Sleep(time.Second)
				if waited, err := takeAs(t, b, urgent); waited > 0 || err != nil {
					t.Errorf("level %d waited %s behind level %d: %v", urgent, waited, flood, err)
				}
			}
			if got := served.Load(); got < 180 || got > 200 {
				t.Errorf("level %d got %d requests in 20 s, want the spare 180 and at most one burst", flood, got)
			}
			all.Wait()
		})
	}
}

func TestWaitingReadingIsPromoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &providers.RateLimiter{PerSecond: 1, Burst: 20}
		for range 8 {
			_, _ = takeAs(t, b, priority.Case)
		}
		var level atomic.Int32
		time.AfterFunc(time.Second, func() { level.Store(int32(priority.Case)) })
		waited, err := takeAs(t, b, &priority.Reader{Urgency: func() priority.Level { return priority.Level(level.Load()) }})
		if err != nil || waited < time.Second || waited > 1250*time.Millisecond {
			t.Errorf("got %v after %s, want a token just after the promotion at 1s", err, waited)
		}
	})
}

func TestAdmittedReadingMayUseTheReserve(t *testing.T) {
	b := &providers.RateLimiter{PerSecond: 0.001, Burst: 20}
	ctx := priority.With(t.Context(), priority.Watch)
	for page := range 10 {
		if err := b.Take(ctx, "account"); err != nil {
			t.Fatalf("page %d: %v", page+1, err)
		}
	}
	if _, err := takeAs(t, b, priority.Watch); err == nil {
		t.Error("a new reading got a reserved token")
	}
}
