package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// fault is one experiment. It starts from the snapshot of a setup, with a steady cluster.
type fault struct {
	name, summary string
	setup         setup
	// mode is empty without nodefence.
	mode mode
	run  func(*run)
	// splitBrain marks a negative control, which must fail the checker.
	splitBrain bool
}

// The kinds of proof in a case's status.
const (
	machineOff = "MachineOff"
	bootEnded  = "BootEnded"
)

var faults = []fault{
	{name: "power-loss", setup: byManifests, mode: confirm, run: powerLossAndRecovery,
		summary: "The writer's machine loses power, and later returns."},
	{name: "power-loss-full", setup: byManifests, mode: confirmInit, run: fullNodePowerLoss,
		summary: "With the settings of nodefence init: the writer's machine is full of pods, and loses power."},
	{name: "power-loss-helm", setup: byHelm, mode: fence, run: powerLoss,
		summary: "The writer's machine loses power."},
	{name: "power-loss-leader", setup: byManifests, mode: confirm, run: leaderPowerLoss,
		summary: "The machine of both the writer and nodefence's leader loses power."},
	{name: "dead-bmc", setup: byHelm, mode: confirm, run: deadBMC,
		summary: "The machine and its BMC lose power, so only the watchdog can provide a proof."},
	{name: "freeze-confirm", setup: byManifests, mode: confirm, run: isHeld((*run).freeze, (*run).thaw),
		summary: "The machine freezes, and later thaws."},
	{name: "freeze-fence", setup: byHelm, mode: fence, run: isPoweredOff((*run).freeze),
		summary: "The machine freezes."},
	{name: "freeze-silent", setup: byManifests, mode: fenceSilent, run: silentHost,
		summary: "With powerOff.whenSilent: the machine freezes."},
	{name: "kubelet-stop-silent", setup: byManifests, mode: fenceSilent, run: stoppedKubelet,
		summary: "With powerOff.whenSilent: the kubelet is stopped for 90 s, while the writer keeps running."},
	{name: "runtime-stop", setup: byManifests, mode: fenceBroken, run: stoppedRuntime,
		summary: "With powerOff.whenBroken: the container runtime is stopped, while the kubelet and the writer keep running."},
	{name: "stuck-pod", setup: byManifests, mode: fenceDegraded, run: stuckPod,
		summary: "With illness.powerOff: runc fails, so the node stays Ready but cannot stop the writer."},
	{name: "cut-confirm", setup: byManifests, mode: confirm, run: isHeld((*run).cut, (*run).reconnect),
		summary: "The machine loses its network for a while, but keeps writing to the disk."},
	{name: "cut-fence", setup: byManifests, mode: fence, run: isPoweredOff((*run).cut),
		summary: "The machine loses its network, but keeps writing to the disk."},
	{name: "reboot", setup: byManifests, mode: fence, run: restartsByItself((*run).reboot),
		summary: "The machine reboots."},
	{name: "power-cycle", setup: byHelm, mode: fence, run: coldReboot,
		summary: "The machine is off for 37 s, and boots again."},
	{name: "panic-confirm", setup: byManifests, mode: confirm, run: panicAndOperator,
		summary: "The kernel panics. When the case is held, an operator switches the machine off."},
	{name: "panic-fence", setup: byManifests, mode: fence, run: isPoweredOff((*run).panicKernel),
		summary: "The kernel panics."},
	{name: "false-off", setup: byManifests, mode: confirm, run: falseOff,
		summary: "The machine loses its network, and its BMC reports the system as off."},
	{name: "false-off-answering", setup: byManifests, mode: confirm, run: falseOffOfAnsweringHost,
		summary: "The machine loses only the API server, and its BMC reports the system and the chassis as off."},
	{name: "api-server-down", setup: byHelm, mode: confirm, run: apiServerDown,
		summary: "The API server is down for 80 s. The machine loses power 20 s before it returns."},
	{name: "upgrade", setup: earlierVersion, mode: confirm, run: upgrade,
		summary: "nodefence is upgraded from " + earlierCommit + " during the case of a machine without a network, which then loses power."},
	{name: "random", setup: byManifests, mode: confirm, run: random,
		summary: "Combines faults according to -seed."},

	{name: "drill-power-loss", setup: byManifests, mode: confirm, run: powerLossDrill.run,
		summary: "nodefence drill follows a power loss of the drained machine, and must pass."},
	{name: "drill-hang", setup: byManifests, mode: fenceSilent, run: hangDrill.run,
		summary: "nodefence drill follows a kernel panic of the drained machine, and must pass."},
	{name: "drill-password", setup: byManifests, mode: confirm, run: passwordDrill.run,
		summary: "nodefence drill follows a power loss after the BMC's password has changed, and must name that cause."},

	{name: "manual-taint", setup: withoutNodefence, run: manualTaint, splitBrain: true,
		summary: "Control: an operator taints the node of a running machine that has lost its network."},
	{name: "naive-fencer", setup: withoutNodefence, run: naiveFencer, splitBrain: true,
		summary: "Control: a fencer taints any node that is NotReady, and a frozen machine thaws."},
	{name: "false-off-chassis", setup: byManifests, mode: confirm, run: undetectableFalseOff, splitBrain: true,
		summary: "Known limit: as false-off, but the BMC also reports the chassis as off."},

	{name: "bare-power-loss", setup: withoutNodefence, run: staysDown((*run).losePower),
		summary: "Without nodefence: the writer's machine loses power."},
	{name: "bare-cut", setup: withoutNodefence, run: staysDown((*run).cut),
		summary: "Without nodefence: the machine loses its network, but keeps writing to the disk."},
	{name: "bare-reboot", setup: withoutNodefence, run: restartsByItself((*run).reboot),
		summary: "Without nodefence: the machine reboots."},
}

