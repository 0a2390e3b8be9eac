//go:build linux

package main

import (
	"io"
	"strings"
	"testing"
)

func TestFlags(t *testing.T) {
	for _, wrong := range []string{"", "--node=", "--address=node-1", "--address=0.0.0.0", "--port=0", "--port=70000", "--interval=0s", "--interval=1h", "--timeout=1s", "--timeout=10.5s", "--server=http://127.0.0.1", "arm"} {
		_, err := parse(strings.Fields("--node=n1 --address=::1 --server=https://127.0.0.1 "+wrong), io.Discard)
		flag, _, _ := strings.Cut(wrong, "=")
		if (err == nil) != (wrong == "") || err != nil && !strings.Contains(err.Error(), flag) {
			t.Errorf("%q: got error %v, want an error only for an invalid argument, naming it", wrong, err)
		}
	}
}

// TestDefaults checks the defaults that the DaemonSet relies on.
func TestDefaults(t *testing.T) {
	o, err := parse(strings.Fields("--node=n1 --address=::1 --server=https://127.0.0.1"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join([]string{o.machine.Device, o.machine.Timeout.String(), o.machine.Root, o.machine.State, o.DomainLabel, o.account}, " ")
	want := "/dev/watchdog 10s /host /var/lib/nodefence-agent topology.kubernetes.io/zone /var/run/secrets/kubernetes.io/serviceaccount"
	if got != want {
		t.Errorf("the defaults are %q, want %q", got, want)
	}
}

func TestUnreadLogDoesNotBlock(t *testing.T) {
	r, w := io.Pipe()
	defer r.Close()
	log := newNonBlockingWriter(w)
	for range 1000 {
		if _, err := io.WriteString(log, "line\n"); err != nil {
			t.Fatal(err)
		}
	}
}
