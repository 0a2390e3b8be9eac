package gcp_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/gcp"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/gceapi"
)

const email = "nodefence@lab-project.iam.gserviceaccount.com"

var one = gceapi.Instance{Name: "one", ID: 5577006791947779410, Status: "RUNNING"}

// account starts a mock API with one running instance, and also returns a key file for the API.
func account(t *testing.T) (*gceapi.Server, string) {
	t.Helper()
	serviceAccount := newAccount(t, email, false)
	s := gceapi.Start(serviceAccount)
	t.Cleanup(s.Close)
	s.Put(one)
	return s, serviceAccount.KeyFile(s, "1")
}

// machine returns the machine of a Node whose spec.providerID names the instance.
func machine(name, key string) providers.Machine {
	return providers.Machine{
		Node: "node-1", Address: address(name),
		Expected:    fencing.Expectation{Identity: fencing.Identity{InstanceID: strings.TrimPrefix(address(name), "gce://")}},
		Credentials: providers.Credentials{Username: email, Password: key},
	}
}

func names(s *gceapi.Server) string {
	var out []string
	for _, c := range s.Calls() {
		out = append(out, c.Name)
	}
	return strings.Join(out, " ")
}

func withError(status int, reason, message string) func(*gceapi.Server, *providers.Machine) {
	return func(s *gceapi.Server, _ *providers.Machine) {
		s.Intercept(func(w http.ResponseWriter, _ *http.Request, c gceapi.Call) bool {
			if c.Name != "token" {
				w.Header().Set("Retry-After", "60") // longer than a reading can wait
				gceapi.WriteError(w, status, reason, message)
			}
			return c.Name != "token"
		})
	}
}

func withResponse(status int, body string) func(*gceapi.Server, *providers.Machine) {
	return func(s *gceapi.Server, _ *providers.Machine) { s.Intercept(respondWith(status, body)) }
}

func TestReadFailures(t *testing.T) {
	for name, x := range map[string]struct {
		change   func(*gceapi.Server, *providers.Machine)
		kind     fencing.FailureKind
		wantText string
	}{
		"an instance that is gone": {func(_ *gceapi.Server, m *providers.Machine) { m.Address = address("two") }, fencing.NotFound, "Not found does not mean powered off"},
		"another zone": {func(_ *gceapi.Server, m *providers.Machine) {
			m.Address = strings.Replace(m.Address, "west1-b", "west1-c", 1)
		}, fencing.NotFound, "west1-c"},
		"another project": {func(_ *gceapi.Server, m *providers.Machine) {
			m.Address = strings.Replace(m.Address, "lab-", "other-", 1)
		}, fencing.Forbidden, "docs/providers/gcp.md"},
		"a node without the access scope": {
			withError(http.StatusForbidden, "insufficientPermissions", "Request had insufficient authentication scopes."), fencing.Forbidden, "scopes; the node's access scopes",
		},
		"a disabled API":                 {withError(http.StatusForbidden, "accessNotConfigured", "It is disabled."), fencing.Forbidden, "disabled; enable the Compute Engine API"},
		"an expired token":               {withError(http.StatusUnauthorized, "authError", "Invalid Credentials"), fencing.Unauthorized, "clock"},
		"throttled by a 403":             {withError(http.StatusForbidden, "rateLimitExceeded", "Quota exceeded."), fencing.Busy, "exceeded Google's rate limit"},
		"an unknown error reason":        {withError(http.StatusConflict, "somethingNew", "It is new."), fencing.Failed, "somethingNew: It is new"},
		"a response for another machine": {withResponse(http.StatusOK, instanceResponse("two", `, "status": "TERMINATED"`)), fencing.Malformed, "/two"},
		"the same name in another zone":  {withResponse(http.StatusOK, strings.Replace(instanceResponse("one", `, "status": "TERMINATED"`), gceapi.Zone, "us-east1-b", 1)), fencing.Malformed, "us-east1-b"},
		"an empty object":                {withResponse(http.StatusOK, "{}"), fencing.Malformed, "instead of the requested instance"},
		"a login page":                   {withResponse(http.StatusOK, "<html>Log in</html>"), fencing.Malformed, "proxy"},
		"a 404 from a proxy":             {withResponse(http.StatusNotFound, "<html>Not found</html>"), fencing.Failed, "not a Google API error"},
		"an address of another cloud":    {func(_ *gceapi.Server, m *providers.Machine) { m.Address = "aws:///eu-west-1a/i-01234567" }, fencing.Misconfigured, "does not name an instance"},
		"an empty password":              {func(_ *gceapi.Server, m *providers.Machine) { m.Credentials.Password = "" }, fencing.Misconfigured, "key file"},
		"no key file":                    {func(_ *gceapi.Server, m *providers.Machine) { m.Credentials.Password = "hunter2" }, fencing.Misconfigured, "JSON file"},
		"a key file of another kind": {func(_ *gceapi.Server, m *providers.Machine) {
			m.Credentials.Password = strings.Replace(m.Credentials.Password, "service_account", "external_account", 1)
		}, fencing.Misconfigured, "download a new one"},
		"somebody else's key": {func(_ *gceapi.Server, m *providers.Machine) { m.Credentials.Username = "x@y" }, fencing.Misconfigured, "different service account"},
		"system is set":       {func(_ *gceapi.Server, m *providers.Machine) { m.System = "1" }, fencing.Misconfigured, "system"},
		"fingerprint is set":  {func(_ *gceapi.Server, m *providers.Machine) { m.Fingerprint = "00" }, fencing.Misconfigured, "tls.caFile"},
		"under repair": {func(s *gceapi.Server, _ *providers.Machine) {
			s.Put(gceapi.Instance{Name: "one", ID: one.ID, Status: "REPAIRING"})
		}, fencing.Busy, "REPAIRING"},
	} {
		t.Run(name, func(t *testing.T) {
			s, key := account(t)
			m := machine("one", key)
			x.change(s, &m)
			r := newDriver(t, s, "").Read(t.Context(), m)
			if r.Power != fencing.Unknown || r.Failure.Kind != x.kind || !strings.Contains(r.Failure.Message, x.wantText) {
				t.Errorf("got %s with failure %s (%s), want Unknown with failure %s containing %q", r.Power, r.Failure.Kind, r.Failure.Message, x.kind, x.wantText)
			}
			if strings.Contains(fmt.Sprint(r), "hunter2") || strings.Contains(fmt.Sprint(r), "PRIVATE KEY") {
				t.Errorf("the reading leaks the key: %v", r)
			}
		})
	}
}

