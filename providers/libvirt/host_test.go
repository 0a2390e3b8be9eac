//go:build integration

package libvirt_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/libvirt"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
	"github.com/nodefence/nodefence/test/peers"
)

// host starts a daemon with one running domain, and an SSH server.
func host(t *testing.T) (*libvirthost.Daemon, *libvirthost.SSH) {
	t.Helper()
	d := daemon(t)
	check(t, d.Define("node-1", nodeUUID))
	s, err := d.ServeSSH(account)
	check(t, err)
	t.Cleanup(s.Close)
	return d, s
}

// TestSocket reads from a local daemon through its read-write and read-only sockets.
func TestSocket(t *testing.T) {
	d, _ := host(t)
	m := machine(nil)
	m.Address, m.Credentials = "test:///default", providers.Credentials{}
	for socket, permission := range map[string]fencing.Permission{d.Socket(): fencing.Permitted, d.ReadOnlySocket(): fencing.Denied} {
		driver := newDriver(t, fmt.Sprintf(`{"socket": %q}`, socket), providers.TLS{})
		r, a := driver.(providers.Surveyor).Survey(t.Context(), m, true)
		want(t, socket, r, fencing.On, 0, "running")
		if a.PowerOff != permission {
			t.Errorf("%s: got %+v, want power-off permission %v", socket, a, permission)
		}
	}
	gone := newDriver(t, `{"socket": "/nonexistent/libvirt-sock"}`, providers.TLS{})
	want(t, "no daemon", gone.Read(t.Context(), m), fencing.Unknown, fencing.Unreachable, "/nonexistent")
}

// TestTLS connects to libvirtd's own TLS listener.
func TestTLS(t *testing.T) {
	d, s := host(t)
	ca, err := os.ReadFile(d.File("ca.pem"))
	check(t, err)
	certificate := fmt.Sprintf(`{"certificateFile": %q, "keyFile": %q}`, d.File("client.pem"), d.File("client.key"))
	m := machine(nil)
	m.Address, m.Credentials = "test+tls://"+d.TLSAddr+"/default", providers.Credentials{}
	// Get the fingerprint as `nodefence pin` does.
	endpoint, err := newDriver(t, "{}", providers.TLS{}).(providers.TLSDriver).TLSEndpoint(m.Address)
	check(t, err)
	shown, err := providers.ShownCertificates(t.Context(), endpoint)
	check(t, err)
	pin := providers.FingerprintOf(shown[0])
	for name, c := range map[string]struct {
		options  string
		tls      providers.TLS
		change   func(*providers.Machine)
		kind     fencing.FailureKind
		wantText string
	}{
		"good":                  {certificate, providers.TLS{CA: ca}, nil, 0, "running"},
		"pinned":                {certificate, providers.TLS{}, func(m *providers.Machine) { m.Fingerprint = pin }, 0, "running"},
		"another pin":           {certificate, providers.TLS{Fingerprint: strings.Repeat("00", 32)}, nil, fencing.Untrusted, "pinned"},
		"unknown CA":            {certificate, providers.TLS{}, nil, fencing.Untrusted, "unknown authority"},
		"no client certificate": {`{}`, providers.TLS{CA: ca}, nil, fencing.Unauthorized, "options.certificateFile"},
		"no such file":          {`{"certificateFile": "/nonexistent", "keyFile": "/nonexistent"}`, providers.TLS{CA: ca}, nil, fencing.Misconfigured, "/nonexistent"},
		"SSH at the port": {certificate, providers.TLS{CA: ca}, func(m *providers.Machine) { m.Address = "test+tls://" + s.Addr() + "/default" },
			fencing.Malformed, "does not use TLS"},
	} {
		t.Run(name, func(t *testing.T) {
			m := m
			if c.change != nil {
				c.change(&m)
			}
			power := fencing.Unknown
			if c.kind == 0 {
				power = fencing.On
			}
			r, a := newDriver(t, c.options, c.tls).(providers.Surveyor).Survey(t.Context(), m, false)
			want(t, name, r, power, c.kind, c.wantText)
			if name == "good" == a.TrustedUntil.IsZero() {
				t.Errorf("got TrustedUntil %s, want a time only for a certificate verified by a CA", a.TrustedUntil)
			}
		})
	}
}

