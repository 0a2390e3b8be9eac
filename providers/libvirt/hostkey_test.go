//go:build integration

package libvirt_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/libvirt"
)

// TestHostKeys checks that the password is sent only to a host whose key is pinned for its address, regardless of
// the tls settings.
func TestHostKeys(t *testing.T) {
	_, s := host(t)
	m := machine(s)
	scanner := newDriver(t, "", providers.TLS{}).(providers.SSHDriver)
	_, key, err := scanner.ShownHostKey(t.Context(), m.Address)
	check(t, err)
	read := func(address, key string) fencing.Reading {
		return newDriver(t, fmt.Sprintf(`{"hostKeys": {%q: %q}}`, address, key), providers.TLS{Insecure: true}).Read(t.Context(), m)
	}
	want(t, "another key", read(m.Address, "SHA256:"+strings.Repeat("A", 43)), fencing.Unknown, fencing.Untrusted, key)
	want(t, "key pinned for another host", read("test+ssh://kvm-2.example.com/default", key), fencing.Unknown, fencing.Untrusted, key)
	if s.LogIns() != 0 {
		t.Error("the password was sent to an untrusted host")
	}
	want(t, "correct key", read(m.Address, key), fencing.On, 0, "running")

	s.Silence(true)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, _, err = scanner.ShownHostKey(ctx, m.Address)
	if providers.KindOf(err) != fencing.TimedOut {
		t.Errorf("a host that hangs: got %v, want TimedOut", err)
	}
}

// TestPlainQEMU checks that the short proof window requires plainQEMU, and that this option rejects other
// hypervisors.
func TestPlainQEMU(t *testing.T) {
	_, s := host(t)
	plain := newDriver(t, `{"plainQEMU": true}`, providers.TLS{Insecure: true})
	usual := newDriver(t, "", providers.TLS{})
	if plain.(providers.MinProofWindow).LeastHold() != 10*time.Second || usual.(providers.MinProofWindow).LeastHold() != 30*time.Second {
		t.Error("wrong minimum proof window, want 10s with plainQEMU and 30s without it")
	}
	want(t, "no QEMU", plain.Read(t.Context(), machine(s)), fencing.Unknown, fencing.Misconfigured, "plainQEMU")
	_, err := libvirt.New(providers.Settings{Options: []byte(`{"plainQEMU": true, "hosts": ["xen+ssh://xen-1.example.com/system"]}`)})
	if err == nil {
		t.Error("New accepted a Xen host with plainQEMU")
	}
}
