package simulation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/lab"
)

// span is the current or latest period in which a fact was true. It is zero if the fact never was.
type span struct {
	from, to time.Time
	holds    bool
}

func (s *span) note(holds bool) {
	if holds && !s.holds {
		s.from = time.Now()
	}
	if s.holds = holds; holds {
		s.to = time.Now()
	}
}

// within reports whether the fact was true at most d ago.
func (s span) within(d time.Duration) bool { return !s.to.IsZero() && time.Since(s.to) <= d }

// lasts reports whether the fact has been true for the last d.
func (s span) lasts(d time.Duration) bool { return s.holds && s.length() >= d }

func (s span) length() time.Duration { return s.to.Sub(s.from) }

func (s span) began() bool { return s.holds && s.from.Equal(time.Now()) }

// or returns the span that was true more recently.
func (s span) or(other span) span {
	if other.to.After(s.to) {
		return other
	}
	return s
}

// nodeTruth is the state of a node in one second.
type nodeTruth struct {
	lab.State
	boot, watchdogBoot     int
	running, online        bool
	tainted, storageFenced bool
	workload, attached     bool
}

// nodeRecord is what has happened to a node.
type nodeRecord struct {
	name        string
	now, before nodeTruth
	drainRecord
	// refutedOff lasts from heartbeats that ended a failure during a false Off until trust is restored.
	refutedOff span

	// silent is a kubelet without heartbeats, broken one that reports NotReady, and down either.
	silent, broken, down span
	// degraded is a Node with the condition KernelDeadlock.
	degraded span
	// stuckPod is a workload that a Ready kubelet has failed to stop.
	stuckPod span
	// brokenWithoutLeader is a time without a leader just after a silent kubelet has returned broken.
	brokenWithoutLeader span
	// online is a host that answers, offline one that does not, and cutOff a running one without a network or an API server.
	online, offline, cutOff span
	// notReady is the Node's condition. unhealthy adds the taint, and leaves out a node that was emptied on purpose.
	notReady, unhealthy span
	// shutDown is a node that has not been Ready since its kubelet announced a shutdown.
	shutDown span
	// stranded is a NotReady node with a workload that has not failed over.
	stranded span
	// on is a machine with power, and hidden one that nodefence cannot read.
	on, hidden span
	// hiddenFromItself is the leader's node while the leader cannot read its own machine.
	hiddenFromItself span
	// provable is a stranded node whose machine is off and can be read, or whose storage is fenced.
	provable span
	// unprotected is hidden, including its interruptions of less than an hour. pageworthy is set after a day of that, or while
	// most machines are hidden.
	unprotected, pageworthy span
	finalEvents
	// longHidden leaves out the brief loss of a link after a change of the power state.
	longHidden span
	// leftOff is a machine that nodefence has powered off, and should start. unstoppable is one whose power-off fails.
	leftOff, unstoppable span
	// announced is a cordon, a pause or a shutdown. troubled adds every fault of the node itself.
	cordoned, paused, drained, announced, troubled span
	// idleVolume is attached to a NotReady node that has no pod for it, so that Kubernetes will detach it.
	idleVolume span
	// overlap is a NotReady node whose pod is, or is about to be, replaced without a proof.
	overlap span
	// stuckReplica is a pod that stays on an undrained NotReady node because it tolerates every taint.
	stuckReplica       span
	fenced, renamed    span
	flapping, slowBoot span

	// relapsed is a tainted node whose machine has started and stopped again, while a pod or a volume still waits for it.
	relapsed span

	// memberDown is a NotReady or tainted control plane node without a pause, and lostMember the part of that beyond 30 minutes.
	memberDown, lostMember span
	// memberSeenDown is the part of memberDown from when nodefence can first record it.
	memberSeenDown span
	// lastReplica is a pod that stays on a drained node beyond the wait for its reboot, without a pause.
	lastReplica span
	// failovers counts the taints of the uncordoned node, and plainFailovers those in a failure without any announcement.
	failovers, plainFailovers int
	plainFailover             span

	// failure is the node's latest absence, until it is Ready and untainted.
	failure failureRecord
	// failures counts the latest absences in a row, and plainFailures those that were certainly unplanned and the node's own.
	failures, plainFailures int
	plainFailure            span
	// failuresInStorm counts those of plainFailures that ended by themselves while Storm was open.
	failuresInStorm int
	// slowBoots counts the latest boots in a row that outlasted powerOff.startWithin. returnedIn is the last boot with heartbeats.
	slowBoots, returnedIn int
	// slowReboots is slowBoots without regard to the quick boots that followed a time without power, or an outage of several nodes.
	slowReboots int
	// forceDeleted is set if the workload's pod was removed without its kubelet or a taint.
	forceDeleted bool
	// removedUnseen is set if a replica was waiting to retry a watch when that pod was last removed, in whichever way.
	removedUnseen bool
	// forceDeletedAt and forceDeletedIn are the time and the boot of that removal, for as long as it spoils a drain: until the
	// kubelet has sent a heartbeat 6 minutes later, or from another boot.
	forceDeletedAt time.Time
	forceDeletedIn int
	// returnedAt is when the kubelet last resumed its heartbeats.
	returnedAt time.Time
	// poweredOffAt is the time of nodefence's power-off, until the host is online again.
	poweredOffAt time.Time
	// powerOns counts nodefence's starts of the machine since its last power-off.
	powerOns int
	// powerOffAt is the time of day that a page has announced for the power-off, last at powerOffAnnouncedAt.
	powerOffAt          string
	powerOffAnnouncedAt time.Time
}

