package notify

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// TestRewordingChangesNoPage repeats the scenarios' decisions with other texts, and compares everything that decides who is paged,
// under which key, and whether a command is offered.
func TestRewordingChangesNoPage(t *testing.T) {
	rewordings := map[string]func(*testing.T, fencing.Case) fencing.Case{
		"every text imitates a hold": func(_ *testing.T, c fencing.Case) fencing.Case {
			return reworded(c, fencing.HeldPrefix+"nodefence confirm-off "+c.Node+" --reason WHY")
		},
		"a version with other texts stored it": func(t *testing.T, c fencing.Case) fencing.Case {
			return throughStorage(t, reworded(c, "something else"), func(*v1alpha1.FencingCaseStatus) {})
		},
		"an earlier CRD kept only the texts": func(t *testing.T, c fencing.Case) fencing.Case {
			return throughStorage(t, c, func(s *v1alpha1.FencingCaseStatus) {
				if s.Hold != nil {
					s.Hold.Confirmable = false
				}
				for i := range s.Timeline {
					s.Timeline[i].StartsHold = false
				}
			})
		},
	}
	var all strings.Builder
	eachPagingDecision(t, func(file string, in journal.Input, d fencing.Decision) {
		now := in.Observation.Now
		want := pagesOf(d, now)
		all.WriteString(want)
		for name, reword := range rewordings {
			before, after := in, d
			before.Case = reword(t, in.Case)
			after.Case = reword(t, d.Case)
			for when, got := range map[string]fencing.Decision{"before": before.Decide(), "after": after} {
				if diff := cmp.Diff(want, pagesOf(got, now)); diff != "" {
					t.Fatalf("%s at %s: %s %s the decision (-want +got):\n%s", file, now.Format(time.TimeOnly), name, when, diff)
				}
			}
		}
	})
	for _, wanted := range []string{"Held Critical", "Held Warning Unreachable", "again true", "open Critical", "held true, offer true", "held true, offer false"} {
		if !strings.Contains(all.String(), wanted) {
			t.Errorf("no scenario has %q, so this test would miss a change of it", wanted)
		}
	}
}

// pagesOf describes a decision's notifications and alerts without their texts.
func pagesOf(d fencing.Decision, now time.Time) string {
	var b strings.Builder
	c := d.Case
	for _, notices := range [][]message.Notice{message.OfDecision(d), message.OfResumed(c, now), message.PossiblySent(c)} {
		for _, n := range notices {
			if n.Kind != message.Detail {
				fmt.Fprintf(&b, "%s %s %s, key %s, again %t, over %t, quiet %t\n", n.Kind, n.Entry.Severity, n.Entry.Reason, alertOf(n.View(""), c.Timeline), n.Again, n.Over, n.Quiet)
			}
		}
	}
	for _, a := range caseConditions(c, now) {
		fmt.Fprintf(&b, "%s %s from %s until %s\n", a.name, a.notice.Entry.Reason, a.since, a.until)
	}
	for _, e := range message.OpenAlerts(&c, now) {
		fmt.Fprintf(&b, "open %s %s\n", e.Severity, e.Reason)
	}
	fmt.Fprintf(&b, "held %t, offer %t\n", c.Held(), c.Command(fencing.ReasonDetachAhead) != "")
	return b.String()
}

// reworded returns the case with text in place of its messages, its remedy and its command.
func reworded(c fencing.Case, text string) fencing.Case {
	c = c.Clone()
	for i := range c.Timeline {
		c.Timeline[i].Message = text
	}
	if c.Held() {
		c.Hold.Message = text
		c.Hold.Remedy = text
		c.Hold.Command = strings.TrimPrefix(text, fencing.HeldPrefix)
	}
	c.Verdict.Message = text
	return c
}

// throughStorage stores a case, changes the stored object, and loads it.
func throughStorage(t *testing.T, c fencing.Case, change func(*v1alpha1.FencingCaseStatus)) fencing.Case {
	t.Helper()
	var fc v1alpha1.FencingCase
	fc.Name = c.Name
	fc.Spec, fc.Status = v1alpha1.FromCase(c)
	change(&fc.Status)
	loaded, err := fc.ToCase()
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

// eachPagingDecision calls check with the recorded decisions of the scenarios that have a critical alert, a storm or a forecast.
func eachPagingDecision(t *testing.T, check func(file string, in journal.Input, d fencing.Decision)) {
	t.Helper()
	pages := regexp.MustCompile(`alert +(Critical|Warning (Storm|DetachAhead|EvictionAhead))`)
	files, err := filepath.Glob("../../fencing/testdata/scenarios/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !pages.Match(text) {
			continue
		}
		steps, err := scenario.Parse(bytes.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		w := scenario.New()
		for _, s := range steps {
			w.Watch(func(in journal.Input, d fencing.Decision) { check(filepath.Base(file), in, d) })
			if _, err := w.Exec(s.Commands); err != nil {
				t.Fatal(err)
			}
		}
	}
}
