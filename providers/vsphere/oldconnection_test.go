package vsphere_test

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/vsphere"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/memnet"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

const invalidLoginFault = `<Envelope xmlns="http://schemas.xmlsoap.org/soap/envelope/" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"><Body><Fault>` +
	`<faultcode>ServerFaultCode</faultcode><detail><InvalidLoginFault xmlns="urn:vim25" xsi:type="InvalidLogin"/></detail></Fault></Body></Envelope>`

// inVirtualTime runs a test with a vCenter that has one running machine, and a driver that keeps its sessions.
func inVirtualTime(t *testing.T, test func(*testing.T, *vcenter.Server, providers.Driver)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		defer network.Close()
		vm := lab.New(lab.Config{Name: "node-1", UUID: lab.MustUUID(uuid), Running: true})
		defer vm.Close()
		s, err := vcenter.Start(vcenter.Config{Machines: []*lab.Machine{vm}, Accounts: []vcenter.Account{account}, Listener: network.Listen("127.0.0.1:443")})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		d, err := vsphere.New(providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Now: time.Now, Dial: network.Dial, Options: []byte(`{"keepSession": "10m"}`)})
		if err != nil {
			t.Fatal(err)
		}
		defer d.(io.Closer).Close()
		test(t, s, d)
	})
}

// If every login outlasts a reading, only the session of an earlier reading can succeed.
func TestLateLoginServesTheNextReading(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *vcenter.Server, d providers.Driver) {
		timeout := fencing.DefaultPolicy().ReadTimeout
		read := func() fencing.Reading {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			return d.Read(ctx, node(s, uuid))
		}
		s.Intercept(onMethod("Login", drivertest.Delay[vcenter.Call](timeout+time.Second, nil)))
		want(t, "during the login", read(), fencing.Unknown, fencing.TimedOut, "")
		time.Sleep(5 * time.Second)
		want(t, "after the login", read(), fencing.On, fencing.NoFailure, "")
	})
}

func TestConformanceOfOldSessions(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *vcenter.Server, d providers.Driver) {
		check := func(when string, power fencing.PowerState, failure fencing.FailureKind, logins int) fencing.Access {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), fencing.DefaultPolicy().ReadTimeout)
			defer cancel()
			r, a := providers.Survey(ctx, d, node(s, uuid), false)
			want(t, when, r, power, failure, "")
			if s.Count("Login") != logins || s.Sessions() > 1 {
				t.Errorf("%s: got %d logins and %d sessions, want %d and at most 1", when, s.Count("Login"), s.Sessions(), logins)
			}
			return a
		}

		s.Intercept(onMethod("Login", drivertest.Delay[vcenter.Call](10*time.Second, nil)))
		check("during a slow login", fencing.Unknown, fencing.TimedOut, 1)
		check("after a slow login", fencing.On, fencing.NoFailure, 1)
		s.Intercept(nil)
		time.Sleep(6 * time.Minute)
		check("with an old session", fencing.On, fencing.NoFailure, 2)

		s.OccupySessions(vcenter.MaxSessions)
		time.Sleep(6 * time.Minute)
		if a := check("without a free session", fencing.On, fencing.NoFailure, 3); a.OffWarning == "" {
			t.Error("got no warning about the session limit")
		}

		s.Intercept(onMethod("Login", respondWith(http.StatusInternalServerError, invalidLoginFault)))
		time.Sleep(6 * time.Minute)
		for range 3 {
			check("with a changed password", fencing.Unknown, fencing.Unauthorized, 4)
			want(t, "in the old session", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
		}
	})
}

// vCenter can report an expired password with the same fault as a wrong one.
func TestRejectedLoginNamesPasswordExpiry(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *vcenter.Server, d providers.Driver) {
		s.Intercept(onMethod("Login", respondWith(http.StatusInternalServerError, invalidLoginFault)))
		r, _ := providers.Survey(t.Context(), d, node(s, uuid), false)
		want(t, "after the expiry", r, fencing.Unknown, fencing.Unauthorized, "expired password")
	})
}
