package kubeapi_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/tinkerbell"
)

// rufio simulates Tinkerbell's Machine controller (rufio/internal/controller/machine.go at 9111b51) on the API server's
// clock. Each change of a Machine queues it once, including the controller's own write. A worker reads the Machine,
// queries its BMC, and writes back the conditions that it read, with Contactable added.
type rufio struct {
	workers int
	// query is how long a worker needs for one BMC. The BMC reports its state from the start of that time.
	query time.Duration

	machines map[string]*bmcMachine
	queue    []*bmcMachine
	working  []reconcile // oldest first
}

type bmcMachine struct {
	marker   string
	answered bool
	// queried lists when a worker began to query the BMC.
	queried []time.Time
}

type reconcile struct {
	of   *bmcMachine
	read bmcMachine
	ends time.Time
}

func newRufio(workers int, query time.Duration) *rufio {
	return &rufio{workers: workers, query: query, machines: map[string]*bmcMachine{}}
}

// mark replaces a Machine's status with a marker.
func (r *rufio) mark(path, marker string, now time.Time) {
	r.advance(now)
	m := r.machines[path]
	if m == nil {
		m = &bmcMachine{}
		r.machines[path] = m
	}
	m.marker, m.answered = marker, false
	r.enqueue(m)
	r.dispatch(now)
}

func (r *rufio) status(path string, on bool, now time.Time) string {
	r.advance(now)
	m := r.machines[path]
	if !m.answered {
		return fmt.Sprintf(`"status": {"conditions": [%s]}`, m.marker)
	}
	return fmt.Sprintf(`"status": {"powerState": %q, "conditions": [%s, {"type": "Contactable", "status": "True"}]}`, map[bool]string{true: "on", false: "off"}[on], m.marker)
}

func (r *rufio) enqueue(m *bmcMachine) {
	if !slices.Contains(r.queue, m) {
		r.queue = append(r.queue, m)
	}
}

// dispatch assigns queued Machines to free workers. No two workers have the same Machine.
func (r *rufio) dispatch(now time.Time) {
	r.queue = slices.DeleteFunc(r.queue, func(m *bmcMachine) bool {
		if len(r.working) == r.workers || slices.ContainsFunc(r.working, func(w reconcile) bool { return w.of == m }) {
			return false
		}
		m.queried = append(m.queried, now)
		r.working = append(r.working, reconcile{m, *m, now.Add(r.query)})
		return true
	})
}

// advance finishes the reconciles that have ended by now.
func (r *rufio) advance(now time.Time) {
	for len(r.working) > 0 && !r.working[0].ends.After(now) {
		w := r.working[0]
		r.working = r.working[1:]
		if !w.read.answered {
			w.of.marker, w.of.answered = w.read.marker, true
			r.enqueue(w.of)
		}
		r.dispatch(w.ends)
	}
}

// TestRufioWithEnoughWorkers proves 50 machines off with the documented setting of one worker for each.
func TestRufioWithEnoughWorkers(t *testing.T) {
	s := startServer(t, false, drivertest.CloseConnections)
	s.rufio = newRufio(50, 300*time.Millisecond)
	o := drivertest.Outage{API: s, New: tinkerbell.New, Settings: providers.Settings{Options: []byte(operators["tinkerbell"].options)}, SoleClient: true, Window: time.Second}
	for i := range 50 {
		o.Machines = append(o.Machines, s.machine(i))
	}
	o.Run(t)
}

// TestRufioWithOneWorker checks that the driver fails safe at Rufio's default. A reading may time out, but each Off must
// come from a query of the BMC during that reading (S1). The times are shortened to save requests.
func TestRufioWithOneWorker(t *testing.T) {
	// The deadline must not coincide with a poll. A request that is cancelled while it dials leaves an idle connection,
	// which stops virtual time.
	const timeout = 500*time.Millisecond + time.Microsecond
	for name, x := range map[string]struct {
		machines, readings int
		query              time.Duration
		someOff            bool
	}{
		"50 machines": {50, 3, timeout / 12, true},
		// Each response arrives during a later reading than the one that asked for it.
		"a slow BMC": {1, 10, timeout * 6 / 5, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := startServer(t, false, drivertest.CloseConnections)
			s.rufio = newRufio(1, x.query)
			var off, timedOut atomic.Int32
			check := func(m providers.Machine, r fencing.Reading) {
				var queried []time.Time
				s.locked(func() {
					queried = slices.Clone(s.rufio.machines["/apis/bmc.tinkerbell.org/v1alpha1/namespaces/metal/machines/"+strings.TrimPrefix(m.Address, "metal/")].queried)
				})
				switch {
				case r.SaysOff() && slices.ContainsFunc(queried, func(at time.Time) bool { return !at.Before(r.AskedAt) && !at.After(r.AnsweredAt) }):
					off.Add(1)
				case r.Failure.Kind == fencing.TimedOut && strings.Contains(r.Failure.Message, "--rufio-max-concurrent-reconciles"):
					timedOut.Add(1)
				default:
					t.Errorf("%s reads %s from %s to %s, and was queried at %v: %s", m.Address, r.Power, r.AskedAt, r.AnsweredAt, queried, r.Failure.Message)
				}
			}
			synctest.Test(t, func(t *testing.T) {
				d, err := tinkerbell.New(providers.Settings{Now: drivertest.ShareClock(s), Options: []byte(operators["tinkerbell"].options)})
				if err != nil {
					t.Fatal(err)
				}
				var cases sync.WaitGroup
				for i := range x.machines {
					cases.Go(func() {
						time.Sleep(time.Duration(i) * 7 * time.Millisecond)
						for range x.readings {
							ctx, cancel := context.WithTimeout(t.Context(), timeout)
							check(s.machine(i), d.Read(ctx, s.machine(i)))
							cancel()
						}
					})
				}
				cases.Wait()
			})
			if timedOut.Load() == 0 || (off.Load() > 0) != x.someOff {
				t.Errorf("got %d Off readings and %d timeouts, want some timeouts and someOff=%t", off.Load(), timedOut.Load(), x.someOff)
			}
		})
	}
}
