package openstack_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/openstack"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/openstackapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newDriver returns a driver for c. It appends more to the JSON options.
func newDriver(t testing.TB, c *openstackapi.Cloud, more string) providers.Driver {
	t.Helper()
	d, err := openstack.New(providers.Settings{
		Name: "cloud", TLS: providers.TLS{CA: c.CAPEM()}, Now: time.Now,
		Options: fmt.Appendf(nil, `{"authURL": %q%s}`, c.AuthURL(), more),
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// states maps each power state to Nova's representation of it.
var states = map[fencing.PowerState]openstackapi.Server{
	fencing.On:          {VM: "active", Power: 1},
	fencing.Off:         {VM: "stopped", Power: 4},
	fencing.PoweringOff: {VM: "active", Power: 1, Task: "powering-off"},
	fencing.Suspended:   {VM: "suspended", Power: 4},
}

func actualPower(s openstackapi.Server) fencing.PowerState {
	for p, as := range states {
		if s.VM == as.VM && s.Power == as.Power && s.Task == as.Task {
			return p
		}
	}
	return fencing.Unknown
}

type interceptor = func(http.ResponseWriter, *http.Request, openstackapi.Call) bool

var hang = drivertest.Hang[openstackapi.Call]

// respondWith returns an interceptor that sends the same response to every request.
func respondWith(status int, body string) interceptor {
	respond := drivertest.Respond[openstackapi.Call](status, body)
	if status == http.StatusTooManyRequests {
		return drivertest.WithHeader("Retry-After", "60", respond) // longer than a reading can wait
	}
	return respond
}

// exceptLogin applies an interceptor to every request except logins.
func exceptLogin(then interceptor) interceptor {
	return func(w http.ResponseWriter, r *http.Request, c openstackapi.Call) bool {
		return c.Name != "log in" && then(w, r, c)
	}
}

var hangMidResponse = drivertest.HangMidResponse[openstackapi.Call](`{"server": {"id": "`)

func injectFault(c *openstackapi.Cloud, id string, what providertest.Capability) {
	stopped := `{"server": {"id": "` + id + `", "OS-EXT-STS:vm_state": "stopped", "OS-EXT-STS:task_state": null, "OS-EXT-STS:power_state": 4`
	c.Intercept(map[providertest.Capability]interceptor{
		providertest.Hangs:      hang,
		providertest.HangsLater: exceptLogin(hangMidResponse),
		providertest.Garbage:    respondWith(http.StatusOK, "\x00\xff{]"),
		providertest.Truncated:  exceptLogin(respondWith(http.StatusOK, stopped)),
		providertest.NoState:    exceptLogin(respondWith(http.StatusOK, `{"server": {"id": "`+id+`", "status": "UNKNOWN"}}`)),
		providertest.Busy:       respondWith(http.StatusServiceUnavailable, `{"message": "Over limit"}`),
	}[what])
	if what == providertest.Closed {
		c.Close()
	}
}

func start(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	c := drivertest.Server(t, func() *openstackapi.Cloud {
		return openstackapi.Start(
			openstackapi.Credential{ID: spec.Operator.Username, Secret: spec.Operator.Password},
			openstackapi.Credential{ID: spec.Reader.Username, Secret: spec.Reader.Password, ReadOnly: true},
		)
	})
	id := spec.UUID
	set := func(p fencing.PowerState) {
		s := states[p]
		s.ID = id
		c.Put(s)
	}
	set(fencing.On)
	count := func(names ...string) (n int) {
		for _, call := range c.Calls() {
			for _, name := range names {
				if call.Name == name {
					n++
				}
			}
		}
		return n
	}
	return &providertest.Endpoint{
		Driver:   newDriver(t, c, ""),
		Machine:  providers.Machine{Address: "openstack:///" + id},
		Identity: fencing.Identity{InstanceID: id},
		Set:      set,
		Get:      func() fencing.PowerState { return actualPower(c.Get(id)) },
		Play:     func(what providertest.Capability) { injectFault(c, id, what) },
		Delay:    func(d time.Duration) { c.Intercept(drivertest.Delay[openstackapi.Call](d, nil)) },
		LogIns:   func() int { return count("log in") },
		Commands: func() int { return count("os-stop", "os-start") },
	}
}

// TestConformance needs no fault for RefusesWhenOff, because Nova always refuses to stop a stopped server or start a
// running one.
func TestConformance(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: start, Lacks: map[providertest.Capability]string{
		providertest.UUID:            "Nova does not report the SMBIOS UUID, which equals the server's ID only on some hypervisors",
		providertest.NoIdentity:      "Nova identifies servers by ID, so a response without an ID is invalid",
		providertest.CountsSessions:  "Keystone tokens expire automatically",
		providertest.TellsPermission: "Nova reveals a role's permissions only when an action is attempted",
	}})
}
