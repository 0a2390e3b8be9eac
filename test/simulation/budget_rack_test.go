package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// pagedAlerts returns the labels of every alert so far that has reached a pager, even if it has ended.
func (w *world) pagedAlerts() (pages []string) {
	w.receiver.mu.Lock()
	defer w.receiver.mu.Unlock()
	for labels := range w.receiver.ended {
		if !strings.Contains(labels, "severity:info") {
			pages = append(pages, labels)
		}
	}
	slices.Sort(pages)
	return pages
}

// pagedFor reports whether an alert with the reason has reached a pager.
func (w *world) pagedFor(reason string) bool {
	return slices.ContainsFunc(w.pagedAlerts(), func(labels string) bool { return strings.Contains(labels, "reason:"+reason) })
}

// runQuietly lets d pass. It fails if a channel was paged, or if the Prometheus rule NodefenceStorm or
// NodefenceNotFenceable would fire.
func (w *world) runQuietly(leader *process, d time.Duration) {
	w.t.Helper()
	storm := 0
	w.until(d, func() bool { storm += int(leader.metric("nodefence_storm")); return false })
	unfenceable := leader.metric("nodefence_unfenceable_machines")
	if pages := w.pagedAlerts(); len(pages) > 0 || storm > 0 || unfenceable > 0 {
		w.t.Errorf("got the pages %q, nodefence_storm for %d s and %v unfenceable machines, want none", pages, storm, unfenceable)
	}
}

// withWatchdogRacks runs a scenario on machines with armed watchdogs, in racks of the given size, or in none if that is 0.
func withWatchdogRacks(t *testing.T, config string, nodes, rack int, scenario func(*watchdogCluster, *process)) {
	t.Helper()
	inWorld(t, func(w *world) {
		w.config, w.receiver = config+channels, newReceiver()
		w.addDomains(nodes, rack, corev1.LabelTopologyZone)
		w.discardCalls = true
		c := newWatchdogCluster(w)
		defer c.each(c.hosts, func(h *watchdogHost) { h.agent = nil })
		w.everySecond = func() { c.each(c.hosts, (*watchdogHost).tick) }
		w.run(time.Minute)
		leader := w.start()
		w.run(2 * time.Minute)
		for _, node := range w.nodes {
			if got := w.fenceable(node); got != "True Ready" {
				w.t.Fatalf("got Fenceable %q for %s before any fault, want True Ready", got, node)
			}
		}
		scenario(c, leader)
	})
}

// Several machines of a rack lose power, and their BMCs report it. Every workload fails over, so nobody has anything to do.
func TestRackLossThatFailsOverPagesNobody(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string]int{"two of three machines": 2, "the whole rack": 3} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Fence", func(w *world) {
				w.addDomains(9, 3, zoneLabel)
				w.discardCalls = true
				l := w.followLosses()
				leader := w.startSettled()
				l.cutPower(0, w.nodes[:lost]...)
				w.runQuietly(leader, 8*time.Minute)
				l.check(domainFailoverBound)
			})
		})
	}
}

// A rack loses power together with its BMCs, and the watchdogs provide the proofs.
func TestRackLossProvedByWatchdogsPagesNobody(t *testing.T) {
	t.Parallel()
	withWatchdogRacks(t, withWatchdogProvider(shippedSettings("Fence")["init"]), 6, 2, func(c *watchdogCluster, leader *process) {
		c.each(c.hosts[:2], (*watchdogHost).losePower)
		c.runQuietly(leader, 6*time.Minute)
		c.expect(outcome{tainted: nodeNames(1, 2)})
	})
}

// A rack whose workloads cannot fail over must still page, and none of
// its machines is powered off.
func TestRackOutageWithoutAFailoverStillPages(t *testing.T) {
	t.Parallel()
	type outage struct {
		fail   func(w *world, node string)
		within time.Duration
	}
	forEach(t, map[string]outage{
		"its switch fails":        {(*world).hang, holdAlert},
		"its BMCs lose power too": {(*world).crashWithBMC, holdAlert},
		"its switch fails while its BMCs report Off for 1 minute": {func(w *world, node string) {
			w.hang(node)
			w.reportFalseOff(time.Minute, node)
		}, time.Minute + holdAlert},
	}, func(w *world, o outage) {
		w.config, w.receiver = shippedSettings("Fence")["init"]+channels, newReceiver()
		w.addDomains(9, 3, zoneLabel)
		w.discardCalls = true
		leader := w.startSettled()
		for _, node := range w.nodes[:3] {
			o.fail(w, node)
		}
		w.await(o.within, "a storm page", func() bool { return w.pagedFor("Storm") && leader.metric("nodefence_storm") == 1 })
		w.run(15 * time.Minute)
		w.expectNotPoweredOff(w.nodes...)
	})
}

// An Off that is not proved yet may be false, so it still counts
// against the budget. Here three of seven nodes are unresponsive, and the budget allows two.
func TestUnprovedOffStillBlocksPowerOffs(t *testing.T) {
	t.Parallel()
	withConfig(t, noBootWaitConfig+"  proof: {holdDomain: 5m}\nbudget: {maxConcurrent: 3}\n", func(w *world) {
		w.addDomains(7, 2, zoneLabel)
		w.discardCalls = true
		w.startSettled()
		w.crashAll(nodeNames(1, 2))
		w.hang("node-3")
		w.run(4 * time.Minute)
		if w.tainted("node-1") || w.machine("node-3").state() != fencing.On {
			w.t.Errorf("got a taint or a power-off before the rack was proved off, want neither\n%s", w.describe())
		}
	})
}

// The proofs of a rack take 10 minutes here, which is too long to keep the outage from on-call.
func TestSlowProofsDelayAStormByThreeMinutesAtMost(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = noBootWaitConfig+"  proof: {holdDomain: 10m}\n"+channels, newReceiver()
		w.addDomains(9, 3, zoneLabel)
		w.discardCalls = true
		leader := w.startSettled()
		w.crashAll(w.nodes[:3])
		w.runQuietly(leader, fencing.ProvedWithin-leasePeriod-2*time.Second)
		w.await(leasePeriod+5*time.Second, "a storm page", func() bool { return w.pagedFor("Storm") })
	})
}

// A node that hangs while its neighbour is being proved off waits for that proof, and then fails over alone.
func TestHangBesideAProofInProgressStartsNoStorm(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.startSettled()
		w.hang("node-1")
		w.run(30 * time.Second)
		w.crash("node-2")
		w.await(7*time.Minute, "both tainted", func() bool { return w.tainted("node-1") && w.tainted("node-2") })
		if w.pagedFor("Storm") {
			w.t.Errorf("got the pages %q, want no storm", w.pagedAlerts())
		}
	})
}
