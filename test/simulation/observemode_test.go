package simulation

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/inspect"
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
