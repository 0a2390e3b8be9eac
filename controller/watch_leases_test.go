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

// TestLateLeases: a node that waits for nothing but its Lease is decided about at the moment
// when that is late, whatever else is renewed, begun or forgotten meanwhile, and then only once.
func TestLateLeases(t *testing.T) {
	const late = 15 * time.Second
	for name, c := range map[string]struct {
		meanwhile func(w *memory.Renewals)
		want      time.Duration // zero for never
	}{
		"nothing happens": {func(*memory.Renewals) {}, late},
		"it is renewed": {func(w *memory.Renewals) {
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(2, 0)}, time.Now())
		}, 5*time.Second + late},
		"the same is seen again": {func(w *memory.Renewals) {
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0)}, time.Now())
		}, late},
		"another is late sooner": {func(w *memory.Renewals) {
			w.Observe("other", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0)}, time.Now())
			w.Await("other", time.Second)
		}, late},
		"it may be less late":    {func(w *memory.Renewals) { w.Await("n", 7*time.Second) }, 7 * time.Second},
		"it is too late already": {func(w *memory.Renewals) { w.Await("n", time.Second) }, 5 * time.Second},
		"its kubelet becomes slower": {func(w *memory.Renewals) {
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0), Duration: 80 * time.Second}, time.Now())
		}, 2 * late},
		"its kubelet becomes quicker": {func(w *memory.Renewals) {
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(1, 0), Duration: 400 * time.Second}, time.Now())
			time.Sleep(15 * time.Second) // the next look is far away now
			w.Observe("n", fencing.LeaseFacts{Exists: true, RenewedAt: time.Unix(2, 0), Duration: 40 * time.Second}, time.Now())
		}, 20*time.Second + late},
		"the policy says nothing":      {func(w *memory.Renewals) { w.Await("n", 0) }, late},
		"its Lease is deleted":         {func(w *memory.Renewals) { w.Gone("n", true) }, late},
		"the node is gone":             {func(w *memory.Renewals) { w.Forget("n") }, 0},
		"a node without a Lease waits": {func(w *memory.Renewals) { w.Await("unknown", time.Second) }, late},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := queue.New(func(string) {}, metrics.NewQueueMetrics())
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
					t.Errorf("decided about after %v, want %s", woken, c.want)
				}
			})
		})
	}
}
