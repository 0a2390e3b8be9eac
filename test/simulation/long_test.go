//go:build nightly

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// An obstacle to fencing is reported once while the node is healthy, and so is its end.
func TestNotFenceable(t *testing.T) {
	t.Parallel()
	for reason, injectFault := range map[fencing.Reason]func(*machine){
		fencing.ReasonUnreachable: func(m *machine) { m.hangs = true },
		fencing.ReasonRefused: func(m *machine) {
			m.failure = fencing.Failure{Kind: fencing.Unauthorized, Message: "401"}
		},
		fencing.ReasonWrongMachine:     func(m *machine) { m.uuid = uuidOf("node-9") },
		fencing.ReasonIdentityUnproved: func(m *machine) { m.uuid = "" },
		fencing.ReasonOffWhileReady:    func(m *machine) { m.reportedPower = fencing.Off },
	} {
		t.Run(string(reason), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = surveying("15m")
				p := w.start()
				w.run(time.Minute)
				w.machine("node-2").set(injectFault)
				w.run(22 * time.Minute)
				if reason == fencing.ReasonUnreachable {
					w.run(12 * time.Minute) // The report waits for the end of a possible firmware update.
				}
				events := w.eventsOf("Node", "node-2", "NotFenceable")
				if len(events) != 1 || !strings.Contains(events[0].message, string(reason)) || !strings.Contains(events[0].message, reason.RemedyWhenHealthy("node-2")) || events[0].severity != "Warning" {
					t.Errorf("got the Events %+v, want one warning with the reason and the remedy", events)
				}
				if got := p.metric("nodefence_unfenceable_machines", "reason", string(reason)); got != 1 {
					t.Errorf("got %v unfenceable machines, want 1", got)
				}
				w.run(12 * time.Hour)
				if n := len(w.eventsOf("Node", "node-2", "NotFenceable")); n != 1 {
					t.Errorf("got %d NotFenceable Events, want 1", n)
				}
				w.machine("node-2").set(func(m *machine) {
					m.hangs, m.failure, m.uuid, m.reportedPower = false, fencing.Failure{}, uuidOf("node-2"), fencing.Unknown
				})
				w.run(20 * time.Minute)
				if n := len(w.eventsOf("Node", "node-2", "Fenceable")); n != 1 {
					t.Errorf("got %d Fenceable Events, want 1", n)
				}
				if got := p.metric("nodefence_unfenceable_machines", "reason", string(reason)); got != 0 {
					t.Errorf("got %v unfenceable machines, want 0", got)
				}
				if w.taints != 0 || len(w.cases()) != 0 {
					t.Errorf("got %d taints and %d cases for a healthy node, want none", w.taints, len(w.cases()))
				}
			})
		})
	}
}

// 250 of 1,000 nodes fail within 30 s. nodefence adds little latency if the API server keeps up, and otherwise
// sends the taints first.
func TestManyFailovers(t *testing.T) {
	t.Parallel()
	for perSecond, bound := range map[time.Duration]time.Duration{20: time.Minute, 10: 75 * time.Second} {
		t.Run(fmt.Sprint(int(perSecond), " requests a second"), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.workers, w.config = 32, noBootWaitConfig+"budget: {maxConcurrent: 1000, maxUnhealthy: 100%}\n"
				w.addDomains(1000, 0, "")
				l := w.followLosses()
				p := w.start()
				w.run(time.Minute)
				w.serializeRequests(time.Second / perSecond)
				l.cutPower(120*time.Millisecond, w.nodes[:250]...)
				l.check(bound)
				quick, all := p.observationsWithin("nodefence_taint_own_duration_seconds", .25)
				if t.Logf("%d of %d taints took nodefence itself 250 ms at most", quick, all); perSecond == 20 && quick*100 < all*99 {
					t.Error("got fewer than 99 in 100 taints within 250 ms, want at least 99")
				}
			})
		})
	}
}

// 500 machines fail per minute, and Kubernetes marks them NotReady every 5 s. Other writes and slow responses must
// not delay a taint.
func TestFailoversInWaves(t *testing.T) {
	t.Parallel()
	for stall, within := range map[time.Duration]time.Duration{1200 * time.Millisecond: 3 * time.Second, 4 * time.Second: 8 * time.Second} {
		t.Run(stall.String(), func(t *testing.T) { failoversInWaves(t, stall, within) })
	}
}

func TestOwnersOfAWorkloadWithoutAPlace(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addShop()
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
		w.ownedPod("", "shop-0", "StatefulSet", "shop", nil)
		w.changePod("shop-0", func(p *corev1.Pod) {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/3 nodes are available: 3 Insufficient memory."}}
		})
		w.run(2 * time.Minute)
		w.expectWorkloadReasons("shop", "Moves", "WaitsForPlace")
		if s := w.workload("node-1", "shop"); !strings.HasSuffix(s.WaitsFor, "3 Insufficient memory.") {
			t.Errorf("got waitsFor %q, want the scheduler's message", s.WaitsFor)
		}
		w.run(24 * time.Hour)
		w.expectWorkloadReasons("shop", "Moves", "WaitsForPlace")
	})
}

