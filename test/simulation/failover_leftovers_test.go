package simulation

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/lab"
)

// A failover need not restore what was broken before it (S10). The fault matrix crosses each of its rows with all leftovers. These
// tests take them one at a time, and check what must still count.

var (
	neglectedSite       = site{mode: guideMode, platform: onIPMI, size: 4, followsManual: true}
	neglectedManualSite = site{platform: onIPMI, size: 4, followsManual: true}
)

// eachOf runs a scenario for each named variant.
func eachOf[T any](t *testing.T, s site, variants map[string]T, scenario func(*product, T)) {
	t.Helper()
	t.Parallel()
	for name, variant := range variants {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, s, func(p *product) { scenario(p, variant) })
		})
	}
}

func (p *product) expectEmptyPager() {
	p.t.Helper()
	for _, a := range p.pager.all() {
		p.t.Errorf("got the page %q, want none", a)
	}
}

// expectNeverReported fails if the node's newest case has recorded one of the reasons.
func (p *product) expectNeverReported(reasons ...string) {
	p.t.Helper()
	for _, e := range p.newestCase("node-1").Status.Timeline {
		if slices.Contains(reasons, e.Reason) {
			p.t.Errorf("got %s: %s, want no such entry", e.Reason, e.Message)
		}
	}
	for _, a := range p.alertmanager.all() {
		if slices.Contains(reasons, a.Labels["reason"]) {
			p.t.Errorf("got the alert %q, want none", a)
		}
	}
}

// repairDrainedNode follows the maintenance table: it drains and pauses node-1, and unplugs its machine for 15 minutes.
func (p *product) repairDrainedNode() {
	p.drainVictim(detached)
	p.pauseVictim(2 * time.Hour)
	p.run(time.Minute)
	p.unplug()
	p.run(15 * time.Minute)
}

func TestLeftoverVolumeDelaysNoRecovery(t *testing.T) {
	eachOf(t, neglectedSite, leftoverVolumes, func(p *product, v stuckVolume) {
		p.addStuckVolume("node-1", "old", v)
		p.hangKernel()
		p.await(2*time.Minute, "tainted", func() bool { return p.tainted("node-1") })
		p.await(30*time.Second, "powered on", func() bool { return p.victim().Power() != lab.Off })
		p.await(7*time.Minute, "untainted", func() bool { return !p.tainted("node-1") })
		p.expectEmptyPager()
	})
}

func TestLeftoverVolumeIsNoReasonToForecastADetach(t *testing.T) {
	eachOf(t, neglectedManualSite, leftoverVolumes, func(p *product, v stuckVolume) {
		p.addStuckVolume("node-1", "old", v)
		p.hangKernel()
		p.run(7 * time.Minute)
		p.remove(attachmentsResource, "", "old")
		p.run(time.Minute)
		p.expectNeverReported("DetachAhead", "DetachedUnproved", "PossibleSplitBrain")
	})
}

func TestLeftoverVolumeOfADeletedNodePagesNobody(t *testing.T) {
	eachOf(t, neglectedManualSite, leftoverVolumes, func(p *product, v stuckVolume) {
		p.addStuckVolume("node-1", "old", v)
		p.losePower()
		p.await(2*time.Minute, "failed over", func() bool { return p.leftOn("node-1") == 0 })
		p.remove(nodesResource, "", "node-1")
		p.run(8 * time.Minute)
		p.expectEmptyPager()
	})
}

func TestPreparedRepairWithALeftoverPagesNobody(t *testing.T) {
	leftovers := map[string]func(*product){
		"a DaemonSet's volume": func(p *product) { p.runCollector("node-1", func() bool { return true }) },
		"an unstopped replica": func(p *product) { p.addUnstoppedReplica("node-1", longAgo) },
	}
	for name, v := range leftoverVolumes {
		leftovers[name] = func(p *product) { p.addStuckVolume("node-1", "old", v) }
	}
	eachOf(t, neglectedManualSite, leftovers, func(p *product, add func(*product)) {
		add(p)
		p.repairDrainedNode()
		p.expectEmptyPager()
	})
}

