package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

// copyRows involve copies of guests, which backup products create.
var copyRows = []faultRow{{
	name: "test-restore", title: "A restored backup of every Proxmox guest runs for 40 minutes", platforms: []platform{onProxmox}, size: 3,
	inject: func(p *product) { p.setRestoredCopies("running") }, lasts: minutes(38, 42), repair: func(p *product) { p.setRestoredCopies("stopped") },
	clears:  20 * time.Minute, // The alert ends with the next periodic check.
	confirm: pagesNobody,
}, {
	name: "inaccessible-guest", title: "A vSphere guest that has a stopped copy loses its datastore, and keeps running", platforms: []platform{onVSphere}, size: 3,
	earlier: (*product).addStoppedCopy, inject: (*product).loseDatastore, lasts: minutes(5, 8),
	repair: func(p *product) {
		p.vcenter.Delete(p.spareGuest)
		p.setInaccessible(false)
		p.unmanaged[p.target()] = false
		p.repairAll()
	},
	confirm: expectation{alertsYou, holdAlert, mayPage},
}}

// setRestoredCopies adds a copy of each Proxmox guest, with its name and UUID.
func (p *product) setRestoredCopies(status string) {
	for _, node := range p.nodes {
		v := p.proxmox.Get(vmID(node))
		v.ID, v.Status = v.ID+800, status
		p.proxmox.Put(v)
	}
}

// addStoppedCopy sets the spare guest's UUID to that of node-1, and waits for the periodic check.
func (p *product) addStoppedCopy() {
	p.vcenter.Change(p.spareGuest, func(vm *mo.VirtualMachine) { vm.Config.Uuid = uuidOf(p.target()) })
	p.unmanaged[p.target()] = true
	p.await(20*time.Minute, "the copy reported", func() bool { return p.fenceable(p.target()) == "False SeveralMachines" })
}

// setInaccessible hides node-1's guest from vCenter's search by UUID, as the loss of its datastore does
// (kubernetes/cloud-provider-vsphere#642).
func (p *product) setInaccessible(lost bool) {
	p.vcenter.Change(p.victim().Machine, func(vm *mo.VirtualMachine) {
		vm.Runtime.ConnectionState, vm.Config.Uuid = types.VirtualMachineConnectionStateConnected, uuidOf(p.target())
		if lost {
			vm.Runtime.ConnectionState, vm.Config.Uuid = types.VirtualMachineConnectionStateInaccessible, ""
		}
	})
}

// loseDatastore stops the kubelet. The guest can still write to its network volumes.
func (p *product) loseDatastore() {
	p.setInaccessible(true)
	p.stopKubelet()
}

func TestNewLeaderTakesNoCopyForAnInaccessibleGuest(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere, mode: guideMode, followsManual: true}, func(p *product) {
		p.addStoppedCopy()
		p.loseDatastore()
		p.changeLeader()
		if p.until(8*time.Minute, func() bool { return p.tainted("node-1") }) {
			p.t.Error("got a taint, while the node's machine is running")
		}
		p.awaitAlertThatSays(time.Second, "look for an inaccessible machine")
	})
}

// The copy is older than the record, so no reading of the machine has ever succeeded.
func TestCopyIsRecordedByAFailedReading(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere, mode: guideMode, followsManual: true}, func(p *product) {
		p.addStoppedCopy()
		p.remove(v1alpha1.FencingMachines, "", "node-1")
		p.changeLeader()
		p.await(20*time.Minute, "the copy reported again", func() bool { return p.fenceable("node-1") == "False SeveralMachines" })
		p.loseDatastore()
		p.changeLeader()
		expectUntaintedFor(p, 8*time.Minute)
	})
}

// No check has seen the copy, because the failure itself prompts an administrator to restore it.
func TestBackupThatIsRestoredDuringTheFailureProvesNothing(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere}, func(p *product) {
		p.loseDatastore()
		p.run(10 * time.Minute)
		p.changeLeader()
		p.vcenter.Change(p.spareGuest, func(vm *mo.VirtualMachine) { vm.Config.Uuid = uuidOf(p.target()) })
		if p.until(8*time.Minute, func() bool { return p.tainted("node-1") }) {
			p.t.Error("got a taint, while the node's machine is running")
		}
	})
}

