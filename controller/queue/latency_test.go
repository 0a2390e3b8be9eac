package queue

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestOwnShare checks the measurement of nodefence's own share of a taint's latency. It starts when the reconcile that
// permits the taint is due, includes later reconciles, and excludes waiting for the API server.
func TestOwnShare(t *testing.T) {
	now := time.Unix(1000, 0)
	var noted []time.Duration
	p := NewLatencyTracker(func() time.Time { return now }, func(own time.Duration) { noted = append(noted, own) }, func(time.Duration) {})
	after := func(ms time.Duration) { now = now.Add(ms * time.Millisecond) }
	taint := fencing.Decision{Case: fencing.Case{Name: "k", State: fencing.Tainting}, Actions: []fencing.Action{{Kind: fencing.ActionTaint}}}
	reconcile := func(dec fencing.Decision) {
		p.Due("n")
		after(3)
		p.Decided("n", dec)
		answered := p.TimeAPICall("n")
		after(500)
		answered()
		after(2)
		p.Reconciled("n")
	}
	reconcile(fencing.Decision{Case: fencing.Case{Name: "k", State: fencing.Suspected}})
	after(10000) // not permitted yet
	reconcile(taint)
	p.Forbidden("n") // a reading has become too old
	after(5000)
	reconcile(taint)
	p.Refused("n")
	after(7000) // until it is tried again
	reconcile(taint)
	p.Tainted("n")
	p.Tainted("n")
	reconcile(taint)
	reconcile(fencing.Decision{Case: fencing.Case{Name: "k", State: fencing.Suspected}}) // withdrawn
	p.Tainted("n")
	if want := []time.Duration{10 * time.Millisecond}; !slices.Equal(noted, want) {
		t.Errorf("measured %v, want %v", noted, want)
	}
	if len(p.due)+len(p.active) != 0 {
		t.Errorf("got leftover entries %v and %v, want none", p.due, p.active)
	}
}
