package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

func TestClosedCaseShowsWhatObserveWouldHaveDone(t *testing.T) {
	t.Parallel()
	const reboot = 0
	forEach(t, map[string]time.Duration{"reboot": reboot, "power loss": 3 * time.Minute}, func(w *world, off time.Duration) {
		w.useDefaults("Observe", "")
		w.startSettled()
		if off == reboot {
			w.reset("node-1", 70*time.Second)
		} else {
			w.crash("node-1")
			w.run(off)
			w.boot("node-1")
		}
		w.await(5*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		got := inspect.Cluster{Cases: []*v1alpha1.FencingCase{w.newestCase("node-1")}}.History(inspect.Filter{})[0]
		if strings.Contains(got.Outcome, "would have been tainted") == (off == reboot) || got.Fenced {
			w.t.Errorf("got %+v, want no taint, and a predicted one only after a power loss", got)
		}
	})
}

// In Observe mode, a drill's canary stays down while the machine boots again. That pages nobody, unless the node does not return.
func TestObserveDrillWaitsForTheBoot(t *testing.T) {
	t.Parallel()
	type variant struct {
		drill bool
		boot  time.Duration
		pages bool
	}
	forEach(t, map[string]variant{
		"usual boot": {true, 150 * time.Second, false}, "slow boot": {true, 7 * time.Minute, false},
		"failed boot": {true, 12 * time.Minute, true}, "no drill": {false, 150 * time.Second, true},
	}, func(w *world, v variant) {
		w.useDefaults("Observe", "")
		w.deleteAttachments("node-1")
		if v.drill {
			w.changeNode("node-1", func(n *corev1.Node) {
				n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: kube.DrillTaint, Effect: corev1.TaintEffectNoSchedule})
			})
		}
		w.startSettled()
		w.crash("node-1")
		w.await(3*time.Minute, "held", func() bool { return w.heldFor("node-1") == "ObserveOnly" })
		w.machine("node-1").set(func(m *machine) { m.power = fencing.On })
		w.run(v.boot)
		w.boot("node-1")
		w.await(5*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		if got := w.operatorsWarned("node-1", fencing.Warning); got != v.pages {
			w.t.Errorf("got a page: %t, want %t\n%s", got, v.pages, w.describe())
		}
	})
}

// A change of the mode alters nothing else in a held case, so the decision must store it.
func TestExplainFollowsTheModeOfAHeldCase(t *testing.T) {
	t.Parallel()
	forEach(t, map[string][2]string{"raised": {"Observe", "Confirm"}, "lowered": {"Confirm", "Observe"}, "unchanged": {"Observe", "Observe"}}, func(w *world, modes [2]string) {
		w.useDefaults(modes[0], "")
		p := w.startSettled()
		w.crashWithBMC("node-1")
		w.await(10*time.Minute, "held", func() bool { return w.heldFor("node-1") != "" })
		w.run(5 * time.Minute)
		p.reload(strings.Replace(w.config, "mode: "+modes[0], "mode: "+modes[1], 1))
		w.run(time.Minute)
		e, err := inspect.Cluster{Now: time.Now(), Cases: []*v1alpha1.FencingCase{w.newestCase("node-1")}}.Explain("node-1")
		if got := strings.Join(e.Answer, "\n"); err != nil || strings.Contains(got, "Observe mode") != (modes[1] == "Observe") {
			w.t.Errorf("got error %v and this in %s mode:\n%s", err, modes[1], got)
		}
	})
}

func TestNotificationsPromiseATaintOnlyIfTheModeAllowsIt(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]string{"Observe": "Observe", "Confirm": "Confirm"}, func(w *world, mode string) {
		w.useDefaults(mode, "")
		w.startSettled()
		w.crash("node-1")
		w.run(3 * time.Minute)
		w.receiver.mu.Lock()
		defer w.receiver.mu.Unlock()
		promised := slices.ContainsFunc(w.receiver.notices, func(n message.Notice) bool { return !n.Quiet && strings.Contains(n.View("").Next, "will taint") })
		if promised != (mode == "Confirm") {
			w.t.Errorf("got a promise of a taint: %t", promised)
		}
	})
}