type failureRecord struct {
	span
	// boot is the boot that failed.
	boot int
	// previous is how long the failure before this one lasted.
	previous time.Duration
	// explained is set if maintenance or a shared outage may have caused the failure, and seen once it is long enough to count.
	explained, seen bool
	wasNotReady     bool
	// inStorm is set if Storm was open during the failure, and failedOver if the node was tainted.
	inStorm, failedOver bool
}

// clusterRecord is what has happened to the cluster as a whole.
type clusterRecord struct {
	apiDown, noLeader, severalDown, noQuorum span
	// mostHidden is the time in which more than half of the machines cannot be read, not counting those of failed or paused nodes.
	mostHidden span
	// mostResponsive is the time in which at least half of the nodes send heartbeats, are drained or have a machine that is off.
	mostResponsive span
	// taintsDenied is the time in which the cluster would reject a taint.
	taintsDenied span
	// watchDown is the time in which the leader waits to retry a watch.
	watchDown span
	// changedAt is when anything but nodefence last changed the state of a machine, its management path or the control plane, or
	// made a request.
	changedAt    time.Time
	leader       string
	leaderSince  time.Time
	seenRequests int
	// formerRenewedAt is the last renewal before the latest time without a leader.
	formerRenewedAt time.Time
	// replicas counts the running replicas, which last became fewer at replicaLostAt.
	replicas      int
	replicaLostAt time.Time
}

const (
	// These are the defaults of powerOff.startWithin, and the time within which failures form a row.
	startWithin, flapWindow = 5 * time.Minute, 15 * time.Minute
	// reconnectLag is how long the Node can lag behind a kubelet that has returned.
	reconnectLag = leasePeriod + 2*time.Second
	// renewDeadline is how long a leader keeps its term without the API server.
	renewDeadline = 20 * time.Second
)

func (j *judge) recordCluster() {
	leader, apiDown := j.leaderNode(), j.apiState() != apiUp
	if leader != j.leader || apiDown && j.apiDown.lasts(renewDeadline) { // A term ends even if the same replica wins the next.
		j.leaderSince = time.Now()
		if deposed := j.replicaOn(j.leader); deposed != nil {
			deposed.stateSince = time.Now()
		}
	}
	if leader != j.leader || apiDown != j.apiDown.holds || j.requests != j.seenRequests {
		j.leader, j.seenRequests, j.changedAt = leader, j.requests, time.Now()
	}
	replicas := len(j.runningReplicas())
	if replicas < j.replicas {
		j.replicaLostAt = time.Now()
	}
	j.replicas = replicas
	j.apiDown.note(apiDown)
	for _, r := range j.runningReplicas() {
		isolated := j.servers[r.node].isolated && !r.stateSince.Before(j.records[r.node].cutOff.from)
		if isolated || apiDown && !r.stateSince.Before(j.apiDown.from) { // It fills its caches only after the outage.
			r.stateSince = time.Now().Add(pageLag)
		}
	}
	j.watchDown.note(slices.ContainsFunc(j.runningReplicas(), func(r *replicaPod) bool { return r.node == leader && r.process.retriesWatch() }))
	j.taintsDenied.note(j.deniesTaints)
	j.noQuorum.note(!j.hasQuorum())
	j.noLeader.note(j.termEnded() || leader == "" || j.servers[leader].isolated || apiDown)
	if j.noLeader.began() {
		j.formerRenewedAt = j.renewedAt
	}
}

