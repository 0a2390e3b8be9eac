package azure_test

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/azure"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/azureapi"
)

const (
	uuid = "7c9e6679-7425-40de-944b-e07fc1f90001"
	set  = "workers"
)

var client = azureapi.Client{ID: "fencer", Secret: "example-secret"}

// account starts a mock API with one running machine.
func account(t *testing.T) *azureapi.Server {
	t.Helper()
	s := azureapi.Start(client)
	t.Cleanup(s.Close)
	s.Put(azureapi.Machine{Name: "one", UUID: uuid, Codes: azureapi.Settled("running")})
	return s
}

// machineOf returns the machine of a Node whose spec.providerID names m.
func machineOf(m azureapi.Machine) providers.Machine {
	return providers.Machine{
		Node: "node-1", Address: "azure://" + m.ID(),
		Expected:    fencing.Expectation{Identity: fencing.Identity{UUID: m.UUID, InstanceID: strings.ToLower(m.ID())}},
		Credentials: providers.Credentials{Username: client.ID, Password: client.Secret},
	}
}

func names(s *azureapi.Server) string {
	var out []string
	for _, c := range s.Calls() {
		out = append(out, c.Name)
	}
	return strings.Join(out, " ")
}

func withError(status int, code, message string) func(*azureapi.Server, *providers.Machine) {
	return func(s *azureapi.Server, _ *providers.Machine) {
		s.Intercept(func(w http.ResponseWriter, _ *http.Request, c azureapi.Call) bool {
			if c.Name == "" || c.Name == "LogIn" {
				return false
			}
			azureapi.WriteError(w, status, code, message)
			return true
		})
	}
}

func withResponse(status int, body string) func(*azureapi.Server, *providers.Machine) {
	return func(s *azureapi.Server, _ *providers.Machine) { s.Intercept(respondWith(status, body)) }
}

func TestReadFailures(t *testing.T) {
	other := azureapi.Machine{Name: "two"}
	for name, x := range map[string]struct {
		change   func(*azureapi.Server, *providers.Machine)
		kind     fencing.FailureKind
		wantText string
	}{
		"a machine that is gone": {func(_ *azureapi.Server, m *providers.Machine) { m.Address = other.ID() }, fencing.NotFound, "Not found does not mean powered off"},
		"another resource group": {func(_ *azureapi.Server, m *providers.Machine) {
			m.Address = strings.Replace(m.Address, azureapi.Group, "x", 1)
		}, fencing.NotFound, "ResourceNotFound"},
		"an unknown subscription":        {withError(http.StatusNotFound, "SubscriptionNotFound", "The subscription could not be found."), fencing.NotFound, "directory"},
		"another directory":              {withError(http.StatusUnauthorized, "InvalidAuthenticationTokenTenant", "The access token is from the wrong issuer."), fencing.Unauthorized, "different directories"},
		"an expired token":               {withError(http.StatusUnauthorized, "ExpiredAuthenticationToken", "The access token expired."), fencing.Unauthorized, "clock"},
		"no role":                        {withError(http.StatusForbidden, "AuthorizationFailed", "The client does not have authorization."), fencing.Forbidden, "docs/providers/azure.md"},
		"an unknown error code":          {withError(http.StatusConflict, "SomethingNew", "It holds example-secret."), fencing.Failed, "SomethingNew: It holds …"},
		"a response for another machine": {withResponse(http.StatusOK, `{"id": "`+other.ID()+`"}`), fencing.Malformed, "/two"},
		"an empty object":                {withResponse(http.StatusOK, "{}"), fencing.Malformed, "instead of the requested machine"},
		"an empty body":                  {withResponse(http.StatusOK, ""), fencing.Malformed, "proxy"},
		"a login page":                   {withResponse(http.StatusOK, "<html>Log in</html>"), fencing.Malformed, "proxy"},
		"a redirect": {func(s *azureapi.Server, _ *providers.Machine) {
			s.Intercept(func(w http.ResponseWriter, r *http.Request, c azureapi.Call) bool {
				if c.Name == "Get" {
					http.Redirect(w, r, s.URL()+"/elsewhere", http.StatusFound)
				}
				return c.Name == "Get"
			})
		}, fencing.Failed, "302"},
		"an address of another cloud": {func(_ *azureapi.Server, m *providers.Machine) { m.Address = "gce://a/b/c" }, fencing.Misconfigured, "does not name a virtual machine"},
		"an empty password":           {func(_ *azureapi.Server, m *providers.Machine) { m.Credentials.Password = "" }, fencing.Misconfigured, "client secret"},
		"system is set":               {func(_ *azureapi.Server, m *providers.Machine) { m.System = "1" }, fencing.Misconfigured, "system"},
		"fingerprint is set":          {func(_ *azureapi.Server, m *providers.Machine) { m.Fingerprint = "00" }, fencing.Misconfigured, "tls.caFile"},
		"an unknown client":           {func(_ *azureapi.Server, m *providers.Machine) { m.Credentials.Username = "nobody" }, fencing.Unauthorized, "AADSTS7000215"},
		"an unknown state": {func(s *azureapi.Server, _ *providers.Machine) {
			s.Put(azureapi.Machine{Name: "one", UUID: uuid, Codes: azureapi.Settled("stopped-cold")})
		}, fencing.Malformed, "stopped-cold"},
	} {
		t.Run(name, func(t *testing.T) {
			s := account(t)
			m := machineOf(s.Get("", "one"))
			x.change(s, &m)
			r := newDriver(t, s, "").Read(t.Context(), m)
			if r.Power != fencing.Unknown || r.Failure.Kind != x.kind || !strings.Contains(r.Failure.Message, x.wantText) {
				t.Errorf("got %s with failure %s (%s), want Unknown with failure %s containing %q", r.Power, r.Failure.Kind, r.Failure.Message, x.kind, x.wantText)
			}
		})
	}
}

