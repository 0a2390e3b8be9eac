package hypervisors

import (
	client "github.com/digitalocean/go-libvirt"

	"github.com/nodefence/nodefence/test/lab/libvirthost"
)

// kvm models libvirt's QEMU driver on several hosts, after src/qemu/qemu_migration.c and qemu_process.c.
// TestModelMatchesLibvirtd compares each transition with two real daemons.
type kvm struct {
	daemons   []*daemon
	migration *migration
	// file is the boot that virsh save has written to a file, from which any host can restore it.
	file boot
	// lastRun is the last process that stopped while it was running.
	lastRun struct {
		on        *daemon
		transient bool
	}
}

// daemon is one host and its record of the domain.
type daemon struct {
	*host
	libvirthost.Record
	lastID int32
}

type migration struct {
	from, to *daemon
	// handedOver is set once the destination runs the guest. The source is then paused until a client confirms that.
	handedOver bool
}

func newDaemon(h *host, defined bool) *daemon {
	return &daemon{host: h, Record: libvirthost.Record{State: client.DomainShutoff, Persistent: defined}}
}

func (d *daemon) running() bool { return d.State == client.DomainRunning }

func (d *daemon) isShutOff(reasons ...client.DomainShutoffReason) bool {
	for _, reason := range reasons {
		if !d.Active() && d.Persistent && d.Reason == int32(reason) {
			return true
		}
	}
	return false
}

// newProcess starts QEMU with the next ID.
func (d *daemon) newProcess(state client.DomainState, reason int32) {
	d.lastID++
	d.State, d.Reason, d.ID = state, reason, d.lastID
}

// shutOff overwrites the reason, whatever the process was for.
func (d *daemon) shutOff(reason client.DomainShutoffReason) {
	d.State, d.Reason, d.runs = client.DomainShutoff, int32(reason), 0
}

// restart restarts the daemon, which keeps only the state of running processes.
func (d *daemon) restart() {
	d.lastID = d.ID
	if !d.Active() {
		d.Reason, d.lastID = int32(client.DomainShutoffUnknown), 0
	}
}

// start resumes the managed save, or else starts a new boot. That makes a saved file useless, because the disks change.
func (k *kvm) start(d *daemon, fresh boot) {
	d.newProcess(client.DomainRunning, int32(client.DomainRunningBooted))
	d.receive(fresh)
	if d.ManagedSave {
		d.runs, d.Reason = d.saved, int32(client.DomainRunningRestored)
	}
	d.saved, d.ManagedSave, k.file = 0, false, 0
}

func (*kvm) failToStart(d *daemon) {
	d.newProcess(client.DomainPaused, int32(client.DomainPausedStartingUp))
	d.shutOff(client.DomainShutoffFailed)
}

// stop ends d's process, and any migration that it is part of.
func (k *kvm) stop(d *daemon, reason client.DomainShutoffReason) {
	if m := k.migration; m != nil && (d == m.from || d == m.to) {
		k.migration = nil
		if d == m.from && !m.handedOver {
			m.to.shutOff(client.DomainShutoffFailed)
		}
	}
	if d.running() {
		k.lastRun.on, k.lastRun.transient = d, !d.Persistent
	}
	d.shutOff(reason)
}

func (k *kvm) managedSave(d *daemon) {
	d.saved, d.ManagedSave = d.runs, true
	k.stop(d, client.DomainShutoffSaved)
}

func (k *kvm) saveToFile(d *daemon) {
	k.file = d.runs
	k.stop(d, client.DomainShutoffSaved)
}

func (k *kvm) restore(d *daemon) {
	d.newProcess(client.DomainRunning, int32(client.DomainRunningRestored))
	d.receive(k.file)
	k.file = 0
}

// beginMigration starts an empty process on the destination.
func (k *kvm) beginMigration(from, to *daemon) {
	k.migration = &migration{from: from, to: to}
	to.newProcess(client.DomainPaused, int32(client.DomainPausedMigration))
}

// handOver pauses the source and resumes the guest on the destination. persist is virsh migrate --persistent.
func (k *kvm) handOver(persist bool) {
	m := k.migration
	m.handedOver = true
	m.from.State, m.from.Reason = client.DomainPaused, int32(client.DomainPausedMigration)
	m.to.State, m.to.Reason, m.to.Persistent = client.DomainRunning, int32(client.DomainRunningMigrated), m.to.Persistent || persist
	m.to.receive(m.from.runs)
}

// confirm ends the source's process. undefine is virsh migrate --undefinesource.
func (k *kvm) confirm(undefine bool) {
	from := k.migration.from
	k.stop(from, client.DomainShutoffMigrated)
	if undefine && !from.ManagedSave {
		from.Persistent = false
	}
}

// abandon leaves the source paused, as when the client disconnects before it confirms (qemuMigrationAnyConnectionClosed).
func (k *kvm) abandon() { k.migration = nil }
