package hypervisors

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// managerHost serves a cluster's API.
const managerHost = "manager"

// cluster is the platform of hosts under a manager, which registers the machine on one of them. A manager neither starts
// nor migrates a machine on a lost host. The model assumes that a returning host ends a copy that is registered elsewhere.
type cluster struct {
	*world
	manager manager
	// ha is set if the platform restarts the machine after a failure.
	ha bool

	owner *host
	// target is the destination of a migration in progress, or nil.
	target *host
	// known is the manager's record, which stays unchanged while the owner is lost.
	known fencing.PowerState
	// clean is set if the last stop was orderly, and restarting while HA is about to start the machine.
	clean, restarting bool
	// replaced is set once the machine has been started after it was taken from a lost host.
	replaced bool
	// lock is the operation that has locked the machine since lockedAt. Only Proxmox reports it.
	lock     string
	lockedAt time.Time
}

// manager is one vendor's view of a cluster.
type manager struct {
	newLeader func() (providers.Driver, providers.Machine)
	publish   func()
	// restart, if set, drops the manager's sessions.
	restart func()
	// excuse returns the exception that covers a boot on a lost host from which the machine was taken.
	excuse func(*host) exception
	// saves is set if the platform can save a machine to disk, and selfFences if HA waits until a lost host has reset itself.
	saves, selfFences bool
}

func newCluster(w *world) *cluster {
	c := &cluster{world: w, owner: w.hosts[0], ha: w.chance(70)}
	w.log("HA: %t", c.ha)
	return c
}

func (c *cluster) newLeader() (providers.Driver, providers.Machine) { return c.manager.newLeader() }
func (*cluster) afterReading(fencing.Reading)                       {}
func (*cluster) toleratesDeadHost() bool                            { return true }
func (c *cluster) owesOff() bool                                    { return !c.restarting && c.lock == "" }

// prepare often moves the machine to a host that then fails, with no reading in between.
func (c *cluster) prepare() {
	if to := c.hosts[1]; c.chance(70) {
		c.apply(event{kind: "receives the guest by migration", on: to, do: func() {
			c.target = to
			c.finishMigration()
		}})
		c.wait()
		c.apply(c.isolate(to, 0))
		if c.chance(70) {
			c.read(false)
		} else {
			time.Sleep(c.between(time.Second, 5*time.Minute))
		}
	}
}

func (c *cluster) events() []event {
	events := []event{{"restarts the manager", c.hosts[0], 1, func() {
		c.net.CloseConnections(managerHost)
		if c.manager.restart != nil {
			c.manager.restart()
		}
	}}}
	switch owner := c.owner; {
	case owner.lost:
		events = append(events, c.onOtherHosts(c.known == fencing.On, "takes the machine from its lost host", 30, c.takeOver)...)
		events = append(events, c.onOtherHosts(c.known == fencing.On && c.ha, "takes the machine and restarts it", 80, func(h *host) {
			c.takeOver(h)
			c.start(h)
		})...)
	case c.target != nil:
		events = append(events,
			event{"takes the guest over", c.target, 70, c.finishMigration},
			event{"has its incoming migration cancelled or fail", c.target, 15, c.endMigration})
	case c.restarting:
		events = append(events,
			event{"is restarted by HA", owner, 60, func() { c.start(owner) }},
			event{"is given up by HA", owner, 30, func() { c.restarting = false }})
	case hasProcess(owner):
		events = append(events, c.eventsOfRunning()...)
	case c.lock != "migrate":
		events = append(events, event{"starts", owner, 15, func() { c.start(owner) }})
		events = append(events, c.onOtherHosts(owner.saved == 0, "starts", 10, c.start)...)
	}
	if hasProcess(c.owner) {
		events = append(events, event{"crashes", c.owner, 5, func() {
			c.stop(false)
			c.restarting = c.ha
		}})
	}
	// An operator does not remove a lock within seconds of the operation.
	if c.lock != "" && c.target == nil && !c.owner.lost && time.Since(c.lockedAt) > readTimeout {
		events = append(events, event{"is unlocked", c.owner, 30, func() { c.lock = "" }})
	}
	return events
}

// onOtherHosts returns an event for each host that can take the machine, if possible is set.
func (c *cluster) onOtherHosts(possible bool, kind string, weight int, do func(*host)) (events []event) {
	for _, h := range c.hosts {
		if possible && h != c.owner && !h.lost {
			events = append(events, event{kind, h, weight, func() { do(h) }})
		}
	}
	return events
}

func (c *cluster) eventsOfRunning() []event {
	if c.lock != "" {
		return nil
	}
	events := c.onOtherHosts(true, "begins an incoming migration", 10, func(h *host) { c.target, c.lock, c.lockedAt = h, "migrate", time.Now() })
	if c.manager.saves {
		events = append(events, event{"is saved", c.owner, 10, func() {
			c.owner.saved, c.lock, c.lockedAt = c.owner.runs, "suspended", time.Now()
			c.stop(true)
		}})
	}
	return append(events, event{"is stopped", c.owner, 30, func() { c.stop(true) }})
}

// start resumes the saved boot, or else starts a new one.
func (c *cluster) start(h *host) {
	b := h.saved
	if b == 0 {
		b = c.newBoot()
	}
	h.receive(b)
	c.owner, h.saved, c.lock, c.restarting, c.replaced = h, 0, "", false, true
}

func (c *cluster) stop(clean bool) {
	c.owner.runs, c.clean = 0, clean
	if c.target != nil {
		c.endMigration()
	}
}

func (c *cluster) finishMigration() {
	c.target.receive(c.owner.runs)
	c.owner.runs, c.owner = 0, c.target
	c.endMigration()
}

func (c *cluster) endMigration() { c.target, c.lock = nil, "" }

// takeOver registers the machine on h, as HA or an operator does after its host was lost.
func (c *cluster) takeOver(h *host) {
	if c.ha && c.manager.selfFences {
		c.owner.runs = 0
	}
	c.owner, c.clean, c.restarting, c.replaced, c.lock = h, false, c.ha, false, ""
}

func (c *cluster) startAfresh(h *host) { c.start(h) }

// crash stops the machine for good.
func (c *cluster) crash(h *host) {
	if h == c.owner && hasProcess(h) {
		c.stop(false)
	}
	c.restarting, c.lock = false, ""
}

func (c *cluster) reboot(h *host) {
	if h == c.owner && hasProcess(h) {
		c.clean, c.restarting = false, c.ha
	}
	h.runs = 0
}

func (c *cluster) publish() {
	for _, h := range c.hosts {
		if h != c.owner && !h.lost {
			h.runs = 0
		}
	}
	switch {
	case c.owner.lost:
		c.target = nil // The source of a migration keeps its lock.
	case c.target != nil && c.target.lost:
		c.endMigration()
	case hasProcess(c.owner):
		c.known = fencing.On
	case c.owner.saved != 0:
		c.known = fencing.Suspended
	default:
		c.known = fencing.Off
	}
	c.setSpeed(managerHost, c.anyHost(isSlow))
	c.manager.publish()
}

func (c *cluster) observe(r fencing.Reading, quiet bool) {
	if quiet && (!r.Failed() || r.Failure.HostLost) {
		c.owner.noticed = true
	}
}

func (c *cluster) unexcused() (boots []boot) {
	for _, h := range c.hosts {
		if hasBoot(h) && (h == c.owner || c.manager.excuse(h) == noException) {
			boots = append(boots, max(h.runs, h.saved))
		}
	}
	return boots
}
