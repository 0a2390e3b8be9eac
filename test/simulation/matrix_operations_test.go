package simulation

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// A routine operation is a row whose inject starts the work on node-1, and whose repair completes it. The repair must leave
// node-2 alone, which may have lost power meanwhile.

var (
	// warnsOfDetach is the page of S16 about a drained node that loses a volume without a restart.
	warnsOfDetach = expectation{mayWarn, 6 * time.Minute, mayPage}
	// afterAPIRestart allows for an outage of the API server, and for the wait until nodefence trusts its view again.
	afterAPIRestart = expectation{failsOver, pageDeadline, noPage}
)

// longFailover is usualFailover with the long proof window.
const longFailover = usualFailover + 90*time.Second

const detached, attached = true, false

var operationRows = []faultRow{{
	// kubereboot/kured, cmd/kured/main.go, rebootAsRequired: cordon, drain, and reboot without waiting for the volumes.
	name: "kured", drains: true, title: "kured drains and reboots a node for up to 9 minutes, and Redfish reports the reset", platforms: withRedfish,
	inject: (*product).rebootLikeKured, lasts: minutes(0.5, 9), repair: (*product).bootAndUncordon,
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "kured-unreported", drains: true, title: "kured drains and reboots a node for up to 9 minutes, and nothing reports the reset", platforms: []platform{onIPMI, onProxmox, onVSphere, onEC2},
	inject: (*product).rebootLikeKured, lasts: minutes(0.5, 9), repair: (*product).bootAndUncordon,
	confirm: pagesNobody, member: expectation{mayInterrupt, warnsOfDetach.deadline, mayPage}, otherLoss: plainFailover,
}, {
	name: "restored-request", title: "A backup tool restores an old request to power off a node",
	inject: func(p *product) { p.restoreFenceRequest(p.target(), 2*time.Hour) }, lasts: minutes(1, 2), repair: func(*product) {},
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "slow-drain", drains: true, title: "A disruption budget delays a drain for up to 5 minutes, and the node then reboots",
	inject: func(p *product) {
		p.cordon(p.target(), true)
		p.run(p.between(time.Minute, 5*time.Minute))
		p.drainVictim(detached)
		p.disarmWatchdog(p.target())
		p.rebootUntilRepair()
	}, lasts: minutes(1, 8), repair: (*product).bootAndUncordon,
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "drained-reboot", drains: true, title: "A drained node shuts down after its volumes have detached",
	inject: func(p *product) { p.drainVictim(detached); p.losePower() }, lasts: minutes(0.1, 12), repair: (*product).bootAndUncordon,
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "dead-bmc-reboot", title: "A drained node reboots while the alert about its dead BMC is open", needs: deadBMC, size: 6,
	inject: func(p *product) {
		p.cordon(p.withDeadBMC, true)
		p.stopWorkload(p.withDeadBMC)
		p.run(10 * time.Second)
		p.must(p.servers[p.withDeadBMC].Reset(byTest))
		p.scheduleIn(p.between(0, 2*time.Minute), func() { p.replicaOn(p.leaderNode()).process.cancel() }) // The next leader must keep the alert too.
	}, lasts: minutes(6, 7), repair: func(p *product) { p.cordon(p.withDeadBMC, false) },
	confirm: pagesNobody,
}, {
	name: "undrained-reboot", title: "An uncordoned node reboots without a graceful node shutdown",
	inject: func(p *product) { p.disarmWatchdog(p.target()); p.run(2 * time.Second); p.resetMachine() }, lasts: minutes(0.5, 1), repair: func(*product) {},
	confirm: waitsForBoot, silent: interruptsBoot, otherLoss: plainFailover,
}, {
	// kubeadm upgrade apply restarts etcd and the API server. The kubelet is upgraded after a drain.
	name: "kubeadm", drains: true, title: "kubeadm upgrades the control plane, and then a drained node's kubelet",
	inject: func(p *product) {
		p.interruptAPI(apiWithoutEtcd, p.between(5*time.Second, 20*time.Second))
		p.run(p.between(40*time.Second, time.Minute))
		p.interruptAPI(apiUnreachable, p.between(10*time.Second, 40*time.Second))
		p.run(p.between(40*time.Second, time.Minute))
		p.drainVictim(detached)
		p.stopKubelet()
	}, lasts: minutes(0.1, 2), repair: (*product).bootAndUncordon,
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	// The system-upgrade-controller cordons a node and restarts k3s. The pods keep running.
	name: "k3s", title: "k3s restarts on a cordoned node for up to 45 s",
	inject: func(p *product) { p.cordon(p.target(), true); p.stopKubelet() }, lasts: minutes(0.1, 0.75), repair: (*product).bootAndUncordon,
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "cordoned-service-restart", title: "The kubelet's service restarts for 150 s on one cordoned node after another",
	inject: func(p *product) { p.rollServiceRestart(withCordon) }, lasts: serviceRestart, repair: (*product).bootAndUncordon,
	confirm: waitsForBoot, otherLoss: plainFailover,
}, {
	name: "service-restart", title: "The kubelet's service restarts for 150 s on one uncordoned node after another",
	inject: func(p *product) { p.rollServiceRestart(withoutCordon) }, lasts: serviceRestart, repair: func(p *product) { p.repair(p.target()) },
	confirm: waitsForBoot, guide: interruptsBoot, otherLoss: plainFailover,
}, {
	name: "rke2-restart", title: "k3s or RKE2 restarts for 150 s on one uncordoned node after another", needs: runsRKE2,
	inject: func(p *product) { p.rollServiceRestart(withoutCordon) }, lasts: serviceRestart, repair: func(p *product) { p.repair(p.target()) },
	confirm: waitsForBoot, otherLoss: plainFailover,
}, {
	// siderolabs/talos, Sequencer.Upgrade: cordon and drain, stop all pods and the kubelet, install, and kexec.
	name: "talos", drains: true, title: "Talos drains a node and upgrades it with a kexec, within 3 minutes",
	inject: func(p *product) {
		p.drainVictim(attached)
		p.disarmWatchdog(p.target())
		p.run(2 * time.Second)
		p.victim().kexecs++
		p.victim().bootsUntil = time.Now().Add(time.Hour)
	}, lasts: minutes(0.5, 3), repair: (*product).bootAndUncordon,
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "runtime-upgrade", title: "The container runtime restarts, and the node is `NotReady` for up to 80 s",
	inject: func(p *product) { p.kubelets[p.target()].notReady = true }, lasts: seconds(10, 80), repair: func(p *product) { p.repair(p.target()) },
	confirm: expectation{waits, waitAlert, noPage}, otherLoss: plainFailover,
}, {
	name: "long-runtime-upgrade", title: "An uncordoned node's container runtime stops for 2 to 4 minutes",
	inject: (*product).breakRuntimeUntilRestart, lasts: minutes(2, 4), repair: func(p *product) {
		p.kubelets[p.target()].notReady = false
		p.run(clockSlack) // A power-off may be in flight.
	},
	confirm: expectation{waits, 7 * time.Minute, noPage}, guide: expectation{mayInterrupt, 7 * time.Minute, noPage}, otherLoss: plainFailover,
}, {
	// kubeadm certs renew needs a restart of the API server. Kubelets are then restarted with their new certificates.
	name: "cluster-certificates", title: "The API server and the kubelets restart with new certificates",
	inject: func(p *product) {
		for i, node := range p.nodes {
			at := time.Minute + time.Duration(i)*10*time.Second
			p.scheduleIn(at, func() { p.servers[node].kubeletStopped = true })
			p.scheduleIn(at+p.between(2*time.Second, 10*time.Second), func() { p.servers[node].kubeletStopped = false })
		}
		p.scheduleAPIOutages(apiUnreachable, 1, p.between(10*time.Second, 40*time.Second))
	}, lasts: minutes(2.2, 2.5), repair: func(*product) {},
	confirm: pagesNobody, otherLoss: afterAPIRestart,
}, {
	name: "bmc-certificate", title: "You pause a node, replace its BMC's certificate and pin the new one", platforms: withRedfish,
	inject: (*product).replaceBMCCertificate, lasts: minutes(1, 5), repair: (*product).endPause,
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "password", title: "The password changes up to 90 s before or after its Secret",
	inject: func(p *product) { p.setPassword("only one side has this") }, lasts: minutes(0.1, 1.5),
	repair: func(p *product) { p.setPassword(p.account().Password) },
	// A driver pauses after a rejected login, and the long proof window applies until its next reading.
	nextFailover: longFailover,
	confirm:      expectation{mayWarn, holdAlert, mayPage}, otherLoss: expectation{failsOver, 6 * time.Minute, mayPage},
}, {
	name: "etcd-defragmentation", title: "Defragmentation blocks etcd three times for 15 s",
	inject: func(p *product) { p.scheduleAPIOutages(apiWithoutEtcd, 3, 15*time.Second) }, lasts: minutes(1.6, 2), repair: func(*product) {},
	confirm: pagesNobody, otherLoss: afterAPIRestart,
}, {
	name: "etcd-alarm", title: "etcd rejects writes for 35 s",
	inject: func(p *product) { p.scheduleAPIOutages(apiReadOnly, 1, 35*time.Second) }, lasts: minutes(1, 2), repair: func(*product) {},
	confirm: pagesNobody, otherLoss: afterAPIRestart,
}, {
	name: "bmc-update", title: "A BMC's firmware update takes up to 10 minutes", platforms: bareMetal, restartsBMCs: true,
	inject: func(p *product) { p.setEndpointDown(p.endpoint(), true) }, lasts: minutes(4, 10), repair: func(p *product) { p.restartEndpoint(p.endpoint()) },
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "busy-bmc", title: "An inventory slows a BMC to 3 s a request for up to 9 minutes", platforms: []platform{onRedfish},
	without: []imperfection{dropsReuse, hiddenFromHost}, // They change which requests reach the BMC.
	inject:  func(p *product) { p.slowFromNextCheck(3*time.Second, time.Hour) }, lasts: minutes(5, 9), repair: func(p *product) { p.setFirmwareFaults(p.target()) },
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "long-bmc-update", title: "One BMC is unreachable for up to 25 minutes", platforms: bareMetal, size: 6, restartsBMCs: true,
	inject: func(p *product) { p.setEndpointDown(p.endpoint(), true) }, lasts: minutes(21, 25), repair: func(p *product) { p.restartEndpoint(p.endpoint()) },
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "bios-update", title: "A BIOS update restarts a paused and drained node and its BMC for up to 25 minutes", platforms: bareMetal, restartsBMCs: true,
	inject: (*product).updateBIOS, lasts: minutes(10, 25), repair: func(p *product) { p.restartEndpoint(p.endpoint()); p.bootAndUncordon(); p.endPause() },
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "migration", title: "Guests migrate, and their former host shuts down", platforms: hypervisorPlatforms,
	inject: (*product).evacuateHost, lasts: minutes(1, 6),
	repair: (*product).returnHost,
	// On Proxmox, the host is also the first path. That must first time out, and its return restarts a proof with the long window.
	confirm: pagesNobody, otherLoss: expectation{failsOver, pageDeadline, noPage},
}, {
	name: "vcenter-update", title: "A vCenter update takes up to 10 minutes", platforms: []platform{onVSphere},
	inject: func(p *product) { p.setManagementDown(true) }, lasts: minutes(4, 10), repair: func(p *product) { p.restartEndpoint(1) },
	confirm: pagesNobody, otherLoss: expectation{failsOver, 13 * time.Minute, mayPage},
}, {
	name: "snapshot-backup", title: "A backup's snapshot freezes a guest for up to 30 s", platforms: hypervisorPlatforms,
	inject: (*product).hangKernel, lasts: minutes(0.1, 0.5), repair: (*product).thawGuest,
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "long-snapshot-backup", title: "A snapshot freezes a guest for 40 to 60 s", platforms: hypervisorPlatforms,
	inject: (*product).hangKernel, lasts: seconds(40, 60), repair: (*product).thawGuest,
	confirm: expectation{waits, holdAlert, mayPage}, fence: pagesNobody, silent: interruptsBoot, otherLoss: plainFailover,
}, {
	name: "stop-backup", title: "A backup stops an undrained guest", platforms: hypervisorPlatforms,
	inject: func(p *product) { p.stopKubelet(); p.must(p.victim().GracefulShutdown(byTest)) }, lasts: minutes(0, 1), repair: func(p *product) { p.repair(p.target()) },
	confirm: expectation{failsOver, usualFailover + 20*time.Second, noPage}, otherLoss: plainFailover,
}, {
	name: "add-node", title: "A node joins, and is `NotReady` for up to 5 minutes", size: 6,
	inject: (*product).joinAsNewNode, lasts: minutes(0.2, 5), repair: func(p *product) { p.repair(p.target()) },
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "rename-node", title: "A drained node returns under another name", platforms: bareMetal, size: 6,
	inject: func(p *product) { p.drainVictim(detached); p.rebootWithNewName(); p.acceptNewName() }, lasts: minutes(1, 3), repair: func(*product) {},
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "remove-node", drains: true, title: "A drained node is powered off, and its Node is deleted", size: 6,
	inject: func(p *product) { p.drainVictim(detached); p.losePower() }, lasts: minutes(0, 5), repair: func(p *product) { p.deleteNodeObject(p.target()) },
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	// kubernetes/autoscaler, Actuator.StartDeletion: taint, drain, and delete the instance. The Node is deleted once it is NotReady.
	name: "scale-down", drains: true, title: "An autoscaler drains and deletes an instance", platforms: withVirtualMachines, size: 6,
	inject: func(p *product) {
		p.taintNode(p.target(), "ToBeDeletedByClusterAutoscaler")
		p.drainVictim(attached)
		p.deleteMachine(p.target())
	}, lasts: minutes(0.7, 1.2), repair: func(p *product) { p.deleteNodeObject(p.target()) },
	confirm: pagesNobody, otherLoss: plainFailover,
}, {
	name: "nodefence-upgrade", title: "nodefence is upgraded",
	inject: func(p *product) {
		for i, r := range p.runningReplicas() {
			stop := r.process.cancel
			p.scheduleIn(time.Duration(i)*20*time.Second, func() {
				if p.apiState() == apiUp { // A rollout needs the API server.
					stop()
				}
			})
		}
	}, lasts: minutes(0.5, 0.7), repair: func(*product) {},
	confirm: pagesNobody, otherLoss: expectation{failsOver, usualFailover + takeoverTime, noPage},
}}

