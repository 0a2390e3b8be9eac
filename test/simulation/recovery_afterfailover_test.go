package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab"
)

func awaitVictimsFailover(p *product) {
	p.t.Helper()
	p.await(2*time.Minute, "failed over", func() bool { return p.tainted("node-1") && p.leftOn("node-1") == 0 })
}

func awaitVictimsReturn(p *product, within time.Duration) {
	p.t.Helper()
	p.await(within, "back in service", func() bool { return p.schedulable("node-1") })
}

func firingPages(p *product) []receivedAlert {
	return slices.DeleteFunc(p.alertmanager.all(), func(a receivedAlert) bool { return !a.pages() || !a.firing() })
}

func TestOccasionalHangsPageNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, mode: guideMode}, func(p *product) {
		for _, healthy := range []time.Duration{3 * time.Minute, time.Minute} {
			p.hangKernel()
			awaitVictimsFailover(p)
			awaitVictimsReturn(p, 5*time.Minute)
			p.run(healthy)
		}
		if i := slices.IndexFunc(p.alertmanager.all(), receivedAlert.pages); i >= 0 {
			t.Errorf("got %s, want no page for two hangs that failed over", p.alertmanager.all()[i])
		}
	})
}

// A power cycle does not repair a cable. The time until someone does is not the machine's boot time.
func TestRepairTimeIsNotABootTime(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, mode: guideMode}, func(p *product) {
		p.victim().isolated = true
		awaitVictimsFailover(p)
		p.run(13 * time.Minute)
		p.victim().isolated = false
		awaitVictimsReturn(p, 2*time.Minute)
		p.run(20 * time.Minute)
		for _, a := range firingPages(p) {
			t.Errorf("got %s 20 minutes after the recovery, want no page", a)
		}
		began := time.Now()
		p.stopKubelet()
		p.await(15*time.Minute, "tainted", func() bool { return p.tainted("node-1") })
		if took := time.Since(began).Round(time.Second); took > fencesAfterWait.deadline {
			t.Errorf("got the next failover after %s, want it within %s", took, fencesAfterWait.deadline)
		}
	})
}

func TestMachineThatAlwaysBootsSlowlyIsReported(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, mode: guideMode}, func(p *product) {
		for range 2 {
			p.hangKernel()
			awaitVictimsFailover(p)
			p.victim().bootsUntil = time.Now().Add(12 * time.Minute)
			awaitVictimsReturn(p, 15*time.Minute)
			p.run(20 * time.Minute)
		}
		saysWhatEndsIt := func(a receivedAlert) bool {
			return a.Labels["alertname"] == "MachineNotFenceable" && strings.Contains(a.Annotations["description"], "reboot ends this warning; otherwise raise powerOff.startWithin")
		}
		if pages := firingPages(p); !slices.ContainsFunc(pages, saysWhatEndsIt) {
			t.Errorf("got %v after two boots of 12 minutes, want a warning that says what ends it", pages)
		}
	})
}

// The third failure makes the node flap, so its case stays open after the reboot.
func TestQuickBootOfAFlappingNodeEndsTheWarningAboutSlowOnes(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, mode: guideMode}, func(p *product) {
		for range 2 {
			p.hangKernel()
			awaitVictimsFailover(p)
			p.victim().bootsUntil = time.Now().Add(12 * time.Minute)
			awaitVictimsReturn(p, 15*time.Minute)
			p.run(time.Minute)
		}
		p.resetMachine()
		p.victim().bootsUntil = time.Now().Add(90 * time.Second)
		p.run(3 * time.Minute)
		if got := p.heldFor("node-1"); got != "NodeFlapping" {
			t.Fatalf("got the hold %q after the reboot, want NodeFlapping", got)
		}
		p.run(35 * time.Minute)
		for _, a := range firingPages(p) {
			t.Errorf("got %s long after a quick boot, want no page", a)
		}
	})
}

// The node stays isolated after its power cycle. The guide promises that nobody is paged.
func TestIsolatedNodeThatHasFailedOverIsNoOutage(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, mode: guideMode}, func(p *product) {
		p.victim().isolated = true
		awaitVictimsFailover(p)
		p.run(8 * time.Minute)
		p.expectPagesAbout()
		if got := p.heldFor("node-1"); got != "NotReturned" {
			t.Errorf("got the hold %q, want NotReturned", got)
		}
	})
}

// The fault that hangs a machine, such as a bad memory module, often also stops its next boot. Its workloads have left, so the
// repair can wait until the morning, as it would if the machine had stayed off.
func TestEvacuatedMachineThatDoesNotBootPagesNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onRedfish, mode: guideMode, size: 6}, func(p *product) {
		p.hangKernel()
		p.victim().bootsUntil = time.Now().Add(24 * time.Hour)
		p.await(2*time.Minute, "node-1 tainted", func() bool { return p.tainted("node-1") })
		p.await(2*time.Minute, "node-1 evacuated and powered on", func() bool {
			return p.workloadOf("node-1") == nil && p.victim().Power() != lab.Off
		})
		p.run(30 * time.Minute)
		if !p.tainted("node-1") {
			p.t.Error("got no taint on a node that has not returned, want it kept")
		}
		p.expectPagesAbout()
	})
}

// A rollout of the network plugin stalls on its first node, which a power cycle does not cure. Its workloads have left, so an alert of
// any severity will do.
func TestNodeThatStaysBrokenAfterItsPowerCycleIsReported(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere, mode: guideMode}, func(p *product) {
		p.kubelets["node-1"].notReady = true
		p.run(25 * time.Minute)
		if !slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.firing() && a.Labels["node"] == "node-1" }) {
			p.t.Errorf("got no open alert after 25 minutes about a control plane node whose Ready condition is %s after %d boots, want one", ready(p.node("node-1")), p.victim().boot())
		}
	})
}

func TestUnsteadyBMCDoesNotEndTheAlertOfATaint(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, mode: guideMode, distribution: kubeadmCalico}, func(p *product) {
		p.judged()
		p.losePower()
		awaitVictimsFailover(p)
		for range 40 {
			p.setEndpointDown(p.endpoint(), true)
			p.run(time.Minute)
			p.setEndpointDown(p.endpoint(), false)
			p.run(time.Minute)
		}
		if got := len(p.newestCase("node-1").Status.Timeline); got != fencing.MaxTimeline {
			t.Errorf("got %d entries, want a full timeline", got)
		}
		fenced := func(a receivedAlert) bool { return a.Labels["alertname"] == "NodeFenced" && a.firing() }
		if !slices.ContainsFunc(p.alertmanager.all(), fenced) {
			t.Error("NodeFenced has ended, although the node is still tainted")
		}
	})
}
