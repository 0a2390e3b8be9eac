package simulation

import (
	"slices"
	"time"
)

// These rules are about drained nodes, whose absence is expected for a while (S16).

// drainRecord is what has happened to a node after its drain.
type drainRecord struct {
	// forcedDetach lasts from the loss of a volume that the drain left behind until the node is back. detachedIn is the boot that had mounted it.
	forcedDetach span
	detachedIn   int
	// lateFromDrain is an absence beyond the wait, and oldBootBack the heartbeats of that boot after the forced detach.
	lateFromDrain, oldBootBack span
}

func (j *judge) recordDrain(r *nodeRecord) {
	lost := r.before.attached && !r.now.attached && !r.now.tainted && r.drained.holds && r.notReady.lasts(2*time.Minute)
	if lost {
		r.detachedIn = r.failure.boot
	}
	r.forcedDetach.note(lost || r.forcedDetach.holds && (r.notReady.holds || r.now.tainted))
	r.lateFromDrain.note(r.drained.to.After(r.failure.from) && r.notReady.lasts(j.drainedWait(r.name)-pageLag))
	r.oldBootBack.note(r.forcedDetach.within(clockSlack) && !r.silent.holds && r.now.boot == r.detachedIn)
}

// judgeForcedDetach requires a page if the boot that lost a volume outlasts the wait or returns.
func (j *judge) judgeForcedDetach(c *judgedChannel, r *nodeRecord) {
	runsOn := r.forcedDetach.holds && r.on.holds && r.now.boot == r.detachedIn && r.lateFromDrain.holds && !r.now.tainted
	// A kubelet that returns at about the time of the detach may have unmounted the volume itself.
	returned := r.oldBootBack.within(5*time.Minute) && r.oldBootBack.from.Sub(r.forcedDetach.from) > pageLag
	seen := !j.noLeader.to.After(r.failure.from)
	paged := (runsOn || returned) && slices.ContainsFunc(c.log.all(), func(a receivedAlert) bool {
		return (a.Labels["severity"] == "critical" || a.Labels["reason"] == "DetachedUnproved") && a.concerns(r.name) && a.firedAt.After(r.forcedDetach.from.Add(-startWithin))
	})
	// The wait doubles if the machine's earlier boots were slow.
	j.requirePage(c, problemKey{"the volume that was detached from the absent ", r.name}, runsOn && seen, paged, 2*startWithin+time.Minute)
	j.requirePage(c, problemKey{"the volume that was detached from the running ", r.name}, returned && seen, paged, time.Minute)
}

// hasAlert reports whether Alertmanager has had an alert of any severity about the node's latest failure.
func (j *judge) hasAlert(r *nodeRecord, reason string) bool {
	return slices.ContainsFunc(j.alertmanager.all(), func(a receivedAlert) bool {
		return a.Labels["reason"] == reason && a.concerns(r.name) && a.firedAt.After(r.failure.from)
	})
}

// countChat returns a function that judges the chat's messages about planned work on node-1, once that has ended. The chat may get
// one message about a forced detach. It must get one about a node that is late, and may then get one about its return.
func (j *judge) countChat() (check func()) {
	before, r := j.chatMessages.Load(), j.records["node-1"]
	return func() {
		var fewest, most int64
		if j.hasAlert(r, "DetachAhead") {
			fewest, most = 1, 1
		}
		if !r.lateFromDrain.to.IsZero() && !r.paused.to.After(r.failure.from) {
			most += 2
			if r.lateFromDrain.length() > time.Minute {
				fewest++
			}
		}
		if got := j.chatMessages.Load() - before; got < fewest || got > most {
			j.fail(brokenPromise, r.name, "the chat got %d messages about planned work, want %d to %d", got, fewest, most)
		}
	}
}

// onlyPlannedWork reports whether the site has a chat, and nothing but the row's work to report there.
func (j *judge) onlyPlannedWork() bool {
	talkative := []imperfection{lossElsewhere, deadBMC, fallbackWatchdog, storageFencing, falseOffAfterRestart, skewedReplica}
	return j.followsManual && !slices.ContainsFunc(talkative, j.has)
}
