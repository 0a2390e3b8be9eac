package scenario

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestNoTimerIsLost checks the contract of Decision.NextAt in every scenario: without new input, no step is due before then.
func TestNoTimerIsLost(t *testing.T) {
	files, err := filepath.Glob("../testdata/scenarios/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, path := range files {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			steps, err := Parse(bytes.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			w := New()
			w.decided = func(p fencing.Policy, o fencing.Observation, d fencing.Decision) {
				w.offsetReadings()
				if lost := lostTimer(p, o, d); lost != "" {
					t.Fatalf("%s at %s: %s", o.Node.Name, o.Now.Sub(start), lost)
				}
			}
			for _, s := range steps {
				if _, err := w.Exec(s.Commands); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// offsetReadings shortens the default interval between readings. Most waits are multiples of it, so a reading would hide their timers.
func (w *World) offsetReadings() {
	usual := fencing.DefaultPolicy().ReadInterval
	for _, n := range w.all {
		if n.policy.ReadInterval == usual {
			n.policy.ReadInterval -= 100 * time.Millisecond
		}
	}
}

// lostTimer describes what happens before d.NextAt merely because time passes, or returns "".
func lostTimer(p fencing.Policy, o fencing.Observation, d fencing.Decision) string {
	reads := slices.ContainsFunc(d.Actions, func(a fencing.Action) bool { return a.Kind == fencing.ActionRead })
	if reads || d.Case.State == fencing.Closed { // A reading's result brings the next decision, and a closed case has none.
		return ""
	}
	o = withoutConsumedInput(o, d)
	effectsAt := func(t time.Time) string {
		later := o
		later.Now = t
		return effects(fencing.Decide(p, d.Case, later))
	}
	next := cmp.Or(d.NextAt, o.Now.Add(24*time.Hour))
	late := effectsAt(next.Add(-time.Nanosecond))
	if late == effects(d) {
		return ""
	}
	// A decision makes only one transition and sends an alert only once, so even an immediate second decision can differ from it.
	immediate := effectsAt(o.Now.Add(time.Nanosecond))
	if late == immediate {
		return ""
	}
	return fmt.Sprintf("NextAt is %s away, but a decision just before it yields %q instead of %q", next.Sub(o.Now), late, immediate)
}

// withoutConsumedInput returns o without the results, readings and requests that the controller passes to only one decision.
func withoutConsumedInput(o fencing.Observation, d fencing.Decision) fencing.Observation {
	o.PowerOff, o.PowerOn, o.Sources = nil, nil, slices.Clone(o.Sources)
	for i := range o.Sources {
		o.Sources[i].Reading, o.Sources[i].Standby = nil, nil
	}
	o.Requests = slices.DeleteFunc(slices.Clone(o.Requests), func(r fencing.Request) bool {
		return slices.ContainsFunc(d.Answers, func(a fencing.Answer) bool { return a.Request == r.ID })
	})
	return o
}

// effects describes the parts of a decision that must not depend on how often the controller decides.
func effects(d fencing.Decision) string {
	var actions []string
	for _, a := range d.Actions {
		actions = append(actions, strings.TrimSpace(a.Kind.String()+" "+string(a.Alert.Reason)))
	}
	return fmt.Sprintf("state %s, hold [%s], actions %v, %d answers, in action %t, keeps the Node %t",
		d.Case.State, d.Case.Hold.Reason, actions, len(d.Answers), d.Case.InAction(), d.KeepNode)
}
