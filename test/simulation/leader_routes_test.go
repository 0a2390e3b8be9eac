package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// These tests cover what a new leader inherits from one that had other routes.

// casePages returns the reasons of the pages about a node's case.
func (p *product) casePages(node string) (reasons []string) {
	for _, a := range p.pager.all() {
		if a.Labels["node"] == node && !a.aboutMachine() {
			reasons = append(reasons, a.Labels["reason"])
		}
	}
	return reasons
}

// Only the first leader has no route to the pager.
func TestNewLeaderSendsThePagesThatWereNotDelivered(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		row, reason string
		with        []imperfection
		// handover counts from the fault. A hold is announced every 5 minutes, and a new leader repeats the last 2 anyway.
		handover time.Duration
	}{
		{"hang", "PoweredOn", nil, 4 * time.Minute},
		{"hang", "PoweredOn", nil, 10 * time.Minute},
		{"dead-bmc", "StorageFenceIntended", []imperfection{storageFencing}, 4 * time.Minute},
		{"forced-deletion", "PossibleSplitBrain", nil, 4 * time.Minute},
		{"switch-storm", "Storm", nil, 4 * time.Minute},
		{"management-outage", "Unreachable", nil, 20 * time.Minute},
		{"taints-denied", "TaintDenied", nil, 20 * time.Minute},
	} {
		t.Run(fmt.Sprint(c.row, "/", c.handover), func(t *testing.T) {
			t.Parallel()
			row := rowNamed(c.row)
			withProduct(t, site{followsManual: true, platform: onIPMI, size: row.size, imperfections: c.with}, func(p *product) {
				p.loseRoutes(p.leaderNode(), pagingHost)
				row.inject(p)
				p.run(c.handover)
				if got := p.pager.all(); len(got) > 0 {
					t.Fatalf("got the pages %v from a leader without a route, want none", got)
				}
				p.changeLeader()
				open := func(a receivedAlert) bool { return a.firing() && a.Labels["reason"] == c.reason }
				p.await(3*time.Minute, "the page "+c.reason, func() bool { return slices.ContainsFunc(p.pager.all(), open) })
			})
		})
	}
}

// Both replicas fail while the page waits for groupWait. The channel has never failed, and the hold is old by the next term.
func TestPageThatWasStillQueuedOutlastsAllReplicas(t *testing.T) {
	t.Parallel()
	for name, recorded := range map[string]bool{"recorded as queued": true, "not recorded": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{followsManual: true, platform: onIPMI}, func(p *product) {
				first := p.holder()
				p.keepIntercepting(func(c call) error {
					if !recorded && c.process == first && c.name == kube.StormLease {
						return errTooBusy
					}
					return nil
				})
				p.hangKernel()
				p.await(2*time.Minute, "a hold", func() bool { return p.heldFor("node-1") != "" })
				p.run(3 * time.Second)
				for _, r := range p.runningReplicas() {
					p.killReplica(r)
					r.restartsAt = time.Now().Add(150 * time.Second)
				}
				p.run(150 * time.Second)
				if got := p.casePages("node-1"); len(got) > 0 {
					t.Fatalf("got the pages %v, want none before the next term", got)
				}
				p.await(time.Minute, "the page", func() bool { return len(p.casePages("node-1")) > 0 })
			})
		})
	}
}

func TestNewLeaderRepeatsNoDeliveredPage(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]bool{"delivered immediately": false, "delivered after an outage": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{followsManual: true, platform: onIPMI}, func(p *product) {
				changeLeaders := func(times int) {
					for range times {
						p.changeLeader()
						p.run(3 * time.Minute)
					}
				}
				p.net.SetDown(manualsChatHost, outage)
				p.net.SetDown(pagingHost, outage)
				p.hangKernel()
				p.run(4 * time.Minute)
				changeLeaders(2)
				p.net.SetDown(manualsChatHost, false)
				p.net.SetDown(pagingHost, false)
				p.run(6 * time.Minute)
				before := p.chatMessages.Load()
				changeLeaders(3)
				if got := p.chatMessages.Load() - before; got > 0 || len(p.casePages("node-1")) != 1 {
					t.Errorf("got %d more chat messages and the pages %v, want none and one page", got, p.casePages("node-1"))
				}
			})
		})
	}
}

