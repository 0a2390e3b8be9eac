package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// rebootWithin resets node-1. Its kubelet returns after the given time, and renews its Lease before it posts its status.
func (p *product) rebootWithin(takes time.Duration) {
	p.resetMachine()
	p.victim().bootsUntil = time.Now().Add(takes)
	p.kubelets["node-1"].postsFrom = time.Now().Add(takes + 5*time.Second)
}

// drainLeavingVolume cordons node-1, whose kubelet stops its pod. The volume stays attached for the given time.
func (p *product) drainLeavingVolume(attached time.Duration) {
	p.cordon("node-1", true)
	p.terminate("node-1")
	p.victim().drains++
	p.run(5 * time.Second)
	p.victim().drains--
	p.changePod("db-node-1", func(pod *corev1.Pod) { pod.Status = corev1.PodStatus{Phase: corev1.PodSucceeded} })
	p.deletePods("node-1")
	p.scheduleIn(attached, func() { p.deleteAttachments("node-1") })
	p.run(2 * time.Second)
}

// shiftResetTime makes node-1's BMC report its last reset by a clock that is ahead by skew.
func (p *product) shiftResetTime(skew time.Duration) {
	at := p.victim().State().LastReset.Add(skew)
	p.redfish["node-1"].Add(redfishbmc.SystemProperty("LastResetTime", at.UTC().Format(time.RFC3339)))
}

func (p *product) expectUninterruptedBoot() {
	p.t.Helper()
	began := time.Now()
	if p.until(time.Until(p.victim().bootsUntil)+30*time.Second, func() bool { return p.victim().Power() == lab.Off }) {
		p.t.Errorf("got a power-off %s into the boot, want none", time.Since(began).Round(time.Second))
	}
}

// expectPagesAbout checks the severity and reason of every page so far.
func (p *product) expectPagesAbout(want ...string) {
	p.t.Helper()
	var got []string
	for _, a := range p.alertmanager.all() {
		if a.pages() {
			got = append(got, a.Labels["severity"]+" "+a.Labels["reason"])
		}
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("got the pages %q, want %q", got, want)
	}
}

// expectDetachNotice checks that nobody was paged, and whether a forced detach was announced.
func (p *product) expectDetachNotice(want bool) {
	p.t.Helper()
	p.expectPagesAbout()
	if got := slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["reason"] == "DetachAhead" }); got != want {
		p.t.Errorf("got a notice of a forced detach: %t, want %t", got, want)
	}
}

func (p *product) pagedCritically() bool {
	return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["severity"] == "critical" })
}

func (p *product) storedRestarts() v1alpha1.MachineRestarts {
	if r := p.fencingMachine("node-1").Status.Providers[0].Restarts; r != nil {
		return *r
	}
	return v1alpha1.MachineRestarts{}
}

func (p *product) killAllReplicas() {
	for _, r := range p.replicaPods {
		p.killReplica(r)
	}
}

// The BMC's clock is wrong from the reset on. With the leader on the machine, its successor has only the stored baseline.
func TestResetIsSeenByAnyClock(t *testing.T) {
	t.Parallel()
	for skew, on := range map[time.Duration]site{
		-15 * time.Second: {mode: whenSilentMode},
		-3 * time.Hour:    {mode: fenceMode, leaderFails: true},
		3 * time.Hour:     {mode: fenceMode},
	} {
		t.Run(skew.String(), func(t *testing.T) {
			withProduct(t, on, func(p *product) {
				p.rebootWithin(7 * time.Minute)
				p.shiftResetTime(skew)
				p.expectUninterruptedBoot()
				p.await(2*time.Minute, "a new baseline", func() bool { return p.storedRestarts().BootID == p.node("node-1").Status.NodeInfo.BootID })
				if p.storedRestarts().Unsteady {
					p.t.Error("got an unsteady path after an ordinary reboot, want a steady one")
				}
			})
		})
	}
}

// The BMC's clock is set while the node is healthy. Its reset time then silences nothing, until it has reported a reboot
// consistently. New replicas must know both.
func TestUnsteadyPathIsTrustedAgainAfterAReboot(t *testing.T) {
	t.Parallel()
	withProduct(t, site{}, func(p *product) {
		p.shiftResetTime(time.Hour)
		p.await(3*time.Minute, "an unsteady path", func() bool { return p.storedRestarts().Unsteady })
		p.killAllReplicas()
		p.run(2 * time.Minute)
		p.drainLeavingVolume(310 * time.Second)
		p.rebootWithin(290 * time.Second)
		p.shiftResetTime(time.Hour)
		p.run(5 * time.Minute)
		p.expectDetachNotice(true)
		p.await(3*time.Minute, "a steady path", func() bool { return !p.storedRestarts().Unsteady })
	})
}

