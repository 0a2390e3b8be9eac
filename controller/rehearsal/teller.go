package rehearsal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// teller writes down what changes in a story.
type teller struct {
	seen   *Seen
	story  Story
	began  time.Time
	before scenario.Facts
	// kase is the node's case as it would be stored.
	kase v1alpha1.FencingCase
}

// record keeps a decision as the controller does.
func (t *teller) record(in journal.Input, d fencing.Decision) {
	written := t.kase.Status.ZippedJournal
	t.kase.Name = d.Case.Name
	t.kase.Spec, t.kase.Status = v1alpha1.FromCase(d.Case)
	if more, err := journal.Append(written, journal.Decision{Input: in, Outcome: journal.OutcomeOf(d)}); err == nil {
		written = more // without it the picture has less to show
	}
	t.kase.Status.ZippedJournal = written
}

func (t *teller) add(event, format string, args ...any) {
	t.story.Moments = append(t.story.Moments, Moment{After: t.after(), Event: event, What: fmt.Sprintf(format, args...)})
}

func (t *teller) after() int { return int(t.before.Now.Sub(t.began).Round(time.Second).Seconds()) }

// see takes in how all is now, and tells whether the story is over.
func (t *teller) see(f scenario.Facts) (over bool) {
	old := t.before
	t.before = f
	c := &f.Case
	if old.Down && !f.Down {
		t.add("Leads", "another nodefence replica becomes the leader, because the previous leader ran on this node")
	}
	if old.Case.State == fencing.NoCase && c.Open() {
		t.add("Suspected", "the node's Lease is overdue, so nodefence starts querying the machine")
	}
	if old.Power == fencing.On && f.Power == fencing.Off {
		t.add("Off", "the machine is off")
	}
	if old.Node.Ready != f.Node.Ready {
		t.add("NotReady", "the node is marked NotReady")
	}
	if off := fencing.VerdictOff; old.Case.Verdict.Kind != off && c.Verdict.Kind == off {
		proved := "the machine is proved off"
		if c.Verdict.Reason == fencing.ReasonEnded {
			proved = "the watchdog is proved to have stopped everything on the machine"
		}
		t.add("Proved", "%s", proved)
	}
	if po := c.PowerOff; po.Attempts > 0 && !po.IntendedAt.Equal(old.Case.PowerOff.IntendedAt) {
		t.add("PowerOff", "nodefence powers the machine off through %s", po.Provider)
	}
	if !old.Node.Taint.Present && f.Node.Taint.Present {
		t.add("Tainted", "nodefence taints the node, and Kubernetes starts to fail over its workloads")
	}
	if old.Case.Hold.Reason != c.Hold.Reason && c.Held() {
		t.add("Held", "the case is held (blocked), and nodefence notifies you: %s", sentence(c.Hold.Reason))
	}
	if old.Case.Taint.EvacuatedAt.IsZero() && !c.Taint.EvacuatedAt.IsZero() {
		t.add("Released", "%s", t.left())
		return true
	}
	return t.final()
}

// final tells whether nothing more can come: a machine that is on stays so where nodefence may not power it off.
func (t *teller) final() bool {
	c := &t.before.Case
	known := !c.NotReadySince.IsZero() && t.before.Now.Sub(c.NotReadySince) > fencing.AskVolumesAfter
	return c.Held() && c.Hold.Reason != fencing.ReasonNothingLeaving && known && t.story.Failure == Hang && t.seen.policy().Mode != fencing.Fence
}

// end says how the story ends.
func (t *teller) end() {
	c := &t.before.Case
	last := t.story.Moments[len(t.story.Moments)-1]
	if last.Event == "Released" {
		t.story.Released = true
		t.story.ReleasedAfter = last.After
		return
	}
	h := c.Hold
	if !c.Held() {
		h.Reason, h.Message = c.Verdict.Reason, c.Verdict.Message
	}
	t.story.Held = &Held{Reason: h.Reason, Sentence: sentence(h.Reason), Message: h.Message, Remedy: h.Reason.Remedy(t.before.Node.Name), Detach: t.detach()}
}

// detach is what Kubernetes does with the volumes of a node about which nothing is done.
func (t *teller) detach() string {
	d := t.before.Case.Detach
	if d.At.IsZero() {
		return d.Message
	}
	return fmt.Sprintf("Kubernetes force-detaches volume %s after %s, even if the machine is still running", d.Volume, stamp(int(d.At.Sub(t.began).Seconds())))
}

// most is how many pods are named.
const most = 3

// left says what has gone from the node: first the pods whose volumes others wait for.
func (t *teller) left() string {
	w := &t.seen.Observation.Workloads
	if w.NothingToMove() {
		return "the node is evacuated, and its workloads can start elsewhere"
	}
	var users []string
	for _, v := range w.Volumes {
		for _, u := range v.Users {
			if slices.Contains(w.Leaving, u.Pod) && !slices.Contains(users, u.Pod) {
				users = append(users, u.Pod)
			}
		}
	}
	named := users[:min(most, len(users))]
	rest := len(w.Leaving) - len(named)
	switch {
	case len(named) == 0:
		return "the node is evacuated: " + counted(rest, "pod") + " can start elsewhere"
	case rest == 0:
		return "the node is evacuated and its volumes are detached: " + strings.Join(named, ", ") + " can start elsewhere"
	}
	return fmt.Sprintf("the node is evacuated and its volumes are detached: %s and %s can start elsewhere", strings.Join(named, ", "), counted(rest, "other pod"))
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// stamp gives seconds as people read them from a clock.
func stamp(seconds int) string { return fmt.Sprintf("%d:%02d", seconds/60, seconds%60) }

func sentence(r fencing.Reason) string {
	text, _ := r.Text()
	return text.Sentence
}
