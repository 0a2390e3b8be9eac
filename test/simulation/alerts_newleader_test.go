package simulation

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// On-call has been paged about a hung node, and fences it. The leader dies during the proof, which the next one must repeat.
func TestNewLeaderRepeatsAProofWithoutASecondPage(t *testing.T) {
	t.Parallel()
	for _, killedAfter := range []time.Duration{3 * time.Second, 6 * time.Second, 9 * time.Second, 12 * time.Second} {
		t.Run(killedAfter.String(), func(t *testing.T) {
			t.Parallel()
			inWorld(t, func(w *world) {
				w.useDefaults("Confirm", "")
				leader := w.startSettled()
				w.hang("node-1")
				w.await(4*time.Minute, "paged", func() bool { return w.operatorsWarned("node-1", fencing.Warning) })
				w.createRequest(v1alpha1.FencingRequestSpec{Action: "PowerOff", NodeName: "node-1", NodeUID: string(w.node("node-1").UID)})
				w.run(killedAfter)
				leader.kill()
				w.run(time.Minute)
				w.start()
				w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				if got := w.eventsOf("Node", "node-1", string(fencing.ReasonOffNotProved)); len(got) > 0 {
					w.t.Errorf("got %+v, although the proof only took its usual time", got)
				}
			})
		})
	}
}

// No term lasts long enough for a proof.
func TestChangesOfLeaderDoNotPostponeTheOnlyPage(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", "")
		leader := w.startSettled()
		w.crash("node-1")
		w.await(2*time.Minute, "stored", func() bool { return w.state("node-1") != "" })
		for range 6 {
			leader.kill()
			w.run(30 * time.Second)
			leader = w.start()
			w.await(2*time.Minute, "the new leader", func() bool { return w.holder() == leader.name })
			w.run(2 * time.Second)
		}
		if got := w.heldFor("node-1"); got != string(fencing.ReasonOffNotProved) || !w.operatorsWarned("node-1", fencing.Warning) {
			t.Errorf("got the hold %q, want OffNotProved and its page:\n%s", got, w.describe())
		}
	})
}
