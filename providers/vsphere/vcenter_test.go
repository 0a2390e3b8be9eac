package vsphere_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/vsphere"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

const (
	uuid    = "420e3f74-ea84-f9a2-7736-6106bb5dbf6b"
	swapped = "743F0E42-84EA-A2F9-7736-6106BB5DBF6B" // as the guest of newer virtual hardware sees it
	another = "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6"
)

var account = vcenter.Account{Name: "nodefence@vsphere.local", Password: "example-secret"}

// startVCenter starts a simulated vCenter with a running machine for uuid, and one for each of uuids.
func startVCenter(t *testing.T, uuids ...string) (*vcenter.Server, []*lab.Machine) {
	t.Helper()
	return startVCenterOn(t, nil, uuids...)
}

func startVCenterOn(t *testing.T, l net.Listener, uuids ...string) (*vcenter.Server, []*lab.Machine) {
	t.Helper()
	var machines []*lab.Machine
	for i, id := range append([]string{uuid}, uuids...) {
		m := lab.New(lab.Config{Name: fmt.Sprintf("node-%d", i+1), UUID: lab.MustUUID(id), Running: true})
		t.Cleanup(m.Close)
		machines = append(machines, m)
	}
	s, err := vcenter.Start(vcenter.Config{Machines: machines, Accounts: []vcenter.Account{account}, Listener: l})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s, machines
}

// node returns the machine of a Node whose spec.providerID names a virtual machine.
func node(s *vcenter.Server, id string) providers.Machine {
	return providers.Machine{
		Node: "node-1", Address: s.Addr(), Expected: fencing.Expectation{Identity: fencing.Identity{UUID: id, InstanceID: id}},
		Credentials: providers.Credentials{Username: account.Name, Password: account.Password},
	}
}

func driverFor(t *testing.T, s *vcenter.Server, keep string) providers.Driver {
	t.Helper()
	return newDriver(t, keep, providers.TLS{CA: s.CAPEM()})
}

func want(t *testing.T, what string, r fencing.Reading, power fencing.PowerState, kind fencing.FailureKind, wantText string) {
	t.Helper()
	if r.Power != power || r.Failure.Kind != kind || !strings.Contains(r.Failure.Message+r.Raw, wantText) {
		t.Errorf("%s: got %s, failure %q: %s (raw %s); want %s, %q with %q", what, r.Power, r.Failure.Kind, r.Failure.Message, r.Raw, power, kind, wantText)
	}
}

