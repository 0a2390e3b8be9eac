package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	matrixSeed   = flag.Uint64("matrix-seed", 1, "seed of the first round of the fault matrix; 0 for a fresh one")
	matrixRounds = flag.Uint64("matrix-rounds", 0, "number of rounds of the whole fault matrix, with consecutive seeds; 0 for a sample")
)

// faultOutcome is what a user expects of nodefence while a fault lasts.
type faultOutcome int

const (
	// waits powers nothing off. A workload that is down for longer than the deadline must be reported.
	waits faultOutcome = iota + 1
	// alertsYou is like waits, but requires an alert by the deadline even if no workload is down.
	alertsYou
	// failsOver moves the workload of node-1 by the deadline, without a power-off.
	failsOver
	// powersOff powers the failed machine off, and moves its workload by the deadline.
	powersOff
	// mayInterrupt is like waits, but permits the power-off of a machine that would have recovered. The docs state each such row as
	// a limit.
	mayInterrupt
	// stopsHeartbeat is like waits, but leaves no replica running. Only a dead man's switch can report it.
	stopsHeartbeat
)

// expectation is what a row requires in one mode.
type expectation struct {
	outcome faultOutcome
	// deadline counts from the fault. takeoverTime is added if the leader runs on the failed machine.
	deadline time.Duration
	// alerts lists the reasons of the permitted warnings, and the permitted disruptions, separated by spaces. A critical alert is
	// written critical:REASON, and one about a healthy node's machine is written machine:REASON. Each alert is permitted only for a node
	// that has such a problem, and only while that lasts.
	alerts string
}

// These disruptions of a running machine are findings unless an expectation permits them.
const watchdogResets, fencesStorage = "watchdog-reset", "storage-fence"

// permitting returns e with further permitted alerts.
func (e expectation) permitting(alerts string) expectation {
	e.alerts += " " + alerts
	return e
}

func (e expectation) has(word string) bool { return slices.Contains(strings.Fields(e.alerts), word) }

func (e expectation) permits(a receivedAlert) bool {
	word := a.Labels["reason"]
	if a.subject().kind == machineHidden {
		word = "machine:" + word
	}
	return e.has(strings.TrimPrefix(a.Labels["severity"]+":"+word, "warning:"))
}

// byMode contains an expectation for each mode. fence defaults to confirm, and guide to fence.
type byMode struct{ confirm, fence, guide expectation }

func (b byMode) in(mode fencingMode) expectation {
	switch mode {
	case guideMode:
		return cmp.Or(b.guide, b.fence, b.confirm)
	case fenceMode:
		return cmp.Or(b.fence, b.confirm)
	}
	return b.confirm
}

// faultRow is one fault or routine operation, with what users expect of it. A fault of a single machine hits node-1.
type faultRow struct {
	// name is the name of the subtest, and title that in the docs.
	name, title string
	// platforms and size restrict the row, if set.
	platforms []platform
	size      int
	byName    bool
	// needs, if set, is an imperfection that every run of the row has.
	needs imperfection
	// inject starts the fault. The deadline counts from its return.
	inject func(*product)
	// lasts is the range of the time until the repair. It counts from the failover if the row expects one.
	lasts [2]time.Duration
	// repair ends the fault. The default repairs every server.
	repair func(*product)
	// clears replaces clearTime.
	clears time.Duration
	// restartsBMCs delays the final power loss until the usual proof window applies again. The row bmc-restart covers the time before.
	restartsBMCs bool
	// fence defaults to confirm, and guide to fence.
	confirm, fence, guide expectation
	// withWatchdog and withStorageFencing, if set, replace those on a site that has the fallback.
	withWatchdog, withStorageFencing byMode
	// otherLoss is what a routine operation expects if node-2 loses power meanwhile. It is zero for a fault.
	otherLoss expectation
	// avoid tells the guide's reader how to keep its configurations from interrupting this work.
	avoid string
}

func (r faultRow) expects(s site) expectation {
	want := byMode{r.confirm, r.fence, r.guide}.in(s.mode)
	switch {
	case s.has(fallbackWatchdog):
		return cmp.Or(r.withWatchdog.in(s.mode), want)
	case s.has(storageFencing):
		return cmp.Or(r.withStorageFencing.in(s.mode), want)
	}
	return want
}

// These second events are crossed with the rows like the imperfections.
const (
	// lossElsewhere cuts the power of node-2 during a routine operation.
	lossElsewhere imperfection = "power-loss"
	// restartDuringPage restarts the API server while the row's page is open.
	restartDuringPage imperfection = "api-restart"
)

const (
	// usualFailover is the time from a power loss until the pod and its volume have left the node.
	usualFailover = 50 * time.Second
	// takeoverTime is how long a standby needs to replace a dead leader.
	takeoverTime = 45 * time.Second
	// holdAlert is when a case that cannot proceed is reported, and waitAlert is when a wait for a boot is.
	holdAlert, waitAlert = 80 * time.Second, 3 * time.Minute
	// clearTime is how soon every taint and alert ends after the kubelets have returned.
	clearTime = 2 * time.Minute
)

// TestFaultMatrix runs single faults on the assembled product. To repeat a nightly run, pass its name as -run and its seed as
// -matrix-seed, with -matrix-rounds 1.
func TestFaultMatrix(t *testing.T) {
	t.Parallel()
	first := cmp.Or(*matrixSeed, uint64(time.Now().Unix()))
	for round := range max(1, *matrixRounds) {
		seed := first + round
		for _, r := range coverMatrix(seed, *matrixRounds == 0) {
			t.Run(fmt.Sprintf("%s/seed=%d", r, seed), func(t *testing.T) {
				t.Parallel()
				r.seed = seed<<32 | uint64(crc32.ChecksumIEEE([]byte(r.String())))
				r.byName, r.apiServerFails, r.deadMansSwitch = r.row.byName, (r.seed+seed)%3 == 0, true
				withProduct(t, r.site, func(p *product) { p.checkFault(r.row) })
			})
		}
	}
}

