package simulation

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// readingsDuring counts a machine's readings while time passes.
func (w *world) readingsDuring(node string, d time.Duration) int {
	before := w.machine(node).timesRead()
	w.run(d)
	return w.machine(node).timesRead() - before
}

// The periodic check reads every healthy node's machine, and reports nothing unless there is a problem.
func TestSurvey(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = surveying("15m")
		p := w.start()
		w.run(15 * time.Minute)
		for _, node := range w.nodes {
			if n := w.readingsDuring(node, 2*time.Hour); n < 6 || n > 11 {
				t.Errorf("%s: got %d readings in 2 hours, want 6 to 11", node, n)
			}
		}
		if got := p.metric("nodefence_fenceable_machines"); got != 3 {
			t.Errorf("got %v fenceable machines, want 3", got)
		}
		if n := len(w.eventsOf("Node", "node-1", "NotFenceable")); n != 0 || len(w.cases()) != 0 {
			t.Errorf("got %d Events and %d cases, want none", n, len(w.cases()))
		}
	})
}

func TestSurveyOff(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		p := w.start()
		if n := w.readingsDuring("node-1", 3*time.Hour); n != 0 {
			t.Errorf("got %d readings, want none", n)
		}
		p.reload(surveying("15m"))
		if n := w.readingsDuring("node-1", time.Hour); n == 0 {
			t.Error("got no reading after the periodic check was enabled, want at least 1")
		}
	})
}

// A single failed reading raises no alert.
func TestOneBadReadingIsNotReported(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = surveying("15m")
		w.start()
		w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.Busy, Message: "503"} })
		w.await(20*time.Minute, "read once", func() bool { return w.machine("node-1").timesRead() == 1 })
		w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{} })
		w.run(time.Hour)
		if n := len(w.eventsOf("Node", "node-1", "NotFenceable")) + len(w.eventsOf("Node", "node-1", "Fenceable")); n != 0 {
			t.Errorf("got %d Events, want none", n)
		}
	})
}

// Hung BMCs do not block the periodic check of others, and delay a case by at most one reading.
func TestHungBMCsDoNotBlockThePeriodicCheck(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = surveying("1m")
		for n := 4; n <= 60; n++ {
			w.addNode(fmt.Sprintf("node-%d", n))
		}
		w.start()
		for _, n := range w.nodes {
			w.machine(n).set(func(m *machine) { m.hangs = true })
		}
		w.run(10 * time.Minute)
		for _, n := range w.nodes {
			if times := w.machine(n).timesRead(); times < 7 {
				t.Errorf("%s: got %d readings in 10 minutes, want at least 7", n, times)
			}
		}
		w.machine("node-1").set(func(m *machine) { m.hangs = false })
		w.crash("node-1")
		// A BMC that did not respond may have restarted, so it needs the long proof window.
		p := fencing.DefaultPolicy()
		w.await(75*time.Second+p.HoldDomain-p.Hold, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// A standby adds no periodic checks.
func TestOnlyTheLeaderSurveys(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = surveying("15m")
		w.start()
		w.start()
		w.run(15 * time.Minute)
		if n := w.readingsDuring("node-1", 2*time.Hour); n < 6 || n > 11 {
			t.Errorf("got %d readings in 2 hours, want 6 to 11", n)
		}
	})
}

// An account without permission to power off is reported only in Fence mode.
func TestAccountThatMayNotPowerOff(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string]string{"Confirm": "True Ready", "Fence": "False PrivilegeMissing"} {
		withKnownMachines(t, mode, func(w *world, _ *process) {
			w.machine("node-1").set(func(m *machine) {
				m.access = fencing.Access{PowerOff: fencing.Denied, Account: "role ReadOnly"}
			})
			w.run(25 * time.Minute)
			if got := w.fenceable("node-1"); got != want {
				t.Errorf("mode %s: got Fenceable %q, want %q", mode, got, want)
			}
			if n := len(w.eventsOf("Node", "node-1", "NotFenceable")); (n == 1) != (mode == "Fence") {
				t.Errorf("mode %s: got %d NotFenceable Events, want one only in mode Fence", mode, n)
			}
		})
	}
}

