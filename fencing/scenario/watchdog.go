package scenario

import (
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// watchdog is the agent on the machine, and the driver that watches its Lease. The agent speaks when the kubelet does.
type watchdog struct {
	// bound is zero where the machine has none.
	bound     time.Duration
	uncovered string
	// apart: the agent speaks although the kubelet does not. killed: it does not although the kubelet does. broken: the timer
	// does not fire.
	outlivesKubelet, killed, broken bool
	// renewed is the agent's last renewal, from that boot.
	renewed time.Time
	boot    string
	// seen is the renewal that the controller of that life has seen since then.
	seen, since time.Time
	generation  int
}

const (
	// usualBound is that of an agent with its defaults, and peersTake how long its peers then need to bear witness.
	defaultBound = 46 * time.Second
	peerDelay    = 10 * time.Second
)

// cmdWatchdog gives the machine a watchdog, and a provider of that name.
func (w *World) cmdWatchdog(a *args) {
	d := &w.watchdog
	if d.bound == 0 {
		d.bound = defaultBound
		w.providers = append(w.providers, &bmc{provider: "watchdog", address: w.node.Name, latency: 100 * time.Millisecond, watchdog: true, readOnly: true})
		w.feed()
	}
	alone := false
	a.boolean("alone", &alone)
	if alone {
		w.providers = []*bmc{w.providerNamed("watchdog")}
	}
	a.string("uncovered", &d.uncovered)
	a.boolean("agent-speaks", &d.outlivesKubelet)
	a.boolean("agent-killed", &d.killed)
	a.boolean("broken", &d.broken)
	w.reconcile()
}

// feed is a renewal by the agent. Without another, the machine is reset, and its kubelet is not heard of.
func (w *World) feed() {
	d := &w.watchdog
	if d.bound == 0 || d.killed {
		return
	}
	fed, generation := w.now, w.machine.generation
	d.renewed, d.boot = fed, bootOf(w.machine.boots)
	w.at(fed.Add(d.bound/2), "watchdog", func(w *World) bool { return w.machine.generation == generation && w.watchdog.renewed.Equal(fed) }, func(w *World) {
		switch d := &w.watchdog; {
		case w.machine.power != fencing.On, d.uncovered != "":
		case d.outlivesKubelet:
			w.feed()
		case !d.broken:
			w.printf("machine is reset by its watchdog")
			w.boot(0, fencing.ReadyTrue)
		}
	})
}

// byWatchdog makes a reading one of the agent's Lease.
func (w *World) byWatchdog(r fencing.Reading) fencing.Reading {
	d := &w.watchdog
	r.Power, r.Hints = fencing.Unknown, fencing.Hints{}
	if r.Failed() {
		return r
	}
	if d.outlivesKubelet && w.machine.power == fencing.On {
		w.feed()
	}
	if !d.seen.Equal(d.renewed) || d.generation != w.ctl.generation {
		d.seen, d.since, d.generation = d.renewed, w.now, w.ctl.generation
	}
	r.Watchdog = fencing.Watchdog{Uncovered: d.uncovered, BootID: d.boot, RenewedAt: d.renewed, Bound: d.bound, Silent: w.now.Sub(d.since)}
	r.Raw = fmt.Sprintf("the agent's Lease was seen unchanged for %s of %s", min(r.Watchdog.Silent, d.bound).Truncate(time.Second), d.bound)
	if d.uncovered == "" && r.Watchdog.Silent >= d.bound+peerDelay {
		r.Watchdog.EndedBy = d.since.Add(d.bound)
		w.falseReading = w.falseReading || d.broken
	}
	return r
}
