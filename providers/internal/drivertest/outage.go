package drivertest

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Limited is a fake API that can enforce its vendor's rate limits.
type Limited interface {
	EnforceLimits(now func() time.Time)
	ExhaustLimits()
	Throttled() int
}

// CloseConnections is an interceptor that disables keep-alive.
func CloseConnections[C any](w http.ResponseWriter, _ *http.Request, _ C) bool {
	w.Header().Set("Connection", "close")
	return false
}

// Outage is a test in which machines fail together, and each is read as its case reads it.
//
// It runs in virtual time, which stands still while a connection is open. The API must therefore be started before
// Run and close each connection (CloseConnections). Responses take no time.
type Outage struct {
	API Limited
	// New and Settings create the driver. Run sets Settings.Now.
	New      providers.Factory
	Settings providers.Settings
	// Machines are all off.
	Machines []providers.Machine
	// SoleClient starts with full buckets. Otherwise another client exhausts the limits just before the outage.
	SoleClient bool
	// Interval and Window replace the default proof.interval and the driver's proof window.
	Interval, Window time.Duration
}

// Run checks that no rate limit restarts a proof: every reading is Off, and follows the previous one within
// proof.freshness (S1).
func (o Outage) Run(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(58 * time.Second) // limits per minute refill 2 seconds later
		o.Settings.Now = ShareClock(o.API)
		began := o.Settings.Now()
		if !o.SoleClient {
			o.API.ExhaustLimits()
		}
		d, err := o.New(o.Settings)
		if err != nil {
			t.Fatal(err)
		}
		p := fencing.DefaultPolicy()
		p.ReadInterval = cmp.Or(o.Interval, p.ReadInterval)
		if h, ok := d.(providers.MinProofWindow); ok {
			p.Hold = max(p.Hold, h.LeastHold())
		}
		p.Hold = cmp.Or(o.Window, p.Hold)
		var cases sync.WaitGroup
		for i, m := range o.Machines {
			cases.Go(func() {
				const leasePeriod = 10 * time.Second // the cases begin at different points of it
				time.Sleep(leasePeriod * time.Duration(i*37%101) / 101)
				if askedAt := prove(t, d, m, p); !o.SoleClient && askedAt.Sub(began) < time.Second {
					t.Errorf("%s: the first reading is dated %s into the outage, when the API still rejected all requests", m.Node, askedAt.Sub(began))
				}
			})
		}
		cases.Wait()
		if !o.SoleClient && o.API.Throttled() == 0 {
			t.Error("the API rejected no request, although its limits were exhausted")
		}
	})
}

// ShareClock turns on the limits of an API that runs outside the current synctest bubble, and returns the clock for a
// driver inside it. Drivers read their clock before each request, which keeps the API's copy current.
func ShareClock(api Limited) func() time.Time {
	var clock atomic.Int64
	api.EnforceLimits(func() time.Time { return time.Unix(0, clock.Load()) })
	return func() time.Time {
		now := time.Now()
		clock.Store(now.UnixNano())
		return now
	}
}

// prove reads a machine for one proof window. It returns the AskedAt of the first reading.
func prove(t *testing.T, d providers.Driver, m providers.Machine, p fencing.Policy) time.Time {
	var first, previous fencing.Reading
	for {
		ctx, cancel := context.WithTimeout(t.Context(), p.ReadTimeout)
		r := d.Read(ctx, m)
		cancel()
		switch gap := r.AskedAt.Sub(previous.AnsweredAt); {
		case !r.SaysOff():
			t.Errorf("%s: got %v, failure %v (%s); want Off", m.Node, r.Power, r.Failure.Kind, r.Failure.Message)
			return time.Now()
		case first.AskedAt.IsZero():
			first = r
		case gap > p.Freshness:
			t.Errorf("%s: a gap of %s between readings restarts the proof", m.Node, gap)
			return first.AskedAt
		case r.AskedAt.Sub(first.AnsweredAt) >= p.Hold:
			return first.AskedAt
		}
		previous = r
		time.Sleep(time.Until(r.AskedAt.Add(p.ReadInterval)))
	}
}
