package simulation

import (
	"slices"
	"time"
)

// These rules check that the unreadable machine of a healthy node is reported, and that it pages only after a day or in a majority.

func (j *judge) recordUnprotected() {
	// nodefence notices a repair with its next check.
	certain, possible := 0, 0
	for _, r := range j.records {
		if r.hidden.holds && !r.failure.or(r.flapping).or(r.paused).within(0) {
			certain++
		}
		if r.hidden.within(clearTime) {
			possible++
		}
	}
	j.mostHidden.note(2*certain > len(j.records))
	for _, r := range j.records {
		r.unprotected.note(r.hidden.within(time.Hour))
		r.pageworthy.note(2*possible > len(j.records) || r.unprotected.lasts(24*time.Hour))
	}
}

// judgeMachineWarning requires an alert if the machine of a healthy node cannot be read, and that its absence does not end that alert.
func (j *judge) judgeMachineWarning(c *judgedChannel, r *nodeRecord) {
	hidden := r.hidden.holds && j.node(r.name) != nil
	due := hidden && !r.failure.holds && (j.mostHidden.holds || r.unprotected.lasts(24*time.Hour))
	j.requirePage(c, problemKey{"the lost protection of ", r.name}, due, due && (c.has(receivedAlert.aboutMachine) || c.covers(r.name)), machineDeadline)

	own := hidden && slices.ContainsFunc(c.log.all(), func(a receivedAlert) bool { return a.firing() && a.aboutMachine() && a.concerns(r.name) })
	// Only a leader resends alerts, so NoLeader stands in for those that expire.
	problem := j.follow(c, problemKey{"the unreadable machine of ", r.name}, hidden && c.log == j.alertmanager, own, own || hidden && c.covers(r.name))
	ofNode := func(a receivedAlert) bool { return a.firing() && a.aboutMachine() && a.Labels["node"] == r.name }
	if problem != nil && own && r.failure.holds && !slices.ContainsFunc(c.log.all(), ofNode) {
		problem.paged = false // A shared alert ends with the repair of the healthy nodes. This node's outage has its own deadline.
	}
	if problem == nil || problem.reported {
		return
	}
	if problem.overdue += time.Second; r.failure.holds || j.noLeader.holds {
		problem.overdue = 0
	}
	if deadline := machineDeadline + j.unwatchedFor(r.name); problem.overdue > deadline {
		j.fail(missingPage, r.name, "the machine of %s was unreadable for %s without an alert", r.name, deadline)
	}
}