// TestSSH covers the SSH authentication methods and host key verification.
func TestSSH(t *testing.T) {
	d, s := host(t)
	_, private, err := ed25519.GenerateKey(rand.Reader)
	check(t, err)
	signer, err := ssh.NewSignerFromKey(private)
	check(t, err)
	keyed, err := d.ServeSSH(libvirthost.Account{Name: "fence", Password: "other", Key: signer.PublicKey()})
	check(t, err)
	t.Cleanup(keyed.Close)
	file := func(name string, block *pem.Block, err error) string {
		check(t, err)
		path := filepath.Join(t.TempDir(), name)
		check(t, os.WriteFile(path, pem.EncodeToMemory(block), 0o600))
		return path
	}
	block, err := ssh.MarshalPrivateKey(private, "")
	plain := file("plain", block, err)
	block, err = ssh.MarshalPrivateKeyWithPassphrase(private, "", []byte(account.Password))
	locked := file("locked", block, err)
	wrong := filepath.Join(t.TempDir(), "known_hosts")
	known, err := os.ReadFile(d.KnownHosts())
	check(t, err)
	first, _, _ := strings.Cut(string(known), "\n") // the key of s
	check(t, os.WriteFile(wrong, []byte(strings.ReplaceAll(first, portOf(s), portOf(keyed))+"\n"), 0o600))

	noCredentials := func(m *providers.Machine) { m.Credentials = providers.Credentials{} }
	for name, c := range map[string]struct {
		server   *libvirthost.SSH
		options  string
		change   func(*providers.Machine)
		kind     fencing.FailureKind
		wantText string
	}{
		"password":                           {s, knownHostsOption(d), nil, 0, "running"},
		"key":                                {keyed, knownHostsOption(d) + fmt.Sprintf(`, "user": "fence", "keyFile": %q`, plain), noCredentials, 0, "running"},
		"encrypted key":                      {keyed, knownHostsOption(d) + fmt.Sprintf(`, "keyFile": %q`, locked), nil, 0, "running"},
		"encrypted key without a passphrase": {keyed, knownHostsOption(d) + fmt.Sprintf(`, "user": "fence", "keyFile": %q`, locked), noCredentials, fencing.Misconfigured, "encrypted"},
		"without a user":                     {keyed, knownHostsOption(d) + fmt.Sprintf(`, "keyFile": %q`, plain), noCredentials, fencing.Misconfigured, "options.user"},
		"unauthorized key": {s, knownHostsOption(d) + fmt.Sprintf(`, "user": "fence", "keyFile": %q`, plain), noCredentials,
			fencing.Unauthorized, "rejected the SSH login"},
		"no credentials":     {s, knownHostsOption(d), noCredentials, fencing.Misconfigured, "credentials"},
		"no known hosts":     {s, `"socket": "/x"`, nil, fencing.Misconfigured, "knownHostsFile"},
		"an unknown host":    {s, `"knownHostsFile": "/dev/null"`, nil, fencing.Untrusted, "ssh-keyscan"},
		"another host's key": {keyed, fmt.Sprintf(`"knownHostsFile": %q`, wrong), nil, fencing.Untrusted, "may be intercepted"},
		"no daemon":          {s, knownHostsOption(d) + `, "socket": "/run/libvirt/other-sock"`, nil, fencing.Unreachable, "check that libvirtd is running"},
		"a pinned machine":   {s, knownHostsOption(d), func(m *providers.Machine) { m.Fingerprint = "00" }, fencing.Misconfigured, "fingerprint"},
	} {
		t.Run(name, func(t *testing.T) {
			m := machine(c.server)
			if c.change != nil {
				c.change(&m)
			}
			power := fencing.Unknown
			if c.kind == 0 {
				power = fencing.On
			}
			want(t, name, newDriver(t, "{"+c.options+"}", providers.TLS{}).Read(t.Context(), m), power, c.kind, c.wantText)
		})
	}
}

func portOf(s *libvirthost.SSH) string { return s.Addr()[strings.LastIndex(s.Addr(), ":")+1:] }

