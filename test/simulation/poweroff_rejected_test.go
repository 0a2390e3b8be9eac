package simulation

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// rejectPowerOffs makes node-1's power-offs fail in the given way, or succeed again.
func (w *world) rejectPowerOffs(kind fencing.FailureKind) {
	w.machine("node-1").set(func(m *machine) {
		m.powerOffErr = nil
		if kind != fencing.NoFailure {
			m.powerOffErr = func(providers.Machine) error {
				return &providers.Error{Kind: kind, Op: "power off", Err: errors.New("rejected")}
			}
		}
	})
}

// expectAnswer submits a request for node-1, and checks the answer within the time that the command waits for it.
func (w *world) expectAnswer(spec v1alpha1.FencingRequestSpec, want string) {
	w.t.Helper()
	spec.NodeName = "node-1"
	request := w.createRequest(spec)
	w.await(30*time.Second, "an answer", func() bool { return w.requestStatus(request).Answer != "" })
	if got := w.requestStatus(request); got.Answer != want {
		w.t.Fatalf("%s: got %s (%s), want %s", spec.Action, got.Answer, got.Message, want)
	}
}

// expectOneFailedPowerOff checks that the operators were notified once of the power-off, and warned once of its failure.
func (w *world) expectOneFailedPowerOff(cause string) {
	w.t.Helper()
	if w.heldFor("node-1") != "PowerOffFailed" || !strings.Contains(w.holdMessage("node-1"), cause) {
		w.t.Errorf("got the hold %s: %q, want PowerOffFailed with %q", w.heldFor("node-1"), w.holdMessage("node-1"), cause)
	}
	w.receiver.mu.Lock()
	defer w.receiver.mu.Unlock()
	var got []fencing.Reason
	for _, n := range w.receiver.notices {
		r := n.Entry.Reason
		if n.Kind != message.Detail && !n.Again && strings.HasPrefix(string(r), "PowerOff") && r != fencing.ReasonPowerOffWaits {
			got = append(got, r)
		}
	}
	if want := []fencing.Reason{fencing.ReasonPowerOffIntended, fencing.ReasonPowerOffFailed}; !slices.Equal(got, want) {
		w.t.Errorf("got the notices %v, want %v", got, want)
	}
}

// expectFenceAdvised checks whether node-1's stored remedy and its notifications recommend nodefence fence.
func (w *world) expectFenceAdvised(want bool) {
	w.t.Helper()
	const command = "nodefence fence node-1"
	remedy := w.newestCase("node-1").Status.Hold.Remedy
	if sent := strings.Contains(w.receiver.allBodies(), command); sent != want || strings.Contains(remedy, command) != want {
		w.t.Errorf("got the remedy %q, and the command in a notification: %t; want the command: %t", remedy, sent, want)
	}
}

// startAndHang starts a controller, and hangs node-1.
func (w *world) startAndHang() {
	w.startSettled()
	w.hang("node-1")
}

func TestPowerOffOutlastsABackupLock(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.rejectPowerOffs(fencing.Busy)
		w.startAndHang()
		w.run(20 * time.Minute)
		w.expectOneFailedPowerOff("busy")
		if n := w.machine("node-1").timesPoweredOff(); n < 4 || n > 12 {
			w.t.Errorf("got %d commands, want about one every 2 minutes", n)
		}
		w.rejectPowerOffs(fencing.NoFailure)
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestStuckStopIsRepeatedAndReported(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.onPowerOff = func(_ string, m *machine) {
			m.set(func(m *machine) { m.power, m.ignoresCommands = fencing.PoweringOff, true })
		}
		w.startAndHang()
		m := w.machine("node-1")
		w.await(10*time.Minute, "a power-off", func() bool { return m.timesPoweredOff() > 0 })
		w.run(140 * time.Second)
		if m.timesPoweredOff() != 3 || w.heldFor("node-1") != "PowerOffWaits" {
			w.t.Errorf("got %d commands and the hold %q, want 3, and no new alert for a stop that is only slow", m.timesPoweredOff(), w.heldFor("node-1"))
		}
		for _, wait := range []time.Duration{20 * time.Second, 12 * time.Minute} {
			w.run(wait)
			w.expectOneFailedPowerOff("has not stopped")
		}
		w.crash("node-1")
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// TestUndonePowerOffIsExplained covers Metal3, which starts a host again while its spec.online is true.
func TestUndonePowerOffIsExplained(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.startAndHang()
		m := w.machine("node-1")
		w.await(10*time.Minute, "a power-off", func() bool { return m.timesPoweredOff() > 0 })
		w.run(8 * time.Second)
		m.set(func(m *machine) { m.power = fencing.On })
		w.await(3*time.Minute, "an alert that explains the restart", func() bool { return strings.Contains(w.receiver.allBodies(), "Something started the machine") })
	})
}

