package hypervisors

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"

	client "github.com/digitalocean/go-libvirt"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/libvirt"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
)

// libvirtSite is the platform of hosts without a manager. They can still reach each other while nodefence cannot reach them.
type libvirtSite struct {
	*world
	kvm
	// listed are the hosts in the configuration. If there is only one, the option hosts is not set.
	listed []*daemon
	// persist and undefine are the flags of this site's migrations.
	persist, undefine bool
	published         atomic.Pointer[[]libvirthost.Record]

	// knowledge is what the current leader can know.
	knowledge struct {
		// sightedOn is where the last On reading found the only process. sameRun is set until the guest runs in another one.
		sightedOn *daemon
		sameRun   bool
		// hadProcess contains every host on which a reading may have found a process.
		hadProcess map[*daemon]bool
		// sawDeparture is set if a reading showed that the domain has left the listed hosts, and mayHaveLeft if one could have.
		sawDeparture, mayHaveLeft bool
	}
}

func startLibvirt(w *world) platform {
	s := &libvirtSite{world: w, persist: w.chance(85)}
	s.undefine = s.persist && w.chance(20)
	definedEverywhere := w.chance(50)
	for i, h := range w.hosts {
		d := newDaemon(h, definedEverywhere)
		s.daemons = append(s.daemons, d)
		go libvirthost.Scripted{
			Name: machineName, UUID: client.UUID(lab.MustUUID(machineUUID)),
			Record:  func() libvirthost.Record { return (*s.published.Load())[i] },
			Create:  func() { s.poweredOn(d) },
			Destroy: func() { w.apply(s.stopEvent("is powered off", d, 0, client.DomainShutoffDestroyed)) },
		}.Serve(w.net.Listen(h.name + ":16514"))
	}
	s.listed = s.daemons[:pick(w, 1, 1, 2, 3, 3, 3, 3, 3, 3, 3)]
	w.log("%d listed hosts, defined everywhere: %t, persist: %t, undefine: %t", len(s.listed), definedEverywhere, s.persist, s.undefine)
	return s
}

func (s *libvirtSite) alone() bool             { return len(s.listed) == 1 }
func (s *libvirtSite) toleratesDeadHost() bool { return len(s.listed) == len(s.daemons) }
func (s *libvirtSite) on(h *host) *daemon      { return s.daemons[slices.Index(s.hosts, h)] }

func (s *libvirtSite) newLeader() (providers.Driver, providers.Machine) {
	var options struct {
		Hosts []string `json:"hosts,omitempty"`
	}
	for _, d := range s.listed[1:] {
		options.Hosts = append(options.Hosts, d.name)
	}
	text, err := json.Marshal(options)
	if err != nil {
		s.t.Fatal(err)
	}
	k := &s.knowledge
	k.sightedOn, k.hadProcess, k.sawDeparture, k.mayHaveLeft = nil, map[*daemon]bool{}, false, s.departed()
	return s.newDriver(libvirt.New, string(text)), providers.Machine{Address: s.listed[0].name}
}

// prepare often lets the driver see the guest outlive another host.
func (s *libvirtSite) prepare() {
	if other := s.hosts[1]; s.toleratesDeadHost() && s.chance(80) {
		s.apply(pick(s.world, s.isolate(other, 0), s.isolate(other, 0), s.changeSpeed(other)))
		s.read(false)
	}
}

func (s *libvirtSite) events() (events []event) {
	if m := s.migration; m != nil && m.handedOver {
		events = []event{
			{"is confirmed as migrated", m.from.host, 60, func() { s.confirm(s.undefine) }},
			{"stays paused, unconfirmed", m.from.host, 30, s.abandon},
			s.stopEvent("has its paused copy destroyed", m.from, 40, client.DomainShutoffDestroyed),
		}
	} else if m != nil {
		events = []event{
			{"takes the guest over", m.to.host, 100, func() { s.handOver(s.persist) }},
			s.stopEvent("has its incoming migration cancelled", m.to, 20, client.DomainShutoffFailed),
			s.stopEvent("loses its incoming QEMU", m.to, 30, client.DomainShutoffCrashed),
			s.stopEvent("loses the client of its incoming migration", m.to, 5, client.DomainShutoffDestroyed),
		}
	}
	for _, d := range s.daemons {
		switch m := s.migration; {
		case d.dead, m != nil && (d == m.from || d == m.to):
			continue
		case d.running():
			events = append(events, s.eventsOfRunning(d)...)
		case d.Active():
			events = append(events, s.stopEvent("has its paused copy destroyed", d, 40, client.DomainShutoffDestroyed))
		default:
			events = append(events, s.eventsOfStopped(d)...)
		}
		events = append(events, event{"restarts its daemon", d.host, 1, func() {
			d.restart()
			s.net.CloseConnections(d.name)
		}})
	}
	return events
}

