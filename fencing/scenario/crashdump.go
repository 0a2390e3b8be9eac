package scenario

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// dump simulates a kernel crash. The machine reports every 10 s that it is writing a dump, and then
// restarts.
func (w *World) dump(takes, boot time.Duration) {
	w.stopKubelet()
	w.reportDumping(w.now, w.now.Add(takes), boot)
}

func (w *World) reportDumping(next, end time.Time, boot time.Duration) {
	w.at(next, "dump", whileGeneration(w.machine.generation), func(w *World) {
		switch {
		case w.now.Before(end):
			w.node.DumpSeenAt = w.now
			w.reportDumping(w.now.Add(10*time.Second), end, boot)
		case boot > 0:
			w.printf("machine restarts after its dump")
			w.boot(boot, fencing.ReadyTrue)
		}
	})
}
