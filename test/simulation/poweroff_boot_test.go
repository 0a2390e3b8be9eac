package simulation

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// Four of twelve machines lose their power feed, and so their BMCs, for 15 minutes. They start by themselves when it returns.
// Their BMCs report On and, as with IPMI, no reset time. They must get powerOff.startWithin to boot (S5).
func TestMachinesMayBootAfterAPowerOutage(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.addNodes(12)
		rack := w.nodes[:4]
		w.startSettled()
		for _, n := range rack {
			w.crashWithBMC(n)
		}
		w.run(15 * time.Minute)
		for _, n := range rack {
			w.machine(n).set(func(m *machine) { m.power, m.failure = fencing.On, fencing.Failure{} })
		}
		w.run(3 * time.Minute)
		w.expectNotPoweredOff(rack...)
	})
}

// A node and its BMC share a switch port, which is down for 8 minutes. The kubelet needs 10 s to reconnect.
func TestKubeletMayReconnectAfterAPartition(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.startSettled()
		w.hang("node-1")
		w.setReachable("node-1", false)
		w.run(8 * time.Minute)
		w.setReachable("node-1", true)
		w.run(10 * time.Second)
		w.kubelets["node-1"].running = true
		w.run(time.Minute)
		w.expectNotPoweredOff("node-1")
	})
}

// A rack loses mains power, and so do its BMCs. When power returns, the machines start by themselves. Their BMCs respond
// after 1 minute and report no reset time. The kubelets follow after 4 minutes, which is within powerOff.startWithin (S5).
func TestRackIsNotPoweredOffWhileItBootsAfterAnOutage(t *testing.T) {
	t.Parallel()
	withInitSettings(t, "Fence", 24, func(w *world) {
		rack := w.nodes[:8]
		for _, node := range rack {
			w.crashWithBMC(node)
		}
		w.run(15 * time.Minute)
		for _, node := range rack {
			w.machine(node).set(func(m *machine) { m.power = fencing.On })
		}
		w.run(time.Minute)
		for _, node := range rack {
			w.machine(node).set(func(m *machine) { m.failure = fencing.Failure{} })
		}
		w.run(3 * time.Minute)
		off := 0
		for _, node := range rack {
			off += min(1, w.machine(node).timesPoweredOff())
		}
		if off > 0 {
			w.t.Errorf("%d of %d machines were powered off while they were booting, want none\n%s", off, len(rack), w.describeNode("node-1"))
		}
	})
}

// A drained node is away for a 25-minute firmware update. That is not its boot time, as three later reboots show.
func TestMaintenanceDoesNotDelayLaterFailovers(t *testing.T) {
	t.Parallel()
	withInitSettings(t, "Fence", 6, func(w *world) {
		w.drain("node-1")
		for _, takes := range []time.Duration{25 * time.Minute, 2 * time.Minute, 2 * time.Minute, 2 * time.Minute} {
			w.reset("node-1", takes)
			w.run(takes + 2*time.Minute)
		}
		w.cordon("node-1", false)
		w.addWorkload("node-1")
		w.run(20 * time.Minute)
		w.hang("node-1")
		began := time.Now()
		w.until(time.Hour, func() bool { return w.tainted("node-1") || w.operatorsWarned("node-1", fencing.Warning) })
		if took := time.Since(began); took > 12*time.Minute {
			w.t.Errorf("a hung node was neither fenced nor reported for %s, want at most 12 minutes", took)
		}
	})
}

// A drained machine is down for 28 minutes for a firmware update. That is not its boot time. When it hangs later, it must be
// powered off or reported (S14).
func TestMaintenanceIsNotLearnedAsBootTime(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.startSettled()
		w.drain("node-1")
		w.reset("node-1", 28*time.Minute)
		w.run(30 * time.Minute)
		w.cordon("node-1", false)
		w.addWorkload("node-1")
		w.run(time.Minute)

		hung, alerts, warnings := time.Now(), 0, 0
		w.hang("node-1")
		w.until(time.Hour, func() bool {
			if w.machine("node-1").timesPoweredOff() > 0 {
				return true
			}
			if w.state("node-1") == "Suspected" {
				active, _ := w.receiver.alerts("node-1")
				alerts, warnings = max(alerts, active), len(w.warningsOfNodes(hung))
			}
			return false
		})
		if took := time.Since(hung); took > 11*time.Minute {
			w.t.Errorf("powered off after %s, want at most 11 minutes; there were %d alerts and %d warning Events\n%s", took, alerts, warnings, w.describe())
		}
	})
}

