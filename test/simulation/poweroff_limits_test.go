package simulation

import (
	"cmp"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/lab"
)

// countUnreportedPowerOffs counts nodefence's power-offs from now until the first page.
func (p *product) countUnreportedPowerOffs() *int {
	count, off := 0, map[string]bool{}
	p.observers = append(p.observers, func() {
		for node, s := range p.servers {
			now := s.State()
			if now.Power == lab.Off && !off[node] && now.LastOffBy != byTest && !slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) {
				count++
			}
			off[node] = now.Power == lab.Off
		}
	})
	return &count
}

// A backup job freezes each guest for a minute, one after another.
func TestBackupDoesNotPowerOffGuestAfterGuestUnreported(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere, mode: guideMode, size: 6}, func(p *product) {
		unreported := p.countUnreportedPowerOffs()
		for _, node := range p.nodes {
			s := p.servers[node]
			p.must(s.Hang(byTest))
			p.run(time.Minute)
			if s.State().Hung {
				p.must(s.Unhang(byTest))
			}
			p.run(4 * time.Minute)
		}
		if *unreported > 2 {
			p.t.Errorf("got %d power-offs of healthy guests without a page, want at most 2", *unreported)
		}
	})
}

// A worker hangs again 2 minutes after each return, and takes its workload down each time.
func TestRepeatedHangsReachOnCall(t *testing.T) {
	t.Parallel()
	s := initInFenceMode(onVSphere)
	s.size = 4
	withProduct(t, s, func(p *product) {
		unreported := p.countUnreportedPowerOffs()
		for range 6 {
			p.hangKernel()
			p.run(10 * time.Second)
			if !p.until(12*time.Minute, func() bool { return p.schedulable("node-1") }) {
				break
			}
			p.run(2 * time.Minute)
		}
		if !slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) || *unreported > 3 {
			p.t.Errorf("got %d power-offs of one machine without a page, want a page after at most 3", *unreported)
		}
	})
}

// One upgrade breaks two nodes, and the operator deals with node-2 first. The safety specification promises node-1 a new wait of 2 minutes.
func TestLastBrokenNodeGetsItsWait(t *testing.T) {
	t.Parallel()
	for name, handle := range map[string]func(*product){
		"a reboot": func(p *product) {
			p.cordon("node-2", true)
			p.must(p.servers["node-2"].Reset(byTest))
			p.kubelets["node-2"].notReady = false
			p.await(5*time.Minute, "node-2 Ready", func() bool { return ready(p.node("node-2")) == corev1.ConditionTrue })
		},
		"a drain": func(p *product) {
			p.cordon("node-2", true)
			p.stopWorkload("node-2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{platform: onVSphere, mode: guideMode, size: 5}, func(p *product) {
				p.kubelets["node-1"].notReady, p.kubelets["node-2"].notReady = true, true
				p.run(3 * time.Minute)
				handle(p)
				handled := time.Now()
				if p.until(100*time.Second, func() bool { return p.victim().Power() == lab.Off }) {
					p.t.Errorf("got a power-off of node-1 %s after the work on node-2, want none for 2 minutes", time.Since(handled).Round(time.Second))
				}
			})
		})
	}
}

// The limit is the cluster's, so a new leader must know of the earlier power-offs.
func TestHourlyLimitOfSilentHostsOutlastsTheLeader(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere, mode: guideMode, size: 6}, func(p *product) {
		for _, node := range []string{"node-1", "node-4"} {
			p.must(p.servers[node].Hang(byTest))
			p.await(2*time.Minute, node+" tainted", func() bool { return p.tainted(node) })
			p.await(5*time.Minute, node+" back in service", func() bool { return p.schedulable(node) })
		}
		p.restartWith(p.config)
		third := p.servers["node-5"]
		p.must(third.Hang(byTest))
		if p.until(4*time.Minute, func() bool { return third.Power() == lab.Off }) || !p.pagerRings() {
			p.t.Errorf("got the third machine %s and a page: %t, want a page before its power-off", third.Power(), p.pagerRings())
		}
		p.await(3*time.Minute, "node-5 tainted", func() bool { return p.tainted("node-5") })
	})
}

// A node that has returned keeps its taint, and so its share of the budget, for untaint.stableFor.
func TestSilentHostThatWaitsForTheBudgetPagesOnlyIfThatLasts(t *testing.T) {
	t.Parallel()
	for stableFor, pages := range map[string]bool{"90s": false, "4m": true} {
		t.Run(stableFor, func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{platform: onVSphere, mode: guideMode, size: 4}, func(p *product) {
				p.reconfigure("  mode: Fence\n", "  mode: Fence\n  untaint: {stableFor: "+stableFor+"}\n")
				p.hangKernel()
				awaitVictimsFailover(p)
				p.await(3*time.Minute, "node-1 Ready", func() bool { return ready(p.node("node-1")) == corev1.ConditionTrue })
				p.must(p.servers["node-4"].Hang(byTest))
				p.await(time.Minute+pageDeadline, "a failover or a page", func() bool { return p.tainted("node-4") || p.pagerRings() })
				if got := p.pagerRings(); got != pages || pages && p.heldFor("node-4") != "Budget" {
					t.Errorf("got a page: %t, and the hold %q, want a page for Budget: %t", got, p.heldFor("node-4"), pages)
				}
				p.await(3*time.Minute, "node-4 tainted", func() bool { return p.tainted("node-4") })
			})
		})
	}
}