// termEnded reports whether the leader's Lease has gone without a renewal for too long. It names its last holder until the next election.
func (j *judge) termEnded() bool { return time.Since(j.renewedAt) > renewDeadline }

func (j *judge) recordNode(r *nodeRecord) {
	s, k, n := j.servers[r.name], j.kubelets[r.name], j.node(r.name)
	now := nodeTruth{State: s.State(), boot: s.boot(), watchdogBoot: s.watchdogBoot, running: s.running(), storageFenced: j.storageFenced(r.name)}
	now.online, now.tainted = now.running && !s.isolated, n != nil && hasTaint(n, corev1.TaintNodeOutOfService)
	now.workload = j.workloadOf(r.name) != nil
	_, err := j.api.get(attachmentsResource, "", "attachment-"+r.name)
	now.attached = err == nil
	if r.before, r.now = r.now, now; r.before.boot == 0 {
		r.before, r.returnedIn = now, now.boot
	}

	down, hidden := !k.running || k.notReady, j.hides(r.name)
	switchedByUser := (now.Power == lab.Off) != (r.before.Power == lab.Off) && (now.Power != lab.Off || now.LastOffBy == byTest)
	if down != r.down.holds || hidden != r.hidden.holds || switchedByUser {
		j.changedAt = time.Now()
	}
	if k.running && r.silent.holds {
		r.returnedAt = time.Now()
	}
	r.silent.note(!k.running)
	r.broken.note(k.running && k.notReady)
	r.brokenWithoutLeader.note(k.notReady && j.noLeader.holds && time.Since(r.returnedAt) <= 2*time.Minute)
	r.down.note(down)
	r.degraded.note(j.deadlocked == r.name)
	r.stuckPod.note(j.hasStuckPod(r.name))
	r.online.note(now.online)
	r.offline.note(!now.online)
	r.cutOff.note(now.running && (s.isolated || j.apiDown.holds))
	r.on.note(now.Power != lab.Off)
	r.hidden.note(hidden)
	lostOwnRoute := len(j.lostRoutes) > 0 && j.lostRoutes[route{r.name, j.endpointOf(r.name)}] > 0
	r.hiddenFromItself.note(r.name == j.lastLeader && (j.has(hiddenFromHost) || lostOwnRoute))
	r.longHidden.note(hidden && s.bmc.linkDownUntil.IsZero())
	r.leftOff.note(n != nil && j.owedPowerOn(r.name))
	r.unstoppable.note(s.bmc.buttonIgnored)
	r.fenced.note(now.storageFenced)
	r.renamed.note(s.renamed && n != nil)

	if r.before.workload && !now.workload {
		r.removedUnseen = slices.ContainsFunc(j.runningReplicas(), func(p *replicaPod) bool { return p.process.retriesWatch() })
		if r.forceDeleted = !k.running && !now.tainted; r.forceDeleted {
			r.forceDeletedAt, r.forceDeletedIn = time.Now(), now.boot
		}
	}
	r.forceDeleted = r.forceDeleted && !k.running
	if k.running && (now.boot != r.forceDeletedIn || time.Since(r.forceDeletedAt) >= 6*time.Minute) {
		r.forceDeletedAt = time.Time{}
	}
	r.cordoned.note(n != nil && n.Spec.Unschedulable)
	r.paused.note(time.Now().Before(s.pausedUntil))
	r.drained.note(r.cordoned.holds && !now.workload && r.forceDeletedAt.IsZero())
	r.announced.note(r.cordoned.holds || r.paused.holds || now.Power == lab.PoweringOff)
	r.troubled.note(r.announced.holds || !now.online || s.kubeletStopped || k.notReady)

	r.notReady.note(n != nil && ready(n) != corev1.ConditionTrue)
	r.shutDown.note(k.notReady && now.Power == lab.PoweringOff || r.shutDown.holds && r.notReady.holds)
	// A kubelet that has returned stops a force-deleted pod, although nodefence may not trust the drain yet.
	vacated := !now.workload && (r.cordoned.holds && !r.forceDeleted || r.shutDown.holds || r.paused.holds)
	r.unhealthy.note((r.notReady.holds || now.tainted) && !vacated)
	waiting := r.notReady.holds && !now.tainted
	// A drain that leaves the volume attached is routine during a reboot, but does not end an outage that had begun before it.
	routine := r.drained.holds && !r.stranded.holds && !r.notReady.lasts(j.drainedWait(r.name)-time.Minute)
	outlastsDrain := !r.drained.holds && (j.runsPodOf("Job", r.name) || j.runsPodOf("InstanceManager", r.name))
	daemonVolume := !r.cordoned.holds && j.hasPod(collectorOf(r.name)) // It is a leftover only on a drained node.
	r.stranded.note(waiting && (now.workload || daemonVolume || outlastsDrain || now.attached && !routine))
	r.provable.note(r.stranded.holds && (!r.on.holds && !hidden || now.storageFenced))
	r.idleVolume.note(waiting && now.attached && !now.workload)
	evicting := r.notReady.lasts(2*time.Minute) && waiting && !r.drained.holds && j.runsPodOf("Job", r.name)
	r.overlap.note(r.forceDeleted && !now.tainted || r.idleVolume.holds && !r.drained.holds || evicting)
	r.stuckReplica.note(r.notReady.holds && (!r.drained.holds || now.tainted) && (j.runsPodOf("ReplicaSet", r.name) || s.hasOnlyReplica))
	offAgain := now.tainted && !r.on.holds && now.boot != r.failure.boot
	r.relapsed.note(offAgain && (now.workload || now.attached || r.stuckReplica.holds))

	falseOff := !s.bmc.falseOffUntil.IsZero()
	r.refutedOff.note(r.refutedOff.within(pageLag) && j.pagedAbout(r.name, "Contradiction") || falseOff && k.running && r.failure.within(pageLag))

	j.recordProtection(r)
	j.recordDrain(r)
	j.recordFinalEvents(r)

	if k.running && r.returnedIn != now.boot {
		r.returnedIn = now.boot
		began := now.LastReset
		if !j.reportsResets() { // A boot loop then looks like one long boot.
			began = latest(r.on.from, r.silent.from)
		}
		switch {
		case time.Since(began) >= j.bootWait(r.name)-time.Minute: // nodefence may date a boot from the last heartbeat before it.
			r.slowBoots++
			r.slowReboots++
		case r.on.from.After(r.failure.from), j.severalDown.to.After(r.failure.from):
			r.slowBoots = 0
		default:
			r.slowBoots, r.slowReboots = 0, 0
		}
	}
	r.slowBoot.note(r.slowBoots >= 2)
}