// TestLostHost checks that the driver does not trust the last known state, which vCenter keeps reporting for an
// unreachable host.
func TestLostHost(t *testing.T) {
	s, machines := startVCenter(t)
	d := driverFor(t, s, "1m")
	_ = machines[0].ForceOff("test")
	want(t, "while the host is connected", d.Read(t.Context(), node(s, uuid)), fencing.Off, fencing.NoFailure, "")
	s.Lose(machines[0], true)
	_ = machines[0].PowerOn("test")
	for _, state := range []types.HostSystemConnectionState{"notResponding", "disconnected", "tomorrow"} {
		s.ChangeHost(func(h *mo.HostSystem) { h.Runtime.ConnectionState = state })
		want(t, "host "+string(state), d.Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Unreachable, string(state))
		if err := d.PowerOff(t.Context(), node(s, uuid)); providertest.KindOf(err) != fencing.Unreachable {
			t.Errorf("host %s: PowerOff() = %v, want Unreachable", state, err)
		}
	}
	s.ChangeHost(func(h *mo.HostSystem) { h.Runtime.ConnectionState = types.HostSystemConnectionStateConnected })
	for state, kind := range map[types.VirtualMachineConnectionState]fencing.FailureKind{
		"disconnected": fencing.Unreachable, "orphaned": fencing.Failed, "inaccessible": fencing.Failed, "invalid": fencing.Failed,
	} {
		s.Change(machines[0], func(vm *mo.VirtualMachine) { vm.Runtime.ConnectionState = state })
		want(t, "machine "+string(state), d.Read(t.Context(), node(s, uuid)), fencing.Unknown, kind, "only the last known power state")
	}
	if n := s.Count("PowerOffVM_Task"); n != 0 {
		t.Errorf("got %d commands for an unreachable host, want 0", n)
	}
	s.Change(machines[0], func(vm *mo.VirtualMachine) { vm.Runtime.ConnectionState = "connected" })
	s.Lose(machines[0], false)
	want(t, "when it is back", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
}

// TestTasksInProgress checks that the driver considers running tasks, because vCenter changes the power state only
// when a task completes.
func TestTasksInProgress(t *testing.T) {
	s, machines := startVCenter(t)
	d := driverFor(t, s, "1m")
	s.Task(machines[0], "VirtualMachine.powerOff")
	want(t, "powered off", d.Read(t.Context(), node(s, uuid)), fencing.PoweringOff, fencing.NoFailure, "VirtualMachine.powerOff")
	_ = machines[0].ForceOff("test")
	s.Task(machines[0], "VirtualMachine.clone")
	want(t, "cloned", d.Read(t.Context(), node(s, uuid)), fencing.Off, fencing.NoFailure, "VirtualMachine.clone")
	s.Task(machines[0], "Drm.ExecuteVmPowerOnLRO")
	want(t, "powered on", d.Read(t.Context(), node(s, uuid)), fencing.PoweringOn, fencing.NoFailure, "Drm.ExecuteVmPowerOnLRO")
}

func TestMachineSelection(t *testing.T) {
	s, machines := startVCenter(t, another)
	_ = machines[1].ForceOff("test")
	d := driverFor(t, s, "1m")
	for name, x := range map[string]struct {
		change func(*providers.Machine)
		power  fencing.PowerState
	}{
		"by the providerID":            {func(*providers.Machine) {}, fencing.On},
		"by the system UUID":           {func(m *providers.Machine) { m.Expected.InstanceID = "" }, fencing.On},
		"by the swapped system UUID":   {func(m *providers.Machine) { m.Expected.InstanceID, m.Expected.UUID = "", swapped }, fencing.On},
		"by the system":                {func(m *providers.Machine) { m.System = another }, fencing.Off},
		"by the system's providerID":   {func(m *providers.Machine) { m.System = "vsphere://" + another }, fencing.Off},
		"the providerID, not the UUID": {func(m *providers.Machine) { m.Expected.InstanceID = another }, fencing.Off},
	} {
		m := node(s, uuid)
		x.change(&m)
		r := d.Read(t.Context(), m)
		want(t, name, r, x.power, fencing.NoFailure, "")
		match, why := m.Expected.Match(r.Identity)
		if proved := x.power == fencing.On; proved != (match == fencing.IdentityProved) {
			t.Errorf("%s: got %s (%s), want proved: %t", name, match, why, proved)
		}
	}
	namer := d.(providers.Namer)
	for providerID, id := range map[string]string{
		"vsphere://" + strings.ToUpper(uuid): uuid, "vsphere://node-1": "", "aws:///eu-west-1a/i-1": "", uuid: "", "": "",
	} {
		if got := namer.InstanceID(providerID); got != id {
			t.Errorf("InstanceID(%q) = %q, want %q", providerID, got, id)
		}
	}
}

func TestReadFailures(t *testing.T) {
	const twin, swappedTwin = "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b8", "047e9b2c-3d1c-5b4a-8e6f-70819243a5b7"
	for name, x := range map[string]struct {
		change   func(*vcenter.Server, *providers.Machine)
		kind     fencing.FailureKind
		wantText string
	}{
		"an unknown machine":             {func(_ *vcenter.Server, m *providers.Machine) { m.System = another }, fencing.NotFound, "right vCenter"},
		"two with one UUID":              {func(_ *vcenter.Server, m *providers.Machine) { m.System = twin }, fencing.Ambiguous, "2 virtual machines"},
		"a twin in the other byte order": {func(_ *vcenter.Server, m *providers.Machine) { m.System = swappedTwin }, fencing.Ambiguous, "2 virtual machines"},
		"hosts not readable": {func(s *vcenter.Server, _ *providers.Machine) {
			s.ChangeHost(func(h *mo.HostSystem) { h.Runtime.ConnectionState = "" })
		}, fencing.Forbidden, "Read-only role on the hosts"},
		"a redirect": {func(s *vcenter.Server, _ *providers.Machine) {
			s.Intercept(func(w http.ResponseWriter, r *http.Request, _ vcenter.Call) bool {
				http.Redirect(w, r, "https://vcenter-2.example.com/sdk", http.StatusPermanentRedirect)
				return true
			})
		}, fencing.Failed, "vcenter-2.example.com"},
		"a login page": {func(s *vcenter.Server, _ *providers.Machine) {
			s.Intercept(respondWith(http.StatusOK, "<html><body>Log in</body></html>"))
		}, fencing.Malformed, "proxy"},
		"another web server": {func(s *vcenter.Server, _ *providers.Machine) { s.Intercept(respondWith(http.StatusNotFound, "")) }, fencing.Malformed, "no vSphere API"},
		"an empty response": {func(s *vcenter.Server, _ *providers.Machine) {
			s.Intercept(onMethod("RetrievePropertiesEx", respondWith(http.StatusOK, `<Envelope xmlns="http://schemas.xmlsoap.org/soap/envelope/"><Body/></Envelope>`)))
		}, fencing.Malformed, "RetrievePropertiesEx"},
		"a wrong fingerprint":      {func(_ *vcenter.Server, m *providers.Machine) { m.Fingerprint = strings.Repeat("00", 32) }, fencing.Untrusted, "pin"},
		"no UUID":                  {func(_ *vcenter.Server, m *providers.Machine) { m.Expected = fencing.Expectation{} }, fencing.Misconfigured, "spec.providerID"},
		"a bad system":             {func(_ *vcenter.Server, m *providers.Machine) { m.System = "node-1" }, fencing.Misconfigured, "UUID"},
		"an empty password":        {func(_ *vcenter.Server, m *providers.Machine) { m.Credentials.Password = "" }, fencing.Misconfigured, "Secret"},
		"a provider ID as address": {func(_ *vcenter.Server, m *providers.Machine) { m.Address = "vsphere://" + uuid }, fencing.Misconfigured, "instead of vCenter"},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := startVCenter(t, twin, twin, swappedTwin, "2c9b7e04-1c3d-4a5b-8e6f-70819243a5b7")
			m := node(s, uuid)
			x.change(s, &m)
			want(t, "reading", driverFor(t, s, "1m").Read(t.Context(), m), fencing.Unknown, x.kind, x.wantText)
		})
	}
}

