package simulation

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// A platform brings a machine back just before the boot wait ends, and no reading shows the restart (S5).
func TestRecoveredMachineMayBoot(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		failure fencing.Failure
		lasts   time.Duration
		waits   bool
	}{
		"its host was lost":           {fencing.Failure{Kind: fencing.Unreachable, HostLost: true}, 3 * time.Minute, true},
		"its host was briefly silent": {fencing.Failure{Kind: fencing.TimedOut, HostLost: true}, 10 * time.Second, false},
		"it was under repair":         {fencing.Failure{Kind: fencing.Busy}, 3 * time.Minute, true},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Fence", func(w *world) {
				m := w.machine("node-1")
				w.startSettled()
				w.hang("node-1")
				w.run(270*time.Second - x.lasts)
				m.set(func(m *machine) { m.failure = x.failure })
				w.run(x.lasts)
				m.set(func(m *machine) { m.failure = fencing.Failure{} })
				if x.waits {
					w.run(290 * time.Second)
					w.expectNotPoweredOff("node-1")
				}
				w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
			})
		})
	}
}
