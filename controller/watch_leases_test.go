package controller

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/controller/queue"
	"github.com/nodefence/nodefence/fencing"
)

// TestLateLeases checks that a node is queued exactly once, at the moment when its Lease becomes late, whatever else
// changes in the meantime.
func TestLateLeases(t *testing.T) {
	const late = 15 * time.Second
	for name, c := range map[string]struct {
		meanwhile func(w *memory.Renewals)
		want      time.Duration // zero for never
	}{
		"nothing happens": {func(*memory.Renewals) {}, late},
		"the Lease is renewed": {func(w *memory.Renewals) {
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(2, 0)}, time.Now())
		}, 5*time.Second + late},
		"the same renewal is seen again": {func(w *memory.Renewals) {
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0)}, time.Now())
		}, late},
		"another node is late sooner": {func(w *memory.Renewals) {
			w.Observe("other", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0)}, time.Now())
			w.Await("other", time.Second)
		}, late},
		"the threshold is lowered":     {func(w *memory.Renewals) { w.Await("n", 7*time.Second) }, 7 * time.Second},
		"the new threshold has passed": {func(w *memory.Renewals) { w.Await("n", time.Second) }, 5 * time.Second},
		"the Lease duration grows": {func(w *memory.Renewals) {
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0), Duration: 80 * time.Second}, time.Now())
		}, 2 * late},
		"the Lease duration shrinks": {func(w *memory.Renewals) {
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0), Duration: 400 * time.Second}, time.Now())
			time.Sleep(15 * time.Second) // The next check is now far in the future.
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(2, 0), Duration: 40 * time.Second}, time.Now())
		}, 20*time.Second + late},
		"the default threshold":        {func(w *memory.Renewals) { w.Await("n", 0) }, late},
		"its Lease is deleted":         {func(w *memory.Renewals) { w.Gone("n", true) }, late},
		"the node is gone":             {func(w *memory.Renewals) { w.Forget("n") }, 0},
		"a node without a Lease waits": {func(w *memory.Renewals) { w.Await("unknown", time.Second) }, late},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := queue.New(func(string) {}, metrics.NewQueue())
				defer nodes.ShutDown()
				ctl := &Controller{clock: clock.New(time.Now), memory: memory.New(nil), queue: nodes}
				ctx, cancel := context.WithCancel(t.Context())
				defer synctest.Wait()
				defer cancel()
				go ctl.enqueueLateLeases(ctx)
				begin, woken := time.Now(), []time.Duration(nil)
				go func() {
					for {
						node, over := nodes.Get()
						if over {
							return
						}
						if node == "n" {
							woken = append(woken, time.Since(begin))
						}
						nodes.Done(node)
					}
				}()
				ctl.memory.Renewals.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0)}, time.Now())
				ctl.memory.Renewals.Await("n", late)
				time.Sleep(5 * time.Second)
				c.meanwhile(ctl.memory.Renewals)
				time.Sleep(time.Minute)
				synctest.Wait()
				if c.want == 0 && len(woken) != 0 || c.want > 0 && (len(woken) != 1 || woken[0] != c.want) {
					t.Errorf("the node was queued after %v, want %s", woken, c.want)
				}
			})
		})
	}
}
