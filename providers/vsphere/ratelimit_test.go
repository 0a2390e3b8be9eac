package vsphere_test

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/vsphere"
	"github.com/nodefence/nodefence/test/lab/memnet"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

// failedMachines starts a vCenter with 50 machines that are off.
func failedMachines(t *testing.T) (s *vcenter.Server, failed []providers.Machine) {
	t.Helper()
	var others []string
	for i := range 49 {
		others = append(others, fmt.Sprintf("%s%02d", another[:34], i))
	}
	s, machines := startVCenter(t, others...)
	for _, m := range machines {
		if err := m.ForceOff("test"); err != nil {
			t.Fatal(err)
		}
		failed = append(failed, node(s, m.UUID().String()))
	}
	return s, failed
}

// TestOutage fails 50 machines behind a rate limit, while vCenter has room for only one more session and one more request.
func TestOutage(t *testing.T) {
	s, failed := failedMachines(t)
	s.OccupySessions(vcenter.MaxSessions - 1)
	s.Requests.OccupyAllBut(1)
	s.Intercept(drivertest.CloseConnections)
	drivertest.Outage{API: s, New: vsphere.New, Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}}, Machines: failed, Window: time.Second}.Run(t)
	if n := s.Count("Login"); n != 1 {
		t.Errorf("got %d logins, want 1", n)
	}
}

// TestBacklog fills vCenter's request queue. The readings that give up must not cost the session, because vCenter has
// no room for another.
func TestBacklog(t *testing.T) {
	s, failed := failedMachines(t)
	s.OccupySessions(vcenter.MaxSessions - 1)
	drivertest.Backlog{Queue: s.Requests, Driver: driverFor(t, s, "1m"), Machines: failed}.Run(t)
	if n := s.Count("Login", "Logout"); n != 1 {
		t.Errorf("got %d logins and logouts, want only one login", n)
	}
}

func TestLockout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		defer network.Close()
		s, _ := startVCenterOn(t, network.Listen("127.0.0.1:443"))
		drivertest.Lockout{API: s, New: vsphere.New, Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Dial: network.Dial}, Machine: node(s, uuid)}.Run(t)
	})
}

// TestOverloadKeepsTheSession checks that the driver does not give up a session that it could not replace.
func TestOverloadKeepsTheSession(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout} {
		s, _ := startVCenter(t)
		d := driverFor(t, s, "1m")
		want(t, "before", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
		s.OccupySessions(vcenter.MaxSessions)
		s.Intercept(func(w http.ResponseWriter, r *http.Request, c vcenter.Call) bool {
			w.Header().Set("Retry-After", "60")
			return respondWith(status, "")(w, r, c)
		})
		r := d.Read(t.Context(), node(s, uuid))
		want(t, fmt.Sprint(status), r, fencing.Unknown, fencing.Busy, "")
		if r.Failure.Throttled != (status == http.StatusTooManyRequests) {
			t.Errorf("HTTP %d: got %+v, want Throttled only for 429", status, r.Failure)
		}
		s.Intercept(nil)
		want(t, fmt.Sprint("after ", status), d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
		want(t, "a new session", driverFor(t, s, "1m").Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Busy, "session limit")
	}
}

func TestCommandRetry(t *testing.T) {
	drivertest.CommandRetry[vcenter.Call]{
		Start: func(t *testing.T, intercept handler) (providers.Driver, providers.Machine) {
			s, _ := startVCenter(t)
			s.Intercept(intercept)
			return driverFor(t, s, "1m"), node(s, uuid)
		},
		IsCommand: func(c vcenter.Call) bool { return c.Method == "PowerOffVM_Task" },
		Throttle:  func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) },
		Fail: func(w http.ResponseWriter, status int) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, `<Envelope xmlns="http://schemas.xmlsoap.org/soap/envelope/" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"><Body><Fault>`+
				`<faultcode>ServerFaultCode</faultcode><detail><HostCommunicationFault xmlns="urn:vim25" xsi:type="HostCommunication"/></detail></Fault></Body></Envelope>`)
		},
	}.Run(t)
}
