package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// These faults hit the first of three hypervisor hosts, which runs node-1 and, in a cluster of six, node-4.

var hypervisorPlatforms = []platform{onProxmox, onVSphere}

var hostRows = []faultRow{{
	name: "dead-host", title: "A hypervisor host dies, and nothing restarts its guests", platforms: hypervisorPlatforms,
	inject: func(p *product) { p.killHost(withoutHA) }, lasts: minutes(2.5, 8), repair: (*product).repairHost,
	confirm:            expectation{alertsYou, holdAlert, mayPage},
	withStorageFencing: byMode{confirm: provedByStorage},
}, {
	name: "isolated-host", title: "A hypervisor host loses its network", platforms: hypervisorPlatforms,
	inject: (*product).isolateHost, lasts: minutes(2.5, 8), repair: (*product).repairHost,
	confirm:            expectation{alertsYou, holdAlert, mayPage},
	withStorageFencing: byMode{confirm: provedByStorage},
}, {
	name: "platform-restart", title: "A hypervisor host dies, and HA restarts its guests", platforms: hypervisorPlatforms,
	inject: func(p *product) { p.killHost(withHA); p.scheduleHARestart() }, lasts: minutes(5.5, 6.5), repair: (*product).repairHost,
	confirm: expectation{waits, 6 * time.Minute, noPage},
}, {
	name: "no-spare-host", title: "A Proxmox host dies, and HA finds no host for its guest, counted from the state `recovery`", platforms: []platform{onProxmox}, size: 3,
	inject: (*product).killHostWithoutASpare, lasts: minutes(2, 4), repair: func(p *product) { p.setAffinityRule(""); p.repairHost() },
	confirm:            expectation{alertsYou, 30 * time.Second, mayPage},
	withStorageFencing: byMode{confirm: provedByStorage},
}}

const withHA, withoutHA = true, false

func (p *product) hostName(n int) string {
	if p.platform == onProxmox {
		return fmt.Sprint("pve-", n)
	}
	return fmt.Sprint("esxi-", n)
}

// firstHostGuests returns the nodes that start on the first host.
func (p *product) firstHostGuests() []string {
	guests := slices.DeleteFunc(slices.Clone(p.nodes), func(node string) bool { return numberOf(node)%3 != 1 })
	for _, node := range guests {
		p.touch(node)
	}
	return guests
}

// placeGuests moves the first host's guests to the nth host, and sets whether HA manages them.
func (p *product) placeGuests(n int, ha bool) {
	for _, node := range p.firstHostGuests() {
		if p.platform == onVSphere {
			p.vcenter.Place(p.servers[node].Machine, p.hostName(n), ha)
			continue
		}
		vm := p.proxmox.Get(vmID(node))
		vm.Node, vm.HA = p.hostName(n), ""
		if ha {
			vm.HA = "started"
		}
		p.proxmox.Put(vm)
	}
}

// setHostLost disconnects the first host from its platform, or reconnects it. On Proxmox, it is also the first management path.
func (p *product) setHostLost(lost bool) {
	p.hostLost = lost
	if p.platform == onVSphere {
		p.vcenter.LoseHost(p.hostName(1), lost)
		return
	}
	p.proxmox.Offline(p.hostName(1), lost)
	p.net.SetDown(managementHost(1), lost)
}

// loseHost lets the power watch see the guests on the first host, and then disconnects that host.
func (p *product) loseHost(ha bool) {
	p.placeGuests(1, ha)
	p.run(15 * time.Second)
	p.setHostLost(true)
}

func (p *product) killHost(ha bool) {
	p.loseHost(ha)
	for _, node := range p.firstHostGuests() {
		p.must(p.servers[node].ForceOff(byTest))
	}
}

// killHostWithoutASpare returns when Proxmox HA has fenced the host, and an affinity rule keeps its guest off the other hosts.
func (p *product) killHostWithoutASpare() {
	p.setAffinityRule("nodes")
	p.killHost(withHA)
	p.victim().awaitsHA = true
	p.run(2 * time.Minute)
	p.proxmox.Recover(p.hostName(1))
	p.victim().awaitsHA = false
}

func (p *product) isolateHost() {
	p.loseHost(withoutHA)
	for _, node := range p.firstHostGuests() {
		p.servers[node].isolated = true
	}
}

// evacuateHost migrates the guests live, which pauses each for a moment, and shuts the host down.
func (p *product) evacuateHost() {
	p.placeGuests(1, withoutHA)
	p.run(15 * time.Second)
	for _, node := range p.firstHostGuests() {
		p.must(p.servers[node].Suspend(byTest))
		p.run(time.Second)
		p.must(p.servers[node].Resume(byTest))
	}
	p.placeGuests(2, withoutHA)
	p.setHostLost(true)
}

// scheduleHARestart starts the guests on the second host. Proxmox first waits for the host's lock to expire. The delay on
// vSphere is an assumption.
func (p *product) scheduleHARestart() {
	at := time.Now().Add(p.between(2*time.Minute, 3*time.Minute))
	if p.platform == onVSphere {
		at = time.Now().Add(p.between(30*time.Second, 2*time.Minute))
	}
	for _, node := range p.firstHostGuests() {
		p.servers[node].awaitsHA = true
	}
	p.observers = append(p.observers, func() {
		if at.IsZero() || time.Now().Before(at) {
			return
		}
		at = time.Time{}
		for _, node := range p.firstHostGuests() {
			p.repair(node)
		}
		p.placeGuests(2, withHA)
	})
}