func TestFenceFinishesSomeoneElsesStop(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.startAndHang()
		w.machine("node-1").set(func(m *machine) { m.power = fencing.PoweringOff })
		w.run(3 * time.Minute)
		w.expectFenceAdvised(true)
		w.expectAnswer(v1alpha1.FencingRequestSpec{Action: "PowerOff"}, "Granted")
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestOnlyForceStopsASuspendedMachine(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]fencing.FailureKind{"paused": fencing.NoFailure, "hibernated": fencing.Failed}, func(w *world, refusal fencing.FailureKind) {
		w.config, w.receiver = shippedSettings("Fence")["defaults"]+channels, newReceiver()
		w.rejectPowerOffs(refusal)
		w.startAndHang()
		w.machine("node-1").set(func(m *machine) { m.power = fencing.Suspended })
		w.run(12 * time.Minute)
		w.expectAnswer(v1alpha1.FencingRequestSpec{Action: "PowerOff"}, "Refused")
		w.expectNotPoweredOff("node-1")
		w.expectFenceAdvised(true)
		w.expectAnswer(v1alpha1.FencingRequestSpec{Action: "PowerOff", Force: true}, "Granted")
		if refusal == fencing.NoFailure {
			w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
			return
		}
		w.run(10 * time.Second)
		w.expectOneFailedPowerOff("rejected")
	})
}

func TestPowerOffThatTheAccountLacks(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"Confirm", "Fence"} {
		withShippedSettings(t, mode, func(w *world) {
			m := w.machine("node-1")
			m.set(func(m *machine) { m.access = fencing.Access{PowerOff: fencing.Denied, Account: "role ReadOnly"} })
			w.startSettled()
			w.run(3 * time.Minute)
			w.hang("node-1")
			w.run(200 * time.Second)
			w.expectFenceAdvised(false)
			w.expectAnswer(v1alpha1.FencingRequestSpec{Action: "PowerOff", Force: true}, "Refused")
			w.expectNotPoweredOff("node-1")

			w.run(5 * time.Second)
			m.set(func(m *machine) { m.access.PowerOff = fencing.Permitted })
			w.expectAnswer(v1alpha1.FencingRequestSpec{Action: "PowerOff"}, "Granted")
			w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		})
	}
}

// TestDeniedPowerOffIsReportedOnce covers a provider that does not reveal the account's privileges.
func TestDeniedPowerOffIsReportedOnce(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.rejectPowerOffs(fencing.Forbidden)
		w.startAndHang()
		w.run(2 * time.Minute)
		w.expectAnswer(v1alpha1.FencingRequestSpec{Action: "PowerOff"}, "Granted")
		for _, wait := range []time.Duration{5 * time.Second, fencing.RequestLasts + time.Minute} {
			w.run(wait)
			w.expectOneFailedPowerOff("rejected")
		}
		w.crash("node-1")
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		kase, err := w.newestCase("node-1").ToCase()
		if n := w.machine("node-1").timesPoweredOff(); err != nil || n != 1 || kase.PoweredOff() {
			w.t.Errorf("got %d commands, the error %v and PoweredOff() = %t; want 1 command that does not count", n, err, kase.PoweredOff())
		}
	})
}

func TestObserveModeAdvisesNoPowerOff(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Observe", func(w *world) {
		w.startAndHang()
		w.run(2 * time.Minute)
		w.expectFenceAdvised(false)
	})
}