func (s *libvirtSite) stopEvent(kind string, d *daemon, weight int, reason client.DomainShutoffReason) event {
	return event{kind, d.host, weight, func() { s.stop(d, reason) }}
}

func (s *libvirtSite) eventsOfRunning(d *daemon) []event {
	events := []event{
		s.stopEvent("shuts down", d, 3, client.DomainShutoffShutdown),
		s.stopEvent("is destroyed", d, 3, client.DomainShutoffDestroyed),
		s.stopEvent("crashes", d, 3, client.DomainShutoffCrashed),
		{"saves to a file", d.host, 1, func() { s.saveToFile(d) }},
	}
	if d.Persistent {
		events = append(events, event{"makes a managed save", d.host, 1, func() { s.managedSave(d) }})
	}
	for _, to := range s.daemons {
		if s.migration == nil && !to.dead && !to.Active() {
			weight := 8
			if to.lost {
				weight = 40
			}
			events = append(events, event{"begins an incoming migration", to.host, weight, func() { s.beginMigration(d, to) }})
		}
	}
	return events
}

// eventsOfStopped lets an operator start the domain, unless it has a process on a host that responds.
func (s *libvirtSite) eventsOfStopped(d *daemon) (events []event) {
	if slices.ContainsFunc(s.daemons, func(other *daemon) bool { return other.Active() && (!other.lost || d.lost) }) {
		return nil
	}
	if s.file != 0 {
		events = append(events, event{"restores the file", d.host, 20, func() { s.restore(d) }})
	}
	if d.Persistent {
		events = append(events,
			event{"starts", d.host, 15, func() { s.start(d, s.newBoot()) }},
			event{"fails to start", d.host, 2, func() { s.failToStart(d) }})
	}
	return events
}

func (s *libvirtSite) startAfresh(h *host) {
	for _, d := range s.daemons {
		if d.isShutOff(client.DomainShutoffSaved) {
			d.restart()
		}
	}
	s.on(h).Persistent = true
	s.start(s.on(h), s.newBoot())
}

func (s *libvirtSite) crash(h *host) {
	d := s.on(h)
	if d.Active() {
		s.stop(d, client.DomainShutoffCrashed)
	}
	d.ManagedSave = h.saved != 0
}

func (s *libvirtSite) reboot(h *host) {
	s.crash(h)
	s.on(h).restart()
	s.net.CloseConnections(h.name)
}

func (s *libvirtSite) publish() {
	var records []libvirthost.Record
	k := &s.knowledge
	for _, d := range s.daemons {
		records = append(records, d.Record)
		s.net.SetDown(d.name, d.lost)
		s.setSpeed(d.name, d.slow)
		if last := s.published.Load(); d.running() && last != nil && (*last)[len(records)-1].State != client.DomainRunning {
			k.sameRun = false
		}
	}
	s.published.Store(&records)
	k.sawDeparture = k.sawDeparture && !slices.ContainsFunc(s.listed, (*daemon).running)
	k.mayHaveLeft = k.mayHaveLeft || s.departed()
}

// departed reports whether the listed hosts' records show that the domain has left them, or is leaving the only one.
func (s *libvirtSite) departed() bool {
	migrated := func(d *daemon) bool { return d.isShutOff(client.DomainShutoffMigrated) && !d.ManagedSave }
	if d := s.listed[0]; s.alone() && d.State == client.DomainPaused {
		return true
	}
	return slices.ContainsFunc(s.listed, migrated) && !slices.ContainsFunc(s.listed, func(d *daemon) bool { return d.Exists() && !migrated(d) })
}

// ended reports whether the record is that of a guest that stopped on this host. A failed incoming migration can leave it too.
func (d *daemon) ended() bool {
	return d.isShutOff(client.DomainShutoffShutdown, client.DomainShutoffDestroyed, client.DomainShutoffCrashed)
}

