package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// These tests cover failures of the leader's node behind a shared port. The leader cannot read that machine, but it knows that the
// machine is running, and records what the standby has read.

// pathContradicted reports whether the node's FencingMachine tells the next leader to distrust its Off readings.
func (p *product) pathContradicted(node string) bool {
	return p.fencingMachine(node).Status.Providers[0].WrongSince != nil
}

func (p *product) reportOffWhileRunning(node string) {
	p.setFirmwareFaults(node, redfishbmc.ReadsOff, redfishbmc.ChassisPower("Off"))
}

// The page says that the path's Off readings prove nothing until it reports On.
func TestReportedFalseOffBehindASharedPortTaintsNoRunningMachine(t *testing.T) {
	t.Parallel()
	restartStandby := func(after time.Duration) func(*product) {
		return func(p *product) { p.replicaPods[1].process.cancel(); p.run(after) }
	}
	for name, then := range map[string]func(*product){
		"same standby":      func(*product) {},
		"restarted standby": restartStandby(time.Minute),
		"older standby":     restartStandby(20 * time.Minute),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, failingLeaderSite(onRedfish, confirmMode), func(p *product) {
				p.reportOffWhileRunning("node-1")
				p.await(25*time.Minute, "a page about the false Off", func() bool { return p.pagedAbout("node-1", "OffWhileReady") })
				then(p)
				p.victim().isolated = true
				if p.until(5*time.Minute, func() bool { return p.tainted("node-1") }) {
					t.Error("got a taint on the running machine, want none from a path that is known to be wrong")
				}
			})
		})
	}
}

// The leader moves from node-1 to node-3.
func TestFalseOffBehindASharedPortEndsWithTheNextCheck(t *testing.T) {
	t.Parallel()
	for name, mislead := range map[string]func(*product){
		"read by the standby": func(p *product) { p.changeLeader(); p.reportOffWhileRunning("node-3") },
		"read by the previous leader": func(p *product) {
			p.reportOffWhileRunning("node-3")
			p.run(time.Minute)
			p.changeLeader()
		},
		"without periodic checks": func(p *product) {
			p.reconfigure("mode: Fence", "mode: Fence\n  survey: {every: 0s}")
			p.reportOffWhileRunning("node-3")
			p.run(time.Minute)
			p.changeLeader()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, failingLeaderSite(onRedfish, fenceMode), func(p *product) {
				mislead(p)
				p.await(20*time.Minute, "a contradiction", func() bool { return p.pathContradicted("node-3") })
				p.setFirmwareFaults("node-3")
				p.await(2*time.Minute, "the end of the contradiction", func() bool { return !p.pathContradicted("node-3") })
				p.run(time.Minute)
				if took := p.timeFailover("node-3", longFailover+takeoverTime); took < 2*time.Minute {
					t.Errorf("got a failover after %s, want the long proof window for a BMC that nobody watched", took)
				}
			})
		})
	}
}

// OpenBMC changes the reset time whenever the BMC starts. An earlier leader has read the former value.
func TestLeadersHangAfterABMCRestartFailsOverPromptly(t *testing.T) {
	t.Parallel()
	withProduct(t, failingLeaderSite(onOpenBMC, guideMode), func(p *product) {
		for range 2 {
			p.changeLeader()
			p.run(5 * time.Minute)
		}
		p.restartBMC()
		p.run(25 * time.Minute)
		p.hangKernel()
		p.await(fencesSilent.deadline+takeoverTime, "the hung leader's node tainted", func() bool { return p.tainted("node-1") })
	})
}

