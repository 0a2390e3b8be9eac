package kubeapi_test

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/kubevirt"
	"github.com/nodefence/nodefence/providers/metal3"
	"github.com/nodefence/nodefence/providers/tinkerbell"
	"github.com/nodefence/nodefence/test/lab/fasttls"
)

type interceptor = func(http.ResponseWriter, *http.Request, *http.Request) bool

// apiServer serves the objects of any machine, as KubeVirt d923fdb, baremetal-operator 02aa505 and Tinkerbell 9111b51
// define them. It rejects requests as API Priority and Fairness
// does (k8s.io/apiserver v0.37.2, pkg/server/filters/priority-and-fairness.go). That limits concurrency and has no
// rate, so an exhausted limit is modelled as 3 seconds in which other clients fill the queues.
type apiServer struct {
	*httptest.Server
	intercept interceptor

	mu        sync.Mutex
	now       func() time.Time
	fullUntil time.Time
	rejected  int
	on        bool
	rufio     *rufio
	jobs      int
}

func startServer(t *testing.T, on bool, intercept interceptor) *apiServer {
	s := &apiServer{now: time.Now, on: on, intercept: intercept, rufio: newRufio(1, 0)}
	s.Server = fasttls.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *apiServer) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *apiServer) EnforceLimits(now func() time.Time) { s.locked(func() { s.now = now }) }

func (s *apiServer) ExhaustLimits() { s.locked(func() { s.fullUntil = s.now().Add(3 * time.Second) }) }

func (s *apiServer) Throttled() (n int) {
	s.locked(func() { n = s.rejected })
	return n
}

func tooManyRequests(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, "Too many requests", http.StatusTooManyRequests)
}

func writeStatus(w http.ResponseWriter, code int) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": %d}`, code)
}

