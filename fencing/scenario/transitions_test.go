package scenario

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestUnlistedTransitionIsReported must not run in parallel, because it changes the list.
func TestUnlistedTransitionIsReported(t *testing.T) {
	all := fencing.Transitions
	t.Cleanup(func() { fencing.Transitions = all })
	fencing.Transitions = slices.DeleteFunc(slices.Clone(all), func(t fencing.Transition) bool { return t.To == fencing.Tainting })
	w := New()
	if _, err := w.Exec("machine loses-power\nrun 2m"); err != nil {
		t.Fatal(err)
	}
	if got := w.Facts().Violations; len(got) != 1 || !strings.Contains(got[0], `from "Suspected" to "Tainting"`) {
		t.Errorf("got the violations %q, want one for the transition to Tainting", got)
	}
}

// TestEveryTransitionOccurs keeps the list from allowing more than Decide does.
func TestEveryTransitionOccurs(t *testing.T) {
	files, err := filepath.Glob("../testdata/scenarios/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	unseen := slices.Clone(fencing.Transitions)
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		steps, err := Parse(bytes.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		w := New()
		w.decided = func(_ fencing.Policy, o fencing.Observation, d fencing.Decision) {
			node := w.all[slices.IndexFunc(w.all, func(n *World) bool { return n.node.Name == o.Node.Name })]
			unseen = slices.DeleteFunc(unseen, func(t fencing.Transition) bool {
				return (t.From == node.ctl.stored.State || t.From == fencing.AnyOpenState) && t.To == d.Case.State
			})
		}
		for _, s := range steps {
			if _, err := w.Exec(s.Commands); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, missing := range unseen {
		t.Errorf("no scenario makes the transition %+v", missing)
	}
}
