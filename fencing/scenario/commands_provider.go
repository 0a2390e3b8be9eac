package scenario

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// cmdBMC configures the machine's BMC.
func (w *World) cmdBMC(a *args) { w.configureProvider(w.providers[0], a) }

// cmdAlso adds or configures another provider.
func (w *World) cmdAlso(a *args) {
	name := a.word()
	b := w.providerNamed(name)
	if b.provider != name {
		b = &bmc{latency: 100 * time.Millisecond, address: "https://" + name + "-1", provider: name, powerOffTakes: 3 * time.Second}
		w.providers = append(w.providers, b)
	}
	a.boolean("supply", &b.supply)
	a.boolean("read-only", &b.readOnly)
	a.boolean("unwatched", &b.unwatched)
	a.boolean("allow-unproved", &b.allowUnproved)
	a.boolean("ignored", &b.ignores)
	if !a.string("unaddressed", &b.unaddressed) {
		b.unaddressed = ""
	}
	w.configureProvider(b, a)
	w.reconcile()
}

func (w *World) configureProvider(b *bmc, a *args) {
	if a.text("fails", &b.failure.Kind) {
		b.failure.Message = "simulated failure"
	}
	a.boolean("host-lost", &b.failure.HostLost)
	a.boolean("restart-expected", &b.failure.RestartExpected)
	a.duration("latency", &b.latency)
	a.duration("retry-after", &b.failure.RetryAfter)
	if v, ok := a.take("says"); ok {
		b.forcedStates = nil
		b.readCount = 0
		b.forcedSince = w.now
		for name := range strings.SplitSeq(v, ",") {
			var p fencing.PowerState
			a.fail(p.UnmarshalText([]byte(name)))
			b.forcedStates = append(b.forcedStates, p)
		}
	}
	a.boolean("flap", &b.flap)
	reported := b.lastReset
	a.boolean("last-reset", &b.lastReset)
	a.duration("clock", &b.clock)
	if !reported && b.lastReset { // The periodic check has read it while the node was healthy.
		b.restarts = b.restarts.Learn(w.node.BootID, fencing.Reading{Hints: fencing.Hints{LastReset: w.machine.heartbeatReset.Add(b.clock)}})
	}
	a.duration("reset-takes", &b.resetTakes)
	a.boolean("awake", &b.reportsUptime)
	wrong := false
	a.boolean("wrong", &wrong)
	if wrong {
		b.record.Contradict(w.now)
	}
	if v, ok := a.take("last-reset-is"); ok {
		t, err := time.Parse("2006-01-02", v)
		a.fail(err)
		b.fixed = t
	}
	a.string("conflict", &b.conflict)
	says := string(b.chassis)
	a.string("chassis", &says)
	if !slices.Contains([]chassis{"", truthful, alwaysOn, missing}, chassis(says)) {
		a.fail(fmt.Errorf("unknown chassis behaviour %q", says))
	}
	b.chassis = chassis(says)
	b.record.HasChassis = b.record.HasChassis || b.chassis.reportsOn(w.machine.power) // The periodic check has read it.
	a.boolean("chassis-known", &b.chassisAlwaysOn)
	a.string("address", &b.address)
	a.string("host", &b.host)
	a.text("restore", &b.restore)
	a.string("local-disks", &b.localDisks)
	id := w.machine.identity
	if b.identity != nil {
		id = *b.identity
	}
	if u, s := a.string("uuid", &id.UUID), a.string("serial", &id.Serial); u || s {
		b.identity = &id
	}
	away := 40 * time.Second
	wakes := time.Minute
	a.duration("away", &away)
	a.duration("wakes", &wakes)
	switch what := a.word(); what {
	case "":
	case "restarts": // Unreachable at first, then Off until it has read the real state.
		b.failure = fencing.Failure{Kind: fencing.Unreachable, Message: "simulated failure"}
		b.upSince, b.wakesUntil = w.now, w.now.Add(away+wakes)
		provider, until := b.provider, b.wakesUntil
		w.at(w.now.Add(away), "the BMC is back", nil, func(w *World) {
			if b := w.providerNamed(provider); !b.wakesUntil.After(until) { // Otherwise it is restarting again.
				b.failure = fencing.Failure{}
			}
		})
	case "ok":
		if len(b.forcedStates) > 0 {
			b.forcedUntil = w.now
		}
		b.wakesUntil = time.Time{}
		b.failure = fencing.Failure{}
		b.forcedStates = nil
		b.conflict = ""
		b.identity = nil
		b.flap = false
		b.latency = 100 * time.Millisecond
	case "truthful": // Failures remain.
		if len(b.forcedStates) > 0 {
			b.forcedUntil = w.now
		}
		b.forcedStates = nil
		b.wakesUntil = time.Time{}
	default:
		a.fail(fmt.Errorf("unknown BMC action %q", what))
	}
}

// cmdPowerOff sets how a provider, by default the BMC, handles power-off commands.
func (w *World) cmdPowerOff(a *args) {
	name := a.word()
	b := w.providerNamed(name)
	if name != "" && b.provider != name {
		a.fail(fmt.Errorf("there is no provider %q", name))
	}
	a.duration("takes", &b.powerOffTakes)
	if a.text("fails", &b.powerOff.Kind) {
		b.powerOff.Message = "simulated failure"
	}
	a.string("why", &b.powerOff.Message)
	a.boolean("ignored", &b.ignores)
}

// cmdPowerOn sets how the BMC handles power-on commands.
func (w *World) cmdPowerOn(a *args) {
	b := w.providers[0]
	if a.text("fails", &b.powerOn.Kind) {
		b.powerOn.Message = "simulated failure"
	}
	a.boolean("ignored", &b.ignoresOn)
}