// The provider's reset time changes with a cold start but not with a reboot, like EC2's launch time. One cold start must not
// make the next reboot look like a certain hang (S5).
func TestWarmRebootAfterAColdStartIsNoHang(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		m := w.machine("node-1")
		m.set(func(m *machine) { m.reportsReset, m.resetAt = true, time.Now().Add(-time.Hour) })
		w.startSettled()
		w.drain("node-1")
		w.crash("node-1")
		w.run(2 * time.Minute)
		m.set(func(m *machine) { m.power, m.resetAt = fencing.On, time.Now() })
		w.run(3 * time.Minute)
		w.boot("node-1")
		w.cordon("node-1", false)
		w.addWorkload("node-1")
		w.run(20 * time.Minute)

		w.hang("node-1") // It reboots, which takes the same 3 minutes.
		w.run(3 * time.Minute)
		w.expectNotPoweredOff("node-1")
	})
}

// One long reboot of a drained node may be maintenance. The second shows that powerOff.startWithin is too short.
func TestSlowBootsAreReportedBeforeAFailure(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.startSettled()
		w.drain("node-1")
		for i, boot := range []struct {
			takes time.Duration
			want  string
		}{{12 * time.Minute, "Ready"}, {12 * time.Minute, "SettingMissing"}, {2 * time.Minute, "Ready"}} {
			w.reset("node-1", boot.takes)
			w.run(boot.takes + 20*time.Minute)
			if got := w.fenceable("node-1"); !strings.HasSuffix(got, boot.want) {
				w.t.Errorf("after boot %d: got Fenceable %q, want the reason %s", i+1, got, boot.want)
			}
		}
	})
}

// restartSigns lists the signs of a restart, and the boot times that each allows.
var restartSigns = map[string]struct {
	takes []time.Duration
	begin func(w *world, node string, takes time.Duration)
}{
	"no sign of it": {[]time.Duration{3 * time.Minute, 270 * time.Second}, (*world).reset},
	"its BMC reports it": {[]time.Duration{3 * time.Minute, 6 * time.Minute, 9 * time.Minute}, func(w *world, node string, takes time.Duration) {
		w.machine(node).set(func(m *machine) { m.reportsReset = true })
		w.reset(node, takes)
	}},
	"its kubelet has announced it": {[]time.Duration{3 * time.Minute, 9 * time.Minute}, func(w *world, node string, takes time.Duration) {
		w.postShutdownCondition(node)
		w.reset(node, takes)
	}},
	"it is off for a moment": {[]time.Duration{4 * time.Minute}, func(w *world, node string, takes time.Duration) {
		w.reset(node, takes)
		w.reportFalseOff(25*time.Second, node)
	}},
}

// Three machines restart in turn, as in a rolling update. Even in Fence mode, none is powered off or tainted, and their
// cases close.
func TestRestartsAreLeftAlone(t *testing.T) {
	t.Parallel()
	for how, k := range restartSigns {
		for _, takes := range k.takes {
			t.Run(fmt.Sprintf("%s, %s", how, takes), func(t *testing.T) { restartIsLeftAlone(t, takes, k.begin) })
		}
	}
}

func restartIsLeftAlone(t *testing.T, takes time.Duration, begin func(w *world, node string, takes time.Duration)) {
	inWorld(t, func(w *world) {
		w.config = fenceConfig
		w.addDomains(10, 0, "")
		w.start()
		w.run(40 * time.Second)
		for _, node := range w.nodes[:3] {
			begin(w, node, takes)
			w.run(takes + time.Minute)
		}
		for _, node := range w.nodes[:3] {
			if n := w.machine(node).timesPoweredOff(); n > 0 || w.state(node) != "Closed" {
				t.Errorf("%s: got %d power-offs and the state %s, want none and Closed\n%s", node, n, w.state(node), w.describeNode(node))
			}
		}
	})
}

// A machine that never finishes its restart is eventually powered off and tainted.
func TestRestartsThatHangEndWithAPowerOff(t *testing.T) {
	t.Parallel()
	for how, k := range restartSigns {
		t.Run(how, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = fenceConfig
				w.addDomains(10, 0, "")
				w.start()
				w.run(40 * time.Second)
				k.begin(w, "node-4", 24*time.Hour)
				w.await(13*time.Minute, "tainted", func() bool { return w.tainted("node-4") })
				if n := w.machine("node-4").timesPoweredOff(); n != 1 {
					t.Errorf("got %d power-offs, want 1", n)
				}
			})
		})
	}
}