func TestAwaitedVolumeKeepsTheMachineOff(t *testing.T) {
	eachOf(t, neglectedSite, map[string]func(*product){
		"bound": func(p *product) { p.addStuckVolume("node-1", "old", stuckVolume{corev1.VolumeBound, true, time.Hour}) },
		"without an error": func(p *product) {
			p.addStuckVolume("node-1", "old", stuckVolume{corev1.VolumeReleased, false, time.Hour})
		},
		"a day old only after the failure": func(p *product) {
			p.addStuckVolume("node-1", "old", stuckVolume{corev1.VolumeBound, false, 24*time.Hour - 3*time.Minute})
		},
		"bound again": func(p *product) {
			p.addStuckVolume("node-1", "old", leftoverVolumes["released"])
			p.observers = append(p.observers, func() {
				if p.tainted("node-1") && p.leftOn("node-1") > 0 {
					p.setVolumePhase("old", corev1.VolumeBound)
				}
			})
		},
	}, func(p *product, add func(*product)) {
		add(p)
		p.hangKernel()
		p.await(8*time.Minute, "a page", func() bool { return p.pagedAbout("node-1", "WorkloadsStuck") })
		if p.victim().Power() != lab.Off {
			p.t.Error("got a machine that was started with an awaited volume attached, want it off")
		}
	})
}

func TestDeletingTheClaimOfAStuckVolumeEndsTheWait(t *testing.T) {
	t.Parallel()
	withProduct(t, neglectedSite, func(p *product) {
		p.addStuckVolume("node-1", "old", stuckVolume{phase: corev1.VolumeBound, failed: true})
		p.hangKernel()
		p.await(8*time.Minute, "a page", func() bool { return p.pagedAbout("node-1", "WorkloadsStuck") })
		p.setVolumePhase("old", corev1.VolumeReleased)
		p.await(2*time.Minute, "powered on", func() bool { return p.victim().Power() != lab.Off })
	})
}

// Nothing leaves the hung node when somebody deletes the claim of a volume that never attached.
func TestVolumeThatBecomesALeftoverHasNotLeft(t *testing.T) {
	type variant struct {
		drained bool
		after   time.Duration
	}
	eachOf(t, neglectedManualSite, map[string]variant{
		"early": {false, 2 * time.Minute}, "after the forecast": {false, 7 * time.Minute},
		"drained, early": {true, 2 * time.Minute}, "drained, after the forecast": {true, 7 * time.Minute},
	}, func(p *product, k variant) {
		p.addStuckVolume("node-1", "old", stuckVolume{phase: corev1.VolumeBound, failed: true})
		if k.drained {
			p.drainVictim(detached)
		}
		p.run(10 * time.Second)
		p.hangKernel()
		p.run(k.after)
		p.setVolumePhase("old", corev1.VolumeReleased)
		p.run(14*time.Minute - k.after)
		p.expectNeverReported("DetachedUnproved", "PossibleSplitBrain")
	})
}

// When a storage array fails, all attachments report errors.
func TestFailedAttachmentsCostFewReads(t *testing.T) {
	t.Parallel()
	withProduct(t, neglectedSite, func(p *product) {
		for i := range 100 {
			p.addStuckVolume("node-1", fmt.Sprint("old-", i), stuckVolume{phase: corev1.VolumeBound, failed: true})
		}
		var reads atomic.Int64
		p.interceptResponses(func(c call) error {
			if c.resource == "persistentvolumes" {
				reads.Add(1)
			}
			return nil
		})
		p.timeFailover("node-1", time.Minute)
		p.run(5 * time.Minute)
		t.Logf("%d reads", reads.Load())
		if got := reads.Load(); got > 300 {
			t.Errorf("got %d reads of PersistentVolumes in 6 minutes, want at most 300", got)
		}
	})
}

func TestStuckRolloutPagesOnlyIfItsWorkingPodIsLost(t *testing.T) {
	eachOf(t, neglectedSite, map[string]bool{"replaced": true, "not replaced": false}, func(p *product, starts bool) {
		p.addStuckRollout("node-1").works = starts
		p.run(30 * time.Second)
		p.losePower()
		p.run(8 * time.Minute)
		if starts {
			p.expectEmptyPager()
		} else if !p.pagedAbout("node-1", "WorkloadsStuck") {
			p.t.Error("got no page about a Deployment that is down, want one")
		}
	})
}

// However old the deletion is, the pod's replacement may be waiting for its volume.
func TestUnstoppedReplicaWithAClaimSpoilsADrain(t *testing.T) {
	t.Parallel()
	withProduct(t, neglectedSite, func(p *product) {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "uploads"}
		p.addUnstoppedReplica("node-1", longAgo, corev1.Volume{Name: "uploads", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}})
		p.repairDrainedNode()
		if !p.pagedAbout("node-1", "Paused") {
			t.Error("got no page about the paused node, want one")
		}
	})
}