// The Node runs on a restored backup, and the configuration still names the stopped original. The copy's storage fills up, so QEMU
// pauses it. It can resume with its memory.
func TestPausedProxmoxCopyBlocksTheProof(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, followsManual: true}, func(p *product) {
		p.victim().vanished = true // The server is now the copy, so it no longer decides the original's state.
		restored := p.proxmox.Get(vmID("node-1"))
		restored.ID += 800
		p.proxmox.Put(restored)
		p.changeProxmoxGuest("node-1", func(v *pveapi.VM) { v.Status, v.Uptime = "stopped", 0 })
		p.await(20*time.Minute, "the copy reported", func() bool { return p.fenceable("node-1") == "False SeveralMachines" })
		restored.QMP = "io-error"
		p.proxmox.Put(restored)
		p.stopKubelet()
		if p.until(4*time.Minute, func() bool { return p.tainted("node-1") }) {
			p.t.Error("got a taint, although the node's machine is only paused")
		}
	})
}

// A backup job for all guests includes a stopped copy, and starts a paused process for it.
func TestBackupOfAStoppedCopyRaisesNoAlert(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox}, func(p *product) {
		v := p.proxmox.Get(vmID("node-1"))
		v.ID, v.Lock, v.Task, v.Status, v.QMP = v.ID+800, "backup", "vzdump", "running", "prelaunch"
		p.proxmox.Put(v)
		p.run(35 * time.Minute)
		if got := p.alertmanager.all(); len(got) > 0 {
			p.t.Errorf("got %s, want no alert", got)
		}
		p.timeFailover("node-1", longFailover)
	})
}

func TestRemovingTheCopyCompletesAFailover(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere}, func(p *product) {
		p.addStoppedCopy()
		p.losePower()
		p.awaitAlertThatSays(holdAlert, "2 virtual machines have the UUID")
		p.vcenter.Delete(p.spareGuest)
		p.await(longFailover, "tainted", func() bool { return p.tainted("node-1") })
	})
}

func (p *product) awaitAlertThatSays(within time.Duration, text string) {
	p.t.Helper()
	p.await(within, "an alert that says "+text, func() bool {
		return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return strings.Contains(a.Annotations["description"], text) })
	})
}

func (p *product) changeProxmoxGuest(node string, change func(*pveapi.VM)) {
	v := p.proxmox.Get(vmID(node))
	change(&v)
	p.proxmox.Put(v)
}

// The host's management path fails too, which an obstacle on the other paths must not turn into a problem.
func TestStaleSnapshotLockIsReportedWhileAHostIsDown(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, followsManual: true}, func(p *product) {
		p.evacuateHost()
		for _, node := range p.nodes {
			p.changeProxmoxGuest(node, func(v *pveapi.VM) { v.Lock = "snapshot-delete" })
		}
		p.awaitAlertThatSays(35*time.Minute, "only if none is running, run qm unlock 10")
		p.run(20 * time.Minute)
		p.expectPagesAbout()
		for _, node := range p.nodes {
			if got := p.fenceable(node); got != "False ProviderBusy" {
				p.t.Errorf("%s: got Fenceable %q, want the lock", node, got)
			}
		}
	})
}

// vzdump starts a paused QEMU process for a stopped guest (VZDump/QemuServer.pm).
func TestBackupOfAFailedGuestIsNoRestart(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, size: 4, mode: guideMode, followsManual: true}, func(p *product) {
		p.timeFailover("node-1", usualFailover)
		p.run(2 * time.Minute)
		before, offSince := p.chatMessages.Load(), p.newestCase("node-1").Status.Taint.OffSince
		p.victim().vanished = true // The server no longer decides the guest's state.
		p.changeProxmoxGuest("node-1", func(v *pveapi.VM) { v.Lock, v.Task, v.Status, v.QMP = "backup", "vzdump", "running", "prelaunch" })
		p.run(40 * time.Minute)
		p.changeProxmoxGuest("node-1", func(v *pveapi.VM) { v.Lock, v.Task, v.Status, v.QMP = "", "", "stopped", "" })
		p.victim().vanished = false
		p.run(10 * time.Minute)
		if sent := p.chatMessages.Load() - before; sent > 0 || !p.tainted("node-1") {
			p.t.Errorf("got %d chat messages and the taint %t, want none and a taint", sent, p.tainted("node-1"))
		}
		if got := p.newestCase("node-1").Status.Taint.OffSince; !got.Equal(offSince) {
			p.t.Errorf("got the machine off since %v, want %v, from which untaint.deleteNodeAfter counts", got, offSince)
		}
	})
}