// drainedWait returns for how long a drained node is expected back.
func (s site) drainedWait(node string) time.Duration { return max(2*s.bootWait(node), 7*time.Minute) }

// memberPageAfter is for how long a control plane member may be down without a page.
const memberPageAfter = 30*time.Minute - pageLag

func (j *judge) recordProtection(r *nodeRecord) {
	r.memberDown.note((r.notReady.holds || r.now.tainted) && !r.paused.holds && slices.Contains(j.controlPlane(), r.name))
	r.lostMember.note(r.memberDown.lasts(memberPageAfter))
	// A node that still sends heartbeats gets its case only after a minute.
	hiddenByOutage := j.apiDown.holds && r.memberDown.from.After(j.apiDown.from.Add(-time.Minute))
	r.memberSeenDown.note(r.memberDown.holds && !hiddenByOutage)
	overdue := r.cordoned.holds && r.silent.holds && r.notReady.lasts(j.drainedWait(r.name)-pageLag)
	r.lastReplica.note(overdue && !r.paused.holds && j.runsPodOf("ReplicaSet", r.name))
	failedOver := r.now.tainted && !r.before.tainted && !r.cordoned.lasts(clockSlack)
	if failedOver {
		r.failovers++
	}
	if r.plainFailover.note(failedOver && !r.announced.to.After(r.failure.from)); r.plainFailover.holds {
		r.plainFailovers++
	}
}