// TestConcurrentReadsAreBatched checks that concurrent readings in one scale set share a paginated list, and that a
// deleted machine does not fail the others.
func TestConcurrentReadsAreBatched(t *testing.T) {
	s := account(t)
	s.PerPage(12)
	var all []azureapi.Machine
	for n := range 30 {
		m := azureapi.Machine{Set: set, Name: fmt.Sprint(n), UUID: fmt.Sprintf("7c9e6679-7425-40de-944b-e07fc1f9%04d", n), Codes: azureapi.Settled("deallocated")}
		s.Put(m)
		all = append(all, m)
	}
	all = append(all, azureapi.Machine{Set: set, Name: "99"})
	d := newDriver(t, s, "")
	azure.GatherLong(d)
	readAll := func(all []azureapi.Machine) {
		t.Helper()
		var wg sync.WaitGroup
		for _, m := range all {
			wg.Go(func() {
				r := d.Read(t.Context(), machineOf(m))
				if m.UUID == "" && r.Failure.Kind != fencing.NotFound || m.UUID != "" && (!r.SaysOff() || r.Identity.UUID != m.UUID) {
					t.Errorf("machine %s: got %s with UUID %q (%s), want Off with its own UUID, or NotFound if it was deleted", m.Name, r.Power, r.Identity.UUID, r.Failure.Message)
				}
			})
		}
		wg.Wait()
	}
	readAll(all)
	if got, want := names(s), "LogIn List List List"; got != want {
		t.Errorf("calls for 31 machines: got %q, want %q", got, want)
	}
	before := len(s.Calls())
	readAll(all[28:])
	if got := len(s.Calls()) - before; got != 3 {
		t.Errorf("got %d calls for 3 machines, want 3", got)
	}
}