// TestConcurrentReadsAreBatched checks that concurrent readings share a call, and that a machine that is deleted
// during the call does not fail the others.
func TestConcurrentReadsAreBatched(t *testing.T) {
	var ids []string
	for n := range 20 {
		ids = append(ids, fmt.Sprintf("420e3f74-ea84-f9a2-7736-6106bb5d00%02d", n))
	}
	s, machines := startVCenter(t, ids...)
	d := driverFor(t, s, "1m")
	vsphere.GatherLong(d)
	s.Intercept(func(_ http.ResponseWriter, _ *http.Request, c vcenter.Call) bool {
		if c.Method == "RetrievePropertiesEx" {
			s.Delete(machines[0])
		}
		return false
	})
	var wg sync.WaitGroup
	for _, id := range append([]string{uuid}, ids...) {
		wg.Go(func() {
			power, kind := fencing.On, fencing.NoFailure
			if id == uuid {
				power, kind = fencing.Unknown, fencing.NotFound
			}
			r := d.Read(t.Context(), node(s, id))
			want(t, id, r, power, kind, "")
			if id != uuid && r.Identity.UUID != id {
				t.Errorf("%s has the reading of %s", id, r.Identity.UUID)
			}
		})
	}
	wg.Wait()
	if calls, logins := s.Count("RetrievePropertiesEx"), s.Count("Login"); calls > 2 || logins != 1 {
		t.Errorf("got %d calls and %d logins for 21 concurrent readings, want at most 2 calls and exactly 1 login", calls, logins)
	}
}

// TestCancelledRead checks that cancellation ends a reading that has no deadline.
func TestCancelledRead(t *testing.T) {
	s, _ := startVCenter(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.Intercept(func(w http.ResponseWriter, r *http.Request, c vcenter.Call) bool {
		cancel()
		return hang(w, r, c)
	})
	want(t, "cancelled", driverFor(t, s, "1m").Read(ctx, node(s, uuid)), fencing.Unknown, fencing.TimedOut, "")
}

// TestPinsAreSHA256 checks that the driver rejects the SHA-1 thumbprints of older tools, which can be forged.
func TestPinsAreSHA256(t *testing.T) {
	s, _ := startVCenter(t)
	d, m := newDriver(t, "1m", providers.TLS{}), node(s, uuid)
	want(t, "without a trusted CA", d.Read(t.Context(), m), fencing.Unknown, fencing.Untrusted, "")
	m.Fingerprint = s.Fingerprint()
	want(t, "pinned", d.Read(t.Context(), m), fencing.On, fencing.NoFailure, "")
	m.Fingerprint = strings.Repeat("ab:", 19) + "ab"
	want(t, "SHA-1", d.Read(t.Context(), m), fencing.Unknown, fencing.Misconfigured, "SHA-256")
	if end, err := d.(providers.TLSDriver).TLSEndpoint("https://" + s.Addr() + "/sdk"); err != nil || end != s.Addr() {
		t.Errorf("TLSEndpoint() = %q, %v; want %q", end, err, s.Addr())
	}
	if w, err := newDriver(t, "1m", providers.TLS{Insecure: true}).(providers.Auditor).Audit(t.Context(), node(s, uuid)); err != nil || len(w) != 1 {
		t.Errorf("Audit() = %v, %v; want one weakness for an unverified vCenter", w, err)
	}
}
