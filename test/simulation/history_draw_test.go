package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// history is a site, and the faults and operations that happen to it. Their times do not depend on what nodefence does, so the same
// history can run in another mode, or without some of its steps.
type history struct {
	site
	steps []historyStep
}

// historyStep is one row of the matrix, on any node.
type historyStep struct {
	number    int
	row       faultRow
	node      string
	at, lasts time.Duration
	seed      uint64
}

// These lists name the rows that histories use, and repeat the more interesting ones. They leave out the rows that remove or rename a
// node, change the configuration, or wait for nodefence.
const (
	// nodeFaults can outlast a power cycle, or the patience of nodefence.
	nodeFaults = "power-loss hang hang hang kubelet-stops dead-kubelet isolated-node broken-runtime broken-runtime lasting-broken-runtime dead-bmc " +
		"incomplete-shutdown undetected-shutdown graceful-shutdown slow-boot boot-loop crash-dump slow-boot-after-hang false-off failed-power-off"
	// poweredFaults leave the machine on, and its node unresponsive.
	poweredFaults = "hang kubelet-stops dead-kubelet isolated-node incomplete-shutdown boot-loop slow-boot-after-hang"
	briefFaults   = "reported-restart unreported-restart memory-pressure brief-isolation short-isolation interrupted-drain forced-deletion " +
		"failed-reboot drained-without-reboot flapping bmc-restart pause-ends bmc-restart-in-outage bmc-services late-confirmation late-confirmation"
	nodeOperations = "kured kured-unreported slow-drain slow-drain drained-reboot undrained-reboot kubeadm k3s talos runtime-upgrade long-runtime-upgrade " +
		"service-restart cordoned-service-restart bmc-update long-bmc-update bios-update snapshot-backup long-snapshot-backup long-snapshot-backup long-snapshot-backup stop-backup"
	sharedEvents = "switch switch-storm switch-quorum api-restart api-outage etcd-full brief-management-outage management-outage dead-host isolated-host " +
		"cluster-certificates password etcd-defragmentation etcd-alarm migration vcenter-update nodefence-upgrade nodefence-upgrade"
	routeFaults = "leader-loses-bmcs leader-loses-bmcs leader-loses-some-bmcs leader-loses-pager leader-loses-pager standby-loses-bmcs standby-loses-pager"
)

