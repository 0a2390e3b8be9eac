package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// These tests pin faults that only some seeds of the matrix reach.

// IPMI does not report the reset that follows a dump.
func TestMachineMayBootAfterItsCrashDump(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI, mode: fenceMode}, func(p *product) {
		bootSlowly := func(p *product) { p.resetMachine(); p.victim().bootsUntil = time.Now().Add(4 * time.Minute) }
		p.checkFault(faultRow{inject: (*product).writeCrashDump, lasts: minutes(5, 5), repair: bootSlowly, confirm: waitsForBoot})
	})
}

// The network returns between the proposals of two cipher suites. The BMCs return one second apart, to cover every phase.
func TestOutageIsNotMistakenForAnIgnoredCipherSuite(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI, size: 10}, func(p *product) {
		p.setManagementDown(true)
		p.run(30 * time.Second)
		for _, host := range p.managementHosts {
			p.net.SetDown(host, false)
			p.run(time.Second)
		}
		p.run(20 * time.Minute)
		if slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) {
			p.t.Error("got a page, want none")
		}
	})
}

// With this seed, the reference machines are due just as the power watch is reading them. The order varies between runs.
func TestPowerWatchDoesNotDisplaceReferenceReadings(t *testing.T) {
	t.Parallel()
	for range 10 {
		withProduct(t, site{platform: onEC2, mode: fenceMode, size: 6, seed: 7724114712520282078}, func(p *product) {
			p.announceShutdown()
			p.await(63*time.Second, "tainted", func() bool { return p.tainted("node-1") })
		})
	}
}

// The case stays open for 15 minutes after the last failure. The page about that failure must end sooner, and the one about the
// flapping must be resolved although another hold has interrupted it.
func TestPagesOfAFlappingNodeEndWithTheirProblems(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI, withPager: true}, func(p *product) {
		j := p.judged()
		for range 2 {
			p.stopKubelet()
			p.run(70 * time.Second)
			p.repair("node-1")
			p.run(time.Minute)
		}
		p.stopKubelet()
		p.run(2 * time.Minute)
		p.setEndpointDown(1, true)
		p.run(45 * time.Second)
		p.setEndpointDown(1, false)
		p.run(2 * time.Minute)
		p.repair("node-1")
		j.awaitRecovery(flapWindow + clearTime)
	})
}

// The page about a flapping node tells the operator to drain it. The repair that follows must not page again.
func TestRepairOfADrainedFlappingNodePagesNobodyAgain(t *testing.T) {
	t.Parallel()
	for _, mode := range []fencingMode{confirmMode, guideMode} {
		withProduct(t, site{platform: onIPMI, mode: mode, withPager: true}, func(p *product) {
			j := p.judged()
			for range 3 {
				p.stopKubelet()
				p.run(70 * time.Second)
				p.repair("node-1")
				p.run(time.Minute)
			}
			if got := p.heldFor("node-1"); got != "NodeFlapping" {
				p.t.Fatalf("got the hold %q, want NodeFlapping", got)
			}
			p.drainVictim(attached)
			p.stopKubelet()
			p.setEndpointDown(1, true)
			p.run(3 * time.Minute)
			p.setEndpointDown(1, false)
			p.bootAndUncordon()
			j.awaitRecovery(flapWindow + clearTime)
		})
	}
}

// A kubelet reports every 10 seconds, so a runtime that recovers late in the wait of whenBroken shows only when that wait ends.
func TestRuntimeThatRecoversWithinTheWaitIsNotPoweredOff(t *testing.T) {
	t.Parallel()
	for phase := time.Duration(0); phase < leasePeriod; phase += 2 * time.Second {
		withProduct(t, site{platform: onIPMI, mode: guideMode}, func(p *product) {
			p.run(phase)
			boot := p.victim().boot()
			p.breakRuntimeUntilRestart()
			p.run(brokenWait - time.Second)
			p.repair("node-1")
			p.run(time.Minute)
			if p.victim().boot() != boot || p.victim().Power() == lab.Off {
				p.t.Errorf("got a power-off at the phase %s, want none", phase)
			}
		})
	}
}

// Once the volume has detached, the forecast is over, however long the drained machine needs to boot.
func TestDetachNoticeOfAnEmptyNodeEnds(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI, withPager: true}, func(p *product) {
		p.judged()
		p.rebootLikeKured()
		p.run(9 * time.Minute)
		p.wantPagesAfter(0)
		if got := p.alertmanager.all()[0]; got.Labels["reason"] != "DetachAhead" || !got.resolved {
			p.t.Errorf("got the alert %s, want a DetachAhead that is resolved", got)
		}
	})
}

// These guests have a short powerOff.startWithin, and Proxmox does not report their restart.
func TestControlPlaneGuestMayBootSlowlyAfterABlackout(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2) {
		withProduct(t, site{platform: onProxmox, mode: guideMode, followsManual: true, seed: seed}, func(p *product) {
			p.checkFault(faultRow{inject: (*product).blackOut, repair: func(*product) {}, clears: stormClears, confirm: waitsForBoot})
		})
	}
}