// checkFault fails the test for each finding of runFault.
func (p *product) checkFault(row faultRow) {
	p.runFault(row, func(finding string) { p.t.Error(finding) })
}

// runFault runs a fault and its recovery, followed by a plain power loss.
func (p *product) runFault(row faultRow, report func(finding string)) {
	want := row.expects(p.site)
	if p.has(lossElsewhere) {
		want = want.permitting(row.otherLoss.alerts)
		if row.otherLoss.alerts == "" { // No page is due before that failover.
			want.deadline = max(want.deadline, row.otherLoss.deadline)
		}
		if want.has("PowerOffWaits") && p.mode != confirmMode { // No power-off is announced while two nodes are down.
			want = expectation{want.outcome, reportsOverdue.deadline, want.alerts + " FailoverOverdue"}
		}
	}
	deadline := want.deadline + p.takeoverAfter("node-1")
	o := p.newOracle(want, report)
	row.inject(p)
	p.t.Log(time.Now().Format(time.TimeOnly), "the fault is injected")
	o.faultActive, o.maxSilence = true, deadline
	if want.outcome == failsOver || want.outcome == powersOff {
		o.awaitFailover(deadline)
	}
	lasts, lossRepaired := p.between(row.lasts[0], row.lasts[1]), func() bool { return true }
	if p.has(lossElsewhere) {
		lossRepaired = o.scheduleOtherLoss(p.between(0, lasts), row.otherLoss.deadline)
	}
	ends := time.Now().Add(lasts)
	if p.has(restartDuringPage) {
		p.restartAPIDuringPage(deadline)
	}
	p.run(time.Until(ends))

	p.t.Log(time.Now().Format(time.TimeOnly), "the repair begins")
	o.faultActive, o.maxSilence = false, max(deadline, waitAlert)
	if row.repair == nil {
		row.repair = (*product).repairAll
	}
	repaired := time.Now()
	row.repair(p)
	p.until(time.Hour, lossRepaired)
	if p.has(restartDuringPage) && want.has("Storm") {
		row.clears = max(row.clears, stormClears) // A new leader restarts the cooldown.
	}
	o.awaitRecovery(cmp.Or(row.clears, clearTime))
	if len(o.findings) > 0 {
		return
	}

	if row.restartsBMCs && p.platform == onRedfish {
		p.run(time.Until(repaired.Add(10 * time.Minute)))
	}
	p.run(p.between(time.Minute, 75*time.Second))
	nodes := slices.DeleteFunc(slices.Clone(p.nodes), func(node string) bool { return p.node(node) == nil || node == p.withDeadBMC })
	node := nodes[p.random.IntN(2)*p.random.IntN(len(nodes))] // More often than not, the same node fails again.
	before := len(p.alertmanager.all())
	p.timeFailover(node, usualFailover+p.takeoverAfter(node))
	for _, a := range p.alertmanager.all()[before:] {
		if a.pages() && !p.aboutDeadBMC(a) {
			o.fail("false page for a plain power loss: %s", a)
		}
	}
}

// scheduleOtherLoss cuts the power of node-2 after a delay, requires its failover, and then starts the machine. It returns a
// function that reports whether all of that is done.
func (o *userOracle) scheduleOtherLoss(after, deadline time.Duration) (done func() bool) {
	const node = "node-2"
	repaired := false
	o.scheduleIn(after, func() {
		o.t.Log(time.Now().Format(time.TimeOnly), node, "loses power")
		// The operation may change the leader too.
		if leader := o.leaderNode(); leader == "" || leader == node || !o.servers[leader].running() || o.servers[leader].kubeletStopped {
			deadline += takeoverTime
		}
		failedOver := o.expectFailover(node, deadline)
		o.must(o.servers[node].ForceOff(byTest))
		o.repeat(5*time.Second, func() bool {
			if repaired = failedOver(); repaired {
				o.repair(node)
			}
			return !repaired
		})
	})
	return func() bool { return repaired }
}

// restartAPIDuringPage waits for a page, restarts the API server, and leaves the oracle time to see the page end.
func (p *product) restartAPIDuringPage(deadline time.Duration) {
	p.until(deadline, func() bool {
		return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.pages() && a.firing() && !p.aboutDeadBMC(a) })
	})
	p.run(p.between(leasePeriod+handOver, 30*time.Second)) // Another node's page may be one heartbeat later.
	p.t.Log(time.Now().Format(time.TimeOnly), "the API server restarts")
	p.interruptAPI(apiUnreachable, p.between(12*time.Second, 35*time.Second))
	p.run(2 * time.Minute)
}

// interruptAPI fails the control plane for the given time.
func (p *product) interruptAPI(how apiState, lasts time.Duration) {
	before := p.apiFault
	p.apiFault = how
	p.run(lasts)
	p.apiFault = before
}

// takeoverAfter returns the delay that a failure of the node causes by stopping the leader.
func (p *product) takeoverAfter(node string) time.Duration {
	if p.leaderNode() == node {
		return takeoverTime
	}
	return 0
}

func (p *product) repairAll() {
	p.apiFault = apiUp
	p.dns.down.Store(false)
	p.setManagementDown(false)
	for _, node := range p.nodes {
		p.repair(node)
	}
}
