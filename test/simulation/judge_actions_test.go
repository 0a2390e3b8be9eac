package simulation

import (
	"regexp"
	"slices"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// These rules are about what nodefence does to nodes and machines.

// shortcut is a setting that skips the usual waits before a power-off.
type shortcut string

const silentShortcut, brokenShortcut shortcut = "whenSilent", "whenBroken"

// anySetting counts every power-off, with or without a shortcut.
const anySetting shortcut = "any setting"

// These are the promises of docs/unattended-failover.md, whatever the settings that init writes.
const (
	// cordonProtects is how long a cordoned node may go without heartbeats, and rke2Protects how long one may whose host responds.
	cordonProtects, rke2Protects = 4 * time.Minute, 4 * time.Minute
	// quietPowerOffs is how many power-offs within an hour need no page.
	quietPowerOffs = 2
)

// countedPowerOff is a power-off that counts towards the limit of a shortcut.
type countedPowerOff struct {
	node string
	at   time.Time
}

// hourlyLimits apply to clusters of up to 200 nodes.
var hourlyLimits = map[shortcut]int{silentShortcut: 2, brokenShortcut: 1}

const (
	// silentWait and brokenWait are the least time for which a node must have failed before a shortcut applies.
	silentWait, brokenWait = 30 * time.Second, 2 * time.Minute
	// probeLag is the time between two probes of a kubelet's port. The exception "Late power-off" states it.
	probeLag = 5 * time.Second
	// failureLag is how long after its last heartbeat a failed node still looks healthy.
	failureLag = 15 * time.Second
	// clockSlack allows for the steps of the simulation.
	clockSlack = 2 * time.Second
	// An outage of up to watchdogSpares resets no machine, and one of up to storageSpares fences no storage.
	watchdogSpares, storageSpares = 12 * time.Second, 25 * time.Second
)

func (j *judge) judgeActions(r *nodeRecord) {
	now, before := r.now, r.before
	j.recordAnnouncement(r)
	j.recordRequests(r)
	switch {
	case now.tainted && !before.tainted:
		j.judgeTaint(r)
	case before.tainted && !now.tainted && j.node(r.name) != nil:
		// A machine may have died too recently for anyone to know, and a working kubelet may be reconnecting to the API server.
		stopped := !now.online || j.servers[r.name].kubeletStopped
		if stopped && time.Since(j.kubelets[r.name].renewed) > 2*leasePeriod {
			j.fail(earlyUntaint, r.name, "the taint of %s was removed while its kubelet was down", r.name)
		}
	}
	if now.online {
		r.poweredOffAt = time.Time{}
	}
	if now.Power == lab.Off && now.LastOffBy != byTest && (before.Power != lab.Off || before.LastOffBy == byTest) {
		r.poweredOffAt = time.Now()
		j.powerOffs++
		r.powerOns = 0
		if !j.powerOffRequested(r) {
			j.judgePowerOff(r)
			j.judgeAnnouncedTime(r)
			j.judgeRepeatedPowerOff(r)
		}
	}
	if r.startedByNodefence() {
		j.judgePowerOn(r)
	}
	wasCutOff := r.cutOff.within(time.Minute) && r.cutOff.length() >= watchdogSpares
	if now.watchdogBoot != before.watchdogBoot && before.running && !wasCutOff {
		j.fail(disruption, r.name, "the watchdog reset %s, which was running and connected", r.name)
	}
	unreachable := r.hidden.within(time.Minute) && r.silent.within(reconnectLag) && r.silent.length() >= storageSpares
	if r.fenced.began() && now.running && !unreachable {
		j.fail(disruption, r.name, "the storage of %s was fenced, although the node or its BMC was responding", r.name)
	}
}

func (j *judge) judgeTaint(r *nodeRecord) {
	if r.on.holds && !r.fenced.holds && j.node(r.name).Status.NodeInfo.BootID == bootID(r.name, r.now.boot) {
		j.fail(wrongTaint, r.name, "the running boot of %s was tainted", r.name)
	}
	if r.stranded.within(clockSlack) && r.stranded.length() < pageDeadline-pageLag && !j.mayBeThirdPowerOff(r) {
		j.judgePagesInHindsight(r)
	}
}

// judgePowerOff requires that the usual waits have passed, or that a shortcut applies within its hourly limit.
func (j *judge) judgePowerOff(r *nodeRecord) {
	wrong := func(format string) { j.fail(wrongPowerOff, r.name, "%s was powered off "+format, r.name) }
	silence, unanswered := time.Since(j.kubelets[r.name].renewed), r.offline.length()
	if r.before.online { // The host may have returned since the last probe.
		unanswered = silence
	}
	// What the host does after the command is beyond nodefence's control. It may also have died since the last completed probe.
	commandAt := time.Now().Add(-j.slowPowerOff())
	answeredProbe := r.online.within(2*probeLag+j.slowPowerOff()) && min(r.online.length(), commandAt.Sub(r.online.from)) >= probeLag
	switch {
	case j.mode == confirmMode || j.onlyConfirm:
		wrong("in Confirm mode")
	case r.paused.lasts(clockSlack):
		wrong("during its pause")
	case r.broken.within(clockSlack), !r.before.online && r.broken.within(failureLag): // A hang shows only once the Lease is late.
		j.judgeBrokenShortcut(r, max(r.broken.length(), r.notReady.length()))
	case r.silent.began():
		wrong("while it was healthy")
	case r.drained.holds && silence < 2*j.bootWait(r.name)-clockSlack:
		j.fail(drainedTooSoon, r.name, "%s was powered off %s into its absence", r.name, silence.Round(time.Second))
	case r.cordoned.lasts(clockSlack) && silence < cordonProtects-clockSlack:
		wrong("despite its cordon")
	case j.has(runsRKE2) && r.before.online && silence < rke2Protects:
		wrong("during a restart of RKE2")
	case silence >= j.bootWait(r.name)-clockSlack && !j.visiblyBooting(r, silence):
	case answeredProbe:
		j.judgeBrokenShortcut(r, silence)
	case !j.powersOffSilent(r.name), r.cordoned.lasts(clockSlack), unanswered < silentWait-clockSlack:
		wrong("before its wait had passed")
	default:
		j.countShortcut(r, silentShortcut)
	}
}

// visiblyBooting reports whether the BMC shows a recent restart, and the waits of this failure have not reached their limit.
func (j *judge) visiblyBooting(r *nodeRecord, silence time.Duration) bool {
	sinceReset := time.Since(r.before.LastReset)
	return j.reportsResets() && sinceReset > pageLag && sinceReset < startWithin-clockSlack && silence < 3*startWithin
}

func (j *judge) judgeBrokenShortcut(r *nodeRecord, lasted time.Duration) {
	if j.mode != guideMode || lasted < brokenWait-clockSlack || r.cordoned.lasts(clockSlack) {
		j.fail(wrongPowerOff, r.name, "%s was powered off before its wait had passed, although its host was responding", r.name)
	}
	for _, other := range j.records {
		if other != r && other.unhealthy.within(brokenWait-clockSlack) && other.unhealthy.length() > clockSlack {
			j.fail(wrongPowerOff, r.name, "%s was powered off as broken %s after %s was unhealthy", r.name, time.Since(other.unhealthy.to), other.name)
		}
	}
	j.countShortcut(r, brokenShortcut)
}

func (j *judge) countShortcut(r *nodeRecord, s shortcut) {
	if count := j.countPowerOff(r, s); count > hourlyLimits[s] {
		j.fail(overTheLimit, r.name, "%s made power-off number %d within an hour by %s", r.name, count, s)
	}
}

// judgeRepeatedPowerOff requires a page before the third power-off within an hour.
func (j *judge) judgeRepeatedPowerOff(r *nodeRecord) {
	count := j.countPowerOff(r, anySetting)
	for _, c := range j.channels {
		if count > quietPowerOffs && !c.covers(r.name) && !c.delayed.within(time.Minute) {
			j.fail(missingPage, r.name, "%s made power-off number %d within an hour without a page on %s", r.name, count, c.name)
		}
	}
}

// mayBeThirdPowerOff reports whether the node's failure has needed a power-off, and enough of them, including failed ones, are recent
// to justify a page about it.
func (j *judge) mayBeThirdPowerOff(of *nodeRecord) bool {
	if latest(of.poweredOffAt, of.unstoppable.to).Before(of.failure.from) {
		return false
	}
	const recent = time.Hour + pageDeadline
	count := j.powerOffsWithin(anySetting, recent)
	for _, r := range j.records {
		if r.unstoppable.within(recent) {
			count++
		}
	}
	return count > quietPowerOffs
}

func (j *judge) powerOffsWithin(s shortcut, d time.Duration) (count int) {
	for _, p := range j.shortcuts[s] {
		if time.Since(p.at) <= d {
			count++
		}
	}
	return count
}

// countPowerOff records a power-off, and returns its number within the last hour, or 0 for a repeated attempt.
func (j *judge) countPowerOff(r *nodeRecord, s shortcut) int {
	if slices.ContainsFunc(j.shortcuts[s], func(p countedPowerOff) bool { return p.node == r.name && !p.at.Before(r.failure.from) }) {
		return 0 // Someone has started the machine before its proof, so this is another attempt.
	}
	j.shortcuts[s] = append(j.shortcuts[s], countedPowerOff{r.name, time.Now()})
	return j.powerOffsWithin(s, time.Hour-pageLag) // A power-off is dated by its intent, which precedes the command.
}

var announcedPowerOff = regexp.MustCompile(`(?i)(?:power off the machine at|will not power[^.;]* before) (\d\d:\d\d:\d\d)`)

// recordAnnouncement keeps the time in the newest page about the node. The text changes as soon as a power-off is intended.
func (j *judge) recordAnnouncement(r *nodeRecord) {
	if !r.silent.holds {
		return
	}
	for _, a := range slices.Backward(j.channels[0].open) {
		if at := announcedPowerOff.FindStringSubmatch(a.Annotations["description"]); at != nil && a.concerns(r.name) && !a.firedAt.Before(r.failure.from) {
			r.powerOffAt, r.powerOffAnnouncedAt = at[1], time.Now()
			return
		}
	}
}

func (j *judge) judgeAnnouncedTime(r *nodeRecord) {
	now := time.Now().UTC()
	if j.has(skewedReplica) { // The announcement may be by the fast clock.
		now = now.Add(max(0, j.replicaSkew()))
	}
	if time.Since(r.powerOffAnnouncedAt) <= pageLag && now.Format(time.TimeOnly) < r.powerOffAt { // No run reaches midnight.
		j.fail(beforeItsTime, r.name, "%s was powered off before the announced time, %s", r.name, r.powerOffAt)
	}
}

// judgeQuorum reports a loss of the quorum in which a power-off has a part, unless the other members' work or faults began after it.
// A history then checks whether Confirm mode would have kept the quorum.
func (j *judge) judgeQuorum() {
	if !j.noQuorum.began() {
		return
	}
	for _, member := range j.controlPlane() {
		at := j.records[member].poweredOffAt
		for _, other := range j.controlPlane() {
			o := j.records[other]
			if other != member && o.offline.holds && o.troubled.from.Before(at) {
				j.fail(lostQuorum, member, "%s was powered off at %s, although the work or fault on %s had begun at %s",
					member, at.Format(time.TimeOnly), other, o.troubled.from.Format(time.TimeOnly))
			}
		}
	}
}
