package ipmi_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

func audit(t *testing.T, d providers.Driver, address string, timeout time.Duration) ([]string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	found, err := providers.Audit(ctx, d, providers.Machine{Node: "node-1", Address: address})
	page, readErr := os.ReadFile("../../docs/security.md")
	if readErr != nil {
		t.Fatal(readErr)
	}
	var names []string
	for _, w := range found {
		names = append(names, w.Name)
		if w.Message == "" || w.Remedy == "" || w.Inherent != (w.Name == "PasswordHash") {
			t.Errorf("got weakness %+v, want a message, a remedy, and Inherent only for PasswordHash", w)
		}
		if !strings.Contains(string(page), "\n| `"+w.Name+"` |") {
			t.Errorf("docs/security.md has no row for `%s`", w.Name)
		}
	}
	return names, err
}

// TestAudit checks that the audit finds exactly the configured weaknesses, without logging in or leaking a
// session.
func TestAudit(t *testing.T) {
	for name, c := range map[string]struct {
		cfg  ipmibmc.Config
		want []string
	}{
		"hardened":          {ipmibmc.Config{}, []string{"PasswordHash"}},
		"cipher suite 0":    {ipmibmc.Config{CipherSuites: []uint8{0, 3, 17}}, []string{"CipherSuiteZero", "PasswordHash"}},
		"anonymous":         {ipmibmc.Config{Doors: ipmibmc.Doors{Anonymous: true}}, []string{"AnonymousLogin", "NullUser", "PasswordHash"}},
		"user without name": {ipmibmc.Config{Doors: ipmibmc.Doors{NullUserPassword: "x"}}, []string{"NullUser", "PasswordHash"}},
		"no authentication": {ipmibmc.Config{Doors: ipmibmc.Doors{NoAuthentication: true}}, []string{"NoAuthentication", "PasswordHash"}},
		"SHA-1 alone":       {ipmibmc.Config{CipherSuites: []uint8{1, 2, 3}}, []string{"OnlyWeakCipherSuites", "PasswordHash"}},
		"many suites":       {ipmibmc.Config{CipherSuites: []uint8{1, 2, 3, 15, 16, 17}}, []string{"PasswordHash"}},
		"IPMI 1.5":          {ipmibmc.Config{Doors: ipmibmc.Doors{OnlyV15: true}}, []string{"OnlyIPMI15"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := labMachine(t, testSpec)
			b, err := ipmibmc.Start(m, c.cfg)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = b.Close() })
			fixture := newFixture(t, m, b.Addr(), "")
			got, err := audit(t, fixture.end.Driver, fixture.relay.addr(), 5*time.Second)
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("found %v, want %v; %v", got, c.want, err)
			}
			if n := fixture.relay.logIns(); n != 0 {
				t.Errorf("got %d login attempts, want none", n)
			}
			// The packet that aborts the session setup may still be in flight.
			for deadline := time.Now().Add(callTimeout); b.Sessions() > 0; time.Sleep(time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("got %d open sessions, want none", b.Sessions())
				}
			}
		})
	}
}

// TestAuditWithoutResponse checks that missing or invalid responses cause an error by the deadline, and are not
// reported as weaknesses.
func TestAuditWithoutResponse(t *testing.T) {
	for name, f := range map[string]ipmibmc.Faults{"dead": {Dead: true}, "garbage": {Garbage: true}, "truncated": {Truncated: true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const address, timeout = "192.0.2.1:623", 300 * time.Millisecond
				network := memnet.New()
				t.Cleanup(network.Close)
				b, err := ipmibmc.Start(labMachine(t, testSpec), ipmibmc.Config{CipherSuites: []uint8{0, 3}, Conn: network.ListenPacket(address)})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = b.Close() })
				b.SetFaults(f)
				begin := time.Now()
				got, err := audit(t, newDriverOn(t, network.Dial, ""), address, timeout)
				if took := time.Since(begin); err == nil || len(got) > 0 || took > timeout {
					t.Errorf("got %v after %s, error %v; want only an error, by the deadline", got, took, err)
				}
			})
		})
	}
}
