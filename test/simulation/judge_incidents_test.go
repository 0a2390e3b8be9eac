package simulation

import "time"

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

var leftOffByDeletion = pageCondition{
	text:    "the Node of a machine that nodefence has powered off was just deleted",
	problem: func(_ *judge, r *nodeRecord) span { return r.deletedOff }, lingers: oneOffFor,
}

func (j *judge) recordFinalEvents(r *nodeRecord) {
	deleted := j.node(r.name) == nil
	r.uncleanReturn.note(!deleted && r.before.tainted && !r.now.tainted && r.before.workload && j.keepPods)
	r.deletedAlive.note(deleted && r.stranded.within(time.Second) && r.on.holds && !r.renamed.within(time.Second))
	r.deletedOff.note(deleted && r.leftOff.within(pageLag) && !r.on.holds)
}

func (j *judge) judgeIncident(c *judgedChannel, r *nodeRecord) {
	aboutCase := func(a receivedAlert) bool { return a.Labels["node"] == r.name && !a.aboutMachine() }
	const ringing = oneOffFor - time.Minute
	due := r.uncleanReturn.within(ringing) || r.deletedAlive.within(ringing) && r.on.holds || r.deletedOff.within(ringing) && !r.on.holds
	j.requirePage(c, problemKey{"the end of the case of ", r.name}, due, due && c.has(aboutCase), time.Minute)
	if alertmanager := j.channels[0]; c != alertmanager {
		warns := func(a receivedAlert) bool { return aboutCase(a) && a.Labels["severity"] == "warning" }
		due = !alertmanager.delayed.holds && alertmanager.has(warns)
		j.requirePage(c, problemKey{"what Alertmanager reports of ", r.name}, due, due && c.has(aboutCase), time.Minute)
	}
}
