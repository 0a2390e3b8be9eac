package simulation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// pageDeadline is how long a node with workloads may be NotReady without a taint or a page (S14).
	pageDeadline = 3 * time.Minute
	// pageLag is how long after the end of a problem a page about it may still begin. A Node's status lags behind its kubelet.
	pageLag = 20 * time.Second
	// reconnectGrace is how long, in total, a node may then go without a page because a shared outage has ended.
	reconnectGrace = 70 * time.Second
	// handOver is the gap that is tolerated when one page replaces another.
	handOver = 2 * time.Second
)

// pageSubject is a problem that can justify a page.
type pageSubject struct {
	kind subjectKind
	node string
}

type subjectKind string

const (
	nodeDown       subjectKind = "its node was down"
	machineHidden  subjectKind = "its machine could not be read"
	severalDown    subjectKind = "several nodes were down"
	withoutALeader subjectKind = "no leader was working"
)

func (a receivedAlert) subject() pageSubject {
	switch name, node := a.Labels["alertname"], a.Labels["node"]; {
	case name == "FencingImpaired":
		return pageSubject{kind: withoutALeader}
	case name == "MachineNotFenceable":
		return pageSubject{machineHidden, node}
	case node == "":
		return pageSubject{kind: severalDown}
	default:
		return pageSubject{nodeDown, node}
	}
}

// concerns reports whether the alert is about the node or the whole cluster. Every alert concerns the node "".
func (a receivedAlert) concerns(node string) bool {
	return node == "" || a.Labels["node"] == "" || a.Labels["node"] == node
}

// continues reports whether the alert has returned so soon after an earlier one that Alertmanager's grouping hides the gap.
func (a receivedAlert) continues(earlier receivedAlert) bool {
	return a.String() == earlier.String() && a.firedAt.Sub(earlier.EndsAt) < 10*time.Second
}

// pageJudge is the oracle's memory of problems and pages.
type pageJudge struct {
	// maxSilence is the row's deadline for the first page. It is zero while the fault is being injected.
	maxSilence time.Duration
	// lastTrue is when each subject was last true.
	lastTrue map[pageSubject]time.Time
	// judged counts the alerts whose beginning has been judged.
	judged int
	// beats counts the heartbeats, of which the last came at beatAt. leaderAt is when a leader was last working.
	beats            int64
	beatAt, leaderAt time.Time
	// mutedAt is when no replica could last send a page.
	mutedAt time.Time
	// problems are those that need a page now, by name.
	problems map[string]*openProblem
}

// openProblem counts only the time in which a replica could send a page.
type openProblem struct {
	// unreported is the time until the first page, and notReady the time for which its node has been NotReady.
	unreported, notReady time.Duration
	// reported is set after any page that concerns it, and paged after a page of its own.
	reported, paged bool
	// shared is set after a page about the whole cluster, and reconnecting is the time beyond the deadline without any page since.
	shared       bool
	reconnecting time.Duration
	// gap is the time since its own page ended, if no other has replaced that.
	gap time.Duration
}

func newPageJudge() pageJudge {
	return pageJudge{beatAt: time.Now(), leaderAt: time.Now(), lastTrue: map[pageSubject]time.Time{}, problems: map[string]*openProblem{}}
}

func (o *userOracle) judgePages(alerts []receivedAlert) {
	o.noteSubjects()
	for _, a := range alerts[o.judged:] {
		switch s := a.subject(); {
		case !a.pages(), o.aboutDeadBMC(a):
		case !o.want.permits(a):
			o.fail("false page: %s", a)
		case s.kind == withoutALeader && slices.ContainsFunc(alerts[:o.judged], a.continues): // The replicas see a new leader seconds apart.
		case a.Labels["reason"] == "CredentialsRefused" && time.Since(o.lastTrue[s]) <= pageLag+30*time.Second: // Secrets are polled.
		case time.Since(o.lastTrue[s]) > pageLag:
			o.fail("false page: %s, which is permitted only while %s", a, s.kind)
		}
	}
	o.judged = len(alerts)
	if o.deadMansSwitch {
		o.judgeHeartbeat()
	}

	open := slices.DeleteFunc(slices.Clone(alerts), func(a receivedAlert) bool { return !a.pages() || !a.firing() })
	if o.withDeadBMC != "" {
		own := slices.ContainsFunc(open, o.aboutDeadBMC)
		// Only a leader resends alerts, so NoLeader stands in for those that expire.
		leaderless := slices.ContainsFunc(open, func(a receivedAlert) bool { return a.Labels["reason"] == "NoLeader" })
		o.judgeProblem("the dead BMC", true, own, own || leaderless)
	}
	open = slices.DeleteFunc(open, func(a receivedAlert) bool { return o.aboutDeadBMC(a) && a.subject().kind == machineHidden })
	// A flapping node is not always down. judgeOutage follows each outage's page.
	lasting := slices.ContainsFunc(open, func(a receivedAlert) bool { return a.Labels["reason"] != "PoweredOn" })
	if o.judgeProblem("the fault", o.faultActive && o.want.outcome == alertsYou, lasting, len(open) > 0).overdue(o.maxSilence) {
		o.fail("the fault went unreported for %s", o.maxSilence)
	}
	for _, node := range o.nodes {
		o.judgeOutage(node, open)
	}
}