// TestInvalidLists checks that the driver uses no entry of an invalid list.
func TestInvalidLists(t *testing.T) {
	one, other := azureapi.Machine{Set: set, Name: "0"}, azureapi.Machine{Set: "others", Name: "0"}
	entry := func(m azureapi.Machine) string {
		return `{"id": "` + m.ID() + `", "properties": {"instanceView": {"statuses": [{"code": "ProvisioningState/succeeded"}, {"code": "PowerState/stopped"}]}}}`
	}
	for name, body := range map[string]string{
		"another scale set":  `{"value": [` + entry(other) + `]}`,
		"a duplicate entry":  `{"value": [` + entry(one) + `,` + entry(one) + `]}`,
		"endless pagination": `{"value": [], "nextLink": "URL"}`,
	} {
		s := account(t)
		s.Intercept(respondWith(http.StatusOK, strings.Replace(body, "URL", s.URL()+one.ID()[:strings.LastIndex(one.ID(), "/")], 1)))
		d := newDriver(t, s, "")
		azure.GatherLong(d)
		var wg sync.WaitGroup
		for n := range 6 {
			wg.Go(func() {
				r := d.Read(t.Context(), machineOf(azureapi.Machine{Set: set, Name: fmt.Sprint(n)}))
				if r.Power != fencing.Unknown || r.Failure.Kind != fencing.Malformed {
					t.Errorf("%s: got %s with failure %s (%s), want Unknown and Malformed", name, r.Power, r.Failure.Kind, r.Failure.Message)
				}
			})
		}
		wg.Wait()
	}
}

// TestThrottledMachineIsPaused checks that the next reading of a throttled machine sends no request.
func TestThrottledMachineIsPaused(t *testing.T) {
	s := account(t)
	d, m := newDriver(t, s, ""), machineOf(s.Get("", "one"))
	s.Intercept(func(w http.ResponseWriter, _ *http.Request, c azureapi.Call) bool {
		if c.Name == "Get" {
			w.Header().Set("Retry-After", "47") // longer than a reading can wait
			azureapi.WriteError(w, http.StatusTooManyRequests, "OperationNotAllowed", "The server rejected the request because too many requests have been received for this subscription.")
		}
		return c.Name == "Get"
	})
	if r := d.Read(t.Context(), m); r.Failure.Kind != fencing.Busy || !r.Failure.Throttled || r.Failure.RetryAfter != 47*time.Second {
		t.Errorf("got failure %s with retry after %s (%s), want a throttled Busy with the server's Retry-After", r.Failure.Kind, r.Failure.RetryAfter, r.Failure.Message)
	}
	s.Intercept(nil)
	before := len(s.Calls())
	if r := d.Read(t.Context(), m); r.Failure.Kind != fencing.Busy || r.Failure.RetryAfter < 10*time.Second || len(s.Calls()) != before {
		t.Errorf("during the pause: got failure %s after %d more calls (%s), want Busy with a retry delay and no calls", r.Failure.Kind, len(s.Calls())-before, r.Failure.Message)
	}
}

// TestLogin checks that the driver reuses its token, and logs in again when the Secret changes.
func TestLogin(t *testing.T) {
	s := account(t)
	d, m := newDriver(t, s, ""), machineOf(s.Get("", "one"))
	for range 3 {
		if r := d.Read(t.Context(), m); r.Power != fencing.On {
			t.Errorf("got failure %s (%s), want On", r.Failure.Kind, r.Failure.Message)
		}
	}
	if got, want := names(s), "LogIn Get Get Get"; got != want {
		t.Errorf("calls: got %q, want %q", got, want)
	}
	m.Credentials.Password = "changed"
	if r := d.Read(t.Context(), m); r.Failure.Kind != fencing.Unauthorized {
		t.Errorf("with a wrong secret: got failure %s (%s), want Unauthorized", r.Failure.Kind, r.Failure.Message)
	}
	m.Credentials.Password = client.Secret
	if r := d.Read(t.Context(), m); r.Power != fencing.On {
		t.Errorf("with the corrected secret: got failure %s (%s), want On", r.Failure.Kind, r.Failure.Message)
	}
}

