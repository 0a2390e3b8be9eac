package simulation

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
)

// faultGroups are the tables of docs/evaluation/failure-types.md.
var faultGroups = []struct {
	name string
	rows []faultRow
}{
	{"power", powerRows}, {"hangs", hangRows}, {"network", networkRows}, {"outages", outageRows},
	{"virtual", slices.Concat(cloudRows, hostRows)}, {"maintenance", maintenanceRows},
}

func matrixRows() (rows []faultRow) {
	for _, g := range faultGroups {
		rows = append(rows, g.rows...)
	}
	return rows
}

// minutes returns a range for faultRow.lasts.
func minutes(shortest, longest float64) [2]time.Duration {
	return [2]time.Duration{time.Duration(shortest * float64(time.Minute)), time.Duration(longest * float64(time.Minute))}
}

// These expectations apply to several rows.
var (
	plainFailover   = expectation{failsOver, usualFailover, ""}
	pagesNobody     = expectation{waits, holdAlert, ""}
	reportsRunning  = expectation{alertsYou, holdAlert, "PoweredOn Restarted"}
	waitsForBoot    = expectation{waits, waitAlert, "PoweredOn Restarted PowerOffWaits"}
	fencesAfterWait = expectation{powersOff, 6 * time.Minute, "PowerOffWaits"}
	fencesSilent    = expectation{powersOff, 90 * time.Second, ""}
	reportsNoAPI    = expectation{alertsYou, 135 * time.Second, "NoLeader"}
)

// stormClears allows for budget.cooldown.
const stormClears = 5*time.Minute + clearTime

var powerRows = []faultRow{{
	name: "power-loss", title: "The machine loses power, and its BMC responds",
	inject: (*product).losePower, lasts: minutes(0, 1),
	confirm: plainFailover,
}, {
	name: "graceful-shutdown", title: "A graceful node shutdown stops all pods",
	inject: func(p *product) { p.announceShutdown(); p.stopWorkload("node-1") }, lasts: minutes(0.5, 3),
	confirm: pagesNobody,
}, {
	name: "incomplete-shutdown", title: "A graceful node shutdown of 20 s leaves pods behind",
	inject: (*product).announceShutdown, lasts: minutes(0, 1),
	confirm: expectation{failsOver, usualFailover + 20*time.Second, ""},
}, {
	name: "undetected-shutdown", title: "The kubelet [does not detect](#shutdowns-that-the-kubelet-does-not-detect) a shutdown of 20 s",
	inject: func(p *product) { p.stopKubelet(); p.must(p.victim().GracefulShutdown(byTest)) }, lasts: minutes(0, 1),
	confirm: expectation{failsOver, usualFailover + 20*time.Second, ""},
}, {
	name: "dead-bmc", title: "The BMC loses power too", platforms: bareMetal, restartsBMCs: true,
	inject: func(p *product) { p.losePower(); p.net.SetDown(managementHost(1), true) }, lasts: minutes(2.5, 12),
	repair:  func(p *product) { p.restartEndpoint(1); p.repair("node-1") },
	confirm: expectation{alertsYou, holdAlert, "Unreachable PoweredOn Restarted PowerOffWaits"},
}, {
	name: "bmc-restart", title: "The machine loses power soon after its BMC has restarted", platforms: []platform{onRedfish}, restartsBMCs: true,
	inject: func(p *product) { p.restartEndpoint(1); p.run(p.between(0, 5*time.Minute)); p.losePower() }, lasts: minutes(0, 1),
	confirm: expectation{failsOver, usualFailover + 90*time.Second, ""},
}}