// The machine reboots as soon as its pod has stopped, as with kured. Only Redfish reports the reset.
func TestCompletedDrainAnnouncesAReboot(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		site
		takes  time.Duration
		notice bool
	}{
		{site{platform: onRedfish}, 290 * time.Second, false},
		{site{platform: onRedfish, mode: whenSilentMode, leaderFails: true}, 8 * time.Minute, false},
		{site{platform: onIPMI}, 3 * time.Minute, false},
		{site{platform: onIPMI}, 8 * time.Minute, true},
		{site{platform: onIPMI, mode: fenceMode}, 8 * time.Minute, true},
	} {
		t.Run(fmt.Sprint(c.platform, " ", c.mode, " ", c.takes), func(t *testing.T) {
			withProduct(t, c.site, func(p *product) {
				p.drainLeavingVolume(min(6*time.Minute, c.takes+20*time.Second))
				p.rebootWithin(c.takes)
				p.expectUninterruptedBoot()
				p.expectDetachNotice(c.notice)
			})
		})
	}
}

// The volume never detaches, so the workload stays down.
func TestDrainedNodeThatStaysAwayIsNotForgotten(t *testing.T) {
	t.Parallel()
	for _, mode := range []fencingMode{confirmMode, fenceMode} {
		t.Run(string(mode), func(t *testing.T) {
			withProduct(t, site{platform: onIPMI, mode: mode}, func(p *product) {
				p.drainLeavingVolume(time.Hour)
				p.hangKernel()
				p.run(9 * time.Minute)
				p.expectDetachNotice(true)
				p.await(3*time.Minute, "a failover or a hold", func() bool { return p.tainted("node-1") || p.heldFor("node-1") == "PoweredOn" })
			})
		})
	}
}

// The pod may still be writing.
func TestCordonOrForcedDeletionIsNoDrain(t *testing.T) {
	t.Parallel()
	t.Run("cordon", func(t *testing.T) {
		withProduct(t, site{platform: onIPMI, mode: fenceMode}, func(p *product) {
			p.cordon("node-1", true)
			p.hangKernel()
			p.await(7*time.Minute, "a failover", func() bool { return p.leftOn("node-1") == 0 })
		})
	})
	for name, steps := range map[string]func(*product){
		"deletion after the failure": func(p *product) { p.stopKubelet(); p.run(time.Minute); p.deletePods("node-1") },
		"deletion before the failure, and new replicas": func(p *product) {
			p.deletePods("node-1")
			p.run(2 * time.Second)
			p.stopKubelet()
			p.run(70 * time.Second)
			p.killAllReplicas()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{platform: onIPMI}, func(p *product) {
				p.cordon("node-1", true)
				steps(p)
				p.await(4*time.Minute, "a critical alert", p.pagedCritically)
			})
		})
	}
}

// A Node stays Ready for 50 s after its last heartbeat, which is longer than untaint.stableFor.
func TestTaintStaysIfTheMachineDiesAgain(t *testing.T) {
	t.Parallel()
	for _, after := range []time.Duration{0, 22 * time.Second} {
		t.Run(after.String(), func(t *testing.T) {
			withProduct(t, site{}, func(p *product) {
				p.timeFailover("node-1", usualFailover)
				p.run(20 * time.Second)
				p.repair("node-1")
				p.await(5*time.Minute, "Ready", func() bool { return ready(p.node("node-1")) == corev1.ConditionTrue })
				p.run(after)
				p.losePower()
				if p.until(3*time.Minute, func() bool { return !p.tainted("node-1") }) || p.pagedCritically() {
					p.t.Error("got the taint removed or a critical alert, want neither")
				}
				p.repair("node-1")
				p.await(6*time.Minute, "the taint removed", func() bool { return !p.tainted("node-1") })
			})
		})
	}
}

// Karpenter 1.15 can reboot a node in place. It taints the node without a cordon, drains it, and waits up to 20 minutes for the new
// boot. An instance stays running during a reboot, and a bare-metal one can need over 10 minutes.
func TestRebootByKarpenterIsNotPoweredOff(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = fenceConfig
		w.startSettled()
		w.taintNode("node-1", "karpenter.sh/rebooting")
		w.run(5 * time.Second)
		w.remove(podsResource, "default", "db-node-1")
		w.deleteAttachments("node-1")
		w.run(30 * time.Second)
		w.hang("node-1")
		began := time.Now()
		if w.until(12*time.Minute, func() bool { return w.machine("node-1").timesPoweredOff() > 0 }) {
			t.Errorf("got a power-off %s into the reboot, want none", time.Since(began))
		}
		if n := w.pages("node-1"); n > 0 {
			t.Errorf("got %d pages, want none: %v", n, w.warnings())
		}
	})
}
