package hedge

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// response is what a BMC does with one request.
type response struct {
	seconds int
	power   fencing.PowerState
	failure fencing.FailureKind
}

func TestRead(t *testing.T) {
	off := func(seconds int) response { return response{seconds: seconds, power: fencing.Off} }
	on := func(seconds int) response { return response{seconds: seconds, power: fencing.On} }
	busy := func(seconds int) response { return response{seconds: seconds, failure: fencing.Busy} }
	lost := off(3600)
	for name, test := range map[string]struct {
		last      response
		responses []response
		want      string
	}{
		"a prompt response":         {off(1), []response{off(1)}, "Off 0s-1s, returned at 1s"},
		"a steadily slow BMC":       {off(7), []response{off(7)}, "Off 0s-7s, returned at 7s"},
		"no proof in progress":      {on(1), []response{lost}, "TimedOut 0s-8s, returned at 8s"},
		"a lost request":            {off(1), []response{lost, off(1)}, "TimedOut 0s-4s, Off 4s-5s, returned at 8s"},
		"a slow BMC loses one":      {off(4), []response{lost, off(4)}, "TimedOut 0s-5s, Off 5s-9s, returned at 9s"},
		"no time for a retry":       {off(4), []response{lost, off(6)}, "TimedOut 0s-5s, Off 5s-11s, returned at 11s"},
		"two lost requests":         {off(1), []response{lost, lost}, "TimedOut 0s-8s, returned at 8s"},
		"a BMC that slows down":     {off(1), []response{off(7), off(7)}, "Off 0s-7s, returned at 7s"},
		"one request at a time":     {off(1), []response{off(7), busy(0)}, "Off 0s-7s, returned at 7s"},
		"a late Off":                {off(1), []response{off(7), off(1)}, "Off 0s-7s, Off 4s-7s, returned at 7s"},
		"a late On":                 {off(1), []response{on(7), off(1)}, "On 0s-7s, returned at 7s"},
		"a late error":              {off(1), []response{busy(7), off(1)}, "Busy 0s-7s, returned at 7s"},
		"the second reading is On":  {off(1), []response{off(7), on(1)}, "TimedOut 0s-4s, On 4s-5s, returned at 5s"},
		"the second reading failed": {off(1), []response{lost, busy(1)}, "TimedOut 0s-8s, Busy 4s-8s, returned at 8s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := fencing.DefaultPolicy()
				last := test.last.read(t.Context(), p)
				time.Sleep(time.Until(last.AskedAt.Add(p.ReadInterval)))
				begin := time.Now()
				var requests atomic.Int32
				var got strings.Builder
				for _, r := range Read(t.Context(), p, last, begin, func(ctx context.Context) fencing.Reading {
					return test.responses[min(int(requests.Add(1)), len(test.responses))-1].read(ctx, p)
				}) {
					fmt.Fprintf(&got, "%s %s-%s, ", cmp.Or(r.Failure.Kind.String(), r.Power.String()), r.AskedAt.Sub(begin), r.AnsweredAt.Sub(begin))
				}
				fmt.Fprintf(&got, "returned at %s", time.Since(begin))
				if got.String() != test.want || int(requests.Load()) != len(test.responses) {
					t.Errorf("got %q from %d requests, want %q from %d", &got, requests.Load(), test.want, len(test.responses))
				}
			})
		})
	}
}

func (resp response) read(ctx context.Context, p fencing.Policy) fencing.Reading {
	ctx, cancel := context.WithTimeout(ctx, p.ReadTimeout)
	defer cancel()
	r := fencing.Reading{AskedAt: time.Now()}
	select {
	case <-ctx.Done():
		r.Failure.Kind = fencing.TimedOut
	case <-time.After(time.Duration(resp.seconds) * time.Second):
		r.Power, r.Failure.Kind = resp.power, resp.failure
	}
	r.AnsweredAt = time.Now()
	return r
}

// A cached state must not replace a newer sign of power, in either order.
func TestMergeKeepsTheNewerOn(t *testing.T) {
	now := time.Now()
	fresh := fencing.Reading{Power: fencing.On, AskedAt: now, AnsweredAt: now}
	cached := fencing.Reading{Power: fencing.On, AskedAt: now.Add(-time.Minute), AnsweredAt: now}
	for _, got := range [][]fencing.Reading{merge(fresh, cached), merge(cached, fresh)} {
		if !got[len(got)-1].AskedAt.Equal(now) {
			t.Errorf("got %+v, want the fresh reading last", got)
		}
	}
}