// hides reports whether a fault keeps nodefence from reading the node's machine.
func (p *product) hides(node string) bool {
	onLostHost := p.hostLost && numberOf(node)%3 == 1
	s := p.servers[node]
	// vCenter does not show where a guest ran before it stopped uncleanly, so that may have been the lost host.
	mayBeOnLostHost := p.hostLost && p.platform == onVSphere && s.Power() == lab.Off && s.State().LastOffBy == byTest
	unreachable := p.unmanaged[node] || p.wrongPassword || onLostHost || mayBeOnLostHost || p.lacksRouteTo(node)
	return unreachable || s.vanished || s.unaddressed || s.bmc.hidesPower()
}

// recordOutages follows what depends on several nodes.
func (j *judge) recordOutages() {
	absent, unexplained := 0, 0
	for _, r := range j.records {
		if r.silent.holds && r.on.holds && !r.drained.holds {
			unexplained++
		}
		if r.notReady.holds || r.now.tainted || r.offline.holds || r.silent.lasts(leasePeriod) && !j.apiDown.within(time.Minute) {
			absent++
		}
	}
	j.severalDown.note(absent > 1)
	j.mostResponsive.note(2*unexplained <= len(j.records))
	j.recordUnprotected()
	for _, r := range j.records {
		j.recordFailure(r)
	}
}

// faulty reports whether the node has a fault of its own.
func (j *judge) faulty(r *nodeRecord) bool {
	s := j.servers[r.name]
	return r.offline.holds || s.kubeletStopped || s.renamed || j.kubelets[r.name].notReady
}

func (j *judge) recordFailure(r *nodeRecord) {
	f := &r.failure
	sinceReturn, previous := time.Since(f.to), f.length()
	// Without the API server, healthy kubelets are silent too.
	f.note(r.down.holds && (!j.apiDown.holds || j.faulty(r)) || r.notReady.holds || r.now.tainted)
	if f.began() {
		*f = failureRecord{span: f.span, boot: r.before.boot, previous: previous, explained: !r.before.workload, wasNotReady: f.wasNotReady}
		// nodefence dates the beginning and the end of a failure somewhat later.
		if sinceReturn > flapWindow+time.Minute {
			r.failures = 0
		}
		if !r.plainFailure.within(flapWindow - time.Minute) {
			r.plainFailures = 0
		}
		r.failures++
	} else if r.notReady.began() && f.wasNotReady { // The Node was briefly Ready, although its next fault had begun.
		r.failures++
	}
	f.wasNotReady = r.notReady.holds || f.wasNotReady && f.holds
	switch {
	case f.holds:
		f.explained = f.explained || r.announced.holds || j.severalDown.holds || j.apiDown.within(time.Minute) || r.broken.holds
		f.inStorm, f.failedOver = f.inStorm || j.channels[0].hasReason("Storm"), f.failedOver || r.now.tainted
		f.seen = f.seen || r.notReady.lasts(leasePeriod) && !j.noLeader.holds
		if f.explained {
			r.plainFailures = 0
		}
	case f.seen && !f.explained:
		f.seen = false
		r.plainFailures++
		if f.inStorm && !f.failedOver {
			r.failuresInStorm++
		}
	}
	r.failuresInStorm = min(r.failuresInStorm, r.plainFailures)
	r.plainFailure.note(f.holds && f.seen && !f.explained)
	// A new leader cannot know for how long the node has been back.
	repeats := r.failures >= 3 || r.failovers >= 3 && (r.now.tainted || r.flapping.holds)
	r.flapping.note(repeats && f.within(flapWindow) || r.flapping.holds && j.noLeader.within(flapWindow))
}