// A day-long hold with several leaders produces no more workload Events than a short one.
func TestOwnersOfAHeldWorkload(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addShop()
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(5*time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		w.changePod("shop-0", func(p *corev1.Pod) { p.Status.Conditions = nil })
		w.run(10 * time.Second)
		w.expectWorkloadReasons("shop", "WaitsForPerson")
		for range 3 {
			w.processes[len(w.processes)-1].kill()
			w.start()
			w.run(8 * time.Hour)
		}
		w.expectWorkloadReasons("shop", "WaitsForPerson")
		w.crash("node-1")
		w.moveShop()
		w.expectWorkloadReasons("shop", "WaitsForPerson", "Moves", "RunsAgain")
	})
}

// When 200 nodes fail, workload Events are rate-limited, and a workload on many nodes gets them only once.
func TestOwnersInAStorm(t *testing.T) {
	t.Parallel()
	const nodes = 200
	inWorld(t, func(w *world) {
		w.discardCalls, w.workers, w.maxReadings = true, 8, 64
		for i := 4; i <= nodes+3; i++ {
			w.addNode(fmt.Sprintf("node-%d", i))
		}
		hash := map[string]string{"pod-template-hash": "5d4f8c7b9"}
		for i := 4; i <= nodes+3; i++ {
			w.readyPod(fmt.Sprintf("node-%d", i), fmt.Sprintf("db%d-0", i), "StatefulSet", fmt.Sprintf("db%d", i), nil)
			w.readyPod(fmt.Sprintf("node-%d", i), "web-5d4f8c7b9-"+letters(i), "ReplicaSet", "web-5d4f8c7b9", hash)
		}
		w.start()
		w.run(30 * time.Second)
		for _, n := range w.nodes[3:] {
			w.crash(n)
		}
		peak, before := 0, 0
		for range 120 {
			w.run(5 * time.Second)
			items, _ := w.api.list(eventsResource, "", "")
			peak = max(peak, len(items)-before)
			before = len(items)
		}
		if peak == 0 || peak > 100 {
			t.Errorf("got up to %d Events in 5 s, want 1 to 100", peak)
		}
		if n := len(w.workloadEvents("Deployment", "web")); n == 0 || n > 4 {
			t.Errorf("the Deployment has %d Events, want 1 to 4", n)
		}
		for i := 4; i <= nodes+3; i++ {
			if n := len(w.workloadReasons(fmt.Sprintf("db%d", i))); n == 0 || n > 4 {
				t.Errorf("db%d has %d Events, want 1 to 4", i, n)
			}
		}
	})
}

// 200 of 1,000 nodes fail within a minute, and the API server serves 8 requests a second. If all cases queued
// together, their readings would expire before the taint.
func TestBusyAPIServer(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.workers, w.config = 32, noBootWaitConfig+"budget: {maxConcurrent: 1000, maxUnhealthy: 100%}\n"
		w.addDomains(1000, 0, "")
		l := w.followLosses()
		w.start()
		w.run(time.Minute)
		w.serializeRequests(time.Second / 8)
		l.cutPower(300*time.Millisecond, w.nodes[:200]...)
		l.check(10 * time.Minute)
	})
}

// Machines fail at a rate of 500 a minute. Up to its taint, a node needs at most 10 requests on average, including its
// Events and its share of the requests that are about no particular node.
func TestRequestsUpToTheTaint(t *testing.T) {
	t.Parallel()
	for _, medik8s := range []bool{false, true} {
		t.Run(fmt.Sprintf("Medik8s %t", medik8s), func(t *testing.T) {
			inWorld(t, func(w *world) {
				if !medik8s {
					w.remove(namespacesResource, "", medik8sNamespace)
				}
				_, l, nodes := w.prepareOutage(200)
				var mu sync.Mutex
				counts, patched := map[string]int{}, map[string]time.Time{}
				api := &overloadedServer{read: 2 * time.Millisecond, calls: map[string]int{}, patched: map[string]time.Time{}}
				w.intercept(func(c call) error {
					mu.Lock()
					node := nodeInName.FindString(c.name)
					if c.resource != "machine" && len(patched) < len(nodes) && patched[node].IsZero() {
						counts[c.verb+" "+c.resource]++
					}
					if c.verb == "patch" {
						patched[node] = time.Now()
					}
					mu.Unlock()
					c.namespace = "" // The leader's Lease is as slow as any other object.
					return api.serve(c)
				})
				for some := range slices.Chunk(nodes, 8) {
					l.cutPower(0, some...)
					w.run(time.Second)
				}
				l.check(singleFailoverBound)
				mu.Lock()
				w.mu.Lock()
				for _, e := range w.events {
					if e.at.Before(patched[nodeInName.FindString(e.name)]) {
						counts["Events"]++
					}
				}
				w.mu.Unlock()
				total := 0
				for _, n := range counts {
					total += n
				}
				t.Logf("%.1f requests per node: %v", float64(total)/float64(len(nodes)), counts)
				mu.Unlock()
				if total > 10*len(nodes) {
					t.Errorf("got %d requests up to the taints of %d nodes, want at most 10 per node", total, len(nodes))
				}
				w.run(4 * time.Minute)
				w.checkNothingIsLost(nodes, true)
			})
		})
	}
}