// An expiring certificate is reported while the machine can still be fenced.
func TestCertificateThatExpires(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Confirm", func(w *world, p *process) {
		expires := time.Now().Add(14*24*time.Hour + time.Hour)
		w.machine("node-1").set(func(m *machine) { m.access.TrustedUntil = expires })
		w.run(30 * time.Minute)
		if got := w.fenceable("node-1"); got != "True Ready" {
			t.Errorf("got Fenceable %q more than 2 weeks before the expiry, want True Ready", got)
		}
		w.run(time.Hour)
		if got, events := w.fenceable("node-1"), w.eventsOf("Node", "node-1", "FenceableNotForLong"); got != "True CertificateExpires" || len(events) != 1 || !strings.Contains(events[0].message, expires.UTC().Format(time.RFC3339)) {
			t.Errorf("got Fenceable %q and the Events %+v, want True CertificateExpires and one Event with the expiry", got, events)
		}
		if p.metric("nodefence_fenceable_machines") != 3 || p.metric("nodefence_machine_warnings", "reason", "CertificateExpires") != 1 {
			t.Error("got other metrics, want 3 fenceable machines and 1 CertificateExpires warning")
		}
		if got := w.fencingMachine("node-1").Status.Providers[0].TrustedUntil; got == nil || !got.Time.Equal(expires.Truncate(time.Second)) {
			t.Errorf("got trustedUntil %v, want the certificate's expiry", got)
		}
		before := w.machineWrites()
		w.run(6 * time.Hour)
		if n := w.machineWrites() - before; n != 0 {
			t.Errorf("got %d writes in 6 hours without a change, want none", n)
		}
	})
}

// A contradicted BMC is polled until it reports On, so that it can prove a failure soon afterwards.
func TestRecoveredBMCIsTrustedAgain(t *testing.T) {
	t.Parallel()
	for _, wrong := range []time.Duration{time.Minute, time.Hour} {
		t.Run(wrong.String(), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = surveying("15m")
				w.start()
				w.machine("node-1").set(func(m *machine) { m.reportedPower = fencing.Off })
				w.await(20*time.Minute, "read once", func() bool { return w.machine("node-1").timesRead() == 1 })
				w.run(wrong)
				w.machine("node-1").set(func(m *machine) { m.reportedPower = fencing.Unknown })
				w.run(70 * time.Second)
				w.crash("node-1")
				w.await(65*time.Second, "tainted", func() bool { return w.tainted("node-1") })
			})
		})
	}
}

// The first periodic check finishes soon after the start, even if the power watch keeps slow BMCs busy.
func TestFirstSurvey(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = surveying("15m") + "  proof: {watch: 5s}\n"
		for _, node := range w.nodes {
			w.machine(node).set(func(m *machine) { m.latency = 3 * time.Second })
		}
		w.start()
		w.run(2 * time.Minute)
		for _, node := range w.nodes {
			if got := w.fenceable(node); got != "True Ready" {
				t.Errorf("%s: got Fenceable %q, want True Ready", node, got)
			}
		}
	})
}

// The periodic check follows nodes that are added, fail or are deleted.
func TestSurveyFollowsTheNodes(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = surveying("15m")
		p := w.start()
		counts := func(when string, want float64) {
			w.await(90*time.Second, fmt.Sprint(want, " fenceable machines ", when), func() bool { return p.metric("nodefence_fenceable_machines") == want })
		}
		counts("at first", 3)
		w.addNode("node-4")
		counts("with a new node", 4)
		w.crash("node-1")
		counts("after a failure", 3)
		w.remove(nodesResource, "", "node-2")
		counts("after a deletion", 2)
	})
}

// TestReloadRechecksMachines checks that a reload that breaks or repairs the credentials shows in the FencingMachines
// within 3 minutes, instead of at the next periodic check.
func TestReloadRechecksMachines(t *testing.T) {
	t.Parallel()
	good := surveying("15m")
	bad := strings.Replace(good, "name: bmc}", "name: misspelled}", 1)
	for name, tt := range map[string]struct{ from, to, before, after string }{
		"repaired": {bad, good, "False", "True"},
		"broken":   {good, bad, "True", "False"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = tt.from
				p := w.start()
				w.run(3 * time.Minute)
				if got := w.fenceable("node-2"); !strings.HasPrefix(got, tt.before) {
					t.Fatalf("before the reload, Fenceable is %q, want %s", got, tt.before)
				}
				w.config = tt.to
				p.reload(tt.to)
				w.run(3 * time.Minute)
				if got := w.fenceable("node-2"); !strings.HasPrefix(got, tt.after) {
					t.Errorf("3 minutes after the reload, Fenceable is %q, want %s", got, tt.after)
				}
			})
		})
	}
}

