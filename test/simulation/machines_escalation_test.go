package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func (p *product) hasPaged() bool { return len(p.pager.all()) > 0 }

// No workload is affected, and each outage ends by itself.
func TestFlakyBMCReachesOnlyTheChat(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		before := p.chatMessages.Load()
		for range 2 {
			p.setEndpointDown(1, true)
			p.run(21 * time.Minute)
			p.restartEndpoint(1)
			p.run(3 * time.Minute)
		}
		if pages, chat := len(p.pager.all()), p.chatMessages.Load()-before; pages > 0 || chat == 0 {
			t.Errorf("got %d pages and %d chat messages, want only chat messages", pages, chat)
		}
	})
}

// It guards against a message about a dead BMC that absorbs the page about its node's failure.
func TestFailureBehindADeadBMCPagesAtOnce(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		p.setEndpointDown(1, true)
		p.run(21 * time.Minute)
		before := len(p.pager.all())
		p.hangKernel()
		p.await(holdAlert, "a new page", func() bool { return len(p.pager.all()) > before })
	})
}

// It guards against a late page if no machine can be fenced.
func TestLostManagementNetworkPages(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(3), func(p *product) {
		p.setManagementDown(true)
		p.await(20*time.Minute, "a page", p.hasPaged)
	})
}

func (w *world) hasWarning() bool {
	active, _ := w.receiver.alerts("severity:warning")
	return active > 0
}

// expectOnlyInfo runs for the given time, and requires an alert about a machine, but no page.
func (w *world) expectOnlyInfo(d time.Duration) {
	w.t.Helper()
	if w.until(d, w.hasWarning) || !w.warnsOfAMachine() {
		w.t.Fatalf("at %s, got a page: %t, want only an Info alert", time.Now().Format(time.DateTime), w.hasWarning())
	}
}

// startWithoutPowerWatch starts a cluster whose machines only the periodic check reads.
func (w *world) startWithoutPowerWatch(size int, notifications string) *process {
	w.config, w.receiver, w.discardCalls = surveying("15m")+notifications, newReceiver(), true
	w.addNodes(size)
	return w.startSettled()
}

func TestUnfenceableMachinePagesAfterADay(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]time.Duration{"a brief recovery": 30 * time.Minute, "a lasting recovery": 90 * time.Minute}, func(w *world, works time.Duration) {
		leader := w.startWithoutPowerWatch(3, channels)
		dayEnds := time.Now().Add(24 * time.Hour)
		w.failReadings("node-1", fencing.Unreachable)
		w.expectOnlyInfo(time.Hour)
		w.failReadings("node-1", fencing.NoFailure)
		w.run(works)
		leader = w.replaceLeader(leader)
		w.run(time.Minute)
		w.failReadings("node-1", fencing.Untrusted)
		if works > time.Hour {
			dayEnds = time.Now().Add(24 * time.Hour)
		}
		w.expectOnlyInfo(time.Until(dayEnds))
		if works > time.Hour { // The day ends without a leader.
			leader.kill()
			w.run(20 * time.Minute)
			w.start()
		}
		w.await(21*time.Minute, "a page", w.hasWarning)
		w.run(time.Hour)
		w.expectAlerts(machineAlert, 1)
		if got := strings.Count(w.receiver.allBodies(), `"kind":"Machine","severity":"Warning"`); got != 1 {
			w.t.Errorf("got %d warnings, want 1", got)
		}
	})
}