// repairHost brings the host back, with its guests and without HA, which would also undo a later power loss.
func (p *product) repairHost() {
	p.repairAll()
	p.returnHost()
}

// returnHost reconnects the host, and moves its guests back.
func (p *product) returnHost() {
	if p.syncPlatform != nil {
		p.syncPlatform()
	}
	p.setHostLost(false)
	p.placeGuests(1, withoutHA)
}

// onHypervisors runs a scenario on each platform.
func onHypervisors(t *testing.T, d site, scenario func(*product)) {
	t.Parallel()
	for _, on := range hypervisorPlatforms {
		d := d
		d.platform = on
		t.Run(string(on), func(t *testing.T) {
			t.Parallel()
			withProduct(t, d, scenario)
		})
	}
}

// awaitHostAlert waits for a page about the node that names the host and the way out.
func (p *product) awaitHostAlert(node string, within time.Duration) {
	p.t.Helper()
	p.await(within, "an alert that names the host of "+node, func() bool {
		return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool {
			text := fmt.Sprint(a.Annotations)
			return a.pages() && a.Labels["reason"] == "HostUnreachable" && strings.Contains(text, p.hostName(1)) && strings.Contains(text, "confirm-off "+node)
		})
	})
}

func TestOperatorConfirmsAllGuestsOfADeadHost(t *testing.T) {
	onHypervisors(t, site{size: 6}, func(p *product) {
		j := p.judged()
		p.killHost(withoutHA)
		for _, node := range p.firstHostGuests() {
			p.awaitHostAlert(node, holdAlert)
		}
		for _, node := range p.firstHostGuests() {
			p.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: node})
		}
		p.await(30*time.Second, "both workloads failed over", func() bool { return p.leftOn("node-1")+p.leftOn("node-4") == 0 })
		p.repairHost()
		j.awaitRecovery(clearTime)
	})
}

func TestStorageFenceCoversAnIsolatedHost(t *testing.T) {
	onHypervisors(t, site{imperfections: []imperfection{storageFencing}}, func(p *product) {
		p.isolateHost()
		p.await(90*time.Second, "blocklisted and failed over", func() bool { return p.ceph.blocked("node-1") && p.leftOn("node-1") == 0 })
		p.must(p.victim().ForceOff(byTest))
		p.repairHost()
		p.ceph.awaitClean(5 * time.Minute)
	})
}

// vSphere HA can restart the guests before any reading has seen them on the lost host.
func TestQuickPlatformRestartPagesNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere, size: 6, mode: fenceMode}, func(p *product) {
		j := p.judged()
		p.killHost(withHA)
		for _, node := range p.firstHostGuests() {
			p.repair(node)
			p.servers[node].bootsUntil = time.Now().Add(3 * time.Minute)
		}
		p.placeGuests(2, withHA)
		j.awaitRecovery(clearTime)
		p.expectPagesAbout()
	})
}

func TestPlatformThatFailsToRestartIsReported(t *testing.T) {
	onHypervisors(t, site{mode: fenceMode}, func(p *product) {
		p.killHost(withHA)
		p.run(5 * time.Minute)
		if held := p.newestCase("node-1").Status.Hold; held == nil || held.Why() != "AwaitingHA" || slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) {
			p.t.Errorf("got the hold %+v, want AwaitingHA and no page", held)
		}
		p.awaitHostAlert("node-1", time.Minute)
	})
}

// The new leader has seen no machine, and Proxmox drops the names of the dead host's machines after 5 minutes.
func TestOtherHostsStayFenceableWithoutTheLeadersHost(t *testing.T) {
	onHypervisors(t, site{size: 6, leaderFails: true}, func(p *product) {
		p.killHost(withoutHA)
		p.run(6 * time.Minute)
		for _, a := range p.alertmanager.all() {
			if a.pages() && !slices.Contains(p.firstHostGuests(), a.Labels["node"]) {
				p.t.Errorf("got %s, want pages only about the dead host's nodes", a)
			}
		}
		p.timeFailover("node-2", usualFailover+p.takeoverAfter("node-2"))
	})
}

func TestHungGuestIsFencedWhileAnotherHostIsDown(t *testing.T) {
	onHypervisors(t, site{mode: fenceMode}, func(p *product) {
		j := p.judged()
		p.evacuateHost()
		p.run(time.Minute)
		p.hangKernel()
		j.awaitFailover(powersOff, fencesAfterWait.deadline)
	})
}

func TestNodeDeletedFromAnIsolatedHostRaisesTheAlarm(t *testing.T) {
	onHypervisors(t, site{}, func(p *product) {
		p.isolateHost()
		p.run(6 * time.Minute)
		p.remove(nodesResource, "", "node-1")
		p.await(time.Minute, "a split-brain alert", func() bool {
			return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["reason"] == "PossibleSplitBrain" })
		})
	})
}