// TestConcurrentReadsAreBatched checks that concurrent readings in one zone share a paginated list, and that a
// deleted instance does not fail the others.
func TestConcurrentReadsAreBatched(t *testing.T) {
	s, key := account(t)
	s.PerPage(12)
	d := newDriver(t, s, "")
	gcp.GatherLong(d)
	var wg sync.WaitGroup
	for n := range 31 {
		i := gceapi.Instance{Name: fmt.Sprintf("node-%d", n), ID: uint64(n + 1), Status: "TERMINATED"}
		if n < 30 {
			s.Put(i)
		}
		wg.Go(func() {
			r := d.Read(t.Context(), machine(i.Name, key))
			if n == 30 && r.Failure.Kind != fencing.NotFound || n < 30 && (!r.SaysOff() || r.Identity != identity(i)) {
				t.Errorf("%s: got %s with identity %+v (%s), want Off with its own identity, or NotFound if it was deleted", i.Name, r.Power, r.Identity, r.Failure.Message)
			}
		})
	}
	wg.Wait()
	if got, want := names(s), "token list list list"; got != want {
		t.Errorf("calls for 31 instances: got %q, want %q", got, want)
	}
}

// TestInvalidLists checks that the driver uses no entry of an invalid list.
func TestInvalidLists(t *testing.T) {
	stopped := instanceResponse("one", `, "status": "TERMINATED"`)
	for name, body := range map[string]string{
		"another zone":       `{"items": [` + strings.Replace(stopped, gceapi.Zone, "us-east1-b", 1) + `]}`,
		"a duplicate entry":  `{"items": [` + stopped + `,` + stopped + `]}`,
		"endless pagination": `{"items": [], "nextPageToken": "again"}`,
	} {
		s, key := account(t)
		s.Intercept(respondWith(http.StatusOK, body))
		d := newDriver(t, s, "")
		gcp.GatherLong(d)
		var wg sync.WaitGroup
		for _, n := range []string{"one", "two"} {
			wg.Go(func() {
				if r := d.Read(t.Context(), machine(n, key)); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Malformed {
					t.Errorf("%s: got %s with failure %s (%s), want Unknown and Malformed", name, r.Power, r.Failure.Kind, r.Failure.Message)
				}
			})
		}
		wg.Wait()
	}
}

