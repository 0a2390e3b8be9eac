package simulation

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/lab"
)

// userOracle judges a run as a user would: from the servers' true state, the Nodes, the pods and the channel. It never reads a
// FencingCase. This file judges what nodefence does to nodes and machines, and matrix_pages_test.go what it sends.
type userOracle struct {
	*product
	pageJudge
	want expectation
	// faultActive is set from the fault until its repair.
	faultActive bool

	// last is the state of each node one second ago.
	last      map[string]nodeTruth
	hadQuorum bool
	powerOffs int
	// findings are the violations so far, without duplicates.
	findings []string
	report   func(finding string)
}

type nodeTruth struct {
	lab.State
	// failed is set if the node cannot return by itself, or its watchdog has just reset it. A machine that is booting for any other
	// reason, or reconnecting, has not failed.
	failed                          bool
	running, tainted, storageFenced bool
	watchdogBoot                    int
}

func (p *product) newOracle(want expectation, report func(finding string)) *userOracle {
	o := &userOracle{product: p, pageJudge: newPageJudge(), want: want, report: report, last: map[string]nodeTruth{}}
	p.observers = append(p.observers, o.observe)
	o.observe()
	return o
}

func (o *userOracle) fail(format string, args ...any) {
	if finding := fmt.Sprintf(format, args...); !slices.Contains(o.findings, finding) {
		o.findings = append(o.findings, finding)
		o.report(time.Now().Format("15:04:05 ") + finding)
	}
}

func (o *userOracle) truthOf(node string) nodeTruth {
	s, k := o.servers[node], o.kubelets[node]
	now := nodeTruth{State: s.State(), running: s.running(), watchdogBoot: s.watchdogBoot}
	now.tainted, now.storageFenced = o.outOfService(node), o.storageFenced(node)
	now.failed = now.Hung || s.isolated || s.kubeletStopped || k.notReady || s.watchdogBoot == s.boot() && !k.running
	return now
}

func (o *userOracle) observe() {
	alerts := o.alertmanager.all()
	for _, node := range o.nodes {
		before, now := o.last[node], o.truthOf(node)
		switch {
		case now.tainted && !before.tainted:
			o.judgeTaint(node, now)
		case before.tainted && !now.tainted && o.node(node) != nil:
			o.judgeUntaint(node)
		}
		if now.Power == lab.Off && now.LastOffBy != byTest && (before.Power != lab.Off || before.LastOffBy == byTest) {
			o.judgePowerOff(node, before, alerts)
		}
		if now.watchdogBoot != before.watchdogBoot && before.running && !o.want.has(watchdogResets) {
			o.fail("the watchdog reset the running machine of %s, which this row does not permit", node)
		}
		if now.storageFenced && !before.storageFenced && now.running && !o.want.has(fencesStorage) {
			o.fail("the storage of the running machine of %s was fenced, which this row does not permit", node)
		}
		o.last[node] = now
	}
	o.hadQuorum = o.hasQuorum()
	o.judgePages(alerts)
}

func (o *userOracle) outOfService(node string) bool {
	n := o.node(node)
	return n != nil && hasTaint(n, corev1.TaintNodeOutOfService)
}

func (o *userOracle) judgeTaint(node string, now nodeTruth) {
	if now.Power != lab.Off && !now.storageFenced && o.node(node).Status.NodeInfo.BootID == bootID(node, o.servers[node].boot()) {
		o.fail("the running boot of %s was tainted", node)
	}
}

// judgeUntaint allows for a machine that has died too recently for anyone to know.
func (o *userOracle) judgeUntaint(node string) {
	if time.Since(o.kubelets[node].renewed) > 2*leasePeriod {
		o.fail("the taint of %s was removed while its kubelet was down", node)
	}
}

var announcedPowerOff = regexp.MustCompile(`(?i)(?:power off the machine at|will not power[^.;]* before) (\d\d:\d\d:\d\d)`)

func (o *userOracle) judgePowerOff(node string, before nodeTruth, alerts []receivedAlert) {
	o.powerOffs++
	switch {
	case o.want.outcome == mayInterrupt && (before.failed || time.Since(o.lastTrue[pageSubject{nodeDown, node}]) <= leasePeriod+handOver): // The Node lags behind.
	case !before.failed:
		o.fail("%s was powered off while it was healthy, booting or reconnecting", node)
	case o.want.outcome != powersOff:
		o.fail("%s was powered off, which this row does not permit", node)
	}
	if o.hadQuorum && !o.hasQuorum() {
		o.fail("the power-off of %s cost the quorum", node)
	}
	now := time.Now().UTC()
	if o.has(skewedReplica) { // The announcement may be by the fast clock.
		now = now.Add(max(0, o.replicaSkew()))
	}
	for _, a := range alerts {
		at := announcedPowerOff.FindStringSubmatch(a.Annotations["description"])
		if at != nil && a.concerns(node) && now.Format(time.TimeOnly) < at[1] { // No run reaches midnight.
			o.fail("%s was powered off before the announced time, %s", node, at[1])
		}
	}
}

// expectFailover requires a node's workload to leave by the deadline, and returns a function that reports whether the wait for
// that is over.
func (o *userOracle) expectFailover(node string, deadline time.Duration) (over func() bool) {
	began, judged := time.Now(), false
	o.observers = append(o.observers, func() {
		took := time.Since(began).Round(time.Second)
		switch left := o.leftOn(node) == 0 || o.revivedByWatchdog(node); {
		case judged, !left && took < deadline+10*time.Minute:
			return
		case !left:
			o.fail("got no failover of %s, want one within %s", node, deadline)
		case took > deadline:
			o.fail("got a failover after %s for %s, want one within %s", took, node, deadline)
		default:
			o.t.Logf("%s failed over after %s", node, took)
		}
		judged = true
	})
	return func() bool { return judged }
}

// revivedByWatchdog reports whether the node is back after its watchdog's reset, which ends the outage as a failover would.
func (o *userOracle) revivedByWatchdog(node string) bool {
	s := o.servers[node]
	return s.watchdogBoot == s.boot() && s.online() && o.schedulable(node)
}

// awaitFailover requires the workload of node-1 to leave by the deadline, after a power-off if the row expects one.
func (o *userOracle) awaitFailover(deadline time.Duration) {
	o.until(time.Hour, o.expectFailover("node-1", deadline))
	if o.want.outcome == powersOff && o.powerOffs == 0 && !o.revivedByWatchdog("node-1") {
		o.fail("got no power-off, want one")
	}
}

// awaitRecovery waits for the kubelets to return. It then requires every taint and alert to end within the given time.
func (o *userOracle) awaitRecovery(within time.Duration) {
	away := func(node string) bool { return o.node(node) != nil && !o.kubelets[node].running }
	o.run(time.Second)
	if !o.until(15*time.Minute, func() bool { return !slices.ContainsFunc(o.nodes, away) }) {
		o.fail("a node did not return after the repair")
	} else if !o.until(within, func() bool { return len(o.leftovers()) == 0 }) {
		o.fail("%s after the recovery, got %q, want nothing left", within, o.leftovers())
	}
}

func (o *userOracle) leftovers() (left []string) {
	for _, node := range o.nodes {
		if o.outOfService(node) {
			left = append(left, "the taint of "+node)
		}
		if o.storageFenced(node) {
			left = append(left, "the storage fence of "+node)
		}
	}
	for _, a := range o.alertmanager.all() {
		standing := o.aboutDeadBMC(a) || a.Labels["node"] == forgottenName && !a.pages()
		if (a.firing() || a.pages() && !a.resolved) && !standing {
			left = append(left, a.String())
		}
	}
	return left
}