func (o *userOracle) noteSubjects() {
	note := func(holds bool, s pageSubject) {
		if holds {
			o.lastTrue[s] = time.Now()
		}
	}
	down := 0
	for _, node := range o.nodes {
		if k := o.kubelets[node]; !k.running || k.notReady || o.storageFenced(node) {
			note(true, pageSubject{nodeDown, node})
			down++
		}
	}
	note(down > 1, pageSubject{kind: severalDown})
	for node, hidden := range o.unmanaged {
		note(hidden, pageSubject{machineHidden, node})
		note(hidden && node != o.withDeadBMC, pageSubject{kind: machineHidden})
	}
	if !slices.ContainsFunc(o.runningReplicas(), func(r *replicaPod) bool { return !o.servers[r.node].isolated }) {
		o.mutedAt = time.Now()
	}
	leader := o.leaderNode()
	note(leader == "" || o.servers[leader].isolated || o.apiState() != apiUp, pageSubject{kind: withoutALeader})
}

// judgeHeartbeat requires that a dead man's switch pages if, and only if, no leader is working.
func (o *userOracle) judgeHeartbeat() {
	const pagesAfter, notices = 3 * time.Minute, 90 * time.Second
	led := time.Since(o.lastTrue[pageSubject{kind: withoutALeader}])
	if led > 0 {
		o.leaderAt = time.Now()
	}
	if beats := o.heartbeats.Load(); beats != o.beats {
		o.beats, o.beatAt = beats, time.Now()
		if time.Since(o.leaderAt) > notices {
			o.fail("got a heartbeat after %s without a working leader, want none", notices)
		}
	}
	if time.Since(o.beatAt) > pagesAfter && (led > clearTime || o.want.alerts == "") {
		o.fail("false page: no heartbeat for %s", pagesAfter)
	}
}

// judgeOutage requires a page while a node's workload is down.
func (o *userOracle) judgeOutage(node string, open []receivedAlert) {
	s, k, n := o.servers[node], o.kubelets[node], o.node(node)
	down := n != nil && o.workloadOf(node) != nil && !o.outOfService(node) && (!s.online() || s.kubeletStopped || s.renamed || k.notReady)
	// The page about a pause ends with the pause, and the deadline then applies.
	own := slices.ContainsFunc(open, func(a receivedAlert) bool { return a.Labels["node"] == node && a.Labels["reason"] != "Paused" })
	covered := slices.ContainsFunc(open, func(a receivedAlert) bool { return a.concerns(node) })
	problem := o.judgeProblem("the outage of "+node, down, own, covered)
	if problem == nil {
		return
	}
	if problem.overdue(o.maxSilence) {
		o.fail("the workload of %s was down for %s without a failover or an alert", node, o.maxSilence)
	}
	if ready(n) != corev1.ConditionTrue && !k.running && !o.deadlineWaived {
		problem.notReady += time.Second
	}
	problem.shared = problem.shared || covered && !own
	if !own && slices.ContainsFunc(open, func(a receivedAlert) bool { return a.Labels["reason"] == "Storm" }) {
		problem.paged = false // The storm's page has replaced its own, so it gets the time to reconnect after the storm.
	}
	switch {
	case problem.notReady <= pageDeadline, covered, problem.paged:
	case problem.shared && problem.reconnecting < reconnectGrace:
		problem.reconnecting += time.Second
	default:
		o.fail("S14: %s was NotReady for %s without a taint or a page", node, pageDeadline)
	}
}

// judgeProblem requires that a problem's own page ends only because the problem does. The page may end shortly before that, once
// the proof that leads to a failover has begun. It returns nil if there is no problem, or no replica could send a page.
func (o *userOracle) judgeProblem(name string, exists, ownPage, anyPage bool) *openProblem {
	if !exists {
		delete(o.problems, name)
		return nil
	}
	if o.problems[name] == nil {
		o.problems[name] = &openProblem{}
	}
	problem := o.problems[name]
	if time.Since(o.mutedAt) < time.Minute { // The page may expire before a new leader sends it again.
		problem.paged, ownPage = false, false
	}
	switch {
	case o.mutedAt.Equal(time.Now()):
		return nil
	case anyPage:
		if problem.gap > handOver {
			o.fail("the page about %s ended, and returned after %s", name, problem.gap)
		}
		problem.reported, problem.paged, problem.gap = true, problem.paged || ownPage, 0
	case problem.paged:
		if problem.gap += time.Second; problem.gap > usualFailover {
			o.fail("the page about %s ended, but the problem did not", name)
		}
	case o.maxSilence > 0 && !problem.reported:
		problem.unreported += time.Second
	}
	return problem
}

func (p *openProblem) overdue(maxSilence time.Duration) bool {
	return p != nil && !p.reported && p.unreported > maxSilence
}