var hangRows = []faultRow{{
	name: "hang", title: "The machine hangs",
	inject: (*product).hangKernel, lasts: minutes(2, 3),
	confirm: reportsRunning, fence: fencesAfterWait, whenSilent: fencesSilent,
}, {
	name: "kubelet-stops", title: "Only the kubelet stops",
	inject: (*product).stopKubelet, lasts: minutes(2, 3),
	confirm: reportsRunning, fence: fencesAfterWait,
}, {
	name: "reported-restart", title: "The kernel panics and restarts, and Redfish reports the reset", platforms: []platform{onRedfish},
	inject:  (*product).resetMachine,
	confirm: waitsForBoot,
}, {
	name: "unreported-restart", title: "The kernel panics and restarts, and nothing reports the reset", platforms: []platform{onIPMI, onProxmox, onVSphere, onEC2},
	inject: (*product).resetMachine, lasts: minutes(4, 4.5),
	confirm: waitsForBoot, whenSilent: expectation{mayInterrupt, waitAlert, "PowerOffWaits"},
}, {
	name: "crash-dump", title: "The kernel panics and reports a crash dump of up to 7 minutes",
	inject: (*product).writeCrashDump, lasts: minutes(3, 7),
	confirm: waitsForBoot,
}, {
	name: "slow-boot", title: "A boot outlasts its wait",
	inject: func(p *product) { p.resetMachine(); p.stopKubelet() }, lasts: minutes(3, 4),
	confirm: expectation{alertsYou, waitAlert, "PoweredOn Restarted"}, fence: expectation{powersOff, 11 * time.Minute, "PowerOffWaits"},
}, {
	name: "boot-loop", title: "The machine is in a boot loop",
	inject: (*product).loopBoots, lasts: minutes(3, 4),
	confirm: expectation{alertsYou, waitAlert, "PoweredOn Restarted"}, fence: expectation{powersOff, 18 * time.Minute, "PowerOffWaits"},
}, {
	name: "broken-runtime", title: "The node is `NotReady` but sends heartbeats",
	inject: func(p *product) { p.kubelets["node-1"].notReady = true }, lasts: minutes(8, 9),
	confirm: expectation{alertsYou, 7 * time.Minute, "NodeBroken"},
}, {
	name: "flapping", title: "The node fails briefly every 2 minutes",
	inject: (*product).flapKubelet, lasts: minutes(6.5, 7), clears: 15*time.Minute + clearTime,
	confirm: expectation{alertsYou, 6 * time.Minute, "NodeFlapping PoweredOn"},
}, {
	name: "memory-pressure", title: "Memory or disk pressure delays heartbeats by up to 30 s",
	inject: (*product).stopKubelet, lasts: minutes(0.2, 0.5),
	confirm: pagesNobody,
}}

// A replica that was cut off sees no leader, and may deliver that warning when its network returns.
var networkRows = []faultRow{{
	name: "isolated-node", title: "One node loses its network",
	inject: isolating("node-1"), lasts: minutes(2, 3),
	confirm: reportsRunning.permitting("NoLeader"), fence: fencesAfterWait, whenSilent: fencesSilent,
}, {
	name: "switch", title: "A switch disconnects two of six nodes for up to 9 minutes", size: 6,
	inject: isolating("node-1", "node-2"), lasts: minutes(4, 9),
	confirm: expectation{alertsYou, holdAlert, "PoweredOn PowerOffWaits Storm NoLeader"},
}, {
	name: "long-switch", title: "A switch disconnects two of six nodes for longer", size: 6,
	inject: isolating("node-1", "node-2"), lasts: minutes(2, 3),
	confirm: reportsRunning.permitting("NoLeader"), fence: expectation{powersOff, 12 * time.Minute, "Storm PowerOffWaits Budget"},
}, {
	name: "switch-storm", title: "A switch disconnects three of six nodes", size: 6,
	inject: isolating("node-1", "node-2", "node-4"), lasts: minutes(2.5, 12), clears: stormClears,
	confirm: expectation{alertsYou, holdAlert, "Storm NoLeader"},
}, {
	name: "switch-quorum", title: "A switch disconnects two of three control plane nodes", size: 3,
	inject: isolating("node-1", "node-2"), lasts: minutes(3, 12),
	confirm: reportsNoAPI,
}, {
	name: "brief-management-outage", title: "The management network fails for up to 1 minute",
	inject: func(p *product) { p.setManagementDown(true) }, lasts: minutes(0.1, 1),
	confirm: pagesNobody,
}, {
	name: "management-outage", title: "The management network stays down",
	inject: func(p *product) { p.setManagementDown(true) }, lasts: minutes(21, 25),
	confirm: expectation{alertsYou, 20 * time.Minute, "Unreachable"},
}}