// TestAmbientCredentials checks that the driver uses the SDK's default credential chain if there is no Secret.
func TestAmbientCredentials(t *testing.T) {
	t.Setenv("AZURE_TOKEN_CREDENTIALS", "EnvironmentCredential")
	s := account(t)
	m := machineOf(s.Get("", "one"))
	m.Credentials = providers.Credentials{}
	if r := newDriver(t, s, "").Read(t.Context(), m); r.Failure.Kind != fencing.Unauthorized || !strings.Contains(r.Failure.Message, "ServiceAccount") {
		t.Errorf("without credentials: got failure %s (%s), want Unauthorized with advice about the ServiceAccount", r.Failure.Kind, r.Failure.Message)
	}
	t.Setenv("AZURE_TENANT_ID", azureapi.Tenant)
	t.Setenv("AZURE_CLIENT_ID", client.ID)
	t.Setenv("AZURE_CLIENT_SECRET", client.Secret)
	if r := newDriver(t, s, "").Read(t.Context(), m); r.Power != fencing.On {
		t.Errorf("with credentials from the environment: got failure %s (%s), want On", r.Failure.Kind, r.Failure.Message)
	}
}

// TestAPIVersion checks the API version for each cloud. Sovereign clouds get new versions years later.
func TestAPIVersion(t *testing.T) {
	for options, want := range map[string]string{
		``: "", `, "cloud": "china"`: "2022-03-01", `, "cloud": "government"`: "2022-03-01",
		`, "cloud": "government", "apiVersion": "2024-07-01"`: "2024-07-01", `, "apiVersion": "2021-07-01"`: "2021-07-01",
	} {
		s := account(t)
		m := s.Get("", "one")
		var requests []string
		s.Intercept(func(_ http.ResponseWriter, r *http.Request, _ azureapi.Call) bool {
			if strings.Contains(strings.ToLower(r.URL.Path), "/microsoft.compute/") {
				requests = append(requests, r.URL.Query().Get("api-version"))
			}
			return false
		})
		d := newDriver(t, s, options)
		r, access := providers.Survey(t.Context(), d, machineOf(m), true)
		if r.Power != fencing.On || access.PowerOff != fencing.Permitted {
			t.Errorf("options %q: got %s and power-off %s (%s), want On and Permitted", options, r.Power, access.PowerOff, r.Failure.Message)
		}
		if len(requests) < 2 || requests[len(requests)-1] != "2022-04-01" || want != "" && requests[0] != want || want == "" && requests[0] < "2025" {
			t.Errorf("options %q: got API versions %q, want %q first (2025 or later if empty) and 2022-04-01 last", options, requests, want)
		}
	}
	s := account(t)
	m := machineOf(s.Get("", "one"))
	withError(http.StatusBadRequest, "NoRegisteredProviderFound", "No registered resource provider found for location 'usgovvirginia' and API version '2025-04-01'")(s, &m)
	if r := newDriver(t, s, "").Read(t.Context(), m); r.Failure.Kind != fencing.Misconfigured || !strings.Contains(r.Failure.Message, "options.apiVersion") {
		t.Errorf("got failure %s (%s), want Misconfigured with advice about options.apiVersion", r.Failure.Kind, r.Failure.Message)
	}
}

