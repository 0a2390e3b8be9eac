package simulation

import (
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/lab"
)

// imperfection is a way in which a real site differs from a tidy one. It lasts for a whole run, and does not count as a fault.
type imperfection string

const (
	// slowBMCClocks are seconds behind, and wrongBMCClocks are hours behind or ahead.
	slowBMCClocks  imperfection = "slow-bmc-clocks"
	wrongBMCClocks imperfection = "wrong-bmc-clocks"
	// skewedReplica is 10 minutes of clock skew on the node of the first leader.
	skewedReplica imperfection = "skewed-replica"
	// forgottenNode is the empty Node of a machine that was scrapped a day ago.
	forgottenNode imperfection = "forgotten-node"
	// withLeftovers is years of neglect: stuck attachments, rollouts and terminating pods that no failover needs to restore.
	withLeftovers imperfection = "leftovers"
	// channelSecret keeps the channel's credentials in a Secret, which only the API server can provide.
	channelSecret imperfection = "channel-secret"
	// deadBMC is the BMC of the last node, which is healthy. On-call has been paged about it.
	deadBMC imperfection = "dead-bmc"
	// fallbackWatchdog and storageFencing add a proof that needs no BMC, and a way to disrupt a running machine.
	fallbackWatchdog imperfection = "watchdog"
	storageFencing   imperfection = "storage-fencing"
	// fastWatchdog is a fallbackWatchdog with the shortest timeout that the guide recommends.
	fastWatchdog imperfection = "fast-watchdog"
	// twoPaths adds IPMI as the second path to each Redfish BMC, as config/samples/two-ways.yaml does.
	twoPaths imperfection = "two-paths"
	// runsRKE2 is a cluster whose upgrades restart the kubelet's service while the pods keep running.
	runsRKE2 imperfection = "rke2"
)

func (s site) has(i imperfection) bool {
	switch {
	case slices.Contains(s.imperfections, i):
		return true
	case i == fallbackWatchdog:
		byGuide := s.mode == guideMode && s.onBareMetal() && !s.followsManual
		return byGuide || s.has(fastWatchdog)
	}
	return i == hiddenFromHost && s.has(sharedPort)
}

func (s site) onBareMetal() bool { return slices.Contains(bareMetal, s.platform) }

// standingState is the state of a site's imperfections. A field is zero if the site lacks its imperfection.
type standingState struct {
	watchdogs *watchdogCluster
	ceph      *cephWorld
	// withDeadBMC is the node whose BMC no repair brings back.
	withDeadBMC string
}

func (s site) bmcClockOffset() time.Duration {
	switch {
	case s.has(slowBMCClocks):
		return -15 * time.Second
	case s.has(wrongBMCClocks):
		return []time.Duration{-7 * time.Hour, 2 * time.Hour}[s.seed>>8%2]
	}
	return 0
}

func (s site) replicaSkew() time.Duration {
	return []time.Duration{-10 * time.Minute, 10 * time.Minute}[s.seed>>9%2]
}

// addImperfections changes the cluster and the configuration before the replicas start.
func (p *product) addImperfections() {
	p.installAddOns()
	if p.has(forgottenNode) {
		p.addForgottenNode()
	}
	if p.has(withLeftovers) {
		p.addLeftovers()
	}
	if p.has(twoPaths) {
		p.addSecondPath()
	}
	if p.has(channelSecret) {
		p.create(secretsResource, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: electionNamespace, Name: "oncall"},
			Data:       map[string][]byte{"username": []byte("nodefence"), "password": []byte(password)},
		})
		const credentials = "credentials: {secret: {namespace: nodefence, name: oncall}}"
		p.config = strings.NewReplacer("kind: Alertmanager,", "kind: Alertmanager, "+credentials+",", "  name: oncall\n", "  name: oncall\n  "+credentials+"\n").Replace(p.config)
	}
	if p.has(fallbackWatchdog) {
		p.watchdogs = newWatchdogCluster(p.world)
		if p.has(fastWatchdog) {
			p.watchdogs.interval, p.watchdogs.timeout = 2*time.Second, 5*time.Second
			p.watchdogs.each(p.watchdogs.hosts, func(h *watchdogHost) { h.disk = []byte(strings.Replace(testedWatchdog, ": 11", ": 6", 1)) })
		}
		p.stops = append(p.stops, func() { p.watchdogs.each(p.watchdogs.hosts, func(h *watchdogHost) { h.agent = nil }) })
		if p.mode != guideMode && !p.followsManual {
			p.config = strings.NewReplacer(
				"\nproviders:\n", "\nproviders:\n- {name: watchdog, driver: watchdog}\n", "\n  proof:\n", "\n  also: [{provider: watchdog}]\n  proof:\n",
			).Replace(p.config)
		}
	}
	if p.has(storageFencing) {
		p.addStorageFencing()
	}
}

