//go:build integration

package hypervisors

import (
	"strings"
	"testing"
	"time"

	client "github.com/digitalocean/go-libvirt"

	"github.com/nodefence/nodefence/test/lab/libvirthost"
	"github.com/nodefence/nodefence/test/peers"
)

// twin is a real daemon with QEMU, and its model.
type twin struct {
	libvirtd *libvirthost.Daemon
	model    *daemon
}

// comparison applies each transition to both the model and the real daemons.
type comparison struct {
	*testing.T
	kvm
	twins      []twin
	definition string
}

// TestModelMatchesLibvirtd runs every transition of kvm on two real daemons, and compares the records after each.
func TestModelMatchesLibvirtd(t *testing.T) {
	c := &comparison{T: t, definition: libvirthost.QEMUDefinition(machineName, machineUUID, peers.Require(t, "qemu-system-x86_64"))}
	for _, name := range []string{"a", "b"} {
		d, err := libvirthost.StartQEMU(t.Context(), peers.Require(t, "libvirtd"))
		c.must(err)
		t.Cleanup(d.Close)
		c.twins = append(c.twins, twin{d, newDaemon(&host{name: name}, false)})
	}
	a, b := c.twins[0], c.twins[1]
	c.define(a, c.definition)
	a.model.Persistent = true
	c.compare("a definition")
	c.boot(a)

	c.migrate(a, b, 0, c.cancel)
	c.migrate(a, b, 0, c.succeed)
	c.destroy(b) // The transient domain disappears.
	c.boot(a)
	c.migrate(a, b, client.MigratePersistDest, c.succeed)
	for _, outcome := range []func(*realMigration){c.cancel, c.killDestination, c.disconnect} {
		c.migrate(b, a, client.MigratePersistDest, outcome)
	}
	c.restartDaemon(a)
	c.restartDaemon(b)
	c.migrate(b, a, client.MigratePersistDest, c.leaveUnconfirmed)
	c.restartDaemon(b)
	c.destroy(b)

	c.must(a.libvirtd.Do(machineName, libvirthost.ManagedSave))
	c.managedSave(a.model)
	c.compare("a managed save")
	c.restartDaemon(a)
	c.boot(a)

	file := a.libvirtd.File("memory")
	c.must(a.libvirtd.Do(machineName, func(l *client.Libvirt, d client.Domain) error { return l.DomainSave(d, file) }))
	c.saveToFile(a.model)
	c.compare("a save to a file")
	c.must(c.connect(b).DomainRestore(file))
	c.restore(b.model)
	c.compare("a restore on the other host")

	c.define(a, strings.Replace(c.definition, "</devices>", `<serial type="dev"><source path="/nonexistent"/></serial></devices>`, 1))
	_ = a.libvirtd.Do(machineName, libvirthost.Create) // The record shows the failure.
	c.failToStart(a.model)
	c.compare("a failed start")

	c.migrate(b, a, client.MigratePersistDest|client.MigrateUndefineSource, c.succeed)
	c.must(a.libvirtd.Kill(machineName))
	c.stop(a.model, client.DomainShutoffCrashed)
	c.compare("a crash")
}

func (c *comparison) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// compare waits until the daemons report what the model does, because they handle some events in the background.
func (c *comparison) compare(after string) {
	c.Helper()
	visible := func(r libvirthost.Record) libvirthost.Record {
		if !r.Active() {
			r.ID = 0
		}
		if !r.Exists() {
			r.Reason = 0
		}
		return r
	}
	for _, h := range c.twins {
		for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
			got, err := h.libvirtd.Record(machineName)
			if err == nil && visible(got) == visible(h.model.Record) {
				break
			}
			if time.Now().After(end) {
				c.Fatalf("after %s, %s reports %+v (error: %v), but the model %+v", after, h.model.name, got, err, h.model.Record)
			}
		}
	}
}

func (c *comparison) connect(h twin) *client.Libvirt {
	l, err := h.libvirtd.Connect()
	c.must(err)
	c.Cleanup(func() { _ = l.Disconnect() })
	return l
}

func (c *comparison) define(h twin, definition string) {
	_, err := c.connect(h).DomainDefineXML(definition)
	c.must(err)
}