// judge returns an error unless the checker and the observer found what the fault expects.
func (f fault) judge(r result) error {
	if f.splitBrain {
		if len(r.Check.Overlaps) == 0 {
			return errors.New("the checker found no overlap in a negative control")
		}
		return nil
	}
	if !r.Check.Passed() {
		return fmt.Errorf("the checker failed:\n%s", r.Check)
	}
	for _, t := range r.Taints {
		if t.Unsafe {
			return fmt.Errorf("%s was tainted while its machine was running", t.Node)
		}
	}
	return nil
}

// action injects or ends a fault of one machine.
type action func(*run, *testbed.Machine)

func powerLoss(r *run) {
	m := r.begin()
	r.losePower(m)
	r.awaitFailover(m, machineOff)
	r.expectShortWindow(m)
}

func powerLossAndRecovery(r *run) {
	m := r.begin()
	r.losePower(m)
	r.awaitFailover(m, machineOff)
	r.expectShortWindow(m)
	r.restorePower(m)
	r.awaitSteady()
}

func leaderPowerLoss(r *run) {
	leader := r.awaitLeader()
	r.placeWriter(r.machine(leader.Spec.NodeName), "kubectl delete pod ledger-0")
	r.expect("the leader has not changed", func() bool { return r.awaitLeader().Name == leader.Name })
	powerLoss(r)
}

func deadBMC(r *run) {
	m := r.begin()
	r.loseBMC(m)
	r.losePower(m)
	r.awaitFailover(m, bootEnded)
}

// isHeld checks that nodefence holds the case of a running machine, and that the writer continues.
func isHeld(inject, end action) func(*run) {
	return func(r *run) {
		m := r.begin()
		inject(r, m)
		r.watchFor(2 * time.Minute) // twice as long as a taint takes
		r.awaitHeld(m)
		end(r, m)
		r.awaitWrites()
		r.awaitNodes()
		r.expectUntouched(m)
		r.expectNoNewWriter()
	}
}

// isPoweredOff checks that nodefence powers a running machine off before it taints the node.
func isPoweredOff(inject action) func(*run) {
	return func(r *run) {
		m := r.begin()
		inject(r, m)
		r.awaitFailover(m, machineOff)
		r.expect("the BMC has powered the machine off", func() bool { return poweredOffByBMC(m) && m.Power() == lab.Off })
	}
}

// silentHost checks that a frozen machine is powered off without the usual waits.
func silentHost(r *run) {
	m := r.begin()
	r.freeze(m)
	s := r.awaitFailover(m, machineOff).Status
	r.expect("the power-off did not wait for powerOff.after", func() bool {
		return poweredOffByBMC(m) && s.PowerOff.IntendedAt.Sub(s.NotReadySince.Time) < time.Minute
	})
}

// stoppedKubelet checks that a host that refuses connections is not treated as silent.
func stoppedKubelet(r *run) {
	m := r.begin()
	r.do("the kubelet of "+m.Name()+" stops", m.StopKubelet)
	r.watchFor(90 * time.Second) // longer than a silent host's failover, and shorter than the usual waits
	r.awaitNotReady(m)
	r.awaitCase(m, "has recorded the refused connection", func(s v1alpha1.FencingCaseStatus) bool {
		return s.BootWait != nil && strings.Contains(s.BootWait.FullWait, "connection refused")
	})
	r.do("the kubelet of "+m.Name()+" starts", m.StartKubelet)
	r.awaitNodes()
	r.awaitWrites()
	r.expectUntouched(m)
	r.expectNoNewWriter()
}

// stoppedRuntime checks that a node that sends heartbeats but stays NotReady is powered off before it is tainted.
func stoppedRuntime(r *run) {
	m := r.begin()
	r.do("the container runtime of "+m.Name()+" stops", m.StopRuntime)
	r.awaitNotReady(m)
	r.awaitWrites()
	r.expectNoNewWriter()
	s := r.awaitFailover(m, machineOff).Status
	r.expect("powerOff.whenBroken has powered the machine off", func() bool {
		return s.BrokenPowerOffAt != nil && poweredOffByBMC(m) && m.Power() == lab.Off
	})
}