// The leader runs on the machine until its node is NotReady, so that machine cannot have restarted unseen. With a watchdog, the
// leader's last reading may be of either path, depending on when the kubelet stops.
func TestLeadersDeadKubeletBehindASharedPortNeedsNoPage(t *testing.T) {
	t.Parallel()
	for _, with := range [][]imperfection{nil, {fallbackWatchdog}} {
		for phase := range 10 {
			t.Run(fmt.Sprint(with, phase), func(t *testing.T) {
				t.Parallel()
				s := failingLeaderSite(onIPMI, guideMode, with...)
				s.seed = uint64(phase + 1)
				withProduct(t, s, func(p *product) {
					p.run(time.Duration(phase) * time.Second)
					p.stopKubeletUntilRestart()
					if !p.until(fencesBroken.deadline, func() bool { return p.tainted("node-1") }) || len(p.casePages("node-1")) > 0 {
						t.Errorf("got the taint %t and the pages %v after %s, want a failover without a page", p.tainted("node-1"), p.casePages("node-1"), fencesBroken.deadline)
					}
				})
			})
		}
	}
}

// The failed readings of any other machine may hide a restart.
func TestBMCOutageOfAnotherNodeKeepsTheFullWait(t *testing.T) {
	t.Parallel()
	s := sharedPortSite(onIPMI)
	s.mode = guideMode
	withProduct(t, s, func(p *product) {
		p.setEndpointDown(1, true)
		p.stopKubeletUntilRestart()
		p.run(70 * time.Second)
		p.setEndpointDown(1, false)
		if p.until(4*time.Minute, func() bool { return p.victim().State().LastOffBy != "" && !p.victim().running() }) {
			t.Error("got a power-off within 4 minutes of the BMC's return, want the full wait for a boot")
		}
	})
}

// The page NodeBroken advises this request.
func TestFenceDespiteHeartbeatsWorksOnTheLeadersNode(t *testing.T) {
	t.Parallel()
	withProduct(t, failingLeaderSite(onIPMI, confirmMode), func(p *product) {
		p.kubelets["node-1"].cannotStopPods = true
		p.terminate("node-1")
		p.await(7*time.Minute, "a page about the stuck pod", func() bool { return p.pagedAbout("node-1", "NodeBroken") })
		request := p.fenceDespiteHeartbeats("node-1")
		if !p.until(4*time.Minute, func() bool { return p.tainted("node-1") }) {
			t.Errorf("got no failover and the answer %+v, want the failover that a dedicated port gives", p.requestStatus(request))
		}
	})
}

// No other replica can carry out the request, so it must end without a power-off or a lasting hold.
func TestFenceOfTheOnlyReplicasNodeEnds(t *testing.T) {
	t.Parallel()
	withProduct(t, failingLeaderSite(onIPMI, confirmMode), func(p *product) {
		p.killReplica(p.replicaPods[1])
		p.replicaPods = slices.Delete(p.replicaPods, 1, 2)
		p.fenceDespiteHeartbeats("node-1")
		p.run(20 * time.Minute)
		if hold := p.heldFor("node-1"); hold != "" || p.victim().Power() == lab.Off {
			t.Errorf("got the hold %q and a machine that is %v, want no hold and a running machine", hold, p.victim().Power())
		}
	})
}

// On a dedicated port, the BMC's reading refuses this mistake.
func TestLeaderRefusesToConfirmItsOwnMachineOff(t *testing.T) {
	t.Parallel()
	withProduct(t, failingLeaderSite(onIPMI, confirmMode), func(p *product) {
		p.stopKubelet()
		p.run(30 * time.Second)
		request := p.confirmFirstNode()
		if p.until(2*time.Minute, func() bool { return p.tainted("node-1") }) {
			t.Error("got a taint on the machine that was running the leader, want the confirmation refused")
		}
		// The host also answers on its kubelet's port, but a firewall could hide that.
		if got := p.requestStatus(request).Message; !strings.Contains(got, "leader is running on this node") {
			t.Errorf("got the answer %q, want one that names the leader", got)
		}
	})
}

// A hung machine needs no proof window, so a shared port is no excuse for a late page.
func TestMatrixDetectsALatePageBehindASharedPort(t *testing.T) {
	t.Parallel()
	row := faultRow{inject: (*product).hangKernel, lasts: minutes(3, 3), confirm: expectation{alertsYou, time.Second, mayPage}}
	expectFinding(t, failingLeaderSite(onIPMI, confirmMode), "went unreported", func(j *judge) { j.runFault(row) })
}