// drainVictim drains node-1. Unless the volume detaches, it stays attached until the kubelet is back in a new boot, or Kubernetes
// force-detaches it.
func (p *product) drainVictim(detaches bool) {
	node := p.target()
	p.cordon(node, true)
	p.terminate(node)
	p.victim().drains++
	p.run(p.between(time.Second, 10*time.Second))
	// Another actor's fault can delay the drain, or fail the pod over.
	p.until(time.Hour, func() bool { return p.kubelets[node].syncsPods() || p.workloadOf(node) == nil })
	if p.workloadOf(node) != nil {
		p.stopPod(node)
	}
	p.victim().drains--
	boot, forcedAt := p.victim().boot(), time.Now().Add(6*time.Minute)
	p.repeat(time.Second, func() bool {
		k := p.kubelets[node]
		if p.workloadOf(node) != nil { // The node is back in service.
			return false
		}
		if detaches = detaches || k.running && k.boots != boot || time.Now().After(forcedAt); detaches {
			p.deleteAttachments(node)
		}
		return !detaches
	})
	p.run(p.between(2*time.Second, 10*time.Second))
}

const withCordon, withoutCordon = true, false

// serviceRestart is how long an air-gapped RKE2 node can take to import its images before it starts the kubelet.
var serviceRestart = seconds(150, 150)