var outageRows = []faultRow{{
	name: "api-restart", title: "The API server restarts within 45 s",
	inject: func(p *product) { p.apiFault = apiUnreachable }, lasts: minutes(0.1, 0.75),
	confirm: pagesNobody,
}, {
	name: "api-outage", title: "The API server stays down",
	inject: func(p *product) { p.apiFault = apiUnreachable }, lasts: minutes(3, 12),
	confirm: reportsNoAPI,
}, {
	name: "etcd-quorum", title: "etcd loses its quorum with two of three machines", size: 3,
	inject: func(p *product) { p.losePower(); p.must(p.servers["node-2"].ForceOff(byTest)) }, lasts: minutes(3, 12),
	confirm: reportsNoAPI.permitting(waitsForBoot.alerts),
}, {
	name: "etcd-full", title: "etcd rejects writes",
	inject: func(p *product) { p.apiFault = apiReadOnly }, lasts: minutes(3, 12),
	confirm: reportsNoAPI,
}, {
	name: "dns", title: "DNS fails", byName: true,
	inject: func(p *product) { p.dns.down.Store(true) }, lasts: minutes(1, 6),
	confirm: pagesNobody,
}, {
	name: "dns-host", title: "The machine that runs DNS loses power", byName: true,
	inject: func(p *product) { p.dns.down.Store(true); p.losePower() }, lasts: minutes(0, 1),
	confirm: plainFailover,
}, {
	name: "blackout", title: "All machines boot after a blackout", restartsBMCs: true,
	inject: (*product).blackOut, repair: func(*product) {}, clears: stormClears,
	confirm: expectation{waits, waitAlert, "PoweredOn Restarted PowerOffWaits Storm"},
}}

var maintenanceRows = []faultRow{{
	name: "drained-reboot", title: "A drained node shuts down",
	inject: func(p *product) {
		p.cordon("node-1", true)
		p.stopWorkload("node-1")
		p.run(10 * time.Second)
		p.losePower()
	}, lasts: minutes(0.1, 4),
	repair:  (*product).bootAndUncordon,
	confirm: pagesNobody,
}, {
	name: "interrupted-drain", title: "A machine stops during its drain, like a reclaimed spot instance",
	inject: func(p *product) {
		p.cordon("node-1", true)
		p.run(10 * time.Second)
		p.terminate("node-1")
		p.losePower()
	}, lasts: minutes(0, 1),
	repair:  (*product).bootAndUncordon,
	confirm: plainFailover,
}, {
	name: "pause-ends", title: "You end a pause while the machine boots",
	inject:  func(p *product) { p.remove(v1alpha1.FencingRequests, "", p.servicePaused(time.Hour)) },
	confirm: waitsForBoot.permitting("Paused"),
}, {
	name: "pause-expires", title: "A pause expires while the machine boots",
	inject:  func(p *product) { p.servicePaused(0) },
	confirm: waitsForBoot.permitting("Paused"),
}}

var cloudRows = []faultRow{{
	name: "instance-deleted", title: "An instance is terminated by mistake", platforms: []platform{onEC2}, size: 6,
	inject: (*product).terminateInstance, lasts: minutes(0, 2),
	repair:  func(p *product) { p.remove(nodesResource, "", "node-1") }, // as the cloud controller manager does
	confirm: plainFailover,
}}

func (p *product) victim() *server { return p.servers["node-1"] }
func (p *product) losePower()      { p.must(p.victim().ForceOff(byTest)) }
func (p *product) hangKernel()     { p.must(p.victim().Hang(byTest)) }
func (p *product) resetMachine()   { p.must(p.victim().Reset(byTest)) }
func (p *product) stopKubelet()    { p.victim().kubeletStopped = true }

func isolating(nodes ...string) func(*product) {
	return func(p *product) {
		for _, node := range nodes {
			p.servers[node].isolated = true
		}
	}
}

