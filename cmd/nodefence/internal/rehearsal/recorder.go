package rehearsal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// recorder builds a Story from the changes in a scenario.
type recorder struct {
	collected *Collected
	story     Story
	began     time.Time
	before    scenario.Facts
	// kase is the node's case as the controller would store it.
	kase v1alpha1.FencingCase
}

// record stores a decision as the controller does.
func (rec *recorder) record(in journal.Input, d fencing.Decision) {
	written := rec.kase.Status.ZippedJournal
	rec.kase.Name = d.Case.Name
	rec.kase.Spec, rec.kase.Status = v1alpha1.FromCase(d.Case)
	if more, err := journal.Append(written, journal.Decision{Input: in, Outcome: journal.OutcomeOf(d)}); err == nil {
		written = more // on an error, the diagram merely shows less
	}
	rec.kase.Status.ZippedJournal = written
}

func (rec *recorder) add(event, format string, args ...any) {
	rec.story.Moments = append(rec.story.Moments, Moment{After: rec.after(), Event: event, What: fmt.Sprintf(format, args...)})
}

func (rec *recorder) after() int {
	return int(rec.before.Now.Sub(rec.began).Round(time.Second).Seconds())
}

// observe records what changed since the last call, and reports whether the simulation is over.
func (rec *recorder) observe(f scenario.Facts) (over bool) {
	old := rec.before
	rec.before = f
	c := &f.Case
	if old.Down && !f.Down {
		rec.add("Leads", "another nodefence replica becomes the leader, because the previous leader ran on this node")
	}
	if old.Case.State == fencing.NoCase && c.Open() {
		suspected := "the node's Lease is overdue, so nodefence starts querying the machine"
		if c.Early {
			suspected = "the power watch reads Off, so nodefence starts the proof"
		}
		rec.add("Suspected", "%s", suspected)
	}
	if old.Power == fencing.On && f.Power == fencing.Off {
		rec.add("Off", "the machine is off")
	}
	if old.Node.Ready != f.Node.Ready {
		rec.add("NotReady", "the node is marked NotReady")
	}
	if off := fencing.VerdictOff; old.Case.Verdict.Kind != off && c.Verdict.Kind == off {
		proved := "the machine is proved off"
		if c.Verdict.Reason == fencing.ReasonEnded {
			proved = "the watchdog is proved to have stopped everything on the machine"
		}
		rec.add("Proved", "%s", proved)
	}
	if po := c.PowerOff; po.Attempts > 0 && !po.IntendedAt.Equal(old.Case.PowerOff.IntendedAt) {
		rec.add("PowerOff", "nodefence powers the machine off through %s", po.Provider)
	}
	if !old.Node.Taint.Present && f.Node.Taint.Present {
		rec.add("Tainted", "nodefence taints the node, and Kubernetes starts to fail over its workloads")
	}
	if old.Case.Hold.Reason != c.Hold.Reason && c.Held() {
		rec.add("Held", "the case is held (blocked), and nodefence raises an alert: %s", sentence(c.Hold.Reason))
	}
	if old.Case.Taint.EvacuatedAt.IsZero() && !c.Taint.EvacuatedAt.IsZero() {
		rec.add("Released", "%s", rec.evacuationMessage())
		return true
	}
	return rec.final()
}

// final reports whether nothing more can happen: the machine hangs and may not be powered off.
func (rec *recorder) final() bool {
	c := &rec.before.Case
	known := !c.NotReadySince.IsZero() && rec.before.Now.Sub(c.NotReadySince) > fencing.AskVolumesAfter
	return c.Held() && c.Hold.Reason != fencing.ReasonNothingLeaving && known && rec.story.Failure == Hang && rec.collected.policy().Mode != fencing.Fence
}

// end records the result.
func (rec *recorder) end() {
	c := &rec.before.Case
	last := rec.story.Moments[len(rec.story.Moments)-1]
	if last.Event == "Released" {
		rec.story.Released = true
		rec.story.ReleasedAfter = last.After
		return
	}
	h := c.Hold
	if !c.Held() {
		h.Reason, h.Message = c.Verdict.Reason, c.Verdict.Message
	}
	rec.story.Held = &Held{Reason: h.Reason, Sentence: sentence(h.Reason), Message: withoutPlaceholders.Replace(h.Message), Remedy: cmp.Or(h.Remedy, h.Reason.Remedy(rec.before.Node.Name)),
		Detach: withoutPlaceholders.Replace(rec.detach())}
}

// detach describes what Kubernetes does with the volumes if nobody intervenes.
func (rec *recorder) detach() string {
	d := rec.before.Case.Detach
	if d.At.IsZero() {
		return d.Message
	}
	return fmt.Sprintf("Kubernetes force-detaches volume %s after %s, even if the machine is still running", d.Volume, stamp(int(d.At.Sub(rec.began).Seconds())))
}

const maxNamedPods = 3

// evacuationMessage describes the evacuation, naming the pods with volumes first. It does not know whether they can run elsewhere.
func (rec *recorder) evacuationMessage() string {
	w := &rec.collected.Observation.Workloads
	if w.NothingToMove() {
		return "the node is evacuated, and no longer blocks any workload"
	}
	var users []string
	for _, v := range w.Volumes {
		for _, u := range v.Users {
			if slices.Contains(w.Leaving, u.Pod) && !slices.Contains(users, u.Pod) {
				users = append(users, u.Pod)
			}
		}
	}
	named := users[:min(maxNamedPods, len(users))]
	rest := len(w.Leaving) - len(named)
	switch {
	case len(named) == 0:
		return "the node is evacuated: Kubernetes has removed " + message.Plural(rest, "pod")
	case rest == 0:
		return "the node is evacuated and its volumes are detached: Kubernetes has removed " + strings.Join(named, ", ")
	}
	return fmt.Sprintf("the node is evacuated and its volumes are detached: Kubernetes has removed %s and %s", strings.Join(named, ", "), message.Plural(rest, "other pod"))
}

// stamp formats seconds as M:SS.
func stamp(seconds int) string { return fmt.Sprintf("%d:%02d", seconds/60, seconds%60) }

func sentence(r fencing.Reason) string {
	text, _ := r.Text()
	return text.Sentence
}
