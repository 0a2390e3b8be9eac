package simulation

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

// Without a taint, the case is still open when the machine boots again.
func TestHistoryCallsAProvedPowerLossNoRestart(t *testing.T) {
	t.Parallel()
	proveOff := func(w *world) {
		w.crash("node-1")
		w.await(5*time.Minute, "proved off", func() bool { return w.heldFor("node-1") == "ObserveOnly" })
		w.boot("node-1")
	}
	type variant struct {
		fail func(*world)
		want string
	}
	forEach(t, map[string]variant{
		"a short power loss": {proveOff, "power loss; "},
		"a power loss long after a hang": {func(w *world) {
			w.hang("node-1")
			w.run(3 * time.Minute)
			proveOff(w)
		}, "hang or network failure, then off; "},
		"a restart": {func(w *world) { w.reset("node-1", 70*time.Second) }, "restart; "},
	}, func(w *world, v variant) {
		w.useDefaults("Observe", "")
		w.startSettled()
		v.fail(w)
		w.await(10*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		got := inspect.Cluster{Cases: []*v1alpha1.FencingCase{w.newestCase("node-1")}}.History(inspect.Filter{})[0].Outcome
		if !strings.HasPrefix(got, v.want) {
			w.t.Errorf("got the outcome %q, want it to begin with %q", got, v.want)
		}
	})
}
