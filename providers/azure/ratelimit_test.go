package azure_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/azure"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/internal/priority"
	"github.com/nodefence/nodefence/test/lab/azureapi"
)

func TestOutage(t *testing.T) {
	for name, x := range map[string]struct {
		set              string
		machines         int
		interval, window time.Duration
	}{
		"standalone machines": {machines: 50},
		"a scale set":         {set: set, machines: 50},
		// Unpaced, these readings would empty the machine's own bucket for most of each minute.
		"a short interval": {machines: 1, interval: 2 * time.Second, window: 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			s := account(t)
			s.Intercept(drivertest.CloseConnections)
			o := drivertest.Outage{API: s, New: azure.New, Interval: x.interval, Window: x.window, SoleClient: x.machines == 1, Settings: providers.Settings{
				TLS:     providers.TLS{CA: s.CAPEM()},
				Options: fmt.Appendf(nil, `{"endpoint": %q, "authority": %[1]q, "tenant": %q}`, s.URL(), azureapi.Tenant),
			}}
			for n := range x.machines {
				m := azureapi.Machine{Set: x.set, Name: fmt.Sprint(n), Codes: azureapi.Settled("stopped")}
				s.Put(m)
				o.Machines = append(o.Machines, machineOf(m))
			}
			o.Run(t)
		})
	}
}

// TestThrottledMachineDoesNotPauseOthers covers Azure's limit per machine, which another client can exhaust.
func TestThrottledMachineDoesNotPauseOthers(t *testing.T) {
	s := account(t)
	s.Put(azureapi.Machine{Name: "two", Codes: azureapi.Settled("stopped")})
	s.Intercept(func(w http.ResponseWriter, _ *http.Request, c azureapi.Call) bool {
		limited := strings.HasSuffix(c.Path, "/one")
		if limited {
			w.Header().Set("Retry-After", "60")
			azureapi.WriteError(w, http.StatusTooManyRequests, "OperationNotAllowed", "Too many requests.")
		}
		return limited
	})
	d := newDriver(t, s, "")
	if r := d.Read(t.Context(), machineOf(s.Get("", "one"))); !r.Failure.Throttled {
		t.Errorf("the throttled machine: got %+v, want a throttled failure", r.Failure)
	}
	if r := d.Read(t.Context(), machineOf(s.Get("", "two"))); !r.SaysOff() {
		t.Errorf("another machine: got failure %+v, want Off", r.Failure)
	}
}

// readTogether reads the machines concurrently, and fails unless each is in the state.
func readTogether(ctx context.Context, t *testing.T, d providers.Driver, machines []providers.Machine, want fencing.PowerState) {
	ctx, cancel := context.WithTimeout(ctx, fencing.DefaultPolicy().ReadTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, m := range machines {
		wg.Go(func() {
			if r := d.Read(ctx, m); r.Power != want {
				t.Errorf("got %s (%s), want %s", r.Power, r.Failure.Message, want)
			}
		})
	}
	wg.Wait()
}

// scaleSetOf adds that many running machines to the scale set.
func scaleSetOf(s *azureapi.Server, size int) (machines []providers.Machine) {
	for n := range size {
		m := azureapi.Machine{Set: set, Name: fmt.Sprint(n), Codes: azureapi.Settled("running")}
		s.Put(m)
		machines = append(machines, machineOf(m))
	}
	return machines
}

// TestThrottledListStopsNoRead covers the scale set's limit for lists, which other clients can exhaust.
func TestThrottledListStopsNoRead(t *testing.T) {
	s := account(t)
	machines := scaleSetOf(s, 10)
	s.Intercept(func(w http.ResponseWriter, _ *http.Request, c azureapi.Call) bool {
		if c.Name == "List" {
			w.Header().Set("Retry-After", "600")
			azureapi.WriteError(w, http.StatusTooManyRequests, "OperationNotAllowed", "Too many requests.")
		}
		return c.Name == "List"
	})
	d := newDriver(t, s, "")
	for range 3 {
		readTogether(t.Context(), t, d, machines, fencing.On)
	}
	readTogether(t.Context(), t, d, []providers.Machine{machineOf(s.Get("", "one"))}, fencing.On)
	if lists := strings.Count(names(s), "List"); lists > 1 {
		t.Errorf("got %d lists, want none after the first rejection", lists)
	}
}

// TestWatchStaysWithinTheLimitForLists watches at a rate that would exhaust the limit. Each page of a list counts.
func TestWatchStaysWithinTheLimitForLists(t *testing.T) {
	for _, perPage := range []int{1000, 2} {
		s := account(t)
		s.Intercept(drivertest.CloseConnections)
		s.PerPage(perPage)
		machines := scaleSetOf(s, 6)
		synctest.Test(t, func(t *testing.T) {
			d, err := azure.New(providers.Settings{
				Now: drivertest.ShareClock(s), TLS: providers.TLS{CA: s.CAPEM()},
				Options: fmt.Appendf(nil, `{"endpoint": %q, "authority": %[1]q, "tenant": %q}`, s.URL(), azureapi.Tenant),
			})
			if err != nil {
				t.Fatal(err)
			}
			const minutes = 3
			for end := time.Now().Add(minutes * time.Minute); time.Now().Before(end); time.Sleep(5 * time.Second) {
				readTogether(priority.With(t.Context(), priority.Watch), t, d, machines, fencing.On)
			}
			before := len(s.Calls())
			if lists := strings.Count(names(s), "List"); lists > 6+5*minutes || s.Throttled() > 0 {
				t.Errorf("%d per page: got %d lists and %d rejections, want half of the limit left to others", perPage, lists, s.Throttled())
			}
			readTogether(t.Context(), t, d, machines, fencing.On)
			if slices.ContainsFunc(s.Calls()[before:], func(c azureapi.Call) bool { return c.Name != "List" }) {
				t.Errorf("%d per page: got single reads for the cases, want a list", perPage)
			}
		})
	}
}

// TestCommandLimit exceeds a machine's 12 commands. The 13th must fail as throttled, and leave the machine running.
func TestCommandLimit(t *testing.T) {
	s := account(t)
	s.EnforceLimits(new(drivertest.Clock).Now)
	for n := 1; n <= 13; n++ {
		running := azureapi.Machine{Name: "two", Codes: azureapi.Settled("running")}
		s.Put(running)
		d, m := newDriver(t, s, ""), machineOf(running)
		err := d.PowerOff(t.Context(), m)
		if n <= 12 && err != nil || n > 12 && (err == nil || !providers.ProblemOf(err).Throttled || d.Read(t.Context(), m).Power != fencing.On) {
			t.Fatalf("command %d: got error %v, want 12 successes and then a throttled command that leaves the machine on", n, err)
		}
	}
}

func TestCommandRetry(t *testing.T) {
	drivertest.CommandRetry[azureapi.Call]{
		Start: func(t *testing.T, intercept func(http.ResponseWriter, *http.Request, azureapi.Call) bool) (providers.Driver, providers.Machine) {
			s := account(t)
			s.Intercept(intercept)
			return newDriver(t, s, ""), machineOf(s.Get("", "one"))
		},
		IsCommand: func(c azureapi.Call) bool { return c.Name == "PowerOff" },
		Throttle: func(w http.ResponseWriter) {
			azureapi.WriteError(w, http.StatusTooManyRequests, "OperationNotAllowed", "Too many requests.")
		},
		Fail: func(w http.ResponseWriter, status int) {
			azureapi.WriteError(w, status, "InternalServerError", "An error occurred.")
		},
	}.Run(t)
}
