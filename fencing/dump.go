package fencing

import (
	"fmt"
	"time"
)

// dumpFresh is how long a machine counts as writing a crash dump after it has said so.
// Senders repeat themselves every 10 s, and their packets may be lost.
const dumpFresh = 30 * time.Second

// waitsForDump holds the case of a machine that would be powered off now, and says that
// its kernel writes a crash dump: the power-off would destroy it. Whoever can send a
// packet can say so, and has proved nothing: it delays the power-off, for DumpWait at
// most (S5), and not at all where a person has asked for it.
func (d *decider) waitsForDump() bool {
	seen := d.o.Node.DumpSeenAt
	latestOff := d.c.NotReadySince.Add(d.p.PowerOffAfter + d.p.DumpWait)
	if _, asked := d.c.counted(RequestPowerOff, d.o); asked || seen.IsZero() {
		return false
	}
	// Once it is written the machine restarts, which takes its time as any restart.
	until := earliest(seen.Add(dumpFresh+d.p.PowerOffAfter), latestOff)
	if !d.o.Now.Before(until) {
		return false
	}
	d.hold(ReasonCrashDump, fmt.Sprintf("the machine reports that it is writing a crash dump; if the node stays unresponsive, nodefence powers it off by %s", latestOff.UTC().Format("15:04:05")))
	d.wake(until)
	return true
}

// requireNoDump: no crash dump is destroyed, nor the restart after it interrupted, that
// there is still time for.
func (k *checker) requireNoDump() {
	_, asked := k.word(RequestPowerOff)
	silent := k.o.Now.Sub(k.c.NotReadySince)
	said := !asked && !k.o.Node.DumpSeenAt.IsZero() && k.o.Now.Sub(k.o.Node.DumpSeenAt) < dumpFresh+k.p.PowerOffAfter
	k.require(!said || silent >= k.p.PowerOffAfter+k.p.DumpWait, "S5", "the machine reports that it is writing a crash dump, and the node has been NotReady for only %s", silent)
}
