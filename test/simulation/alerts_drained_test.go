package simulation

import (
	"strings"
	"testing"
	"time"
)

// Kubernetes has force-detached the volume of a drained node, whose BMC has shown no restart. The leader then changes.
func TestForcedDetachAfterADrain(t *testing.T) {
	t.Parallel()
	page := []string{"DetachedUnproved"}
	for name, c := range map[string]struct {
		next  func(*product)
		pages []string
	}{
		"a new boot returns":   {func(p *product) { p.victim().kexecs++; p.bootAndUncordon() }, nil},
		"the machine goes off": {(*product).losePower, nil},
		"it goes off and on":   {func(p *product) { p.must(p.victim().PowerCycle(byTest, 10*time.Second)) }, nil},
		"the old boot returns": {(*product).bootAndUncordon, page},
		"nothing happens":      {func(*product) {}, page},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, manualsSite(4), func(p *product) {
				p.judged()
				p.drainVictim(attached)
				p.stopKubelet()
				p.wantPagesAfter(7 * time.Minute)
				if text := p.alertmanager.String(); !strings.Contains(text, "info FencingDanger (DetachAhead)") || strings.Contains(text, "power it off") {
					t.Errorf("got %s, want an Info without the advice to power off", text)
				}
				p.stopLeaderAndWait()
				c.next(p)
				p.wantPagesAfter(5*time.Minute, c.pages...)
			})
		})
	}
}

func TestChatIsNotifiedOnlyOfADrainedNodeThatIsLate(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*product){
		"it does not boot":        func(p *product) { p.drainVictim(detached); p.rebootUntilRepair() },
		"it stays off, tainted":   func(p *product) { p.drainVictim(attached); p.losePower() },
		"it boots, but is broken": func(p *product) { p.drainVictim(detached); p.resetMachine(); p.kubelets["node-1"].notReady = true },
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, manualsSite(4), func(p *product) {
				before := p.chatMessages.Load()
				fail(p)
				p.run(6 * time.Minute)
				early := p.chatMessages.Load() - before
				p.wantPagesAfter(10 * time.Minute)
				if all := p.chatMessages.Load() - before; early != 0 || all != 1 {
					t.Errorf("got %d chat messages in time and %d in all, want 0 and 1", early, all)
				}
			})
		})
	}
}

func TestContradictionSaysThatNoTaintWasApplied(t *testing.T) {
	t.Parallel()
	h := shortHistories["a false Off during an upgrade is a contradiction"]
	withProduct(t, h.site, func(p *product) {
		h.play(p, p.gotCritical("Contradiction"))
		if text := p.pager.String(); !strings.Contains(text, "never tainted") || strings.Contains(text, "power the machine off") {
			t.Errorf("got %s, want a page that says that the node was never tainted", text)
		}
	})
}
