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
	// mayInterrupt is like waits, but permits a power-off during a boot. The docs state each such row as a limit.
	mayInterrupt
)

// expectation is what a row requires in one mode.
type expectation struct {
	outcome faultOutcome
	// deadline counts from the fault. takeoverTime is added if the leader runs on the failed machine.
	deadline time.Duration
	// alerts lists the reasons of the permitted warnings, separated by spaces. A critical alert is written critical:REASON.
	alerts string
}

// permitting returns e with further permitted alerts.
func (e expectation) permitting(alerts string) expectation {
	e.alerts += " " + alerts
	return e
}

func (e expectation) permits(a receivedAlert) bool {
	return slices.Contains(strings.Fields(e.alerts), strings.TrimPrefix(a.Labels["severity"]+":"+a.Labels["reason"], "warning:"))
}

// faultRow is one fault, with what users expect of it. A fault of a single machine hits node-1.
type faultRow struct {
	// name is the name of the subtest, and title that in the docs.
	name, title string
	// platforms and size restrict the row, if set.
	platforms []platform
	size      int
	byName    bool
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
	// fence defaults to confirm, and whenSilent to fence.
	confirm, fence, whenSilent expectation
}

func (r faultRow) expects(mode fencingMode) expectation {
	switch mode {
	case whenSilentMode:
		return cmp.Or(r.whenSilent, r.fence, r.confirm)
	case fenceMode:
		return cmp.Or(r.fence, r.confirm)
	}
	return r.confirm
}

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
				r.byName, r.apiServerFails = r.row.byName, (r.seed+seed)%3 == 0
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
	want := row.expects(p.mode)
	deadline := want.deadline + p.takeoverAfter("node-1")
	o := p.newOracle(want, report)
	row.inject(p)
	p.t.Log(time.Now().Format(time.TimeOnly), "the fault is injected")
	o.faultActive, o.maxSilence = true, deadline
	if want.outcome == failsOver || want.outcome == powersOff {
		o.awaitFailover(deadline)
	}
	p.run(p.between(row.lasts[0], row.lasts[1]))

	p.t.Log(time.Now().Format(time.TimeOnly), "the repair begins")
	o.faultActive, o.maxSilence = false, max(deadline, waitAlert)
	if row.repair == nil {
		row.repair = (*product).repairAll
	}
	repaired := time.Now()
	row.repair(p)
	o.awaitRecovery(cmp.Or(row.clears, clearTime))
	if len(o.findings) > 0 {
		return
	}

	if row.restartsBMCs && p.platform == onRedfish {
		p.run(time.Until(repaired.Add(10 * time.Minute)))
	}
	p.run(p.between(time.Minute, 75*time.Second))
	nodes := slices.DeleteFunc(slices.Clone(p.nodes), func(node string) bool { return p.node(node) == nil })
	node := nodes[p.random.IntN(2)*p.random.IntN(len(nodes))] // More often than not, the same node fails again.
	before := len(p.alertmanager.all())
	p.timeFailover(node, usualFailover+p.takeoverAfter(node))
	for _, a := range p.alertmanager.all()[before:] {
		if a.pages() {
			o.fail("false page for a plain power loss: %s", a)
		}
	}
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
