package kubelet

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/controller/clock"
)

// However many nodes fail together, a healthy kubelet gets at most one handshake a second.
func TestCasesShareTheirHandshakesWithAHealthyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var handshakes atomic.Int32
		p := &Ports{Clock: clock.Clock{}, Handshake: func(context.Context, netip.AddrPort) (string, error) {
			handshakes.Add(1)
			time.Sleep(100 * time.Millisecond)
			return "certificate", nil
		}}
		healthy := []netip.AddrPort{netip.MustParseAddrPort("192.0.2.1:10250")}
		for round := range int32(3) {
			var cases sync.WaitGroup
			for range 50 {
				cases.Go(func() {
					if !p.probeReferences(t.Context(), healthy)() {
						t.Error("got no answer from the healthy node, want the shared one")
					}
				})
			}
			cases.Wait()
			if got := handshakes.Load(); got != round+1 {
				t.Fatalf("got %d handshakes in %d seconds, want one a second", got, round+1)
			}
			time.Sleep(minInterval)
		}
	})
}
