package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

// manualsSite is what the manual installs on IPMI, in Fence mode.
func manualsSite(size int) site {
	return site{followsManual: true, platform: onIPMI, mode: guideMode, size: size}
}

// wantPagesAfter runs for the given time, and requires that the pager has had exactly these pages.
func (p *product) wantPagesAfter(d time.Duration, reasons ...string) {
	p.t.Helper()
	p.run(d)
	var got []string
	for _, a := range p.pager.all() {
		got = append(got, a.Labels["reason"])
	}
	if !slices.Equal(got, reasons) {
		p.t.Fatalf("at %s, got the pages %q, want %q", time.Now().Format(time.TimeOnly), got, reasons)
	}
}

func (p *product) awaitQuietPager(within time.Duration) {
	p.t.Helper()
	p.await(within, "every page resolved", func() bool { return !slices.ContainsFunc(p.pager.all(), receivedAlert.firing) })
}

func (p *product) stopLeaderAndWait() {
	p.replicaOn(p.leaderNode()).process.cancel()
	p.run(time.Minute)
}

func TestMemberThatStaysDownPages(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*product){
		"off":                (*product).losePower,
		"dead kubelet":       (*product).stopKubelet,
		"empty and hung":     func(p *product) { p.drainVictim(detached); p.hangKernel() },
		"empty and NotReady": func(p *product) { p.drainVictim(detached); p.kubelets["node-1"].notReady = true },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, manualsSite(3), func(p *product) {
				fail(p)
				p.run(20 * time.Minute)
				p.stopLeaderAndWait()
				p.wantPagesAfter(8 * time.Minute)
				p.wantPagesAfter(3*time.Minute, "QuorumAtRisk")
				p.stopLeaderAndWait()
				p.wantPagesAfter(time.Minute, "QuorumAtRisk")
				p.repair("node-1")
				p.awaitQuietPager(6 * time.Minute)
			})
		})
	}
}

func TestPauseDefersThePageAboutAMember(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(3), func(p *product) {
		p.timeFailover("node-1", time.Minute)
		p.pauseVictim(10 * time.Minute)
		p.wantPagesAfter(39 * time.Minute)
		p.wantPagesAfter(2*time.Minute, "QuorumAtRisk")
		p.pauseVictim(time.Hour)
		p.awaitQuietPager(time.Minute)
	})
}

func TestTwoOfFiveMembersAreOnePage(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(5), func(p *product) {
		for _, node := range p.nodes[:2] {
			p.label(node, "node-role.kubernetes.io/control-plane", "")
		}
		p.losePower()
		p.wantPagesAfter(32 * time.Minute)
		p.timeFailover("node-2", 2*time.Minute)
		p.wantPagesAfter(32*time.Minute, "QuorumAtRisk")
	})
}

func TestLostAPIServerWithoutEtcdPagesNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		controlPlaneMarkers["label"](p.world, "node-1")
		for _, node := range p.nodes[1:] {
			controlPlaneMarkers["labels of K3s"](p.world, node)
		}
		p.losePower()
		p.wantPagesAfter(32 * time.Minute)
	})
}

func TestPageEndsOnceAStorageFenceIsLifted(t *testing.T) {
	t.Parallel()
	s := site{platform: onRedfish, mode: confirmMode, size: 4, withPager: true, imperfections: []imperfection{storageFencing}}
	withProduct(t, s, func(p *product) {
		p.setEndpointDown(p.endpoint(), true)
		p.losePower()
		p.await(5*time.Minute, "tainted and paged", func() bool {
			return p.outOfService("node-1") && slices.ContainsFunc(p.pager.all(), receivedAlert.firing)
		})
		p.setEndpointDown(p.endpoint(), false)
		p.awaitQuietPager(4 * time.Minute)
	})
}

func TestLostWorkerReachesOnlyTheChat(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		before := p.chatMessages.Load()
		p.losePower()
		p.wantPagesAfter(35 * time.Minute)
		if p.chatMessages.Load() == before {
			t.Error("got no chat message about the failover, want one")
		}
	})
}

// The failures are too far apart to form a row.
func TestThirdFailoverOfADayPages(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		failOver := func() {
			p.timeFailover("node-1", 2*time.Minute)
			p.run(10 * time.Second)
			p.repair("node-1")
			p.await(6*time.Minute, "the taint removed", func() bool { return !p.outOfService("node-1") })
		}
		p.taintNode("node-1", kube.DrillTaint)
		failOver()
		p.changeNode("node-1", func(n *corev1.Node) { n.Spec.Taints = nil })
		for range 2 {
			p.run(flapWindow + time.Minute)
			failOver()
		}
		p.stopLeaderAndWait()
		p.wantPagesAfter(flapWindow)
		failOver()
		p.wantPagesAfter(5*time.Minute, "NodeFlapping")
		p.awaitQuietPager(flapWindow)
	})
}

func TestPageLeadsWithTheHourlyLimit(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(6), func(p *product) {
		for _, node := range []string{"node-4", "node-5"} {
			p.must(p.servers[node].Hang(byTest))
			p.run(8 * time.Minute)
		}
		p.hangKernel()
		p.wantPagesAfter(waitAlert, "PowerOffWaits")
		if headline, _, _ := strings.Cut(p.pager.all()[0].Annotations["description"], "\n"); !strings.Contains(headline, "hourly limit") {
			t.Errorf("got the headline %q, want it to name the limit", headline)
		}
	})
}

func TestForeignTaintsOnReadyNodesAreOnePage(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(6), func(p *product) {
		tainted := []string{"node-1", "node-4"}
		for _, node := range tainted {
			p.taintNode(node, kube.OutOfServiceTaint)
		}
		p.wantPagesAfter(4 * time.Minute)
		p.wantPagesAfter(4*time.Minute, "ForeignTaint")
		for _, node := range tainted {
			p.changeNode(node, func(n *corev1.Node) { n.Spec.Taints = nil })
		}
		p.awaitQuietPager(time.Minute)
	})
}

// A replica that tolerates every taint returns to its drained node, and nothing replaces it while that is down.
func TestLastReplicaOnADrainedNodePages(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		p.drainVictim(detached)
		p.readyPod("node-1", "operator-1", "ReplicaSet", "operator", nil)
		p.changePod("operator-1", func(pod *corev1.Pod) { pod.Spec.Tolerations = []corev1.Toleration{everyTaint} })
		p.readyPod("node-2", "operator-2", "ReplicaSet", "operator", nil)
		p.losePower()
		p.wantPagesAfter(15 * time.Minute)
		p.remove(podsResource, "default", "operator-2")
		p.wantPagesAfter(time.Minute, "VolumeKept")
		p.remove(podsResource, "default", "operator-1")
		p.awaitQuietPager(time.Minute)
	})
}

func TestRejectedPasswordIsOnePage(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(3), func(p *product) {
		p.setPassword("no BMC accepts this one")
		p.wantPagesAfter(machineDeadline, "CredentialsRefused")
	})
}

func TestUnattendedGuestsKeepTheQuorumThroughTimedReboots(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, platform: onVSphere, mode: guideMode, seed: 2}, func(p *product) {
		for _, node := range p.nodes {
			p.must(p.servers[node].Reset(byTest))
			if p.until(2*time.Minute, func() bool { return !p.hasQuorum() }) {
				t.Fatalf("etcd lost its quorum during the reboot of %s, want it kept", node)
			}
		}
	})
}