// The guide promises a failover within 3 minutes. If the hourly limit forbids it, a person must take over at about that time, but
// not while a container runtime may still be restarting.
func TestBrokenNodeBeyondTheLimitPagesWhenDue(t *testing.T) {
	withLongBrokenPowerOff(t, func(w *world) {
		w.startSettled()
		w.failOverBroken("node-1", 3*time.Minute)
		w.await(5*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.run(3 * time.Minute)
		w.setBroken(true, "node-2")
		w.run(110 * time.Second)
		w.expectAlerts("FencingHeld", 0)
		w.run(30 * time.Second)
		w.expectHeldAsBroken("node-2", "less than 1 hour ago")
		w.expectAlerts("FencingHeld", 1)
		w.expectNotPoweredOff("node-2")
	})
}

func TestBrokenNodePagesNobodyIfTheLimitIsAboutToEnd(t *testing.T) {
	withLongBrokenPowerOff(t, func(w *world) {
		w.startSettled()
		w.failOverBroken("node-1", 3*time.Minute)
		limitEnds := w.newestCase("node-1").Status.BrokenPowerOffAt.Add(time.Hour)
		w.run(time.Until(limitEnds) - 140*time.Second)
		w.failOverBroken("node-2", 3*time.Minute)
		if active, ended := w.receiver.alerts("FencingHeld"); active+ended > 0 {
			w.t.Errorf("got %d pages, want none for a power-off that is 20 s late\n%s", active+ended, w.describe())
		}
	})
}

// The hourly limit ends after on-call has been notified of when the machine will be powered off. The judge checks that time.
func TestEndOfTheLimitDoesNotAdvanceAnAnnouncedPowerOff(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, mode: guideMode, size: 6}, func(p *product) {
		p.judged()
		var limitEnds time.Time
		for _, node := range []string{"node-1", "node-2"} {
			p.must(p.servers[node].Hang(byTest))
			p.await(2*time.Minute, "tainted", func() bool { return p.tainted(node) })
			limitEnds = cmp.Or(limitEnds, time.Now().Add(time.Hour))
			p.run(20 * time.Minute)
		}
		p.run(time.Until(limitEnds) - 4*time.Minute)
		p.hangKernel()
		p.await(pageDeadline, "paged", p.pagerRings)
		p.await(4*time.Minute, "tainted", func() bool { return p.tainted("node-1") })
	})
}

// The second node's hold first shares the other's page. Its own page is then no reminder, which a pager would not get for hours.
func TestSharedHoldReachesThePagerOnceItIsAlone(t *testing.T) {
	t.Parallel()
	faults := map[string]func(p *product, node string){
		"NodeBroken": func(p *product, node string) { p.kubelets[node].notReady = true },
		"Unreachable": func(p *product, node string) {
			p.setEndpointDown(numberOf(node), true)
			p.must(p.servers[node].ForceOff(byTest))
		},
	}
	for reason, inject := range faults {
		t.Run(reason, func(t *testing.T) {
			s := site{platform: onIPMI, size: 8, withPager: true}
			if reason == "NodeBroken" {
				s.mode = guideMode // Only whenBroken shares these pages.
			}
			withProduct(t, s, func(p *product) {
				failed := []string{"node-1", "node-4", "node-5"}
				for _, node := range failed {
					inject(p, node)
					p.run(5 * time.Second)
				}
				p.run(8 * time.Minute)
				shared := slices.IndexFunc(failed, func(node string) bool { return p.newestCase(node).Status.Hold.Shared })
				if shared < 0 {
					p.t.Fatalf("got no shared hold\n%s", p.describe())
				}
				last := failed[shared]
				for _, node := range slices.Delete(failed, shared, shared+1) {
					p.setEndpointDown(numberOf(node), false)
					p.repair(node)
				}
				p.await(12*time.Minute, last+" on the pager", func() bool {
					return slices.ContainsFunc(p.pager.all(), func(a receivedAlert) bool {
						return a.firing() && a.Labels["node"] == last && a.Labels["reason"] == reason
					})
				})
			})
		})
	}
}

// A rollout breaks the container runtime everywhere. The page moves on when its own node is repaired.
func TestNodesThatBreakTogetherShareOnePage(t *testing.T) {
	withLongBrokenPowerOff(t, func(w *world) {
		w.startSettled()
		w.setBroken(true, w.nodes...)
		w.run(150 * time.Second)
		w.expectAlerts("FencingHeld", 1)
		w.expectAlerts("FencingStorm", 0)
		for _, node := range w.nodes {
			if !w.newestCase(node).Status.Hold.Shared {
				w.setBroken(false, node)
			}
		}
		w.run(90 * time.Second)
		w.expectAlerts("FencingHeld", 1)
		w.expectTotalPowerOffs(0)
	})
}