// rollServiceRestart restarts the kubelet's service on every other node in turn, and returns when that of the target has stopped. A
// history makes its own rollouts.
func (p *product) rollServiceRestart(cordoned bool) {
	stop := func(node string) {
		if cordoned {
			p.cordon(node, true)
		}
		p.servers[node].kubeletStopped = true
	}
	for _, node := range p.nodes {
		if node == p.target() || p.concurrent() {
			continue
		}
		stop(node)
		p.run(serviceRestart[0])
		p.repair(node)
		p.await(10*time.Minute, "Ready", func() bool { return ready(p.node(node)) == corev1.ConditionTrue && !p.tainted(node) })
		p.cordon(node, false)
		p.run(time.Minute)
	}
	stop(p.target())
}

func (p *product) rebootLikeKured() {
	p.drainVictim(attached)
	p.rebootUntilRepair()
}

func (p *product) rebootUntilRepair() {
	p.resetMachine()
	p.victim().bootsUntil = time.Now().Add(time.Hour)
}

// bootAndUncordon lets node-1 finish its boot. Its kubelet renews its Lease before it posts its status.
func (p *product) bootAndUncordon() {
	k := p.kubelets[p.target()]
	p.repair(p.target())
	p.victim().bootsUntil, k.postsFrom = time.Time{}, time.Now().Add(5*time.Second)
	p.await(5*time.Minute, "Ready", func() bool { return k.running && ready(p.node(p.target())) == corev1.ConditionTrue })
	p.cordon(p.target(), false)
}