const forgottenName = "scrapped"

func (p *product) addForgottenNode() {
	const name = forgottenName
	gone := time.Now().Add(-24 * time.Hour)
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	n.Status.NodeInfo = corev1.NodeSystemInfo{BootID: bootID(name, 1), SystemUUID: uuidOf("node-99")}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown, LastTransitionTime: metav1.NewTime(gone)}}
	if p.platform == onEC2 {
		n.Spec.ProviderID = strings.Replace(p.node("node-1").Spec.ProviderID, instanceID("node-1"), instanceID("node-99"), 1)
	}
	p.create(nodesResource, n)
	p.createNodeLease(name, gone)
	p.ownedPod(name, "exporter-"+name, "DaemonSet", "exporter", nil)
}

func (p *product) createNodeLease(node string, renewed time.Time) {
	p.create(leasesResource, &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: node, Namespace: corev1.NamespaceNodeLease},
		Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: renewed}},
	})
}

func (p *product) addStorageFencing() {
	p.config = strings.ReplaceAll(p.config, "\n  proof:\n", "\n  proof:\n    storageFence: [rbd]\n")
	for _, node := range p.nodes {
		p.remove(pvsResource, "", "pv-"+node)
	}
	p.ceph = newCeph(p.world)
	p.observers, p.taintExcused = append(p.observers, p.ceph.step), p.ceph.blocked
	for node, s := range p.servers {
		s.workload = p.workloadOf(node)
	}
}

func (p *product) storageFenced(node string) bool { return p.ceph != nil && p.ceph.blocked(node) }

// settleImperfections waits until nodefence knows about each imperfection.
func (p *product) settleImperfections() {
	if p.has(storageFencing) {
		p.await(20*time.Minute, "every storage address recorded", func() bool {
			return !slices.ContainsFunc(p.nodes, func(node string) bool { s := p.ceph.storageOf(node); return s == nil || len(s.Clients) == 0 })
		})
	}
	if p.has(deadBMC) {
		p.withDeadBMC = p.nodes[p.size-1]
		p.setEndpointDown(p.size, true)
		p.await(20*time.Minute+p.unwatchedFor(p.withDeadBMC), "an alert about the dead BMC", func() bool { return slices.ContainsFunc(p.alertmanager.all(), p.aboutDeadBMC) })
	}
}

// aboutDeadBMC reports whether the alert is one that the imperfection deadBMC justifies.
func (p *product) aboutDeadBMC(a receivedAlert) bool {
	return p.withDeadBMC != "" && a.Labels["node"] == p.withDeadBMC && a.Labels["reason"] == "Unreachable"
}

// stepWatchdogs runs the agents, and lets expired watchdogs reset their servers.
func (p *product) stepWatchdogs() {
	if p.watchdogs == nil {
		return
	}
	p.watchdogs.each(p.watchdogs.hosts, func(h *watchdogHost) {
		s := p.servers[h.node]
		switch {
		case s.Power() == lab.Off, h.boot != s.boot():
			h.beginBoot(s.boot(), time.Now())
		case !h.firesAt.IsZero() && !time.Now().Before(h.firesAt):
			p.must(s.Reset("the watchdog"))
			s.watchdogBoot = s.boot()
			h.beginBoot(s.boot(), time.Now())
		}
		switch {
		case s.isolated:
			h.link = isolated
		case p.apiState() != apiUp:
			h.link = nodeWithoutAPI
		default:
			h.link = connected
		}
		if !s.running() {
			h.agent = nil
		} else if h.agent == nil && p.kubelets[h.node].running {
			h.startAgent()
		}
	})
}

// disarmWatchdog stops a node's agent, if it has one, as a graceful node shutdown does.
func (p *product) disarmWatchdog(node string) {
	if p.watchdogs == nil {
		return
	}
	p.watchdogs.each(p.watchdogs.hosts, func(h *watchdogHost) {
		if h.node == node && h.agent != nil {
			h.agent.terminate()
		}
	})
}