func (c *comparison) boot(h twin) {
	c.must(h.libvirtd.Do(machineName, libvirthost.Create))
	c.start(h.model, 1)
	c.compare("a start")
}

func (c *comparison) destroy(h twin) {
	c.must(h.libvirtd.Do(machineName, libvirthost.Destroy))
	c.stop(h.model, client.DomainShutoffDestroyed)
	c.compare("a destroy")
}

func (c *comparison) restartDaemon(h twin) {
	c.must(h.libvirtd.Restart(c.Context()))
	if h.model.Active() { // This call waits until the daemon has reconnected to QEMU.
		c.must(h.libvirtd.Do(machineName, func(l *client.Libvirt, d client.Domain) error {
			_, err := l.DomainMemoryStats(d, 1, 0)
			return err
		}))
	}
	h.model.restart()
	c.compare("a restart of a daemon")
}

// realMigration is a client that calls the phases of a migration one by one, as virsh migrate does.
type realMigration struct {
	from, to            twin
	source, destination *client.Libvirt
	domain              client.Domain
	flags               client.DomainMigrateFlags
	uri                 client.OptString
	cookie              []byte
}

// migrate runs the phases Begin and Prepare, and leaves the rest to outcome.
func (c *comparison) migrate(from, to twin, flags client.DomainMigrateFlags, outcome func(*realMigration)) {
	m := &realMigration{
		from: from, to: to, source: c.connect(from), destination: c.connect(to),
		flags: flags | client.MigrateLive | client.MigrateChangeProtection, uri: client.OptString{"unix://" + to.libvirtd.File("migration")},
	}
	var err error
	m.domain, err = m.source.DomainLookupByName(machineName)
	c.must(err)
	cookie, definition, err := m.source.DomainMigrateBegin3(m.domain, nil, uint64(m.flags), nil, 0)
	c.must(err)
	m.cookie, _, err = m.destination.DomainMigratePrepare3(cookie, m.uri, uint64(m.flags), nil, 0, definition)
	c.must(err)
	c.beginMigration(from.model, to.model)
	c.compare("the beginning of a migration")
	outcome(m)
}

// transfer runs the phases Perform and Finish.
func (c *comparison) transfer(m *realMigration) {
	cookie, err := m.source.DomainMigratePerform3(m.domain, nil, m.cookie, nil, m.uri, uint64(m.flags), nil, 0)
	c.must(err)
	_, m.cookie, err = m.destination.DomainMigrateFinish3(machineName, cookie, nil, m.uri, uint64(m.flags), 0)
	c.must(err)
	c.handOver(m.flags&client.MigratePersistDest != 0)
	c.compare("a handover")
}

func (c *comparison) succeed(m *realMigration) {
	c.transfer(m)
	c.must(m.source.DomainMigrateConfirm3(m.domain, m.cookie, uint64(m.flags), 0))
	c.confirm(m.flags&client.MigrateUndefineSource != 0)
	c.compare("a confirmed migration")
}

func (c *comparison) leaveUnconfirmed(m *realMigration) {
	c.transfer(m)
	c.must(m.source.Disconnect())
	c.abandon()
	c.compare("an unconfirmed migration")
}

func (c *comparison) cancel(m *realMigration) {
	if _, _, err := m.destination.DomainMigrateFinish3(machineName, nil, nil, m.uri, uint64(m.flags), 1); err == nil {
		c.Fatal("the cancelled migration succeeded")
	}
	c.abort(m, client.DomainShutoffFailed, "a cancelled migration")
}

func (c *comparison) killDestination(m *realMigration) {
	c.must(m.to.libvirtd.Kill(machineName))
	c.abort(m, client.DomainShutoffCrashed, "the death of the incoming QEMU")
}

func (c *comparison) disconnect(m *realMigration) {
	c.must(m.destination.Disconnect())
	c.abort(m, client.DomainShutoffDestroyed, "the loss of a migration's client")
}

func (c *comparison) abort(m *realMigration, reason client.DomainShutoffReason, what string) {
	c.must(m.source.DomainMigrateConfirm3(m.domain, nil, uint64(m.flags), 1))
	c.stop(m.to.model, reason)
	c.compare(what)
}