// TestNewInstanceUnderAnOldName checks that the numeric ID that was learned while the Node was healthy distinguishes
// a recreated instance from the original.
func TestNewInstanceUnderAnOldName(t *testing.T) {
	s, key := account(t)
	d, m := newDriver(t, s, ""), machine("one", key)
	m.Expected.Learned = m.Expected.Learn(d.Read(t.Context(), m))
	if m.Expected.Learned != identity(one) {
		t.Fatalf("got the learned identity %+v, want %+v", m.Expected.Learned, identity(one))
	}
	s.Put(gceapi.Instance{Name: "one", ID: 8674665223082153551, Status: "TERMINATED"})
	if match, why := m.Expected.Match(d.Read(t.Context(), m).Identity); match != fencing.IdentityMismatch {
		t.Errorf("got %s (%s), want an identity mismatch", match, why)
	}
	if err := d.PowerOn(t.Context(), m); providertest.KindOf(err) != fencing.WrongMachine {
		t.Errorf("PowerOn() = %v, want WrongMachine", err)
	}
}

// TestThrottledProjectIsPaused checks that the next reading in a throttled project sends no request.
func TestThrottledProjectIsPaused(t *testing.T) {
	s, key := account(t)
	d, m := newDriver(t, s, ""), machine("one", key)
	withError(http.StatusTooManyRequests, "rateLimitExceeded", "Quota exceeded.")(s, &m)
	if r := d.Read(t.Context(), m); r.Failure.Kind != fencing.Busy || !r.Failure.Throttled || r.Failure.RetryAfter != time.Minute {
		t.Errorf("got failure %s with retry after %s (%s), want a throttled Busy with the server's Retry-After", r.Failure.Kind, r.Failure.RetryAfter, r.Failure.Message)
	}
	s.Intercept(nil)
	before := len(s.Calls())
	if r := d.Read(t.Context(), m); r.Failure.Kind != fencing.Busy || r.Failure.RetryAfter == 0 || len(s.Calls()) != before {
		t.Errorf("during the pause: got failure %s after %d more calls (%s), want Busy with a retry delay and no calls", r.Failure.Kind, len(s.Calls())-before, r.Failure.Message)
	}
}

func TestCommands(t *testing.T) {
	put := func(i gceapi.Instance) func(*gceapi.Server, *providers.Machine) {
		return func(s *gceapi.Server, _ *providers.Machine) {
			i.Name, i.ID = one.Name, one.ID
			s.Put(i)
		}
	}
	for name, x := range map[string]struct {
		on     bool
		change func(*gceapi.Server, *providers.Machine)
		kind   fencing.FailureKind
		calls  string
	}{
		"stop":                {false, nil, fencing.NoFailure, "get stop"},
		"stop while stopping": {false, put(gceapi.Instance{Status: "PENDING_STOP"}), fencing.NoFailure, "get stop"},
		"stop while off":      {false, put(gceapi.Instance{Status: "TERMINATED"}), fencing.NoFailure, "get"},
		"start":               {true, put(gceapi.Instance{Status: "TERMINATED"}), fencing.NoFailure, "get start"},
		"start while running": {true, nil, fencing.NoFailure, "get"},
		"suspending":          {false, put(gceapi.Instance{Status: "SUSPENDING"}), fencing.Failed, "get"},
		"suspended":           {false, put(gceapi.Instance{Status: "SUSPENDED"}), fencing.Failed, "get"},
		"with a local SSD":    {false, put(gceapi.Instance{Status: "RUNNING", LocalSSD: true}), fencing.Forbidden, "get"},
		"no capacity": {true, func(s *gceapi.Server, m *providers.Machine) {
			put(gceapi.Instance{Status: "TERMINATED"})(s, m)
			s.Intercept(func(w http.ResponseWriter, _ *http.Request, c gceapi.Call) bool {
				if c.Name == "start" {
					_, _ = fmt.Fprint(w, `{"status": "DONE", "error": {"errors": [{"code": "ZONE_RESOURCE_POOL_EXHAUSTED", "message": "The zone has no room."}]}}`)
				}
				return c.Name == "start"
			})
		}, fencing.Busy, "get start get"},
		"during another operation": {false, func(s *gceapi.Server, _ *providers.Machine) {
			s.Intercept(func(w http.ResponseWriter, _ *http.Request, c gceapi.Call) bool {
				if c.Name == "stop" {
					gceapi.WriteError(w, http.StatusBadRequest, "resourceNotReady", "The resource is not ready.")
				}
				return c.Name == "stop"
			})
		}, fencing.Busy, "get stop get"},
		"unproved": {false, func(_ *gceapi.Server, m *providers.Machine) { m.Expected = fencing.Expectation{} }, fencing.Ambiguous, "get"},
		"unproved, and allowed": {false, func(_ *gceapi.Server, m *providers.Machine) {
			m.Expected, m.AllowUnproved = fencing.Expectation{}, true
		}, fencing.NoFailure, "get stop"},
	} {
		t.Run(name, func(t *testing.T) {
			s, key := account(t)
			m := machine("one", key)
			if x.change != nil {
				x.change(s, &m)
			}
			d := newDriver(t, s, "")
			do := d.PowerOff
			if x.on {
				do = d.PowerOn
			}
			if err := do(t.Context(), m); providertest.KindOf(err) != x.kind || names(s) != "token "+x.calls {
				t.Errorf("got error %v and calls %q, want failure %q and, after the login, calls %q", err, names(s), x.kind, x.calls)
			}
			for _, c := range s.Calls() {
				if q := c.Request.URL.Query(); c.Name == "stop" && (q.Get("noGracefulShutdown") != "true" || q.Has("discardLocalSsd")) {
					t.Errorf("got stop parameters %v, want noGracefulShutdown without discardLocalSsd", q)
				}
			}
		})
	}
}