func (s *libvirtSite) observe(r fencing.Reading, quiet bool) {
	k := &s.knowledge
	if !quiet {
		// The reading may have seen any of the states in between.
		k.sightedOn = nil
		for _, d := range s.daemons {
			k.hadProcess[d] = true
		}
		return
	}
	if d := k.sightedOn; d != nil && (d.lost || !d.running() && !d.ended()) {
		s.noticeAll()
	}
	k.sawDeparture = k.sawDeparture || s.departed() && !slices.ContainsFunc(s.listed, func(d *daemon) bool { return d.lost })
	var active []*daemon
	for _, d := range s.daemons {
		d.noticed = d.noticed || !d.lost && !d.slow
		if d.Active() {
			active, k.hadProcess[d] = append(active, d), true
		}
	}
	if r.Power == fencing.On {
		k.sightedOn, k.mayHaveLeft = nil, false
		if len(active) == 1 {
			k.sightedOn, k.sameRun = active[0], true
		}
	}
}

func (s *libvirtSite) unexcused() (boots []boot) {
	for _, d := range s.daemons {
		if s.excuse(d) == noException {
			boots = append(boots, d.runs, d.saved)
		}
	}
	if s.excuseFile() == noException {
		boots = append(boots, s.file)
	}
	return slices.DeleteFunc(boots, func(b boot) bool { return b == 0 })
}

// excuse returns the exception that covers a boot on d.
func (s *libvirtSite) excuse(d *daemon) exception {
	switch listed := slices.Contains(s.listed, d); {
	case listed && d.wasLost && !d.noticed:
		return unseenMove
	case !listed && !s.knowledge.sawDeparture && (!s.alone() || s.listed[0].ended()):
		return unlistedHost
	}
	return noException
}

func (s *libvirtSite) excuseFile() exception {
	if slices.ContainsFunc(s.listed, func(d *daemon) bool { return !d.lost && d.isShutOff(client.DomainShutoffSaved) }) {
		return noException
	}
	return savedToFile
}

func (s *libvirtSite) owesOff() bool {
	saved := slices.ContainsFunc(s.listed, func(d *daemon) bool { return d.isShutOff(client.DomainShutoffSaved) })
	defined := slices.ContainsFunc(s.listed, func(d *daemon) bool { return d.Persistent })
	return defined && !saved && !s.knowledge.mayHaveLeft && (!s.alone() || s.listed[0].ended())
}

// afterReading sometimes powers the machine off or on, as the controller would after this reading.
func (s *libvirtSite) afterReading(r fencing.Reading) {
	switch {
	case r.Power == fencing.On && s.chance(5):
		s.command("power-off", s.driver.PowerOff)
	case r.Power == fencing.Off && s.chance(40):
		s.command("power-on", s.driver.PowerOn)
	}
}

func (s *libvirtSite) command(name string, send func(context.Context, providers.Machine) error) {
	ctx, cancel := s.beginCall(commandTimeout)
	defer cancel()
	for _, d := range s.daemons {
		s.knowledge.hadProcess[d] = s.knowledge.hadProcess[d] || d.Active()
	}
	result := "succeeds"
	if err := send(ctx, s.machine); err != nil {
		result = fmt.Sprint("fails: ", err)
	}
	s.log("%s %s", name, result)
}

// poweredOn executes and checks the driver's power-on.
func (s *libvirtSite) poweredOn(d *daemon) {
	if last := s.lastRun.on; d != last && !s.anyHost(hasProcess) && s.excusePowerOn(d) == noException {
		s.fail(wrongHost, "the machine last ran on %s, but was started on %s", last.name, d.name)
	}
	s.apply(event{kind: "is powered on", on: d.host, do: func() { s.start(d, s.newBoot()) }})
}

// excusePowerOn covers a last run that the leader did not see, and that left no record or one that cannot be told from an older one.
func (s *libvirtSite) excusePowerOn(d *daemon) exception {
	last, k := s.lastRun, s.knowledge
	seen := k.sameRun && k.sightedOn == last.on
	if !seen && (last.transient || last.on.lost || !slices.Contains(s.listed, last.on) || k.hadProcess[d]) {
		return unseenRun
	}
	return noException
}
