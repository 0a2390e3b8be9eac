package scenario

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// stormWatch is what the controller knows of storms, apart from its case. That there is
// one is stored, and survives a crash.
type stormWatch struct {
	storm    fencing.Storm
	regained time.Time
	watching bool
}

// lookUp is the controller's look at the whole cluster: at each turn, and every
// second while a storm lasts. The first node of the story keeps what is seen.
func (w *World) checkStorm() {
	w = w.all[0]
	seen := fencing.ClusterView{Now: w.now, Nodes: w.clusterFacts().Counts, Domains: map[string]fencing.Counts{}, RegainedAt: w.storms.regained}
	held := false
	for _, n := range w.all {
		if d := n.clusterFacts().Domain; d.Name != "" {
			seen.Domains[d.Name] = d.Counts
		}
		switch h := n.ctl.stored.Hold; {
		case h.Reason == fencing.ReasonStorm:
			seen.Holding++
			seen.Why = h.Message
		case h.ToldForAll():
			seen.Waiting = append(seen.Waiting, n.node.Name)
			seen.WaitingFor = h.Message
		default:
			continue
		}
		held = true
	}
	storm, alerts := w.storms.storm.Next(w.policy.Budget, seen)
	w.storms.storm = storm
	for _, e := range alerts {
		w.alert(e)
	}
	if !storm.On() && !held || w.storms.watching {
		return
	}
	w.storms.watching = true
	w.at(w.now.Add(time.Second), "look up", whileLeader(w.ctl.generation), func(w *World) {
		w.storms.watching = false
		w.checkStorm()
	})
}

// endWatch is the end of the controller that watched; the next one resumes.
func (w *World) resumeStormWatch() {
	w.storms.watching = false
	if w.storms.storm.On() {
		w.storms.storm = fencing.ResumeStorm(w.storms.storm.Since, w.now)
	}
}

func (w *World) alert(e fencing.Entry) {
	w.printf("alert   %s %s: %s", e.Severity, e.Reason, cut(e.Message))
}