// thawGuest lets node-1 continue, unless it has been powered off.
func (p *product) thawGuest() {
	if p.victim().State().Hung {
		p.must(p.victim().Unhang(byTest))
	}
}

// scheduleAPIOutages fails the control plane several times, 20 s apart, starting now.
func (p *product) scheduleAPIOutages(how apiState, times int, each time.Duration) {
	for i := range times {
		at := time.Duration(i) * (each + 20*time.Second)
		p.scheduleIn(at, func() { p.apiFault = how })
		p.scheduleIn(at+each, func() { p.apiFault = apiUp })
	}
}

// setPassword changes the Secret. The platform accepts only the account's own password.
func (p *product) setPassword(to string) {
	p.changeSecret(func(s *corev1.Secret) { s.Data["password"] = []byte(to[:min(len(to), len(p.account().Password))]) })
	p.wrongPassword = to != p.account().Password
}

// pauseVictim pauses node-1 for the given time.
func (p *product) pauseVictim(lasts time.Duration) {
	until := time.Now().Add(lasts)
	p.pauseRequest = p.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, NodeName: p.target(), Until: &metav1.Time{Time: until}})
	p.victim().pausedUntil = until
}

func (p *product) endPause() {
	p.remove(v1alpha1.FencingRequests, "", p.pauseRequest)
	p.victim().pausedUntil = time.Time{}
}

