package gcp_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/gcp"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/gceapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newDriver returns a driver for s. It appends more to the JSON options.
func newDriver(t testing.TB, s *gceapi.Server, more string) providers.Driver {
	t.Helper()
	d, err := gcp.New(providers.Settings{
		Name: "gce", TLS: providers.TLS{CA: s.CAPEM()}, Now: time.Now,
		Options: fmt.Appendf(nil, `{"endpoint": %q, "callsPerSecond": 1000%s}`, s.URL(), more),
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

var vendorStates = map[fencing.PowerState]string{
	fencing.On: "RUNNING", fencing.Off: "TERMINATED", fencing.PoweringOff: "STOPPING", fencing.Suspended: "SUSPENDED",
}

func actualPower(i gceapi.Instance) fencing.PowerState {
	for p, w := range vendorStates {
		if i.Status == w {
			return p
		}
	}
	return fencing.Unknown
}

type intercept = func(http.ResponseWriter, *http.Request, gceapi.Call) bool

var hang = drivertest.Hang[gceapi.Call]

// respondWith returns an interceptor that sends the same response to every get and list.
func respondWith(status int, body string) intercept {
	isRead := func(c gceapi.Call) bool { return c.Name == "get" || c.Name == "list" }
	return drivertest.Only(isRead, drivertest.Respond[gceapi.Call](status, body))
}

var hangMidResponse = drivertest.Only(func(c gceapi.Call) bool { return c.Name == "get" }, drivertest.HangMidResponse[gceapi.Call](`{"id": "`))

// instanceResponse returns a response that describes one instance, with state inserted verbatim.
func instanceResponse(name, state string) string {
	return `{"id": "1", "name": "` + name + `", "selfLink": "` + gceapi.Link(name) + `"` + state + `}`
}

func injectFault(s *gceapi.Server, name string, c providertest.Capability) {
	i := s.Get(name)
	i.Strict = c == providertest.RefusesWhenOff
	s.Put(i)
	stopped := instanceResponse(name, `, "status": "TERMINATED"`)
	s.Intercept(map[providertest.Capability]intercept{
		providertest.Hangs:      hang,
		providertest.HangsLater: hangMidResponse,
		providertest.Garbage:    respondWith(http.StatusOK, "\x00\xff{]"),
		providertest.Truncated:  respondWith(http.StatusOK, stopped[:len(stopped)-1]),
		providertest.NoState:    respondWith(http.StatusOK, strings.Replace(instanceResponse(name, ""), `"1"`, fmt.Sprintf(`"%d"`, i.ID), 1)),
		providertest.Busy: func(w http.ResponseWriter, _ *http.Request, c gceapi.Call) bool {
			if c.Name != "get" {
				return false
			}
			gceapi.WriteError(w, http.StatusServiceUnavailable, "backendError", "The service is currently unavailable.")
			return true
		},
	}[c])
	if c == providertest.Closed {
		s.Close()
	}
}

// lab is a mock API with the conformance suite's accounts. The suite's passwords are not valid key files, so lab
// embeds each password in a key file.
type lab struct {
	*gceapi.Server
	operator, reader, stranger gceapi.Account
	spec                       providertest.Spec
}

func (l *lab) credentials(c providers.Credentials) providers.Credentials {
	account := l.stranger
	switch c {
	case l.spec.Operator:
		account = l.operator
	case l.spec.Reader:
		account = l.reader
	}
	account.Email = c.Username
	return providers.Credentials{Username: c.Username, Password: account.KeyFile(l.Server, c.Password)}
}

// withKeyFiles wraps a driver, and converts the suite's passwords to key files.
type withKeyFiles struct {
	to providers.Driver
	l  *lab
}

func (k withKeyFiles) with(m providers.Machine) providers.Machine {
	m.Credentials = k.l.credentials(m.Credentials)
	return m
}

func (k withKeyFiles) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return k.to.Read(ctx, k.with(m))
}

func (k withKeyFiles) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	return k.to.(providers.Surveyor).Survey(ctx, k.with(m), powerOff)
}

func (k withKeyFiles) PowerOff(ctx context.Context, m providers.Machine) error {
	return k.to.PowerOff(ctx, k.with(m))
}

func (k withKeyFiles) PowerOn(ctx context.Context, m providers.Machine) error {
	return k.to.PowerOn(ctx, k.with(m))
}

// newAccount returns the account for an email address. It caches accounts, because generating a key is slow.
func newAccount(t testing.TB, email string, readOnly bool) gceapi.Account {
	t.Helper()
	a, made := known[email]
	if !made {
		var err error
		if a, err = gceapi.NewAccount(email, readOnly); err != nil {
			t.Fatal(err)
		}
		known[email] = a
	}
	return a
}

var known = map[string]gceapi.Account{}

func start(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	l := drivertest.Server(t, func() *lab {
		l := &lab{spec: spec, operator: newAccount(t, spec.Operator.Username, false), reader: newAccount(t, spec.Reader.Username, true), stranger: newAccount(t, "", true)}
		l.Server = gceapi.Start(l.operator, l.reader)
		return l
	})
	i := gceapi.Instance{Name: "node-" + spec.UUID[30:], ID: uint64(len(l.Calls())) + 1<<62, Status: "RUNNING", Started: time.Now().Add(-time.Hour)}
	l.Put(i)
	count := func(names ...string) (n int) {
		for _, c := range l.Calls() {
			if slices.Contains(names, c.Name) {
				n++
			}
		}
		return n
	}
	return &providertest.Endpoint{
		Driver:   withKeyFiles{newDriver(t, l.Server, ""), l},
		Machine:  providers.Machine{Address: address(i.Name)},
		Identity: identity(i),
		Set: func(p fencing.PowerState) {
			now := l.Get(i.Name)
			now.Status, now.Next = vendorStates[p], ""
			l.Put(now)
		},
		Get:  func() fencing.PowerState { return actualPower(l.Get(i.Name)) },
		Play: func(c providertest.Capability) { injectFault(l.Server, i.Name, c) },
		Delay: func(d time.Duration) {
			l.Intercept(drivertest.Delay(d, func(c gceapi.Call) bool { return c.Name == "get" }))
		},
		LogIns:   func() int { return count("token") },
		Commands: func() int { return count("stop", "start") },
	}
}

func address(name string) string { return "gce://" + gceapi.Project + "/" + gceapi.Zone + "/" + name }

func identity(i gceapi.Instance) fencing.Identity {
	return fencing.Identity{InstanceID: strings.TrimPrefix(address(i.Name), "gce://"), Serial: fmt.Sprint(i.ID)}
}

func TestConformance(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: start, Lacks: map[providertest.Capability]string{
		providertest.UUID:           "the API does not report the SMBIOS UUID of an instance",
		providertest.NoIdentity:     "the API identifies instances by name and ID, so a response without them is invalid",
		providertest.CountsSessions: "the API has no sessions",
	}})
}
