package simulation

import (
	"slices"
	"time"
)

// These rules check that no problem lacks its incident. judgeOpenPages checks that no incident outlasts its problem.

// oneOffFor is how long the page about an event stays open.
const oneOffFor = 5 * time.Minute

// finalEvents end a case, and still need an operator.
type finalEvents struct {
	// uncleanReturn is the removal of a taint that the workload never left.
	uncleanReturn span
	// deletedAlive is the deletion of a stranded Node whose machine is on, and deletedOff that of one whose machine nodefence should start.
	deletedAlive, deletedOff span
}

func (e finalEvents) latest() span { return e.uncleanReturn.or(e.deletedAlive).or(e.deletedOff) }

var leftOffByDeletion = pageCondition{
	text:    "the Node of a machine that nodefence has powered off was just deleted",
	problem: func(_ *judge, r *nodeRecord) span { return r.deletedOff }, lingers: oneOffFor,
}

func (j *judge) recordFinalEvents(r *nodeRecord) {
	deleted := j.node(r.name) == nil
	r.uncleanReturn.note(!deleted && r.before.tainted && !r.now.tainted && r.before.workload && j.keepPods)
	r.deletedAlive.note(deleted && r.stranded.within(time.Second) && r.on.holds && !r.renamed.within(time.Second))
	r.deletedOff.note(deleted && r.notReady.within(pageLag) && j.owedPowerOn(r.name))
}

func (j *judge) judgeIncident(c *judgedChannel, r *nodeRecord) {
	aboutCase := func(a receivedAlert) bool { return a.Labels["node"] == r.name && !a.aboutMachine() }
	j.judgeFinalWarning(c, r, "UntaintOverdue", r.uncleanReturn)
	if r.on.holds {
		j.judgeFinalWarning(c, r, "NodeDeleted", r.deletedAlive)
	} else {
		j.judgeFinalWarning(c, r, "PowerOnFailed", r.deletedOff)
	}
	if alertmanager := j.channels[0]; c != alertmanager {
		warns := func(a receivedAlert) bool { return aboutCase(a) && a.Labels["severity"] == "warning" }
		due := !alertmanager.delayed.holds && alertmanager.has(warns)
		j.requirePage(c, problemKey{"what Alertmanager reports of ", r.name}, due, due && c.has(aboutCase), time.Minute)
	}
}

// judgeFinalWarning requires the page about an event that has ended a case, and that it stays open.
func (j *judge) judgeFinalWarning(c *judgedChannel, r *nodeRecord, reason string, event span) {
	if event.to.IsZero() {
		return
	}
	reports := func(a receivedAlert) bool {
		fits := a.Labels["reason"] == reason || a.Labels["severity"] == "critical"
		return fits && a.pages() && a.Labels["node"] == r.name
	}
	due, open := event.within(oneOffFor-time.Minute), c.has(reports)
	delivered := slices.ContainsFunc(c.log.all(), func(a receivedAlert) bool { return reports(a) && a.firedAt.After(event.from.Add(-pageLag)) })
	j.requirePage(c, problemKey{"the end of the case of ", r.name}, due, open || delivered, time.Minute)
	if due && delivered && !open {
		j.fail(brokenPage, r.name, "on %s, %s of %s ended before its %s", c.name, reason, r.name, oneOffFor)
	}
}