// The BMC of a healthy node stops responding. Each reading of the power watch now lasts until its timeout, and the next
// begins immediately. The machine must still be reported as unfenceable (S14).
func TestHungBMCIsReportedDespiteThePowerWatch(t *testing.T) {
	t.Parallel()
	withInitSettings(t, "Confirm", 3, func(w *world) {
		w.await(20*time.Minute, "fenceable", func() bool { return w.fenceable("node-1") == "True Ready" })
		// The real drivers never finish at the exact instant of the periodic check's tick.
		w.machine("node-1").set(func(m *machine) { m.latency = 5137 * time.Millisecond })
		w.run(11 * time.Second)
		w.machine("node-1").set(func(m *machine) { m.hangs = true })
		if !w.until(15*time.Minute, w.warnsOfAMachine) {
			w.t.Errorf("got Fenceable %q and no alert after 15 minutes without a response, want one", w.fenceable("node-1"))
		}
		w.machine("node-1").set(func(m *machine) { m.hangs = false })
		w.await(time.Minute, "fenceable again", func() bool { return w.fenceable("node-1") == "True Ready" })
	})
}

func TestChangedSecretRechecksMachines(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.start()
		w.run(3 * time.Minute)
		for _, step := range []struct{ password, want string }{{"a wrong one", "False CredentialsRefused"}, {password, "True Ready"}} {
			w.changeSecret(func(s *corev1.Secret) { s.Data["password"] = []byte(step.password) })
			w.await(150*time.Second, step.want, func() bool { return w.fenceable("node-2") == step.want })
			w.run(5 * time.Minute)
		}
	})
}

func TestOnlyRelevantChangesRecheckMachines(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = surveying("15m")
		p := w.start()
		w.run(time.Minute)
		p.reload(w.config + channels)
		w.label("node-1", "example.com/color", "blue")
		w.changeSecret(func(s *corev1.Secret) { s.Data["note"] = []byte("unused") })
		if got := w.readingsDuring("node-1", 5*time.Minute); got != 0 {
			t.Errorf("got %d readings after unrelated changes, want none", got)
		}
		changed := time.Now()
		p.reload(strings.Replace(w.config, "driver: scripted", "driver: scripted\n  tls: {fingerprint: "+strings.Repeat("ab", 32)+"}", 1))
		if got := w.readingsDuring("node-1", time.Minute); got != 1 {
			t.Errorf("got %d readings after a new fingerprint, want 1", got)
		}
		if got := w.fencingMachine("node-1").Status.CheckedAt; got == nil || got.Time.Before(changed) {
			t.Errorf("got checkedAt %v, want a time after %s", got, changed)
		}
	})
}

func TestNewLeaderRechecksMachines(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = strings.Replace(surveying("15m"), "name: bmc}", "name: misspelled}", 1)
		first := w.start()
		w.run(3 * time.Minute)
		if err := first.stop(); err != nil {
			t.Fatal(err)
		}
		w.config = surveying("15m")
		second := w.start()
		w.run(2 * time.Second)
		if got := second.metric("nodefence_unfenceable_machines"); got != 3 {
			t.Errorf("got %v unfenceable machines before the first check, want the stored 3", got)
		}
		w.await(time.Minute, "fenceable", func() bool { return w.fenceable("node-2") == "True Ready" })
	})
}

// With the power watch, the proof completes at about the time that the node becomes unresponsive.
func TestPowerWatch(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + watchConfig
		w.start()
		w.run(31 * time.Second)
		w.crash("node-1")
		w.await(3*time.Second, "suspected", func() bool { return w.state("node-1") == "Suspected" })
		w.await(15*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		w.boot("node-1")
		w.await(4*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		if n := len(w.cases()); n != 1 {
			t.Errorf("got %d cases, want 1: %s", n, w.describe())
		}
	})
}

// The power watch also works with an interval longer than that of the heartbeats.
func TestSlowPowerWatch(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + "  proof: {watch: 1m}\n"
		w.start()
		w.run(10 * time.Minute)
		if n := w.machine("node-1").timesRead(); n < 9 || n > 11 {
			t.Errorf("got %d readings in 10 minutes, want 9 to 11", n)
		}
	})
}

// A BMC reports a healthy machine as off. The case closes without a taint, despite a change of leader.
func TestPowerWatchReadsAFalseOff(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + watchConfig
		first := w.start()
		w.run(31 * time.Second)
		w.machine("node-1").set(func(m *machine) { m.reportedPower = fencing.Off })
		w.await(3*time.Second, "suspected", func() bool { return w.state("node-1") == "Suspected" })
		first.kill()
		w.start()
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.run(time.Minute)
		if n := len(w.cases()); n != 1 || w.taints != 0 {
			t.Errorf("got %d cases and %d taints, want 1 and 0: %s", n, w.taints, w.describe())
		}
	})
}

