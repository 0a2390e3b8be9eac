package simulation

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

var (
	oneSeed   = flag.Int("seed", -1, "run only this seed of TestSeeds, and print its timeline")
	seeds     = flag.Int("seeds", 0, "number of seeds that TestSeeds runs; 0 for the default")
	firstSeed = flag.Int("from", 0, "first seed that TestSeeds runs")
	soak      = flag.Int("soak", -1, "run consecutive seeds, starting with this one, until one fails or you interrupt the test")
)

// TestSeeds runs the controller under random faults, and checks the safety rules against the true state of the machines.
// Each seed draws its own combination of features. To repeat a failure, use -seed.
func TestSeeds(t *testing.T) {
	t.Parallel()
	count := sampleSize(10, 40, 2000)
	switch {
	case *oneSeed >= 0:
		runSeeds(t, *oneSeed, 1)
		return
	case *soak >= 0:
		for from := *soak; !t.Failed(); from += 100 {
			fmt.Printf("%s seeds from %d on\n", time.Now().Format(time.TimeOnly), from)
			t.Run(fmt.Sprintf("from %d", from), func(t *testing.T) { runSeeds(t, from, 100) })
		}
		return
	case *seeds > 0:
		count = *seeds
	}
	runSeeds(t, *firstSeed, count)
}

// runSeeds runs the seeds in parallel. It reports one failure for all those that cannot start before the test's
// deadline.
func runSeeds(t *testing.T, from, count int) {
	var left atomic.Int32
	reached := make([]atomic.Int32, len(milestones))
	var mu sync.Mutex
	covered := map[bool]*coverage{false: {}, true: {}}
	t.Cleanup(func() {
		for _, two := range []bool{false, true} {
			v := covered[two]
			proof, silence := 100*v.proof/max(1, v.down), 100*v.silence/max(1, v.down)
			t.Logf("only two faults: %t; %d power-offs; of %d s with a node down, the deadline for a taint applied to %d%%, and that for an alert to %d%%", two, v.powerOffs, v.down, proof, silence)
			if two && count >= 100 && min(proof, silence) < 75 {
				t.Errorf("got deadlines for %d%% of the time in seeds with two faults, want at least 75%%", min(proof, silence))
			}
		}
		for i, m := range milestones {
			t.Logf("%d of %d seeds reached %s", reached[i].Load(), count, m)
			if count >= 200 && reached[i].Load() == 0 {
				t.Errorf("no seed reached %s, want at least 1", m)
			}
		}
		if n := left.Load(); n > 0 {
			t.Errorf("%d of %d seeds did not start before the deadline; increase -timeout", n, count)
		}
	})
	for seed := from; seed < from+count; seed++ {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			t.Parallel()
			if end, ends := t.Deadline(); ends && time.Until(end) < time.Minute {
				left.Add(1)
				return
			}
			inWorld(t, func(w *world) {
				c := runSeed(w, uint64(seed))
				mu.Lock()
				defer mu.Unlock()
				covered[hasTwoFaults(c.seed)].add(c.covered)
				for i, m := range milestones {
					if c.reached[m] {
						reached[i].Add(1)
					}
				}
			})
		})
	}
}

// A seed reproduces its timeline to the microsecond. Two goroutines of a controller occasionally race, so two of
// up to four runs must agree.
func TestSameSeedSameTimeline(t *testing.T) {
	t.Parallel()
	count := max(sampleSize(1, 2, 8), *seeds)
	for seed := range count {
		var timelines []string
		for again := true; again; {
			inWorld(t, func(w *world) {
				timeline := runSeed(w, uint64(seed)).timeline(nil)
				again = !slices.Contains(timelines, timeline)
				timelines = append(timelines, timeline)
			})
			if again && len(timelines) == 4 {
				line, first, second := firstDifference(timelines[0], timelines[1])
				t.Fatalf("seed %d: got different timelines, want the same; line %d is\n%s\nin the first run, and in the second\n%s", seed, line, first, second)
			}
		}
	}
}

// firstDifference returns the first line in which two texts differ.
func firstDifference(a, b string) (line int, inA, inB string) {
	as, bs := strings.Split(a, "\n"), strings.Split(b, "\n")
	for i := range min(len(as), len(bs)) {
		if as[i] != bs[i] {
			return i + 1, as[i], bs[i]
		}
	}
	return min(len(as), len(bs)), fmt.Sprint(len(as), " lines"), fmt.Sprint(len(bs), " lines")
}

