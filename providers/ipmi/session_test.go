package ipmi_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/ipmi"
)

// TestOpenSessionPrivilege compares the requested level with what ipmitool sends for the same
// setting (ipmi_lanplus_open_session in src/plugins/lanplus/lanplus.c, commit be11d94).
func TestOpenSessionPrivilege(t *testing.T) {
	for level, want := range map[string]byte{"User": 2, "Operator": 3, "Administrator": 0} {
		conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		d, err := ipmi.New(providers.Settings{Options: []byte(`{"privilege":"` + level + `"}`), Now: time.Now})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var reading sync.WaitGroup
		reading.Go(func() {
			d.Read(ctx, providers.Machine{Address: conn.LocalAddr().String(), Credentials: providers.Credentials{Username: "u", Password: "p"}})
			_ = conn.Close()
		})
		const offset = 17 // after both headers and the message tag
		packet := make([]byte, 100)
		if n, _, err := conn.ReadFrom(packet); err != nil || n <= offset || packet[offset] != want {
			t.Errorf("%s: got % x, %v; want privilege level %d", level, packet[:n], err, want)
		}
		cancel()
		reading.Wait()
	}
}

func TestMalformedAddressIsNotShown(t *testing.T) {
	d, err := ipmi.New(providers.Settings{Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	r := d.Read(t.Context(), providers.Machine{Address: "ipmi://user:s3cret@127.0.0.1", Credentials: providers.Credentials{Username: "u", Password: "p"}})
	if r.Failure.Kind != fencing.Misconfigured || strings.Contains(r.Address+r.Failure.Message, "s3cret") {
		t.Errorf("got address %q, failure %v (%s); want Misconfigured without the password", r.Address, r.Failure.Kind, r.Failure.Message)
	}
}