// Firmware resets a machine every 25 seconds, as it can while it trains or updates components, and then boots it. The last boot
// gets its full time.
func TestBootAfterQuickResetsIsNotInterrupted(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		m := w.machine("node-1")
		m.set(func(m *machine) { m.reportsReset, m.resetAt = true, time.Now().Add(-time.Hour) })
		w.startSettled()
		w.run(20 * time.Minute)
		w.hang("node-1")
		for range 18 {
			m.set(func(m *machine) { m.resetAt = time.Now() })
			w.run(25 * time.Second)
		}
		w.run(270 * time.Second)
		w.expectNotPoweredOff("node-1")
	})
}

// A machine with slow firmware is allowed its previous boot time, also by the next leader.
func TestSlowStartIsRemembered(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = strings.Replace(fenceConfig, "every: 0s", "every: 5m", 1)
		w.addDomains(10, 0, "")
		p := w.start()
		w.run(40 * time.Second)
		w.postShutdownCondition("node-4")
		w.reset("node-4", 9*time.Minute)
		w.run(12 * time.Minute)
		p.kill()
		w.start()
		w.run(10 * time.Minute)
		w.reset("node-4", 9*time.Minute)
		w.run(12 * time.Minute)
		if n := w.machine("node-4").timesPoweredOff(); n > 0 {
			t.Errorf("got %d power-offs, want none: %s", n, w.describeNode("node-4"))
		}
		w.hang("node-4")
		w.await(20*time.Minute, "powered off when it hangs", func() bool { return w.machine("node-4").state() == fencing.Off })
	})
}

// A power cycle, with 25 s of Off, is remembered after its readings have left the history.
func TestAPowerCycleIsNotForgotten(t *testing.T) {
	t.Parallel()
	restartIsLeftAlone(t, 9*time.Minute, restartSigns["it is off for a moment"].begin)
}

// sendDumpPacket sends a fence_kdump_send packet from the node's address to every controller.
func (w *world) sendDumpPacket(node string) {
	for _, p := range w.processes {
		p.dumps.Receive([]byte{0x40, 0x2a, 0x30, 0x1b, 1, 0, 0, 0}, netip.MustParseAddr(internalIP(node)))
	}
}

func internalIP(node string) string { return "10.0.0." + node[len("node-"):] }

// startCrashDump crashes a node's kernel. For the given time, the machine reports every 10 s that it is writing a crash dump.
func (w *world) startCrashDump(node string, takes time.Duration) {
	w.changeNode(node, func(n *corev1.Node) {
		n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: internalIP(node)}}
	})
	w.hang(node)
	end, next := time.Now().Add(takes), time.Now()
	w.everySecond = func() {
		if now := time.Now(); now.Before(end) && !now.Before(next) {
			next = now.Add(10 * time.Second)
			w.sendDumpPacket(node)
		}
	}
}

// Endless crash dump messages delay the power-off only by powerOff.dumpWait.
func TestCrashDumpForEver(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = fenceConfig + "  powerOff: {startWithin: 0s, dumpWait: 3m}\n"
		w.start()
		w.run(30 * time.Second)
		w.startCrashDump("node-1", 24*time.Hour)
		w.run(40*time.Second + time.Minute + 2*time.Minute + 50*time.Second)
		if n := w.machine("node-1").timesPoweredOff(); n != 0 {
			t.Errorf("got %d power-offs, want none: %s", n, w.describe())
		}
		w.await(20*time.Second, "powered off", func() bool { return w.machine("node-1").timesPoweredOff() == 1 })
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// A crash dump message prevents a power-off even after its intent was stored.
func TestCrashDumpAtTheLastMoment(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		p := w.start()
		w.run(30 * time.Second)
		w.startCrashDump("node-1", 0)
		sent := false
		w.interceptResponses(func(c call) error {
			if fc := w.newestCase("node-1"); !sent && c.verb == "update" && fc != nil && fc.Status.PowerOff != nil {
				sent = true
				w.sendDumpPacket("node-1")
			}
			return nil
		})
		w.await(3*time.Minute, "intended", func() bool { return w.state("node-1") == "PoweringOff" })
		w.run(time.Minute)
		if n := w.machine("node-1").timesPoweredOff(); n != 0 || p.metric("nodefence_last_look_refusals_total", "action", "PowerOff", "rule", "S5") == 0 {
			t.Errorf("got %d power-offs, want none and a refusal under S5: %s", n, w.describe())
		}
		w.await(3*time.Minute, "powered off later", func() bool { return w.machine("node-1").timesPoweredOff() == 1 })
	})
}