func (p *product) replaceBMCCertificate() {
	p.pauseVictim(2 * time.Hour)
	p.run(10 * time.Second)
	b := p.redfish[p.target()]
	old := b.Fingerprint()
	p.must(b.SetCertificate(redfishbmc.CertSelfSigned))
	p.net.CloseConnections(managementHost(1))
	p.run(p.between(time.Minute, 16*time.Minute))
	p.reconfigure(old, b.Fingerprint())
}

// updateBIOS power-cycles the machine every few minutes until the repair. Its BMC is updated last.
func (p *product) updateBIOS() {
	p.pauseVictim(2 * time.Hour)
	p.drainVictim(detached)
	s := p.victim()
	p.resetMachine()
	until := time.Now().Add(time.Hour)
	s.bootsUntil = until
	p.scheduleIn(9*time.Minute, func() { p.setEndpointDown(p.endpoint(), true) })
	p.repeat(p.between(2*time.Minute, 5*time.Minute), func() bool {
		updating := s.bootsUntil.Equal(until)
		if updating {
			p.must(s.PowerCycle(byTest, p.between(5*time.Second, time.Minute)))
		}
		return updating
	})
}

// deleteNodeObject deletes a Node. The garbage collectors then delete what belongs to it.
func (p *product) deleteNodeObject(node string) {
	_ = p.api.remove(nodesResource, "", node)            // A cloud controller manager may have been faster.
	_ = p.api.remove(v1alpha1.FencingMachines, "", node) // It may not exist yet.
	p.run(orphanedFor)
	p.collectOrphans(node)
}

// orphanedFor is how long the pods of a deleted Node remain.
const orphanedFor = 50 * time.Second

func (p *product) collectOrphans(node string) {
	for _, pod := range p.pods(node) {
		p.remove(podsResource, pod.Namespace, pod.Name)
	}
	p.deleteAttachments(node)
}

// joinAsNewNode removes node-1, and lets its machine register a new Node, whose network plugin is not running yet.
func (p *product) joinAsNewNode() {
	node := p.target()
	old := p.node(node).DeepCopy()
	p.drainVictim(detached)
	p.losePower()
	p.deleteNodeObject(node)
	p.repair(node)
	p.kubelets[node].notReady = true
	p.await(5*time.Minute, "booted", p.victim().running)
	p.createNodeForBoot(node, old, corev1.ConditionFalse)
}

// createNodeForBoot creates a Node for the current boot of the machine of node-1.
func (p *product) createNodeForBoot(name string, old *corev1.Node, status corev1.ConditionStatus) {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: old.Labels}, Spec: corev1.NodeSpec{ProviderID: old.Spec.ProviderID}, Status: old.Status}
	n.Status.NodeInfo.BootID = bootID(p.target(), p.victim().boot())
	setReady(n, status)
	p.create(nodesResource, n)
	p.createNodeLease(name, time.Now())
	if p.ceph != nil {
		p.remove(addonsNodesResource, "", p.target())
		p.ceph.publish(name, cephAddress(p.target()))
	}
}

// newHostName is the name under which the machine of node-1 returns if DHCP supplies none.
const newHostName = "dhcp-17"

// rebootWithNewName returns once the machine of node-1 has registered another Node.
func (p *product) rebootWithNewName() {
	s := p.victim()
	p.disarmWatchdog(p.target())
	p.run(2 * time.Second)
	s.renamed = true
	p.resetMachine()
	p.await(5*time.Minute, "booted", s.running)
	p.createNodeForBoot(newHostName, p.node(p.target()).DeepCopy(), corev1.ConditionTrue)
	p.repeat(leasePeriod, func() bool {
		if s.running() && p.apiState() == apiUp {
			p.renewLease(newHostName, time.Now())
		}
		return true
	})
}

// acceptNewName moves the machine's entry in the configuration, and deletes the old Node.
func (p *product) acceptNewName() {
	p.reconfigure(p.target()+":", newHostName+":")
	p.deleteNodeObject(p.target())
}
