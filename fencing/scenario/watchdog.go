package scenario

import (
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// watchdog simulates the agent, and the driver that watches its Lease. By default the agent renews
// whenever the kubelet does.
type watchdog struct {
	// bound is zero if the machine has no watchdog.
	bound     time.Duration
	uncovered string
	// outlivesKubelet keeps the agent renewing without the kubelet, killed stops the agent alone,
	// and broken stops the timer from firing.
	outlivesKubelet, killed, broken bool
	// renewed and boot are the time and boot ID of the agent's last renewal.
	renewed time.Time
	boot    string
	// seen is the latest renewal that the controller of that generation has seen, and since is when
	// it first saw it.
	seen, since time.Time
	generation  int
}

const (
	// defaultBound is the bound of an agent with default settings. peerDelay is how much longer its
	// peers take to confirm.
	defaultBound = 46 * time.Second
	peerDelay    = 10 * time.Second
)

// cmdWatchdog adds or configures the watchdog and its provider.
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

// feed renews the agent's Lease. Unless it is renewed again, the machine resets and its kubelet
// stays down.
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

// byWatchdog turns r into a reading of the agent's Lease.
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
