package simulation

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// These tests cover the pause that cancels a power-on, and the announcement that a machine stays off.

// reportedStaysOff reports whether a notification has said that nodefence leaves a machine off.
func (w *world) reportedStaysOff() bool { return len(w.noticesFor(fencing.ReasonPowerOnCancelled)) > 0 }

// The operator only wants the machine to stay off. Doing as nodefence says must achieve that, and must not keep the workloads down.
func TestAdviceToPreventAStartBlocksNoFailover(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"requested": true, "automatic": false}, func(w *world, requested bool) {
		w.discardCalls, w.keepPods = true, !requested
		if requested {
			w.hangUntilHeld()
			w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true})
		} else {
			w.config = powerOnConfig
			w.startSettled()
			w.hang("node-1")
		}
		w.await(10*time.Minute, "a power-off", func() bool { return w.machine("node-1").timesPoweredOff() > 0 })
		advice := w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff"}).Message
		if w.tainted("node-1") || !strings.Contains(advice, "the failover") {
			w.t.Fatalf("got the advice %q, want it to name the failover before the taint", advice)
		}
		if strings.Contains(advice, "once the node is tainted") {
			w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		}
		pause := w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, NodeName: "node-1", Until: &metav1.Time{Time: time.Now().Add(2 * time.Hour)}})
		w.run(5 * time.Second)
		w.keepPods = false
		w.run(time.Minute)
		if strings.Contains(advice, "nodefence resume") {
			w.remove(v1alpha1.FencingRequests, "", pause)
		}
		w.await(5*time.Minute, "the failover", func() bool { return w.leftOn("node-1") == 0 })
		w.run(2*time.Hour + 5*time.Minute)
		w.expectPowerCommands(1, 0)
	})
}

// A power-on cannot be recalled. Someone who is about to open the machine must not be told that it stays off.
func TestPauseThatComesTooLateCancelsNothing(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]time.Duration{"during the command": 0, "before the next reading": 3 * time.Second}, func(w *world, after time.Duration) {
		w.discardCalls = true
		w.hangUntilHeld()
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true})
		m := w.machine("node-1")
		w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		m.set(func(m *machine) { m.latency = 3 * time.Second })
		w.await(2*time.Minute, "a power-on", func() bool { return m.timesPoweredOn() > 0 })
		w.run(after)
		w.pauseNodeFor(2 * time.Hour)
		w.run(3 * time.Minute)
		if m.state() != fencing.On || w.reportedStaysOff() {
			w.t.Errorf("got the power state %s, want On, and no message that the machine stays off\n%s", m.state(), w.describe())
		}
	})
}

// A pause still ends the retries of a power-on that has had no effect, and nodefence reports that.
func TestPauseAfterAnIgnoredStartIsReported(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.discardCalls = true
		w.hangUntilHeld()
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true})
		m := w.machine("node-1")
		w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		m.set(func(m *machine) { m.ignoresCommands = true })
		w.await(2*time.Minute, "a power-on", func() bool { return m.timesPoweredOn() > 0 })
		w.pauseNodeFor(2 * time.Hour)
		w.run(3 * time.Minute)
		w.expectPowerCommands(1, 1)
		if !w.reportedStaysOff() {
			t.Errorf("got no notification that the machine stays off\n%s", w.describe())
		}
	})
}

// The BMC has ignored the first power-on, and nodefence will repeat it. Someone who now asks for the machine to stay off must learn
// that it will start.
func TestRefusalBetweenPowerOnsAnnouncesTheStart(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.discardCalls = true
		w.hangUntilHeld()
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff", PowerOn: true})
		m := w.machine("node-1")
		w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		m.set(func(m *machine) { m.ignoresCommands = true })
		w.await(2*time.Minute, "a power-on", func() bool { return m.timesPoweredOn() > 0 })
		w.run(20 * time.Second)
		answer := w.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff"})
		before := m.timesPoweredOn()
		w.run(time.Minute)
		if m.timesPoweredOn() > before && !saysWillStart.MatchString(answer.Message) {
			t.Errorf("got the answer %s: %q, and then a power-on; want the answer to announce it", answer.Answer, answer.Message)
		}
	})
}

// The announcement is final, also if someone starts the machine and it goes off again.
func TestRelapseKeepsTheAnnouncementThatTheMachineStaysOff(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		w.startSettled()
		w.hang("node-1")
		for _, step := range []struct {
			state string
			then  fencing.PowerState
		}{{"Tainted", fencing.On}, {"Recovering", fencing.Off}, {"Tainted", fencing.Off}} {
			w.await(5*time.Minute, step.state, func() bool { return w.state("node-1") == step.state })
			w.run(time.Minute)
			if got := w.newestCase("node-1").Status.AfterPowerOff; got != fencing.StaysOff.String() {
				t.Errorf("%s: got afterPowerOff %q, want %s", step.state, got, fencing.StaysOff)
			}
			w.machine("node-1").set(func(m *machine) { m.power = step.then })
		}
	})
}