func TestCommands(t *testing.T) {
	put := func(codes ...string) func(*azureapi.Server, *providers.Machine) {
		return func(s *azureapi.Server, _ *providers.Machine) {
			s.Put(azureapi.Machine{Name: "one", UUID: uuid, Codes: codes})
		}
	}
	for name, x := range map[string]struct {
		on     bool
		change func(*azureapi.Server, *providers.Machine)
		kind   fencing.FailureKind
		calls  string
	}{
		"stop":                   {false, nil, fencing.NoFailure, "Get PowerOff"},
		"stop while stopping":    {false, put("ProvisioningState/updating", "PowerState/stopping"), fencing.NoFailure, "Get PowerOff"},
		"stop while deallocated": {false, put(azureapi.Settled("deallocated")...), fencing.NoFailure, "Get"},
		"start":                  {true, put(azureapi.Settled("deallocated")...), fencing.NoFailure, "Get Start"},
		"start while running":    {true, nil, fencing.NoFailure, "Get"},
		"hibernated":             {false, put(append(azureapi.Settled("deallocated"), "HibernationState/Hibernated")...), fencing.Failed, "Get"},
		"locked": {false, func(s *azureapi.Server, _ *providers.Machine) {
			s.Intercept(func(w http.ResponseWriter, _ *http.Request, c azureapi.Call) bool {
				if c.Name == "PowerOff" {
					azureapi.WriteError(w, http.StatusConflict, "ScopeLocked", "The scope is locked.")
				}
				return c.Name == "PowerOff"
			})
		}, fencing.Forbidden, "Get PowerOff"},
		"a new machine with the same name": {false, func(_ *azureapi.Server, m *providers.Machine) {
			m.Expected.UUID = "00c0ffee-7425-40de-944b-e07fc1f90001"
		}, fencing.WrongMachine, "Get"},
		"unproved": {false, func(_ *azureapi.Server, m *providers.Machine) { m.Expected = fencing.Expectation{} }, fencing.Ambiguous, "Get"},
		"unproved, and allowed": {false, func(_ *azureapi.Server, m *providers.Machine) {
			m.Expected, m.AllowUnproved = fencing.Expectation{}, true
		}, fencing.NoFailure, "Get PowerOff"},
	} {
		t.Run(name, func(t *testing.T) {
			s := account(t)
			m := machineOf(s.Get("", "one"))
			if x.change != nil {
				x.change(s, &m)
			}
			d := newDriver(t, s, "")
			do := d.PowerOff
			if x.on {
				do = d.PowerOn
			}
			if err := do(t.Context(), m); providertest.KindOf(err) != x.kind || names(s) != "LogIn "+x.calls {
				t.Errorf("got error %v and calls %q, want failure %q and, after the login, calls %q", err, names(s), x.kind, x.calls)
			}
			for _, c := range s.Calls() {
				if c.Name == "PowerOff" && !strings.Contains(c.Query, "skipShutdown=true") {
					t.Errorf("got stop parameters %s, want skipShutdown=true", c.Query)
				}
			}
		})
	}
}

// TestLostCommandResponse checks that the driver does not repeat a command whose response was lost, and takes the
// result from the power state.
func TestLostCommandResponse(t *testing.T) {
	for _, executed := range []bool{true, false} {
		s := account(t)
		m := machineOf(s.Get("", "one"))
		s.Intercept(func(w http.ResponseWriter, _ *http.Request, c azureapi.Call) bool {
			if c.Name != "PowerOff" {
				return false
			}
			if executed {
				s.Put(azureapi.Machine{Name: "one", UUID: uuid, Codes: azureapi.Settled("stopped")})
			}
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_ = conn.Close()
			}
			return true
		})
		err := newDriver(t, s, "").PowerOff(t.Context(), m)
		if (err == nil) != executed || err != nil && !strings.Contains(err.Error(), "only later readings can confirm it") {
			t.Errorf("executed %t: got error %v, want nil if executed, and otherwise an unconfirmed command", executed, err)
		}
		if got, want := names(s), "LogIn Get PowerOff Get"; got != want {
			t.Errorf("calls: got %q, want %q", got, want)
		}
	}
}

// TestSurvey checks that the periodic check reports a machine that could not be proved off, and does not guess
// permissions that it cannot read.
func TestSurvey(t *testing.T) {
	s := account(t)
	m := machineOf(s.Get("", "one"))
	d := newDriver(t, s, "").(providers.Surveyor)
	s.Intercept(func(w http.ResponseWriter, _ *http.Request, c azureapi.Call) bool {
		if c.Name == "Permissions" {
			azureapi.WriteError(w, http.StatusForbidden, "AuthorizationFailed", "No.")
		}
		return c.Name == "Permissions"
	})
	if r, a := d.Survey(t.Context(), m, true); r.Failed() || !reflect.ValueOf(a).IsZero() {
		t.Errorf("unreadable permissions: got %+v (%s), want unknown access and no failure", a, r.Failure.Message)
	}
	s.Put(azureapi.Machine{Name: "one", UUID: uuid, Codes: azureapi.Settled("running"), Hibernates: true})
	if _, a := d.Survey(t.Context(), m, true); a.PowerOff != fencing.Denied || !strings.Contains(a.Account, "hibernation") {
		t.Errorf("hibernation enabled: got %+v, want the power-off denied for that reason", a)
	}
}