// TestLostCommandResponse checks that the driver does not repeat a command whose response was lost, and takes the
// result from the power state.
func TestLostCommandResponse(t *testing.T) {
	for _, executed := range []bool{true, false} {
		s, key := account(t)
		s.Intercept(func(w http.ResponseWriter, _ *http.Request, c gceapi.Call) bool {
			if c.Name != "stop" {
				return false
			}
			if executed {
				s.Put(gceapi.Instance{Name: "one", ID: one.ID, Status: "TERMINATED"})
			}
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_ = conn.Close()
			}
			return true
		})
		err := newDriver(t, s, "").PowerOff(t.Context(), machine("one", key))
		if (err == nil) != executed || err != nil && !strings.Contains(err.Error(), "only later readings can confirm it") {
			t.Errorf("executed %t: got error %v, want nil if executed, and otherwise an unconfirmed command", executed, err)
		}
		if got, want := names(s), "token get stop get"; got != want {
			t.Errorf("calls: got %q, want %q", got, want)
		}
	}
}

// TestInstanceReplacedBeforeTheCommand checks that the driver does not stop a new instance of the same name, which a
// managed instance group creates during the power-off.
func TestInstanceReplacedBeforeTheCommand(t *testing.T) {
	s, key := account(t)
	s.Intercept(func(_ http.ResponseWriter, _ *http.Request, c gceapi.Call) bool {
		if c.Name == "stop" {
			s.Put(gceapi.Instance{Name: "one", ID: 8674665223082153551, Status: "RUNNING"})
		}
		return false
	})
	if err := newDriver(t, s, "").PowerOff(t.Context(), machine("one", key)); providertest.KindOf(err) != fencing.NotFound {
		t.Errorf("PowerOff() = %v, want NotFound", err)
	}
	if now := s.Get("one"); now.Status != "RUNNING" {
		t.Errorf("the new instance is %s, want RUNNING", now.Status)
	}
}

// TestSurvey checks that the periodic check reports an instance that cannot be stopped, and does not request
// metadata, which can contain secrets.
func TestSurvey(t *testing.T) {
	s, key := account(t)
	d, m := newDriver(t, s, "").(providers.Surveyor), machine("one", key)
	s.Put(gceapi.Instance{Name: "one", ID: one.ID, Status: "RUNNING", LocalSSD: true})
	if _, a := d.Survey(t.Context(), m, true); a.PowerOff != fencing.Denied || !strings.Contains(a.Account, "local SSD") {
		t.Errorf("local SSD: got %+v, want the power-off denied for that reason", a)
	}
	for _, c := range s.Calls() {
		if f := c.Request.URL.Query().Get("fields"); c.Name == "get" && (f == "" || strings.Contains(f, "metadata")) {
			t.Errorf("got a request for the fields %q, want an explicit list without metadata", f)
		}
	}
}