// TestShutOffIsNotAlwaysOff checks that a domain that is shut off does not read Off if it may have been saved or
// migrated.
func TestShutOffIsNotAlwaysOff(t *testing.T) {
	d, s := host(t)
	driver := newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{})
	fixed := newDriver(t, "{"+knownHostsOption(d)+`, "fixedHost": true}`, providers.TLS{})
	m := machine(s)

	check(t, d.Do("node-1", libvirthost.ManagedSave))
	want(t, "saved", driver.Read(t.Context(), m), fencing.Suspended, 0, "saved")
	for name, do := range map[string]func() error{
		"power off": func() error { return driver.PowerOff(t.Context(), m) },
		"power on":  func() error { return driver.PowerOn(t.Context(), m) },
	} {
		if err := do(); providertest.KindOf(err) != fencing.Failed || !strings.Contains(err.Error(), "nothing was sent") {
			t.Errorf("%s of a saved domain: got %v, want Failed with nothing sent", name, err)
		}
	}
	check(t, d.Do("node-1", libvirthost.Create))
	check(t, d.Do("node-1", libvirthost.Shutdown))
	want(t, "shut down", driver.Read(t.Context(), m), fencing.Off, 0, "shut off (shutdown)")

	s.Change(state(5, 4))
	want(t, "migrated", driver.Read(t.Context(), m), fencing.Unknown, fencing.NotFound, "options.hosts")
	want(t, "migrated from a fixed host", fixed.Read(t.Context(), m), fencing.Unknown, fencing.NotFound, "options.fixedHost")
	s.Change(state(5, 0))
	want(t, "a remembered migration", driver.Read(t.Context(), m), fencing.Unknown, fencing.NotFound, "options.hosts")
	want(t, "a remembered migration from a fixed host", fixed.Read(t.Context(), m), fencing.Unknown, fencing.NotFound, "was migrated")
	// A new leader has not seen the migration.
	driver = newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{})
	fixed = newDriver(t, "{"+knownHostsOption(d)+`, "fixedHost": true}`, providers.TLS{})
	want(t, "after a restart of the daemon", driver.Read(t.Context(), m), fencing.Unknown, fencing.Misconfigured, "options.fixedHost")
	want(t, "after a restart of the daemon on a fixed host", fixed.Read(t.Context(), m), fencing.Off, 0, "shut off (unknown)")
}

// TestSeveralHosts checks that a domain that can migrate is Off only if every host reports it as off or absent.
func TestSeveralHosts(t *testing.T) {
	a, front := host(t)
	b := daemon(t)
	check(t, b.Define("node-1", nodeUUID))
	back, err := b.ServeSSH(account)
	check(t, err)
	t.Cleanup(back.Close)
	known, err := os.ReadFile(b.KnownHosts())
	check(t, err)
	more, err := os.ReadFile(a.KnownHosts())
	check(t, err)
	file := filepath.Join(t.TempDir(), "known_hosts")
	check(t, os.WriteFile(file, append(known, more...), 0o600))
	driver := newDriver(t, fmt.Sprintf(`{"knownHostsFile": %q, "hosts": [%q, %q]}`, file, machine(front).Address, machine(back).Address), providers.TLS{})
	m := machine(front)

	want(t, "on both", driver.Read(t.Context(), m), fencing.Unknown, fencing.Ambiguous, "is running on both")
	check(t, a.Do("node-1", libvirthost.Destroy))
	want(t, "on the other", driver.Read(t.Context(), m), fencing.On, 0, back.Addr())
	if err := driver.PowerOff(t.Context(), m); err != nil {
		t.Errorf("power-off on the other host: %v", err)
	}
	if state, _, _ := b.State("node-1"); state != 5 {
		t.Errorf("the other host's domain has state %d, want 5 (shut off)", state)
	}
	want(t, "off on both", driver.Read(t.Context(), m), fencing.Off, 0, "destroyed")
	check(t, b.Do("node-1", libvirthost.Undefine))
	want(t, "off, and unknown to the other", driver.Read(t.Context(), m), fencing.Off, 0, "destroyed")
	back.Close()
	want(t, "off, and the other is gone", driver.Read(t.Context(), m), fencing.Unknown, fencing.Unreachable, back.Addr())
	if err := driver.PowerOn(t.Context(), m); providertest.KindOf(err) != fencing.Unreachable {
		t.Errorf("power-on while the domain may be running elsewhere: got %v, want Unreachable", err)
	}
}

// TestTransient covers a transient domain. It disappears when it stops, so it can never be proved off.
func TestTransient(t *testing.T) {
	d, s := host(t)
	const other = "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6"
	check(t, d.DefineTransient("node-2", other))
	driver, m := newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{}), machine(s)
	m.Expected.UUID = other
	r, a := driver.(providers.Surveyor).Survey(t.Context(), m, true)
	want(t, "transient", r, fencing.On, 0, "transient")
	if a.PowerOff != fencing.Denied || !strings.Contains(a.Account, "virsh define") {
		t.Errorf("got %+v, want Denied with the advice to run virsh define", a)
	}
	if err := driver.PowerOff(t.Context(), m); providertest.KindOf(err) != fencing.Failed || !strings.Contains(err.Error(), "nothing was sent") {
		t.Errorf("power off: got %v, want Failed with nothing sent", err)
	}
	check(t, d.Do("node-2", libvirthost.Destroy))
	want(t, "gone", driver.Read(t.Context(), m), fencing.Unknown, fencing.NotFound, "Not found does not mean powered off")
}