// The power watch backs off if a BMC rejects the password. Many BMCs would otherwise lock the account, which nodefence
// needs when the node fails.
func TestPowerWatchIsRefused(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + watchConfig
		requests := 0
		w.intercept(func(c call) error {
			if c.verb == "read" && c.resource == "machine" && c.name == addressOf("node-1") {
				requests++
			}
			return nil
		})
		w.changeSecret(func(s *corev1.Secret) { s.Data["password"] = []byte("an old one") })
		w.start()
		w.run(30 * time.Minute)
		if requests < 5 || requests > 12 {
			t.Errorf("got %d requests in 30 minutes, want 5 to 12", requests)
		}
		w.changeSecret(func(s *corev1.Secret) { s.Data["password"] = []byte(password) })
		w.run(6 * time.Minute) // Waits for the next attempt.
		before := w.machine("node-1").timesRead()
		w.run(time.Minute)
		if n := w.machine("node-1").timesRead() - before; n < 25 {
			t.Errorf("got %d readings in a minute with the correct password, want at least 25", n)
		}
	})
}

// batchingCloud reads machines through a providers.Batch, and dates each reading by its call, as the cloud drivers do.
type batchingCloud struct {
	providers.Driver
	batch providers.Batch[int, string, time.Time]
	calls atomic.Int64
}

func (d *batchingCloud) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	at, _ := d.batch.Get(ctx, 0, m.Node)
	return fencing.Reading{Driver: "scripted", Address: m.Address, Power: fencing.On, Identity: fencing.Identity{UUID: uuidOf(m.Node)}, AskedAt: at, AnsweredAt: time.Now()}
}

func (d *batchingCloud) fetch(_ context.Context, _ int, nodes []string) (map[string]time.Time, error) {
	d.calls.Add(1)
	askedAt := map[string]time.Time{}
	for _, node := range nodes {
		askedAt[node] = time.Now()
	}
	time.Sleep(150 * time.Millisecond)
	return askedAt, nil
}

// The power watch of 30 machines needs one call every 30 seconds, which includes their periodic checks.
// Hetzner allows a project 3,600.
func TestPowerWatchStaysBatched(t *testing.T) {
	t.Parallel()
	for _, every := range []string{"0s", "15m"} {
		t.Run("survey every "+every, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.addNodes(20)
				w.maxReadings = 64 // the controller's default for one network
				d := &batchingCloud{}
				d.batch.MaxKeys, d.batch.Call = 50, d.fetch
				text := strings.Replace(baseConfig, "survey: {every: 0s}", "survey: {every: "+every+"}\n  proof: {watch: 30s}", 1)
				c, err := config.Parse([]byte(text), providers.Registry{"scripted": func(providers.Settings) (providers.Driver, error) { return d, nil }})
				if err != nil {
					w.t.Fatal(err)
				}
				p := w.start()
				p.config.Set(c)
				p.ctl.Requeue()
				for n := 21; n <= 30; n++ { // Nodes that join later must not keep a schedule of their own.
					w.run(7 * time.Second)
					w.addNode(fmt.Sprintf("node-%d", n))
				}
				w.run(5 * time.Minute)
				d.calls.Store(0)
				w.run(time.Hour)
				calls := d.calls.Load()
				if calls < 100 || calls > 240 {
					w.t.Errorf("got %d calls in an hour, want 100 to 240", calls)
				}
			})
		})
	}
}

// A NotReady node that sends heartbeats and has no workloads gets no case, so only the periodic check reads its machine (S11).
func TestEmptyNotReadyNodeIsSurveyed(t *testing.T) {
	t.Parallel()
	withConfig(t, surveying("1m"), func(w *world) {
		w.remove(podsResource, "default", "db-node-1")
		w.deleteAttachments("node-1")
		w.startSettled()
		w.kubelets["node-1"].notReady = true
		w.run(2 * time.Minute)
		if n := w.readingsDuring("node-1", 10*time.Minute); n < 7 || len(w.cases()) > 0 {
			t.Errorf("got %d readings in 10 minutes, want at least 7 without a case\n%s", n, w.describe())
		}
	})
}

// A check that coincides with a power loss reads Off while the node is still Ready. An earlier problem must not confirm that.
func TestPowerLossDuringACheckIsNotAFalseOff(t *testing.T) {
	t.Parallel()
	withConfig(t, surveying("1m")+channels, func(w *world) {
		w.receiver = newReceiver()
		w.setReachable("node-1", false)
		w.start()
		w.run(3 * time.Minute)
		w.once(readsFirstMachine, func() error {
			w.machine("node-1").set(func(m *machine) { m.power, m.failure = fencing.Off, fencing.Failure{} })
			return nil
		})
		w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		if active, ended := w.receiver.alerts("OffWhileReady"); active+ended > 0 {
			w.t.Error("got an OffWhileReady alert, want none")
		}
	})
}