func (p *product) announceShutdown() {
	p.kubelets["node-1"].notReady = true
	p.postShutdownCondition("node-1")
	p.must(p.victim().GracefulShutdown(byTest))
}

// repeat calls do at the given interval until it returns false.
func (p *product) repeat(every time.Duration, do func() bool) {
	p.scheduleIn(every, func() {
		if do() {
			p.repeat(every, do)
		}
	})
}

// writeCrashDump sends the packets of fence_kdump_send until the machine restarts.
func (p *product) writeCrashDump() {
	p.hangKernel()
	p.repeat(10*time.Second, func() bool {
		for _, to := range p.processes {
			to.dumps.Receive([]byte{0x40, 0x2a, 0x30, 0x1b, 1, 0, 0, 0}, netip.MustParseAddr(addressOf("node-1")))
		}
		return p.victim().State().Hung
	})
}

// loopBoots restarts the machine before its kubelet starts, with or without a power cycle. A guest that reboots never
// stops its virtual machine.
func (p *product) loopBoots() {
	restart := p.resetMachine
	if p.random.IntN(2) == 0 && (p.platform == onRedfish || p.platform == onIPMI) {
		restart = func() { p.must(p.victim().PowerCycle(byTest, p.between(5*time.Second, 8*time.Second))) }
	}
	p.stopKubelet()
	p.resetMachine()
	p.repeat(p.between(time.Minute, 4*time.Minute), func() bool {
		loops := p.victim().kubeletStopped && p.victim().Power() != lab.Off
		if loops {
			restart()
		}
		return loops
	})
}

// flapKubelet stops the kubelet three times, each time just long enough for the node to become NotReady.
func (p *product) flapKubelet() {
	for _, at := range []time.Duration{0, 2 * time.Minute, 4 * time.Minute} {
		p.scheduleIn(at, p.stopKubelet)
		p.scheduleIn(at+p.between(55*time.Second, time.Minute), func() { p.repair("node-1") })
	}
}

// blackOut cuts all power, and restores it to one machine after another. It returns once nodefence is running again, because
// nothing can send an alert before that.
func (p *product) blackOut() {
	p.setManagementDown(true)
	for _, s := range p.servers {
		p.must(s.ForceOff(byTest))
	}
	p.run(p.between(10*time.Second, 20*time.Minute))
	for i := range p.managementHosts {
		p.restartEndpoint(i + 1)
	}
	for _, node := range p.nodes {
		p.scheduleIn(p.between(0, 20*time.Second), func() { p.repair(node) })
	}
	// The last machine checks its disks, and needs almost all of powerOff.startWithin.
	p.victim().bootsUntil = time.Now().Add(p.between(4*time.Minute, 5*time.Minute))
	p.await(10*time.Minute, "a running replica", func() bool {
		return slices.ContainsFunc(p.replicaPods, func(r *replicaPod) bool { return r.process != nil })
	})
}

func (p *product) bootAndUncordon() {
	p.repair("node-1")
	p.await(5*time.Minute, "Ready", func() bool { return p.kubelets["node-1"].running && ready(p.node("node-1")) == corev1.ConditionTrue })
	p.cordon("node-1", false)
}

// servicePaused pauses node-1, runs diagnostics on its machine, and restarts it. It returns the name of the request early in that
// boot, when the pause has the given time left.
func (p *product) servicePaused(left time.Duration) string {
	work, boot := p.between(2*time.Minute, 18*time.Minute).Round(2*time.Second), p.between(time.Second, 15*time.Second).Round(time.Second)
	request := p.createRequest(v1alpha1.FencingRequestSpec{Action: "Pause", NodeName: "node-1", Until: &metav1.Time{Time: time.Now().Add(work + boot + left)}})
	for range 2 {
		p.hangKernel()
		p.run(work / 2)
		p.resetMachine()
	}
	p.run(boot)
	return request
}

func (p *product) terminateInstance() {
	p.losePower()
	i := p.ec2.Get(instanceID("node-1"))
	i.State = "terminated"
	p.ec2.Put(i)
}
