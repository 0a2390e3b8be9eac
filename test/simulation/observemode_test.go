package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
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