// The leader's kubelet stops behind a shared port, and the BMC fails just as the next leader begins to read it.
func TestBriefFailureUnderANewLeaderCausesNoFenceOrPage(t *testing.T) {
	t.Parallel()
	type fault struct {
		set   func(p *product, on bool)
		lasts time.Duration
	}
	for name, f := range map[string]fault{
		"errors": {func(p *product, on bool) {
			if p.setFirmwareFaults("node-1"); on {
				p.setFirmwareFaults("node-1", redfishbmc.InternalError)
			}
		}, 4 * time.Second},
		"lost packets": {func(p *product, on bool) { p.setEndpointDown(1, on) }, 11 * time.Second},
	} {
		for _, with := range [][]imperfection{nil, {storageFencing}} {
			t.Run(fmt.Sprint(name, with), func(t *testing.T) {
				t.Parallel()
				withProduct(t, failingLeaderSite(onRedfish, confirmMode, with...), func(p *product) {
					p.stopKubelet()
					p.await(2*time.Minute, "NotReady", func() bool { return ready(p.node("node-1")) != corev1.ConditionTrue })
					f.set(p, true)
					p.run(f.lasts)
					f.set(p, false)
					if p.until(2*time.Minute, func() bool { return p.storageFenced("node-1") }) {
						t.Error("got a storage fence, want none")
					}
					if got := p.casePages("node-1"); !slices.Equal(got, []string{"PoweredOn"}) {
						t.Errorf("got the pages %v, want only PoweredOn", got)
					}
				})
			})
		}
	}
}

func TestNewLeaderFencesTheStorageOfItsUnpluggedPredecessor(t *testing.T) {
	t.Parallel()
	withProduct(t, failingLeaderSite(onRedfish, confirmMode, storageFencing), func(p *product) {
		p.unplug()
		p.await(65*time.Second, "a taint behind a storage fence", func() bool { return p.storageFenced("node-1") && p.tainted("node-1") })
		p.run(30 * time.Second)
		if got := p.casePages("node-1"); len(got) > 1 {
			t.Errorf("got the pages %v, want only the one about the fence", got)
		}
	})
}

func TestHandoverKeepsThePageOfABlockedStorageFence(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, platform: onIPMI, imperfections: []imperfection{storageFencing}}, func(p *product) {
		p.changePod("db-node-1", func(pod *corev1.Pod) { pod.Annotations = nil })
		p.unplug()
		p.run(3 * time.Minute)
		before := p.casePages("node-1")
		p.changeLeader()
		p.run(time.Minute)
		if got := p.casePages("node-1"); len(before) == 0 || !slices.Equal(got, before) {
			t.Errorf("got the pages %v after the handover, want still %v", got, before)
		}
	})
}

// No leader lasts long enough for its own readings to count.
func TestShortTermsCannotPreventThePage(t *testing.T) {
	t.Parallel()
	for _, term := range []time.Duration{3 * time.Second, 14 * time.Second} {
		for _, with := range [][]imperfection{nil, {storageFencing}} {
			t.Run(fmt.Sprint(term, with), func(t *testing.T) {
				t.Parallel()
				withProduct(t, site{followsManual: true, platform: onRedfish, size: 6, imperfections: with}, func(p *product) {
					p.unplug()
					began := time.Now()
					p.await(4*time.Minute, "a taint or a page", func() bool {
						if r := p.replicaOn(p.leaderNode()); r == nil || r.process == nil {
							began = time.Now()
						} else if time.Since(began) > term {
							r.backoff, began = 0, time.Now()
							r.process.cancel()
						}
						return p.tainted("node-1") || len(p.casePages("node-1")) > 0
					})
				})
			})
		}
	}
}
