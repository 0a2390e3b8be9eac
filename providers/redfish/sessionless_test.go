package redfish_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// sessionlessBMC has a service root without sessions, and answers a login with the given status. It counts the requests that a BMC
// might take for failed logins.
type sessionlessBMC struct {
	loginStatus int
	failures    atomic.Int32
	off         atomic.Bool
}

func (b *sessionlessBMC) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const system, reset = "/redfish/v1/Systems/1", "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset"
	switch _, given, _ := r.BasicAuth(); {
	case strings.TrimSuffix(r.URL.Path, "/") == "/redfish/v1":
		fmt.Fprint(w, `{"@odata.type": "#ServiceRoot.v1_5_0.ServiceRoot", "Systems": {"@odata.id": "/redfish/v1/Systems"}}`)
	case strings.Contains(r.URL.Path, "/SessionService"):
		b.failures.Add(1)
		w.WriteHeader(b.loginStatus)
	case given != password:
		b.failures.Add(1)
		w.WriteHeader(http.StatusUnauthorized)
	case r.URL.Path == reset:
		b.off.Store(true)
		w.WriteHeader(http.StatusNoContent)
	case r.URL.Path == system:
		fmt.Fprintf(w, `{"@odata.type": "#ComputerSystem.v1_1_0.ComputerSystem", "@odata.id": %q, "SerialNumber": "CZ2D1507XK", "PowerState": %q,
			"Actions": {"#ComputerSystem.Reset": {"target": %q}}}`, system, map[bool]string{false: "On", true: "Off"}[b.off.Load()], reset)
	case r.URL.Path == "/redfish/v1/Systems":
		fmt.Fprintf(w, `{"Members@odata.count": 1, "Members": [{"@odata.id": %q}]}`, system)
	default:
		http.NotFound(w, r)
	}
}

func (b *sessionlessBMC) start(t *testing.T, options string) (providers.Driver, providers.Machine) {
	t.Helper()
	s := fasttls.NewServer(b)
	t.Cleanup(s.Close)
	m := providers.Machine{Node: "node-1", Address: s.URL, Credentials: providers.Credentials{Username: "fencer", Password: password}}
	m.Expected.Serial = "CZ2D1507XK"
	return newFrom(t, providers.Settings{Name: "x", TLS: providers.TLS{Insecure: true}, Options: []byte(options), Now: time.Now}), m
}

func TestBMCWithoutSessionsNeedsNoSetting(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusNotImplemented} {
		for _, options := range []string{`{}`, `{"keepSession": "0s"}`} {
			t.Run(fmt.Sprint(status, options), func(t *testing.T) {
				b := &sessionlessBMC{loginStatus: status}
				d, m := b.start(t, options)
				for range 3 {
					if r, a := providers.Survey(t.Context(), d, m, false); r.Power != fencing.On || a.OffWarning != "" {
						t.Fatalf("got %v, the failure %+v and the warning %q, want On", r.Power, r.Failure, a.OffWarning)
					}
				}
				if err := d.PowerOff(t.Context(), m); err != nil {
					t.Fatal(err)
				}
				if r := d.Read(t.Context(), m); r.Power != fencing.Off || b.failures.Load() != 1 {
					t.Errorf("got %v after %d failed logins, want Off after 1", r.Power, b.failures.Load())
				}
			})
		}
	}
}

func TestWrongPasswordWithoutSessionsLocksNoAccount(t *testing.T) {
	b := &sessionlessBMC{loginStatus: http.StatusUnauthorized}
	d, m := b.start(t, `{}`)
	wrong := m
	wrong.Credentials.Password = "another-secret"
	for range 5 {
		if r := d.Read(t.Context(), wrong); r.Failure.Kind != fencing.Unauthorized {
			t.Errorf("got %+v, want Unauthorized", r.Failure)
		}
	}
	if got := b.failures.Load(); got != 2 {
		t.Errorf("got %d failed logins, want 2", got)
	}
	if r := d.Read(t.Context(), m); r.Power != fencing.On {
		t.Errorf("with the corrected password: got %+v, want On", r.Failure)
	}
}
