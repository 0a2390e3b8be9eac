package throttle_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/throttle"
)

const ms = time.Millisecond

func throttled(retryAfter time.Duration) *providers.Problem {
	return &providers.Problem{Kind: fencing.Busy, Text: "slow down", Refused: true, Throttled: true, RetryAfter: retryAfter}
}

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func TestDo(t *testing.T) {
	unavailable := &providers.Problem{Kind: fencing.Busy, Text: "starting", RetryAfter: time.Second}
	for name, x := range map[string]struct {
		responses []error // the last one repeats
		sentAt    []time.Duration
		want      string
	}{
		"accepted":                    {[]error{nil}, []time.Duration{0}, ""},
		"rejected twice":              {[]error{throttled(0), throttled(0), nil}, []time.Duration{0, 500 * ms, 1500 * ms}, ""},
		"Retry-After":                 {[]error{throttled(3 * time.Second), nil}, []time.Duration{0, 3000 * ms}, ""},
		"Retry-After is too long":     {[]error{throttled(7500 * ms)}, []time.Duration{0}, "slow down"},
		"always rejected":             {[]error{throttled(0)}, []time.Duration{0, 500 * ms, 1500 * ms, 3500 * ms, 5500 * ms}, "slow down"},
		"unavailable is not hidden":   {[]error{unavailable, nil}, []time.Duration{0}, "starting"},
		"a failure after a rejection": {[]error{throttled(0), errors.New("reset"), nil}, []time.Duration{0, 500 * ms}, "reset"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, began := within(t, 8*time.Second), time.Now()
				var sentAt []time.Duration
				err := throttle.Do(ctx, &providers.RateLimiter{}, "a", func() error {
					sentAt = append(sentAt, time.Since(began))
					return x.responses[min(len(sentAt), len(x.responses))-1]
				})
				if !slices.Equal(sentAt, x.sentAt) || ctx.Err() != nil {
					t.Errorf("sent at %v and returned after %s, want %v", sentAt, time.Since(began), x.sentAt)
				}
				if (err == nil) != (x.want == "") || err != nil && (err.Error() != x.want || providers.ProblemOf(err).Throttled != (x.want == "slow down")) {
					t.Errorf("got %#v, want %q", err, x.want)
				}
			})
		})
	}
}

// TestWaitingIsNoTimeout checks that an exhausted rate limit is reported as throttling for any deadline. A timeout would
// cause the long proof window.
func TestWaitingIsNoTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for timeout := 100 * ms; timeout < 10*time.Second; timeout += 300 * ms {
			for pause := 100 * ms; pause < 10*time.Second; pause += 200 * ms {
				var b providers.RateLimiter
				b.PauseAccount("a", pause)
				ctx := within(t, timeout)
				err := throttle.Wait(ctx, &b, "a")
				if ctx.Err() != nil || err != nil && (!providers.ProblemOf(err).Throttled || pause < timeout-time.Second) {
					t.Errorf("timeout %s, pause %s: got %v, want success, or throttling if the pause is too long, before the deadline", timeout, pause, err)
				}
			}
		}
	})
}

// TestPauseHoldsWaitingRequests checks that a pause also delays requests that already had a token, and that all are
// paced afterwards.
func TestPauseHoldsWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := &providers.RateLimiter{PerSecond: 1, Burst: 1}, time.Now()
		time.AfterFunc(100*ms, func() { b.PauseAccount("a", 3900*ms) })
		sentAt := make([]time.Duration, 3)
		var wg sync.WaitGroup
		for i := range sentAt {
			wg.Go(func() {
				if err := throttle.Wait(within(t, 8*time.Second), b, "a"); err != nil {
					t.Error(err)
				}
				sentAt[i] = time.Since(began)
			})
		}
		wg.Wait()
		if slices.Sort(sentAt); !slices.Equal(sentAt, []time.Duration{0, 4000 * ms, 5000 * ms}) {
			t.Errorf("sent at %v, want 0s, 4s and 5s", sentAt)
		}
	})
}

// TestBatchesGrowUnderALimit checks that 200 lookups spread over 10 seconds fit a limit of 1 call per second.
func TestBatchesGrowUnderALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limiter := &providers.RateLimiter{PerSecond: 1, Burst: 1}
		b := providers.Batch[string, int, time.Time]{MaxKeys: 1000, Call: func(ctx context.Context, group string, keys []int) (map[int]time.Time, error) {
			sentAt := map[int]time.Time{}
			return sentAt, throttle.Do(ctx, limiter, group, func() error {
				for _, k := range keys {
					sentAt[k] = time.Now()
				}
				time.Sleep(300 * ms)
				return nil
			})
		}}
		var wg sync.WaitGroup
		for i := range 200 {
			wg.Go(func() {
				time.Sleep(time.Duration(i) * 50 * ms)
				began := time.Now()
				sentAt, err := b.Get(within(t, 8*time.Second), "a", i)
				if err != nil || sentAt.Before(began) || time.Since(began) > 3*time.Second {
					t.Errorf("lookup %d was sent after %s with error %v, want a new result within 3s", i, sentAt.Sub(began), err)
				}
			})
		}
		wg.Wait()
	})
}

