package ipmi_test

import (
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest"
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

// TestReadingIsQuick checks that a reading adds little to the BMC's response time.
func TestReadingIsQuick(t *testing.T) {
	const delay, packets, allowance = 10 * time.Millisecond, 6, 20 * time.Millisecond
	r := newRig(t, `{"keepSession":"0s"}`)
	r.relay.setDelay(delay) // per packet: 3 for the login, then identity, power and logout
	var took []time.Duration
	for range 9 {
		began := time.Now()
		wantPower(t, r.read(t, 5*time.Second), fencing.On, fencing.NoFailure)
		took = append(took, time.Since(began))
	}
	if got := median(took); got > packets*delay+providertest.Patient(allowance) {
		t.Errorf("a reading took %v, want little more than the BMC's %v", got, packets*delay)
	}
}

func median(d []time.Duration) time.Duration {
	slices.Sort(d)
	return d[len(d)/2]
}

func splitHostPort(address string) (host string, port int, err error) {
	host, p, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	port, err = strconv.Atoi(p)
	return host, port, err
}