// historyDrawer draws a history from its seed.
type historyDrawer struct {
	history
	random *rand.Rand
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (d *historyDrawer) between(shortest, longest time.Duration) time.Duration {
	return (shortest + time.Duration(d.random.Int64N(int64(longest-shortest)+1))).Round(time.Second)
}

// drawHistory returns episodes that begin within 90 minutes. With the final recovery, a history takes 2 to 3 hours.
func drawHistory(seed uint64) history {
	d := &historyDrawer{random: rand.New(rand.NewPCG(seed, 2))}
	d.drawSite(seed)
	for at := time.Duration(0); at < 90*time.Minute; {
		episode := oneOf(d.random, d.drawSingle, d.drawOverlap, d.drawOverlap, d.drawMemberFaultDuringWork, d.drawRollout, d.drawRollout, d.drawRecurrence)
		// The next episode may begin before this one has ended.
		length := episode(at)
		at += d.between(length*3/4, length+10*time.Minute)
	}
	d.drawLostRoutes(seed)
	d.drawRequests(seed)
	d.drawSlowRestarts(seed)
	slices.SortStableFunc(d.steps, func(a, b historyStep) int { return cmp.Compare(a.at, b.at) })
	for i := range d.steps {
		d.steps[i].number = i + 1
	}
	return d.history
}

func (d *historyDrawer) drawSite(seed uint64) {
	on := onIPMI // It costs the least CPU time.
	if d.random.IntN(2) == 0 {
		on = oneOf(d.random, onVSphere, onVSphere, onVSphere, onRedfish, onRedfish, onRedfish, onOpenBMC, onOpenBMC, onProxmox, onEC2)
	}
	d.site = site{platform: on, seed: seed, size: oneOf(d.random, 3, 3, 3, 4, 4, 5, 6), mode: oneOf(d.random, confirmMode, fenceMode, fenceMode, guideMode, guideMode, guideMode)}
	if d.mode == guideMode && on == onEC2 { // The guide excludes clouds.
		d.mode = fenceMode
	}
	d.distribution, d.leaderFails, d.followsManual = oneOf(d.random, distributions...), d.random.IntN(3) == 0, true
	if d.mode == guideMode && d.onBareMetal() && d.random.IntN(2) == 0 {
		d.imperfections = append(d.imperfections, fallbackWatchdog)
	}
	if d.random.IntN(2) == 0 {
		d.alertmanagerNode = d.anyNode()
	}
	if d.onBareMetal() && d.random.IntN(4) == 0 {
		d.slowServer = d.anyNode()
	}
	possible := []imperfection{forgottenNode, channelSecret}
	if d.onBareMetal() {
		possible = append(possible, sharedPort, falseOffAfterRestart)
	}
	if on == onRedfish && d.random.IntN(4) > 0 {
		d.imperfections = append(d.imperfections, oneOf(d.random, noResetTime, lateResetTime))
	}
	for _, i := range possible {
		if d.random.IntN(4) == 0 {
			d.imperfections = append(d.imperfections, i)
		}
	}
	if seed%3 == 0 { // A further draw would change the steps of every history.
		d.imperfections = append(d.imperfections, withLeftovers)
	}
}

func (d *historyDrawer) anyNode() string { return fmt.Sprint("node-", 1+d.random.IntN(d.size)) }

// anyRow returns one of the listed rows that applies to the site.
func (d *historyDrawer) anyRow(lists ...string) faultRow {
	for names := strings.Fields(oneOf(d.random, lists...)); ; {
		row := rowNamed(oneOf(d.random, names...))
		onPlatform := row.platforms == nil || slices.Contains(row.platforms, d.platform)
		if onPlatform && row.size <= d.size && (row.needs == "" || d.has(row.needs)) {
			return row
		}
	}
}

func rowNamed(name string) faultRow {
	rows := slices.Concat(matrixRows(), routeRows, requestRows)
	return rows[slices.IndexFunc(rows, func(r faultRow) bool { return r.name == name })]
}

// add appends a step, and returns about how long its node needs to be back.
func (d *historyDrawer) add(row faultRow, node string, at time.Duration) time.Duration {
	lasts := d.between(row.lasts[0], row.lasts[1])
	if slices.Contains(strings.Fields(nodeFaults), row.name) {
		lasts = oneOf(d.random, lasts, d.between(time.Minute, 8*time.Minute), d.between(3*time.Minute, 8*time.Minute), d.between(8*time.Minute, 25*time.Minute))
	}
	d.steps = append(d.steps, historyStep{row: row, node: node, at: at, lasts: lasts, seed: d.random.Uint64()})
	if d.onBareMetal() {
		return lasts + 3*time.Minute
	}
	return lasts + 90*time.Second
}

// Each kind of episode returns its length.

func (d *historyDrawer) drawSingle(at time.Duration) time.Duration {
	return d.add(d.anyRow(nodeFaults, briefFaults, nodeOperations, sharedEvents), d.anyNode(), at)
}

// drawOverlap starts one or two other events shortly before or after a fault.
func (d *historyDrawer) drawOverlap(at time.Duration) time.Duration {
	const spread = 3 * time.Minute
	length := d.add(d.anyRow(nodeFaults), d.anyNode(), at+d.between(0, spread))
	for range 1 + d.random.IntN(2) {
		row := d.anyRow(nodeFaults, briefFaults, nodeOperations, nodeOperations, sharedEvents)
		length = max(length, d.add(row, d.anyNode(), at+d.between(0, spread)))
	}
	return length + spread
}

// drawMemberFaultDuringWork fails one control plane node at about the time at which work begins on another.
func (d *historyDrawer) drawMemberFaultDuringWork(at time.Duration) time.Duration {
	const spread = 2 * time.Minute
	members := d.random.Perm(3)
	member := func(i int) string { return fmt.Sprint("node-", d.size-members[i]) }
	fault := d.add(d.anyRow(nodeFaults, "broken-runtime dead-kubelet hang"), member(0), at+d.between(0, spread))
	work := d.add(d.anyRow(nodeOperations, "slow-drain"), member(1), at+d.between(0, spread))
	return max(fault, work) + spread
}

// drawRollout takes one row through all nodes. A fault may hit any node meanwhile.
func (d *historyDrawer) drawRollout(at time.Duration) (length time.Duration) {
	row, pause := d.anyRow(nodeOperations, nodeOperations, nodeOperations, nodeFaults, briefFaults), d.between(0, 3*time.Minute)
	for _, i := range d.random.Perm(d.size) {
		if length < time.Hour {
			length += d.add(row, fmt.Sprint("node-", i+1), at+length) + pause
		}
	}
	if d.random.IntN(2) == 0 {
		d.add(d.anyRow(nodeFaults), d.anyNode(), at+d.between(0, length))
	}
	return length
}

func (d *historyDrawer) drawRecurrence(at time.Duration) (length time.Duration) {
	row, node := d.anyRow(nodeFaults, nodeFaults, briefFaults), d.anyNode()
	for range 3 + d.random.IntN(2) {
		length += d.add(row, node, at+length) + d.between(time.Minute, 6*time.Minute)
	}
	return length
}

// drawLostRoutes lets one replica lose its routes at about the time of some of the nodes' faults, in half of the histories. The
// leader usually changes meanwhile.
func (d *historyDrawer) drawLostRoutes(seed uint64) {
	if seed%2 == 0 {
		return
	}
	for _, s := range slices.Clone(d.steps) {
		if !slices.Contains(strings.Fields(nodeFaults), s.row.name) || d.random.IntN(2) == 0 {
			continue
		}
		d.add(d.anyRow(routeFaults), s.node, max(0, s.at+d.between(0, 3*time.Minute)-2*time.Minute))
		if d.random.IntN(4) > 0 {
			d.add(rowNamed("handover"), s.node, s.at+d.between(20*time.Second, 6*time.Minute))
		}
	}
}

// drawSlowRestarts restarts a standby during some of the nodes' faults, in the histories without lost routes.
func (d *historyDrawer) drawSlowRestarts(seed uint64) {
	if seed%2 != 0 {
		return
	}
	for _, s := range slices.Clone(d.steps) {
		if slices.Contains(strings.Fields(nodeFaults), s.row.name) && d.random.IntN(3) == 0 {
			d.add(rowNamed("slow-restart"), s.node, s.at+d.between(20*time.Second, 90*time.Second))
		}
	}
}

// drawRequests lets an operator answer the faults that leave a machine on with nodefence fence, in half of the histories. The
// leader often changes soon afterwards.
func (d *historyDrawer) drawRequests(seed uint64) {
	if seed%4 > 1 {
		return
	}
	for _, s := range slices.Clone(d.steps) {
		if !slices.Contains(strings.Fields(poweredFaults), s.row.name) {
			continue
		}
		at := s.at + d.between(0, 2*time.Minute)
		d.add(rowNamed(oneOf(d.random, "request-power-on", "request-power-on", "request-power-on", "request-power-off")), s.node, at)
		if d.random.IntN(3) == 0 {
			d.add(rowNamed("handover"), s.node, at+d.between(0, 90*time.Second))
		}
	}
}

// perform injects the step's fault or starts its work, and repairs or completes it later. A fault needs a running machine. Work waits
// for a node that is in service.
func (s historyStep) perform(p *product) {
	possible := p.victim().running
	if !slices.Contains(strings.Fields(nodeFaults+" "+sharedEvents), s.row.name) {
		possible = func() bool { return p.schedulable(s.node) && p.workloadOf(s.node) != nil }
	}
	accompanies := slices.ContainsFunc(slices.Concat(routeRows, requestRows), func(r faultRow) bool { return r.name == s.row.name })
	if !accompanies && !p.until(5*time.Minute, possible) {
		return
	}
	s.row.prepare(p)
	s.row.inject(p)
	p.run(s.lasts)
	s.row.end(p)
}

func TestHistoriesUseEachListedRow(t *testing.T) {
	used := map[string]bool{}
	for seed := range uint64(1000) {
		for _, s := range drawHistory(seed).steps {
			used[s.row.name] = true
		}
	}
	for _, name := range strings.Fields(strings.Join([]string{nodeFaults, briefFaults, nodeOperations, sharedEvents, routeFaults, "handover slow-restart request-power-on request-power-off"}, " ")) {
		if !used[name] {
			t.Errorf("got no step with the row %s in 1,000 histories, want one", name)
		}
	}
}