// hasTwoFaults reports whether a seed injects only two faults.
func hasTwoFaults(seed uint64) bool { return seed%3 == 1 }

// runSeed injects random faults for ten minutes, repairs everything, and requires every case to end. Some seeds then check
// that an ordinary power loss still leads to a failover.
func runSeed(w *world, seed uint64) *chaos {
	c := newChaos(w, seed)
	f := c.setUp()
	defer c.stopAgents()
	defer func() {
		if w.t.Failed() || len(w.violations) > 0 || *oneSeed >= 0 {
			nodes := c.marked
			if *oneSeed >= 0 {
				nodes = nil
			}
			w.t.Logf("the timeline of -seed %d:\n%s", seed, c.timeline(nodes))
		}
	}()
	if hasTwoFaults(seed) {
		c.injectTwoFaults()
	} else {
		if f.takeover {
			c.startWithTakeover()
		}
		if seed%7 == 3 {
			c.trickle()
		}
	}
	for range 600 {
		c.step()
		c.measureCoverage()
	}
	for _, h := range c.hosts {
		c.covered.powerOffs += h.m.timesPoweredOff()
	}
	c.heal()
	for end := time.Now().Add(20 * time.Minute); time.Now().Before(end) && !c.atRest(); {
		c.step()
	}
	c.checkRest()
	if c.chance(30) {
		c.checkPlainFailover()
	} else if strings.Contains(c.config, "mode: Fence") {
		c.checkSingleFailure()
	}
	return c
}

// step advances the time by one second, and runs the oracle.
func (c *chaos) step() {
	c.run(time.Second)
	c.checkRules()
	c.recordTaints()
}

func (c *chaos) stepFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		c.step()
	}
}

// atRest reports whether every node is healthy and clean, and the only open cases wait for nodefence trust.
func (c *chaos) atRest() bool {
	for _, v := range c.oracle.cases {
		if !c.awaitsTrust(v) {
			return false
		}
	}
	for _, h := range c.hosts {
		if !h.k.running || h.seen.healthySince.IsZero() || c.clean(h.node) != nil || hasFence(h) {
			return false
		}
	}
	return true
}

// awaitsTrust reports whether a case is distrusted, or is an empty one that is closed only after its node's distrusted case.
func (c *chaos) awaitsTrust(v *caseView) bool {
	for _, other := range c.oracle.cases {
		if other.state == "Distrusted" && (other == v || other.node == v.node && v.state == "") {
			return true
		}
	}
	return false
}

// checkRest checks that, after the faults end, nodefence's taints are gone, other taints remain, and every case is
// closed unless it is distrusted (S10, S11).
func (c *chaos) checkRest() {
	for _, n := range c.nodes {
		if h := c.byNode[n]; hasFence(h) || c.blocklisted(h) {
			c.violateFor(n, "S19: its storage fence was not lifted and deleted\n%s", c.describeNode(n))
		}
		if err := c.clean(n); err != nil {
			c.violateFor(n, "S10: %v\n%s", err, c.describeNode(n))
		}
	}
	for _, v := range c.oracle.cases {
		if !c.awaitsTrust(v) {
			c.violateFor(v.node, "S9: case %s is still %s, want it closed\n%s", v.name, v.state, c.describeNode(v.node))
		}
	}
}

// wasUnreachable reports whether the open case records that a provider did not respond to its last reading before the failure.
func (c *chaos) wasUnreachable(node string) bool {
	return slices.ContainsFunc(c.casesOf(node), func(fc *v1alpha1.FencingCase) bool {
		return fc.Status.State != "Closed" && slices.ContainsFunc(fc.Status.Witnesses, func(history v1alpha1.Witness) bool { return history.AwayAt != nil })
	})
}