func (s *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.intercept(w, r, r) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.now().Before(s.fullUntil) {
		s.rejected++
		tooManyRequests(w)
		return
	}
	if strings.HasPrefix(r.URL.Path, "/apis/subresources.kubevirt.io/") {
		serveVirtAPI(w, r)
		return
	}
	fields := s.object(r)
	if fields == "" {
		writeStatus(w, http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Object", %s}`, fields)
}

// object returns the JSON fields of the response, or "" if there is no such object.
func (s *apiServer) object(r *http.Request) string {
	path := strings.TrimSuffix(r.URL.Path, "/status")
	is := func(resource string) bool { return strings.Contains(path, "/"+resource) }
	switch {
	case is("virtualmachineinstances") && s.on:
		return `"status": {"phase": "Running"}`
	case is("virtualmachines"):
		return `"spec": {"runStrategy": "Halted"}, "status": {"printableStatus": "Stopped"}`
	case is("pods"), is("nodes"):
		return `"items": []`
	case is("baremetalhosts"):
		return fmt.Sprintf(`"spec": {"online": %t}, "status": {"poweredOn": %[1]t, "operationalStatus": "OK", "provisioning": {"state": "provisioned"}}`, s.on)
	case is("leases"):
		return fmt.Sprintf(`"spec": {"holderIdentity": "operator", "renewTime": %q}`, s.now().Format(time.RFC3339))
	case is("hardware"):
		return fmt.Sprintf(`"spec": {"bmcRef": {"name": %q}}`, path[strings.LastIndex(path, "/")+1:])
	case is("machines"):
		var patch struct {
			Status struct{ Conditions []json.RawMessage }
		}
		if json.NewDecoder(r.Body).Decode(&patch) == nil {
			s.rufio.mark(path, string(patch.Status.Conditions[0]), s.now())
		}
		return s.rufio.status(path, s.on, s.now())
	case is("jobs"):
		s.jobs += map[string]int{http.MethodPost: 1, http.MethodDelete: -1}[r.Method]
		return `"status": {"conditions": [{"type": "Completed", "status": "True"}]}`
	}
	return ""
}

func (s *apiServer) machine(i int) providers.Machine {
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	return providers.Machine{Address: fmt.Sprint("metal/node-", i), AllowUnproved: true, Credentials: providers.Credentials{Username: "kubeconfig", Password: fmt.Sprintf(`
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %s}}]
users: [{name: u, user: {token: example}}]`, s.URL, base64.StdEncoding.EncodeToString(ca))}}
}

var operators = map[string]struct {
	factory providers.Factory
	options string
	// requests is the number of requests in a reading of Off.
	requests int32
}{"kubevirt": {kubevirt.New, "{}", 4}, "metal3": {metal3.New, "{}", 2}, "tinkerbell": {tinkerbell.New, `{"tellsShutdown": true}`, 3}}

func newDriver(t *testing.T, factory providers.Factory, options string) providers.Driver {
	t.Helper()
	d, err := factory(providers.Settings{Now: time.Now, Options: []byte(options)})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestOutage(t *testing.T) {
	for name, op := range operators {
		t.Run(name, func(t *testing.T) {
			s := startServer(t, false, drivertest.CloseConnections)
			o := drivertest.Outage{API: s, New: op.factory, Settings: providers.Settings{Options: []byte(op.options)}, Window: time.Second}
			for i := range 50 {
				o.Machines = append(o.Machines, s.machine(i))
			}
			o.Run(t)
		})
	}
}

// TestEachRequestIsRetried rejects each request of a reading once, without Retry-After, as a proxy might.
func TestEachRequestIsRetried(t *testing.T) {
	for name, op := range operators {
		for n := range op.requests {
			t.Run(fmt.Sprint(name, n+1), func(t *testing.T) {
				t.Parallel()
				var calls atomic.Int32
				s := startServer(t, false, func(w http.ResponseWriter, _, _ *http.Request) bool {
					reject := calls.Add(1) == n+1
					if reject {
						w.WriteHeader(http.StatusTooManyRequests)
					}
					return reject
				})
				if r := newDriver(t, op.factory, op.options).Read(t.Context(), s.machine(0)); r.Power != fencing.Off || calls.Load() != op.requests+1 {
					t.Errorf("got %s after %d requests, failure %+v; want Off after %d", r.Power, calls.Load(), r.Failure, op.requests+1)
				}
			})
		}
	}
}

func TestCommandRetry(t *testing.T) {
	for name, op := range operators {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			drivertest.CommandRetry[*http.Request]{
				Start: func(t *testing.T, intercept interceptor) (providers.Driver, providers.Machine) {
					return newDriver(t, op.factory, op.options), startServer(t, true, intercept).machine(0)
				},
				IsCommand: func(r *http.Request) bool {
					return r.Method != http.MethodGet && r.Method != http.MethodDelete && !strings.HasSuffix(r.URL.Path, "/status")
				},
				Throttle: tooManyRequests,
				Fail:     writeStatus,
			}.Run(t)
		})
	}
}

// TestUncertainJobIsWithdrawn stores a Job but reports a server error, then rejects the first deletion.
func TestUncertainJobIsWithdrawn(t *testing.T) {
	for _, x := range []struct {
		code       int
		retryAfter string
	}{{http.StatusInternalServerError, ""}, {http.StatusGatewayTimeout, ""}, {http.StatusGatewayTimeout, "1"}} {
		t.Run(fmt.Sprint(x), func(t *testing.T) {
			t.Parallel()
			var created, deletions atomic.Int32
			s := startServer(t, true, func(w http.ResponseWriter, r, _ *http.Request) bool {
				switch {
				case r.Method == http.MethodPost:
					created.Add(1)
					w.Header().Set("Retry-After", x.retryAfter)
					writeStatus(w, x.code)
				case r.Method == http.MethodDelete && deletions.Add(1) == 1:
					tooManyRequests(w)
				default:
					return false
				}
				return true
			})
			err := newDriver(t, tinkerbell.New, "{}").PowerOff(t.Context(), s.machine(0))
			s.locked(func() { s.jobs += int(created.Load()) })
			if err == nil || created.Load() != 1 || s.jobs != 0 {
				t.Errorf("got %d Jobs created, %d left, error %v; want 1 created, none left and an error", created.Load(), s.jobs, err)
			}
		})
	}
}

// TestThrottledJobStatus checks that a rate limit does not turn a forced Off into PoweringOff.
func TestThrottledJobStatus(t *testing.T) {
	var polls atomic.Int32
	s := startServer(t, false, func(w http.ResponseWriter, r, _ *http.Request) bool {
		reject := strings.Contains(r.URL.Path, "/jobs/") && polls.Add(1) != 2
		if reject {
			w.WriteHeader(http.StatusTooManyRequests)
		}
		return reject
	})
	d := newDriver(t, tinkerbell.New, "{}")
	if err := d.PowerOff(t.Context(), s.machine(0)); err != nil {
		t.Fatal(err)
	}
	if r := d.Read(t.Context(), s.machine(0)); r.Power != fencing.Off {
		t.Errorf("got %s, %+v; want Off", r.Power, r.Failure)
	}
}
