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
// FencingCase.
type userOracle struct {
	*product
	want expectation
	// faultActive is set from the fault until its repair.
	faultActive bool
	// maxSilence is how long a problem may last without an alert. It is zero while the fault is being injected.
	maxSilence time.Duration

	// last is the state of each node one second ago.
	last      map[string]nodeTruth
	hadQuorum bool
	// coveredAt is when each node's workload was last running, failed over or covered by an alert. The key "" is the fault itself.
	coveredAt map[string]time.Time
	powerOffs int
	// findings are the violations so far, without duplicates.
	findings []string
	report   func(finding string)
}

type nodeTruth struct {
	lab.State
	// failed is set if the node cannot return by itself. A machine that is booting or reconnecting has not failed.
	failed, tainted bool
}

func (p *product) newOracle(want expectation, report func(finding string)) *userOracle {
	o := &userOracle{product: p, want: want, report: report, last: map[string]nodeTruth{}, coveredAt: map[string]time.Time{}}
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

func (o *userOracle) observe() {
	alerts := o.alertmanager.all()
	for _, node := range o.nodes {
		s, before := o.servers[node], o.last[node]
		now := nodeTruth{State: s.State(), tainted: o.outOfService(node)}
		now.failed = now.Hung || s.isolated || s.kubeletStopped
		if now.tainted && !before.tainted {
			o.judgeTaint(node, now)
		}
		if now.Power == lab.Off && now.LastOffBy != byTest && (before.Power != lab.Off || before.LastOffBy == byTest) {
			o.judgePowerOff(node, before, alerts)
		}
		o.last[node] = now
		o.judgeSilence(node, o.workloadOf(node) != nil && (!s.online() || s.kubeletStopped || o.kubelets[node].notReady), alerts)
	}
	o.hadQuorum = o.hasQuorum()
	o.judgeSilence("", o.faultActive && o.want.outcome == alertsYou, alerts)
	for _, a := range alerts {
		if a.pages() && !o.want.permits(a) {
			o.fail("false page: %s", a)
		}
	}
}

func (o *userOracle) outOfService(node string) bool {
	n := o.node(node)
	return n != nil && hasTaint(n, corev1.TaintNodeOutOfService)
}

func (o *userOracle) judgeTaint(node string, now nodeTruth) {
	if now.Power != lab.Off && o.node(node).Status.NodeInfo.BootID == bootID(node, now.Boots) {
		o.fail("the running boot of %s was tainted", node)
	}
}

var announcedPowerOff = regexp.MustCompile(`(?i)(?:power off the machine at|will not power[^.;]* before) (\d\d:\d\d:\d\d)`)

func (o *userOracle) judgePowerOff(node string, before nodeTruth, alerts []receivedAlert) {
	o.powerOffs++
	switch {
	case o.want.outcome == mayInterrupt && (before.failed || before.Progress != lab.BootOSRunning):
	case !before.failed:
		o.fail("%s was powered off while it was healthy, booting or reconnecting", node)
	case o.want.outcome != powersOff:
		o.fail("%s was powered off, which this row does not permit", node)
	}
	if o.hadQuorum && !o.hasQuorum() {
		o.fail("the power-off of %s cost the quorum", node)
	}
	for _, a := range alerts {
		at := announcedPowerOff.FindStringSubmatch(a.Annotations["description"])
		if at != nil && a.concerns(node) && time.Now().UTC().Format(time.TimeOnly) < at[1] { // No run reaches midnight.
			o.fail("%s was powered off before the announced time, %s", node, at[1])
		}
	}
}

// concerns reports whether the alert is about the node or the whole cluster. Every alert concerns the node "".
func (a receivedAlert) concerns(node string) bool {
	return node == "" || a.Labels["node"] == "" || a.Labels["node"] == node
}

func (o *userOracle) judgeSilence(node string, problem bool, alerts []receivedAlert) {
	// Once on-call has been paged, a hold that needs no action may replace the warning.
	paged := slices.ContainsFunc(alerts, func(a receivedAlert) bool { return a.pages() && a.concerns(node) })
	reported := paged && slices.ContainsFunc(alerts, func(a receivedAlert) bool { return a.firing() && a.concerns(node) })
	switch {
	case !problem || reported || o.maxSilence == 0:
		o.coveredAt[node] = time.Now()
	case time.Since(o.coveredAt[node]) <= o.maxSilence:
	case node == "":
		o.fail("the fault went unreported for %s", o.maxSilence)
	default:
		o.fail("the workload of %s was down for %s without a failover or an alert", node, o.maxSilence)
	}
}

// awaitFailover requires the workload of node-1 to leave by the deadline, after a power-off if the row expects one.
func (o *userOracle) awaitFailover(deadline time.Duration) {
	began := time.Now()
	switch left := o.until(deadline+10*time.Minute, func() bool { return o.leftOn("node-1") == 0 }); {
	case !left:
		o.fail("got no failover, want one within %s", deadline)
	case time.Since(began) > deadline:
		o.fail("got a failover after %s, want one within %s", time.Since(began).Round(time.Second), deadline)
	case o.want.outcome == powersOff && o.powerOffs == 0:
		o.fail("got a failover without a power-off, want one")
	}
	o.t.Logf("failed over after %s", time.Since(began).Round(time.Second))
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
	}
	for _, a := range o.alertmanager.all() {
		if a.firing() || a.pages() && !a.resolved {
			left = append(left, a.String())
		}
	}
	return left
}
