package machines

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// admissionTimes queries all addresses concurrently, and returns when the gate admitted each query. Each query lasts for took.
func admissionTimes(g *Gate, took time.Duration, addresses ...string) []time.Duration {
	begin, begun := time.Now(), make([]time.Duration, len(addresses))
	var all sync.WaitGroup
	for i, address := range addresses {
		all.Go(func() {
			defer g.Enter(context.Background(), address)()
			begun[i] = time.Since(begin)
			time.Sleep(took)
		})
	}
	all.Wait()
	return begun
}

func TestGate(t *testing.T) {
	rack := func(network string, n int) (addresses []string) {
		for i := range n {
			addresses = append(addresses, fmt.Sprintf("10.0.%s.%d:623", network, i+1))
		}
		return addresses
	}
	for name, c := range map[string]struct {
		most, perNetwork int
		took             time.Duration
		addresses        []string
		// last is when the last query starts.
		last time.Duration
	}{
		"at the limit":                  {4, 9, time.Second / 10, rack("1", 4), 0},
		"over the limit":                {4, 9, time.Second / 10, rack("1", 5), time.Second / 10},
		"two networks concurrently":     {9, 2, time.Second / 10, append(rack("1", 2), rack("2", 2)...), 0},
		"over a network's limit":        {9, 2, time.Second / 10, append(rack("1", 3), rack("2", 2)...), time.Second / 10},
		"slow queries free their slots": {2, 2, time.Minute, rack("1", 6), 2 * slowAfter},
		"names have no network":         {9, 1, time.Second, []string{"bmc-1.example", "https://bmc-2.example", ""}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := NewGate(c.most, c.perNetwork)
				last := time.Duration(0)
				for _, begun := range admissionTimes(g, c.took, c.addresses...) {
					last = max(last, begun)
				}
				if last != c.last {
					t.Errorf("the last query started after %s, want %s", last, c.last)
				}
				if len(g.all) != 0 || len(g.networks) != 0 {
					t.Errorf("got %d slots in use and %d networks tracked, want none", len(g.all), len(g.networks))
				}
			})
		})
	}
}

// TestGateCancellation checks that a caller whose context ends while it is waiting leaks no slot.
func TestGateCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(1, 1)
		leave := g.Enter(t.Context(), "10.0.0.1")
		for _, address := range []string{"10.0.0.2", "10.0.1.2"} { // One waits for the network's slot, the other for the global slot.
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			g.Enter(ctx, address)()
			cancel()
		}
		leave()
		if len(g.all) != 0 || len(g.networks) != 0 {
			t.Errorf("got %d slots in use and %d networks tracked, want none", len(g.all), len(g.networks))
		}
	})
}

func TestNetworkOf(t *testing.T) {
	for address, want := range map[string]string{
		"10.1.2.3": "10.1.2.0/24", "10.1.2.3:623": "10.1.2.0/24", "https://10.1.2.3:8443": "10.1.2.0/24", "https://10.1.2.3/redfish/v1/Systems/1": "10.1.2.0/24",
		"10.1.2.3/redfish/v1/Systems/1": "10.1.2.0/24", "10.1.2.3:8443/redfish/v1/Systems/1": "10.1.2.0/24",
		"2001:db8::1": "2001:db8::/64", "[2001:db8::1]:623": "2001:db8::/64", "https://[2001:db8::1]": "2001:db8::/64", "[fe80::1%eth0]:623": "fe80::/64",
		"::ffff:10.1.2.3": "10.1.2.0/24",
		"bmc-1":           "", "bmc-1.example:623": "", "https://bmc-1.example": "", "qemu:///system": "", "": "", "%": "",
	} {
		if got := networkOf(address); got != want {
			t.Errorf("%q is in %q, want %q", address, got, want)
		}
	}
}