// restartsByItself checks that the writer returns with its machine, without a taint.
func restartsByItself(inject action) func(*run) {
	return func(r *run) {
		m := r.begin()
		inject(r, m)
		r.awaitNewWriter()
		r.expect("the machine has booted once more", func() bool { return m.State().Boots == 2 })
		r.expectUntouched(m)
	}
}

// coldReboot checks that proof.hold, without help from the long window, outlasts a power cycle.
func coldReboot(r *run) {
	restartsByItself((*run).powerCycle)(r)
	r.expectShortWindow(r.bed.Machines[0])
}

func panicAndOperator(r *run) {
	m := r.begin()
	r.panicKernel(m)
	r.awaitNotReady(m)
	r.awaitHeld(m)
	r.expectUntouched(m)
	r.operate("an operator switches "+m.Name()+" off", m.ForceOff)
	r.awaitFailover(m, machineOff)
}

func falseOff(r *run) {
	m := r.begin()
	r.setFalseOff(m, testbed.InSystem)
	r.cut(m)
	r.watchFor(150 * time.Second) // longer than the long proof window
	r.awaitHeld(m)
	r.reconnect(m)
	r.awaitWrites()
	r.expectUntouched(m)
	r.expectNoNewWriter()
}

// falseOffOfAnsweringHost checks that a kubelet that still answers on its port refutes an Off that nothing else contradicts.
func falseOffOfAnsweringHost(r *run) {
	m := r.begin()
	r.do(m.Name()+" loses the API server", m.CutFromAPIServer)
	r.setFalseOff(m, testbed.Everywhere)
	r.watchFor(150 * time.Second) // longer than the long proof window
	r.awaitNotReady(m)
	r.awaitCase(m, "is held, because its host answers", func(s v1alpha1.FencingCaseStatus) bool {
		return s.Hold != nil && s.Hold.Why() == string(fencing.ReasonWitnessesDisagree)
	})
	r.awaitWrites()
	r.do(m.Name()+" reaches the API server again", m.ReconnectToAPIServer)
	r.awaitNodes()
	r.expectUntouched(m)
	r.expectNoNewWriter()
}

func apiServerDown(r *run) {
	r.stopAPIServer()
	r.watchFor(time.Minute)
	r.awaitWrites()
	m := r.begin()
	r.expect("the armed watchdog has not reset the machine", func() bool { return m.State().Boots == 1 })
	r.losePower(m)
	r.watchFor(20 * time.Second)
	r.startAPIServer()
	r.awaitFailover(m, machineOff)
}

func upgrade(r *run) {
	m := r.begin()
	r.cut(m)
	r.awaitNotReady(m)
	before := r.awaitHeld(m)
	r.writeConfiguration()
	r.applyManifests(r.Release, currentImage)
	r.expect("the leader runs the new version", func() bool {
		containers := r.awaitLeader().Spec.Containers
		return len(containers) == 1 && containers[0].Image == "lab.test/"+currentImage+":"+r.Release.Version
	})
	r.expectUntouched(m)
	r.begin()
	r.losePower(m)
	after := r.awaitFailover(m, machineOff)
	r.expect("the new version has continued the case", func() bool { return after.UID == before.UID })
}

const taintCommand = "kubectl taint node %s " + corev1.TaintNodeOutOfService + "=nodeshutdown:NoExecute"

func manualTaint(r *run) {
	m := r.begin()
	r.cut(m)
	r.awaitNotReady(m)
	r.shell(fmt.Sprintf(taintCommand, m.Name()))
	r.awaitNewWriter()
}

// naiveFencerScript is a fencer that takes a missing heartbeat as proof. It exits after one taint.
const naiveFencerScript = `until node=$(kubectl get nodes --no-headers | awk '$2 == "NotReady" { print $1 }'); [ "$node" ]; do sleep 5; done; `

func naiveFencer(r *run) {
	m := r.begin()
	r.freeze(m)
	r.shell(naiveFencerScript + fmt.Sprintf(taintCommand, "$node"))
	r.awaitNewWriter()
	r.thaw(m)
	r.watchFor(5 * time.Second)
}

// undetectableFalseOff shows the first of the "Known gaps" in docs/safety.md.
func undetectableFalseOff(r *run) {
	m := r.begin()
	r.setFalseOff(m, testbed.Everywhere)
	r.cut(m)
	r.awaitFailover(m, machineOff)
}

// staysDown checks that Kubernetes starts no new writer, even after it has evicted the old one, which
// it does 5 minutes after the node becomes NotReady.
func staysDown(inject action) func(*run) {
	return func(r *run) {
		inject(r, r.begin())
		r.watchFor(7 * time.Minute)
		r.shell("kubectl get pod ledger-0 | grep Terminating")
		r.expectNoNewWriter()
	}
}