func TestMoreThanHalfOfTheMachinesPage(t *testing.T) {
	t.Parallel()
	forEach(t, map[string][3]fencing.FailureKind{
		"one reason":    {fencing.Untrusted, fencing.Untrusted, fencing.Untrusted},
		"three reasons": {fencing.Untrusted, fencing.Unauthorized, fencing.Unreachable},
	}, func(w *world, kinds [3]fencing.FailureKind) {
		leader := w.startWithoutPowerWatch(4, channels)
		w.failReadings("node-1", kinds[0])
		w.failReadings("node-2", kinds[1])
		w.expectOnlyInfo(20 * time.Minute)
		w.drain("node-4") // A node that is down still counts as one of the machines.
		w.crash("node-4")
		leader = w.replaceLeader(leader)
		w.expectOnlyInfo(20 * time.Minute)
		w.failReadings("node-3", kinds[2])
		w.await(32*time.Minute, "a page", w.hasWarning)
		w.failReadings("node-1", fencing.NoFailure)
		w.run(time.Minute)
		w.replaceLeader(leader)
		if w.until(20*time.Minute, func() bool { return !w.hasWarning() }) {
			w.t.Error("the page ended before its machine was repaired, want it open")
		}
		w.failAllReadings(fencing.NoFailure)
		w.await(20*time.Minute, "resolved", func() bool { return !w.warnsOfAMachine() })
	})
}

func TestForgottenNodeDoesNotPreventAMajority(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint("nodes=", size), func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{followsManual: true, platform: onIPMI, size: size, imperfections: []imperfection{forgottenNode}}, func(p *product) {
				for bmc := 1; bmc <= size/2; bmc++ {
					p.setEndpointDown(bmc, true)
				}
				if p.until(2*machineDeadline, p.hasPaged) {
					t.Fatal("got a page about a minority of the machines, want none")
				}
				p.setEndpointDown(size/2+1, true)
				p.await(machineDeadline, "a page", p.hasPaged)
			})
		})
	}
}

func TestRepairedMachineCountsTowardsNoMajority(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startWithoutPowerWatch(3, channels)
		for i := range 6 {
			w.failReadings(w.nodes[i%3], fencing.Untrusted)
			w.expectOnlyInfo(20 * time.Minute)
			w.failAllReadings(fencing.NoFailure)
		}
	})
}

func TestBriefOutageBesideADeadBMCPagesNobody(t *testing.T) {
	t.Parallel()
	withInitSettings(t, "Confirm", 3, func(w *world) {
		w.failReadings("node-1", fencing.Unreachable)
		w.expectOnlyInfo(20 * time.Minute)
		w.failReadings("node-2", fencing.Unreachable)
		w.expectOnlyInfo(10 * time.Minute)
	})
}

func TestOneMachinePagesIfNoChannelAcceptsInfo(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startWithoutPowerWatch(3, strings.ReplaceAll(channels, "kind:", "severity: Warning, kind:"))
		w.failReadings("node-1", fencing.Untrusted)
		w.await(20*time.Minute, "a page", w.hasWarning)
	})
}

// The manual's configuration has no other channel for Info than the chat.
func TestOneMachinePagesIfTheChatIsDown(t *testing.T) {
	t.Parallel()
	for name, chatFailsAfter := range map[string]time.Duration{"before the message": 0, "after the message": machineDeadline} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, manualsSite(3), func(p *product) {
				p.reconfigure("kind: Alertmanager,", "kind: Alertmanager, severity: Warning,")
				p.stopLeaderAndWait() // The next leader loads the changed channel.
				p.setEndpointDown(1, true)
				p.run(chatFailsAfter)
				p.net.SetDown(manualsChatHost, true)
				got := p.until(2*machineDeadline, func() bool { return p.pagedAbout("node-1", "Unreachable") })
				if want := chatFailsAfter == 0; got != want {
					p.t.Errorf("got a page about the machine: %t, want %t", got, want)
				}
			})
		})
	}
}

func TestCommonCauseOfManyMachinesStartsAsAPage(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]fencing.FailureKind{"certificates": fencing.Untrusted, "network": fencing.Unreachable}, func(w *world, kind fencing.FailureKind) {
		w.startWithoutPowerWatch(20, channels)
		w.run(40 * time.Minute)
		w.failAllReadings(kind)
		w.await(30*time.Minute, "an alert", w.warnsOfAMachine)
		w.expectAlerts("severity:warning", 1)
	})
}