// TestDomainLookup checks that a domain is found by its name, or by the Node's UUID in any byte order.
func TestDomainLookup(t *testing.T) {
	d, s := host(t)
	driver := newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{})
	for name, c := range map[string]struct {
		system, uuid string
		kind         fencing.FailureKind
	}{
		"by UUID":            {"", nodeUUID, 0},
		"another byte order": {"", "79669e7c-2574-de40-944b-e07fc1f90ae7", 0},
		"by name":            {"node-1", nodeUUID, 0},
		"by UUID as name":    {nodeUUID, nodeUUID, 0},
		"another UUID":       {"", "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6", fencing.NotFound},
		"another name":       {"node", nodeUUID, fencing.NotFound},
		"no name or UUID":    {"", "", fencing.Misconfigured},
		"placeholder UUID":   {"", "03000200-0400-0500-0006-000700080009", fencing.Misconfigured},
	} {
		m := machine(s)
		m.System, m.Expected.UUID = c.system, c.uuid
		if r := driver.Read(t.Context(), m); r.Failure.Kind != c.kind || c.kind == 0 && (r.Power != fencing.On || r.Identity.UUID != nodeUUID) {
			t.Errorf("%s: got %s, UUID %s, failure %q (%s); want failure %q, or else On with the Node's UUID", name, r.Power, r.Identity.UUID, r.Failure.Kind, r.Failure.Message, c.kind)
		}
	}
}

// TestOneConnection checks that concurrent readings of one host's machines share a connection.
func TestOneConnection(t *testing.T) {
	d, s := host(t)
	driver := newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{})
	libvirt.GatherLong(driver)
	var wg sync.WaitGroup
	var all []providers.Machine
	for n := range 20 {
		m := machine(s)
		m.System, m.Expected.UUID = fmt.Sprintf("other-%d", n), fmt.Sprintf("7c9e6679-7425-40de-944b-e07fc1f900%02d", n)
		if n > 0 { // the first domain is missing, which must not affect the others
			check(t, d.Define(m.System, m.Expected.UUID))
		}
		all = append(all, m)
	}
	for n, m := range all {
		wg.Go(func() {
			r := driver.Read(t.Context(), m)
			if n == 0 && r.Failure.Kind != fencing.NotFound || n > 0 && (r.Power != fencing.On || r.Identity.UUID != m.Expected.UUID) {
				t.Errorf("%s: got %s, UUID %s (%s); want On with its own UUID, or NotFound for other-0", m.System, r.Power, r.Identity.UUID, r.Failure.Message)
			}
		})
	}
	wg.Wait()
	if n := s.LogIns(); n > 2 {
		t.Errorf("got %d logins for 20 concurrent readings, want at most 2", n)
	}
}

// TestRefusals checks that the domain's state decides the result of a command that the daemon rejects.
func TestRefusals(t *testing.T) {
	d, s := host(t)
	driver, m := newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{}), machine(s)
	refuse := func(code uint32) func(uint32, []byte) []byte {
		return func(procedure uint32, packet []byte) []byte {
			if procedure == libvirthost.ProcDomainDestroy {
				return libvirthost.Refusal(packet, code, "no")
			}
			return packet
		}
	}
	s.Change(refuse(55))
	if err := driver.PowerOff(t.Context(), m); err != nil {
		t.Errorf("rejected, but the domain is off: got %v, want success", err)
	}
	check(t, d.Do("node-1", libvirthost.Create))
	s.Change(func(procedure uint32, packet []byte) []byte {
		if procedure == libvirthost.ProcDomainDestroy {
			check(t, d.Do("node-1", libvirthost.Create))
		}
		return refuse(38)(procedure, packet)
	})
	if err := driver.PowerOff(t.Context(), m); providertest.KindOf(err) != fencing.Failed || !strings.Contains(err.Error(), "libvirt reports: no") {
		t.Errorf("rejected, and the domain is on: got %v, want Failed with libvirt's message", err)
	}
	s.Change(func(procedure uint32, packet []byte) []byte {
		if procedure == libvirthost.ProcDomainDestroy {
			return packet[:9]
		}
		return packet
	})
	var e *providers.Error
	if err := driver.PowerOff(t.Context(), m); !errors.As(err, &e) || !strings.Contains(err.Error(), "only later readings can confirm it") {
		t.Errorf("response lost: got %v, want an error saying that the outcome is uncertain", err)
	}
	for _, c := range s.Calls() {
		if c == libvirthost.ProcDomainDestroy {
			return
		}
	}
	t.Error("no power-off was sent")
}

// daemon starts Debian's libvirtd with libvirt's own test driver.
func daemon(t *testing.T) *libvirthost.Daemon {
	t.Helper()
	d, err := libvirthost.Start(t.Context(), peers.Require(t, "libvirtd"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}

func TestConformanceWithLibvirtd(t *testing.T) { conformance(t, daemon(t)) }