// TestHangingCallDoesNotBlockTheNextBatch checks a delayed call that never returns.
func TestHangingCallDoesNotBlockTheNextBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limiter providers.RateLimiter
		limiter.PauseAccount("a", time.Second)
		b := providers.Batch[string, string, bool]{MaxKeys: 10, Call: func(ctx context.Context, group string, keys []string) (map[string]bool, error) {
			return map[string]bool{"next": true}, throttle.Do(ctx, &limiter, group, func() error {
				if keys[0] == "hangs" {
					<-ctx.Done()
				}
				return ctx.Err()
			})
		}}
		var wg sync.WaitGroup
		wg.Go(func() {
			if _, err := b.Get(within(t, time.Minute), "a", "hangs"); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("the hanging call: got %v, want DeadlineExceeded", err)
			}
		})
		time.Sleep(500 * ms)
		if _, err := b.Get(within(t, 8*time.Second), "a", "next"); err != nil {
			t.Errorf("the next call: %v", err)
		}
		wg.Wait()
	})
}

func TestSwitch(t *testing.T) {
	ours := providers.Target{Identity: fencing.Identity{InstanceID: "i-1"}}
	successor := providers.Target{Identity: fencing.Identity{InstanceID: "i-2"}}
	staleOff := providers.Target{Identity: ours.Identity, Done: true, Repeat: true}
	uncertain := throttled(0)
	uncertain.Refused = false
	for name, x := range map[string]struct {
		later     providers.Target // after the first command
		responses []error          // the last one repeats
		sent      int
		want      fencing.FailureKind
	}{
		"rejected once":            {ours, []error{throttled(0), nil}, 2, fencing.NoFailure},
		"always rejected":          {ours, []error{throttled(0)}, 9, fencing.Busy},
		"Retry-After is too long":  {ours, []error{throttled(time.Minute)}, 1, fencing.Busy},
		"possibly executed":        {ours, []error{uncertain, nil}, 1, fencing.Busy},
		"response lost":            {ours, []error{errors.New("reset"), nil}, 1, fencing.Failed},
		"rejected for its state":   {ours, []error{providers.Refusedf(fencing.Busy, "locked"), nil}, 1, fencing.Busy},
		"replaced during the wait": {successor, []error{throttled(0), nil}, 1, fencing.WrongMachine},
		"a stale Off is no result": {staleOff, []error{throttled(time.Minute)}, 1, fencing.Busy},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sent, ctx := 0, within(t, 15*time.Second)
				m := providers.Machine{Expected: fencing.Expectation{Identity: ours.Identity}}
				err := throttle.Switch(ctx, m, func(context.Context) (providers.Target, error) {
					target := ours
					if sent > 0 {
						target = x.later
					}
					target.Send = func(context.Context) error {
						sent++
						return x.responses[min(sent, len(x.responses))-1]
					}
					return target, nil
				})
				if sent != x.sent || providers.KindOf(err) != x.want || ctx.Err() != nil {
					t.Errorf("sent %d times: %v; want %d times and %q", sent, err, x.sent, x.want)
				}
			})
		})
	}
}

// TestCancelledWhileWaiting checks that nothing is sent after the caller has given up.
func TestCancelledWhileWaiting(t *testing.T) {
	for name, run := range map[string]func(context.Context, func() error) error{
		"Do": func(ctx context.Context, send func() error) error {
			return throttle.Do(ctx, &providers.RateLimiter{}, "a", send)
		},
		"Switch": func(ctx context.Context, send func() error) error {
			return throttle.Switch(ctx, providers.Machine{AllowUnproved: true}, func(context.Context) (providers.Target, error) {
				return providers.Target{Send: func(context.Context) error { return send() }}, nil
			})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(100*ms, cancel)
			var sent atomic.Int32
			began := time.Now()
			err := run(ctx, func() error {
				sent.Add(1)
				return throttled(0)
			})
			if err == nil || sent.Load() != 1 || time.Since(began) != 100*ms {
				t.Errorf("%s: sent %d times in %s with error %v; want 1 time, and an error after 100ms", name, sent.Load(), time.Since(began), err)
			}
		})
	}
}

// TestCommandIsNotSentLate checks that a long timeout does not let a rate limit separate a command from the final safety
// check, whichever request is rejected.
func TestCommandIsNotSentLate(t *testing.T) {
	m := providers.Machine{Expected: fencing.Expectation{Identity: fencing.Identity{InstanceID: "i-1"}}}
	for _, rejected := range []string{"lookup", "command"} {
		for _, retryAfter := range []time.Duration{0, 10 * time.Second, time.Minute} {
			for limitEnds, wantSent := range map[time.Duration]bool{0: true, 20 * time.Second: false} {
				synctest.Test(t, func(t *testing.T) {
					began, sent := time.Now(), false
					respond := func(request string) error {
						if request == rejected && time.Since(began) < limitEnds {
							return throttled(retryAfter)
						}
						sent = request == "command"
						return nil
					}
					err := throttle.Switch(within(t, 5*time.Minute), m, func(ctx context.Context) (providers.Target, error) {
						err := throttle.Do(ctx, &providers.RateLimiter{}, "a", func() error { return respond("lookup") })
						return providers.Target{Identity: m.Expected.Identity, Send: func(context.Context) error { return respond("command") }}, err
					})
					if sent != wantSent || (err == nil) != wantSent || err != nil && !providers.ProblemOf(err).Throttled {
						t.Errorf("%s rejected for %s, Retry-After %s: got sent=%t after %s, error %v; want sent=%t", rejected, limitEnds, retryAfter, sent, time.Since(began), err, wantSent)
					}
				})
			}
		}
	}
}
