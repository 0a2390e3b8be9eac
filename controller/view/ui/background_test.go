package ui

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestViewersShareSlowLoads checks what 20 viewers get, and how long they wait, while each load takes 6 seconds.
func TestViewersShareSlowLoads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loads, errDown := 0, errors.New("down")
		b := background[int]{load: func(context.Context) (int, error) {
			time.Sleep(6 * time.Second)
			if loads++; loads >= 4 {
				return 0, errDown
			}
			return loads, nil
		}}
		for _, step := range []struct {
			when        string
			after, wait time.Duration
			want        int
			wantErr     error
		}{
			{"the first load", 0, firstWait, 0, errLoading},
			{"the pause after it", 13 * time.Second, 0, 1, nil},
			{"the second load", 2 * time.Second, 0, 1, nil},
			{"an hour without viewers", time.Hour, firstWait, 0, errLoading},
			{"the load that will fail", 20 * time.Second, 0, 3, nil},
			{"its failure", 7 * time.Second, 0, 3, nil},
			{"the next load", 12 * time.Second, 0, 3, nil},
			{"the expiry of the last result", 40 * time.Second, firstWait, 0, errLoading},
			{"the failure after that", 3 * time.Second, 0, 0, errDown},
		} {
			time.Sleep(step.after)
			var viewers sync.WaitGroup
			for range 20 {
				viewers.Go(func() {
					began := time.Now()
					if got, err := b.get(t.Context()); got != step.want || !errors.Is(err, step.wantErr) || time.Since(began) != step.wait {
						t.Errorf("%s: got %d and %v after %s, want %d and %v after %s", step.when, got, err, time.Since(began), step.want, step.wantErr, step.wait)
					}
				})
			}
			viewers.Wait()
		}
	})
}

// TestViewerWaitsForAQuickLoad checks that a viewer gets the new result while loads are quick, and waits only briefly for the first slow one.
func TestViewerWaitsForAQuickLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		durations, loads := []time.Duration{refreshWait / 2, refreshWait / 2, 3 * refreshWait}, 0
		b := background[int]{load: func(context.Context) (int, error) {
			time.Sleep(durations[loads])
			loads++
			return loads, nil
		}}
		for i, want := range []int{1, 2, 2} {
			began := time.Now()
			if got, err := b.get(t.Context()); got != want || err != nil || time.Since(began) != min(durations[i], refreshWait) {
				t.Errorf("request %d: got %d and %v after %s, want %d after %s", i, got, err, time.Since(began), want, min(durations[i], refreshWait))
			}
			time.Sleep(freshFor)
		}
	})
}

func TestLoadOutlivesItsViewerButNotItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := background[int]{load: func(ctx context.Context) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		}}
		gone, leave := context.WithCancel(t.Context())
		leave()
		if _, err := b.get(gone); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v for a viewer who has left, want a cancellation", err)
		}
		time.Sleep(loadTimeout + time.Second)
		if _, err := b.get(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the load's timeout", err)
		}
	})
}