// The Node of a scrapped machine keeps its evicted pod for ever. While that pod counts, a hang on three servers is a storm.
func TestDeadNodeIsForgottenOnceItsReplicaIsADayOverdue(t *testing.T) {
	s := site{mode: guideMode, platform: onIPMI, followsManual: true, imperfections: []imperfection{forgottenNode}}
	eachOf(t, s, map[string]time.Duration{
		"a month": longAgo, "the day ends without an event": 24*time.Hour - 10*time.Minute, "within the day": 23 * time.Hour,
	}, func(p *product, overdue time.Duration) {
		p.addUnstoppedReplica(forgottenName, overdue)
		p.run(15 * time.Minute)
		want := overdue+15*time.Minute > 24*time.Hour
		if got := p.heldFor(forgottenName); (got == "NothingToMove") != want {
			p.t.Errorf("got the hold %s, want an empty Node: %t", got, want)
		}
		p.hangKernel()
		if got := p.until(2*time.Minute, func() bool { return p.tainted("node-1") }); got != want {
			p.t.Errorf("got a failover: %t, want %t", got, want)
		}
	})
}

// A drained machine without a leftover is left alone through the same faults.
func TestFailedVolumeReadDoesNotDisturbPlannedWork(t *testing.T) {
	work := map[string]func(*product){
		"a long reboot":   func(p *product) { p.drainVictim(detached); p.rebootUntilRepair(); p.run(12 * time.Minute) },
		"a paused repair": (*product).repairDrainedNode,
	}
	eachOf(t, neglectedSite, work, func(p *product, begin func(*product)) {
		p.addStuckVolume("node-1", "old", leftoverVolumes["deleted"])
		begin(p)
		for range 4 {
			p.interruptAPI(apiUnreachable, 5*time.Second)
			p.run(61 * time.Second)
		}
		if by := p.victim().State().LastOffBy; by != "" && by != byTest {
			p.t.Errorf("the drained machine was powered off by %s, want it left alone", by)
		}
		p.expectEmptyPager()
	})
}

func TestUnreadableLeftoverCountsAgainAfter15Minutes(t *testing.T) {
	t.Parallel()
	withProduct(t, neglectedSite, func(p *product) {
		p.addStuckVolume("node-1", "old", leftoverVolumes["released"])
		p.repairDrainedNode()
		p.observers = append(p.observers, func() { p.failAPICalls(func(c call) bool { return c.resource == volumesResource.Resource }) })
		p.setVolumePhase("old", corev1.VolumeBound)
		p.wantPagesAfter(9 * time.Minute) // The last read can be 5 minutes old.
		p.await(12*time.Minute, "a page", func() bool { return p.pagedAbout("node-1", "Paused") })
	})
}

// Each decision about a node with a leftover may wait for the API server. A reading that arrives meanwhile is not from the future.
func TestSlowVolumeReadsKeepTheProof(t *testing.T) {
	latencies := map[string]time.Duration{"1 s": time.Second, "2 s": 2 * time.Second, "4 s": 4 * time.Second}
	eachOf(t, neglectedSite, latencies, func(p *product, latency time.Duration) {
		for name, v := range leftoverVolumes {
			p.addStuckVolume("node-1", name, v)
		}
		p.repeat(time.Second, func() bool { // Each change causes a decision.
			p.changeNode("node-1", func(n *corev1.Node) { n.Annotations["example.com/seen"] = time.Now().String() })
			return true
		})
		p.callLatency = func(c call) time.Duration {
			if c.resource == "persistentvolumes" {
				return latency
			}
			return 0
		}
		p.deniesTaints = true // The readings continue for as long as the taint is missing.
		p.losePower()
		p.run(4 * time.Minute)
		var verdicts []string
		for _, e := range p.newestCase("node-1").Status.Timeline {
			if e.Reason == "Verdict" {
				verdicts = append(verdicts, e.Message)
			}
		}
		if proved := slices.IndexFunc(verdicts, func(v string) bool { return strings.HasPrefix(v, "Off") }); proved < 0 || proved != len(verdicts)-1 {
			p.t.Errorf("got the verdicts %q, want none after the proof", verdicts)
		}
	})
}
