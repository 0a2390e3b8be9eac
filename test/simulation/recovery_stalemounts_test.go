package simulation

import (
	"testing"
	"time"
)

// confirmWrongly cuts node-1 and its BMC off, and fails it over with a mistaken confirmation.
func confirmWrongly(p *product) {
	p.t.Helper()
	p.isolateWithBMC()
	p.run(3 * time.Minute)
	p.taintExcused = func(string) bool { return true }
	p.confirmFirstNode()
	p.await(2*time.Minute, "tainted", func() bool { return p.tainted("node-1") })
}

func reconnectWithBMC(p *product) {
	p.victim().isolated = false
	p.setEndpointDown(1, false)
}

// The old boot still has the mounts of the volumes that were detached, and its kubelet would give them to the next pod.
func TestBootThatLostItsVolumesKeepsTheTaint(t *testing.T) {
	t.Parallel()
	withAndWithoutTakeover(t, site{size: 6, followsManual: true}, func(p *product, takeOver func()) {
		confirmWrongly(p)
		p.await(2*time.Minute, "evacuated", func() bool { return p.leftOn("node-1") == 0 })
		p.run(10 * time.Second)
		takeOver()
		p.run(2 * time.Minute)
		reconnectWithBMC(p)
		p.await(2*time.Minute, "the contradiction pages", func() bool { return p.pagedAbout("node-1", "Contradiction") })
		p.run(pageLag)
		p.expectPageSays("To do: Restart the node's machine")
		if p.until(12*time.Minute, func() bool { return !p.tainted("node-1") }) {
			p.t.Fatal("got no taint on a boot whose volumes were detached by force, want the taint until the node has rebooted")
		}
		p.resetMachine()
		p.await(12*time.Minute, "the taint is removed after the reboot", func() bool { return !p.tainted("node-1") })
	})
}
