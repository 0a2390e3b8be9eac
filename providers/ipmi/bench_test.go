package ipmi_test

import (
	"net"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// BenchmarkRead measures a reading of the in-process BMC, whose own response time is negligible.
func BenchmarkRead(b *testing.B) {
	r := newRig(b, "")
	r.m.Address = r.bmc.Addr()
	for b.Loop() {
		if got := r.read(b, 5*time.Second); got.Power != fencing.On {
			b.Fatalf("got failure %+v, want On", got.Failure)
		}
	}
}

// TestReadingIsQuick checks that a reading adds nothing to the BMC's response time.
func TestReadingIsQuick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay, packets = 10 * time.Millisecond, 6
		r := newVirtualRig(t, `{"keepSession":"0s"}`)
		r.relay.setDelay(delay) // per packet: 3 for the login, then identity, power and logout
		began := time.Now()
		wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
		if got := time.Since(began); got > packets*delay {
			t.Errorf("a reading took %v, want no more than the BMC's %v", got, packets*delay)
		}
	})
}

func splitHostPort(address string) (host string, port int, err error) {
	host, p, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	port, err = strconv.Atoi(p)
	return host, port, err
}