// checkPlainFailover checks that an ordinary power loss leads to a taint in time, and that the taint is removed when the
// machine returns.
func (c *chaos) checkPlainFailover() {
	node := c.nodes[c.random.IntN(len(c.nodes))]
	for _, v := range c.oracle.cases {
		c.remove(v1alpha1.FencingCases, "", v.name) // An operator deletes the distrusted cases.
	}
	c.run(time.Minute)
	if c.leftOn(node) == 0 {
		c.addWorkload(node)
	}
	c.faultsEnded = false
	c.quiet = true
	c.logEvent(node, "loses its power in a healthy cluster")
	c.mark(node)
	c.powerOff(c.byNode[node])
	tainted := func() bool { return c.tainted(node) }
	if !c.until(65*time.Second, tainted) && c.wasUnreachable(node) {
		c.run(90 * time.Second) // The BMC may have restarted, so it needs the long proof window (S1).
	}
	c.await(time.Second, node+" tainted", tainted)
	c.powerOn(c.byNode[node])
	closed := func() bool { return c.state(node) == "Closed" }
	if !c.until(4*time.Minute, closed) && !c.tainted(node) && c.heldFor(node) == "NodeFlapping" {
		c.until(flapWindow, closed) // The earlier faults have made this the node's third failure.
	}
	c.await(time.Second, node+" closed", closed)
	if err := c.clean(node); err != nil {
		c.violate("S10: %v", err)
	}
}

// features are the parts of a cluster that each seed draws independently, so that all combinations occur.
type features struct {
	// initSettings selects the settings that nodefence init writes, and optIns every other setting that is off by default.
	initSettings, optIns bool
	storage, watchdogs   bool
	// takeover starts the run with a power loss that also kills the leader.
	takeover bool
}

// setUp draws the features, the configuration and the nodes.
func (c *chaos) setUp() features {
	f := features{initSettings: c.chance(50), optIns: c.chance(20), storage: c.chance(50), watchdogs: c.chance(30), takeover: c.chance(30)}
	c.oracle.budget = 1 + c.random.IntN(3)
	if hasTwoFaults(c.seed) {
		c.oracle.budget = 1 // The default, with which two failed nodes suggest a network failure.
	}
	c.oracle.maxUnhealthy = 20 + 20*c.random.IntN(3)
	c.config = c.drawConfig(f) + "notifications: [{name: oncall, kind: Alertmanager, url: 'http://alertmanager.example.com'}]\n"
	c.logEvent("", "features: %+v\n%s", f, c.config)
	// Most clusters are small, because those are cheap. The cost of the agents grows with the square of their number.
	u := c.random.Float64()
	nodes := 5 + int(46*u*u*u*u*u*u*u)
	if f.watchdogs || c.chance(20) {
		nodes = 3 + c.random.IntN(3)
	}
	c.populate(nodes)
	if f.storage {
		c.addCeph()
	} else if f.optIns {
		c.publishKubeletPorts()
	}
	if f.watchdogs {
		c.addWatchdogs()
	}
	return f
}

func (c *chaos) drawConfig(f features) string {
	text := baseConfig
	if f.optIns || c.chance(70) {
		text = fenceConfig
	}
	text = strings.Replace(text, "every: 0s", "every: 2m", 1)
	powerOff := []string{"startWithin: 1m"} // longer than bootTime
	if f.optIns || c.chance(50) {
		powerOff = append(powerOff, "recover: PowerOn")
	}
	proof := []string{"hold: 30s"}
	if f.initSettings || c.chance(20) {
		proof = append(proof, "watch: 5s")
		// The power watch reads all machines at the same instant. With fewer slots than the controller's default, those
		// readings would race for them, and a seed would not be reproducible.
		c.maxReadings = 64
	}
	if f.initSettings || c.chance(20) {
		text += "  taint: {fast: true}\n"
	}
	if f.optIns {
		proof = append(proof, "distrustFor: 1h")
		text += "  untaint: {deleteNodeAfter: 5m}\n  leaveAlone: {cordoned: true}\n"
	}
	if f.storage {
		proof = append(proof, "storageFence: [rbd]")
	} else if f.optIns { // Storage fencing gives the nodes other addresses.
		powerOff = append(powerOff, "whenSilent: true")
	}
	if f.watchdogs {
		text = withWatchdogProvider(text)
	}
	return text + fmt.Sprintf("  powerOff: {%s}\n  proof: {%s}\nbudget: {maxConcurrent: %d, maxUnhealthy: %d%%, cooldown: %ds}\n",
		strings.Join(powerOff, ", "), strings.Join(proof, ", "), c.oracle.budget, c.oracle.maxUnhealthy, c.random.IntN(60))
}

