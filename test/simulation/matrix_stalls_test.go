package simulation

import (
	"fmt"
	"testing"
	"time"
)

// This file covers kubelets whose heartbeats stall while their ports still answer. That happens if a load balancer keeps them
// connected to a failed API server (docs/performance.md#move-kubelets-off-a-failed-api-server).

// longStall is the gap in an idle kubelet's heartbeats with client-go's default HTTP/2 timeouts. shortStall is the longest gap with
// the timeouts that the docs advise.
const longStall, shortStall = 45 * time.Second, 25 * time.Second

// fencesAfterStall allows for a wait for a boot that starts again when the stalled kubelet returns.
var fencesAfterStall = expectation{powersOff, fencesAfterWait.deadline + time.Minute, mayPage}

// Only in a cluster of three does node-1 run the control plane. TestHungMemberBesideStalledWorkers covers dedicated workers.
var stallRows = []faultRow{{
	name: "hung-member-long-stall", title: "A control plane machine hangs, and another kubelet stays connected to it for 45 s", size: 3,
	inject: func(p *product) {
		p.awaitNextHeartbeat("node-1") // node-2 then returns before node-1 is NotReady. Otherwise two of three nodes would be a storm.
		p.hangKernel()
		p.stallKubelets(longStall, "node-2")
	}, lasts: minutes(2, 3), platforms: bareMetal,
	confirm: reportsRunning, fence: fencesAfterStall,
	withWatchdog: byMode{confirm: waitsForBoot},
}, {
	name: "hung-member-short-stall", title: "A control plane machine hangs, and the other kubelets leave it within 25 s", size: 3,
	inject: func(p *product) {
		p.hangKernel()
		p.stallKubelets(shortStall, "node-2", "node-3")
	}, lasts: minutes(2, 3), platforms: bareMetal,
	confirm: reportsRunning, fence: fencesAfterWait, silent: fencesSilent,
	withWatchdog: byMode{confirm: waitsForBoot, guide: fencesSilent},
}}

// stallKubelets holds back the nodes' heartbeats until the gap since each one's last has passed. Their ports keep answering.
func (p *product) stallKubelets(gap time.Duration, nodes ...string) {
	for _, node := range nodes {
		p.servers[node].reconnectsAt = p.kubelets[node].renewed.Add(gap)
	}
}

// disconnectKubelets keeps the kubelets from the API server until their repair. Their pods keep their connections.
func (p *product) disconnectKubelets(nodes ...string) {
	for _, node := range nodes {
		p.servers[node].disconnected = true
	}
}

// awaitNextHeartbeat runs until the node has just renewed its Lease, so that later times count from its last heartbeat.
func (p *product) awaitNextHeartbeat(node string) {
	last := p.kubelets[node].renewed
	p.await(time.Minute, node+" renewed", func() bool { return p.kubelets[node].renewed.After(last) })
}

// isolateBetween disconnects a node between two times from now.
func (p *product) isolateBetween(node string, from, to time.Duration) {
	p.scheduleIn(from, func() { p.servers[node].isolated = true })
	p.scheduleIn(to, func() { p.servers[node].isolated = false })
}

// On this site, node-1 to node-7 are workers, and the replicas run on node-2 and node-3.
var siteWithWorkers = site{followsManual: true, platform: onIPMI, mode: guideMode, size: 10, seed: 3}

const lastMember = "node-10"

// A single worker's long stall delays the failover and pages. Short stalls do neither, even on every worker.
func TestHungMemberBesideStalledWorkers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		workers            int
		gap, after, within time.Duration
		pages              []string
	}{
		{1, longStall, startWithin, fencesAfterStall.deadline, []string{"PowerOffWaits"}},
		{1, 33 * time.Second, startWithin, fencesAfterStall.deadline, []string{"PowerOffWaits"}},
		{7, shortStall, 0, fencesSilent.deadline, nil},
	} {
		t.Run(fmt.Sprintf("%d for %s", c.workers, c.gap), func(t *testing.T) {
			withProduct(t, siteWithWorkers, func(p *product) {
				p.judged()
				p.awaitNextHeartbeat("node-7") // Its stall must still last when the member's Lease is overdue.
				p.stallKubelets(c.gap, p.nodes[7-c.workers:7]...)
				p.must(p.servers[lastMember].Hang(byTest))
				tainted := func() bool { return p.tainted(lastMember) }
				if p.until(c.after, tainted) || !p.until(c.within-c.after, tainted) {
					t.Errorf("got no failover between %s and %s, want one", c.after, c.within)
				}
				p.wantPagesAfter(time.Minute, c.pages...)
			})
		})
	}
}

// A late node whose port has answered looks like a stalled kubelet, but it can also be part of a network failure. It must keep
// whenSilent from powering off another node that is only cut off.
func TestAnsweringPortDoesNotRuleOutAnOutage(t *testing.T) {
	t.Parallel()
	const worker = "node-4"
	for name, fail := range map[string]func(*product){
		"the worker's link flaps": func(p *product) {
			p.awaitNextHeartbeat(worker)
			p.stallKubelets(shortStall, worker)
			p.isolateBetween(worker, 20*time.Second, 36*time.Second)
			p.isolateBetween(lastMember, 0, 100*time.Second)
		},
		"a partition keeps the worker from every API server": func(p *product) {
			p.awaitNextHeartbeat(lastMember)
			p.stallKubelets(2*time.Minute, worker)
			p.isolateBetween(lastMember, 0, 2*time.Minute)
		},
		"the worker answered in an earlier gap": func(p *product) {
			p.awaitNextHeartbeat(worker)
			p.stallKubelets(17*time.Second, worker)
			p.isolateBetween(worker, 19*time.Second, 2*time.Minute)
			p.isolateBetween(lastMember, 12*time.Second, 2*time.Minute)
		},
		"the isolated node runs no API server": func(p *product) {
			p.stallKubelets(47*time.Second, worker)
			p.isolateBetween("node-5", 0, 100*time.Second)
		},
		"the stalled workers make a storm": func(p *product) {
			p.stallKubelets(47*time.Second, "node-1", worker, "node-5", "node-6", "node-7")
			p.isolateBetween(lastMember, 0, 100*time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, siteWithWorkers, func(p *product) {
				fail(p)
				p.run(3 * time.Minute)
				for _, node := range p.nodes {
					if by := p.servers[node].State().LastOffBy; by != "" && by != byTest {
						t.Errorf("%s was powered off by %s, want it left to recover", node, by)
					}
				}
			})
		})
	}
}