// startWithTakeover kills the leader together with a machine in a healthy cluster. Only then do a standby's readings count.
func (c *chaos) startWithTakeover() {
	c.quiet = true
	c.stepFor(c.between(30*time.Second, 45*time.Second))
	c.quiet = false
	h := c.hosts[c.random.IntN(len(c.hosts))]
	c.logEvent(h.node, "loses its power, shortly before the leader dies")
	c.failWithLeader(h)
}

func (c *chaos) failWithLeader(h *host) {
	c.powerOff(h)
	c.later(c.between(0, 15*time.Second), func() {
		for _, p := range c.runningProcesses() {
			if p.name == c.holder() {
				p.kill()
			}
		}
	})
}

// bmcRestarts makes a BMC fail, and then report Off whatever the machine does. If nodefence can detect the restart, the false
// readings outlast the short proof window, but not the long one. No taint is excused in either case (S1).
func (c *chaos) bmcRestarts(h *host) {
	const restarting, falseOff = "its BMC restarts", "its BMC reports Off after its restart"
	// storedWithin is how long a working leader may take to store a failed reading for its successor.
	const storedWithin = 15 * time.Second
	kind := []fencing.FailureKind{fencing.Unreachable, fencing.Busy, fencing.Failed}[c.random.IntN(3)]
	c.injectFault(h, restarting, func(m *machine) { m.failure = fencing.Failure{Kind: kind, Message: "the BMC is starting"} })
	began, readings := time.Now(), h.m.timesRead()
	takes := c.between(30*time.Second, 90*time.Second)
	readingFailed := false
	c.later(takes-storedWithin, func() { readingFailed = h.m.timesRead() > readings })
	c.later(takes, func() {
		if h.bmcFault != restarting {
			return
		}
		reportsUptime := c.chance(30)
		lasts := c.between(5*time.Second, 25*time.Second)
		if reportsUptime || readingFailed && c.oracle.unreadAt.Before(began) {
			lasts = c.between(35*time.Second, 110*time.Second)
			c.reached[longFalseOff] = c.reached[longFalseOff] || h.unresponsive
		}
		c.logEvent(h.node, "%s, for %s; it reports its uptime: %t", falseOff, lasts, reportsUptime)
		c.reportPower(h, falseOff, fencing.Off, lasts)
		if reportsUptime {
			h.m.set(func(m *machine) { m.bmcStartedAt = time.Now() })
		}
	})
}

// correlatedFaults are pairs of faults with a common cause, which independent draws would rarely produce.
var correlatedFaults = []randomFault{
	{"loses its power together with its BMC", 5, kubeletRuns, func(c *chaos, h *host) {
		c.powerOff(h)
		c.injectFault(h, "has no power", unreachable)
	}},
	{"is cut off together with its BMC", 5, kubeletRuns, func(c *chaos, h *host) {
		c.stopKubelet(h)
		c.injectFault(h, "is cut off", unreachable)
	}},
	{"hangs while its BMC restarts", 4, func(h *host) bool { return kubeletRuns(h) && bmcHealthy(h) }, func(c *chaos, h *host) {
		c.stopKubelet(h)
		c.bmcRestarts(h)
	}},
	{"loses its power, shortly before the leader dies", 1, kubeletRuns, (*chaos).failWithLeader},
}

// milestone is a situation that a long run of TestSeeds must reach, so that no feature passes by never being used.
type milestone string

const (
	storageTaint  milestone = "a taint on a storage fence"
	watchdogTaint milestone = "a taint on a watchdog's proof"
	longFalseOff  milestone = "a long false Off from the restarted BMC of an unresponsive node"
)

var milestones = []milestone{storageTaint, watchdogTaint, longFalseOff}

// recordTaints notes the proofs on which the stored taints rest.
func (c *chaos) recordTaints() {
	for _, h := range c.hosts {
		if !h.seen.ours || time.Since(c.evicting[h.node]) > 2*time.Second {
			continue
		}
		if fc := c.newestCase(h.node); fc != nil && fc.Status.Taint != nil {
			c.reached[storageTaint] = c.reached[storageTaint] || fc.Status.Taint.Proof == "StorageFenced"
			c.reached[watchdogTaint] = c.reached[watchdogTaint] || fc.Status.Taint.Provider == "watchdog"
		}
	}
}
