package journal_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// scenarioDecision is one decision made in a scenario.
type scenarioDecision struct {
	file string
	in   journal.Input
	d    fencing.Decision
}

// scenarioDecisions returns the journaled decisions of all scenarios.
func scenarioDecisions(t testing.TB) []scenarioDecision {
	t.Helper()
	all, err := runScenarios()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var runScenarios = sync.OnceValues(func() (all []scenarioDecision, err error) {
	files, err := filepath.Glob("../testdata/scenarios/*.txt")
	if err != nil || len(files) == 0 {
		return nil, fmt.Errorf("no scenarios: %w", err)
	}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		steps, err := scenario.Parse(bytes.NewReader(text))
		if err != nil {
			return nil, err
		}
		w := scenario.New()
		w.Watch(func(in journal.Input, d fencing.Decision) {
			all = append(all, scenarioDecision{filepath.Base(path), in, d})
		})
		for _, s := range steps {
			if _, err := w.Exec(s.Commands); err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
		}
	}
	return all, nil
})

func decided(in journal.Input, d fencing.Decision) journal.Decision {
	return journal.Decision{Input: in, Outcome: journal.OutcomeOf(d)}
}

// TestEveryDecisionReplays checks that every recorded decision of every scenario replays with an identical
// result. With -short, it checks every fifth.
func TestEveryDecisionReplays(t *testing.T) {
	all := scenarioDecisions(t)
	for i, s := range all {
		if testing.Short() && i%5 != 0 {
			continue
		}
		name, in, d := s.file, s.in, s.d
		stored, err := journal.Append(nil, decided(in, d))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		read, err := journal.Read(stored)
		if err != nil || len(read) != 1 {
			t.Fatalf("%s: got %d decisions and error %v, want 1", name, len(read), err)
		}
		again := read[0].Decide()
		again.Case.Timeline, d.Case.Timeline = nil, nil // the case stores the timeline, and the journal does not
		if a, b := text(t, d), text(t, again); a != b {
			t.Errorf("%s: the decision at %s was\n%s\nbut replays as\n%s", name, in.Observation.Now, a, b)
		}
		if !read[0].Outcome.Same(journal.OutcomeOf(d)) {
			t.Errorf("%s: the outcome is %s, not %s", name, read[0].Outcome, journal.OutcomeOf(d))
		}
	}
	if len(all) < 500 {
		t.Errorf("got %d decisions, want at least 500", len(all))
	}
}

func text(t *testing.T, v any) string {
	t.Helper()
	out, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	// nil and empty lists are the same to every decision.
	return strings.ReplaceAll(string(out), "[]", "null")
}

// TestJournalIsBounded checks that the journal of a long case stays small, and keeps the first decision and those with
// actions.
func TestJournalIsBounded(t *testing.T) {
	all := scenarioDecisions(t)[:120]
	var stored []byte
	var begun journal.Decision
	acted, did, largest := 0, 0, 0
	for i, s := range all {
		d := decided(s.in, s.d)
		// Add as many pods as a node can have, with different names in each decision.
		for range 110 {
			d.Observation.Workloads.Staying = append(d.Observation.Workloads.Staying, strings.Repeat("a-pod-", 9)+d.Observation.Now.String())
		}
		if i == 0 {
			begun = d
		}
		if len(d.Outcome.Actions) > 0 {
			did++
		}
		var err error
		if stored, err = journal.Append(stored, d); err != nil {
			t.Fatal(err)
		}
		largest = max(largest, len(stored))
	}
	read, err := journal.Read(stored)
	if err != nil || len(read) == 0 || len(read) > journal.MaxDecisions || largest > journal.MaxBytes {
		t.Fatalf("got %d decisions in at most %d bytes, %v; want 1 to %d decisions in at most %d bytes", len(read), largest, err, journal.MaxDecisions, journal.MaxBytes)
	}
	t.Logf("%d decisions, %d kept, at most %d bytes", len(all), len(read), largest)
	for _, d := range read {
		if len(d.Outcome.Actions) > 0 {
			acted++
		}
	}
	if !read[0].Observation.Now.Equal(begun.Observation.Now) || read[0].Outcome.State != begun.Outcome.State {
		t.Error("the first decision was dropped")
	}
	if did == 0 || acted < min(did, journal.MaxDecisions/2) {
		t.Errorf("%d decisions have actions and %d of them are kept, want all or at least %d", did, acted, journal.MaxDecisions/2)
	}
}

// TestDamagedJournals checks that a corrupt journal causes an error instead of a panic, and that the next decision
// starts a new journal.
func TestDamagedJournals(t *testing.T) {
	one := decided(scenarioDecisions(t)[0].in, scenarioDecisions(t)[0].d)
	good, err := journal.Append(nil, one)
	if err != nil {
		t.Fatal(err)
	}
	for name, damaged := range map[string][]byte{
		"no gzip": []byte("hello"), "cut short": good[:len(good)/2], "no JSON": pack(t, "hello"), "a newer version's": pack(t, `{"Policy":{"Newer":true}}`),
		"an unknown state": pack(t, `{"Case":{"State":"Napping"}}`), "too long": pack(t, strings.Repeat(" ", 9<<20)),
	} {
		if _, err := journal.Read(damaged); err == nil {
			t.Errorf("%s: got no error, want one", name)
		}
		if next, err := journal.Append(damaged, one); err != nil || len(next) == 0 {
			t.Errorf("%s: the next decision is not recorded: %v", name, err)
		}
	}
	if read, err := journal.Read(nil); err != nil || len(read) != 0 {
		t.Errorf("an empty journal: got %d decisions and error %v, want neither", len(read), err)
	}
}

func pack(t *testing.T, s string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write([]byte(s + "\n")); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// BenchmarkAppend measures the cost of recording one decision.
func BenchmarkAppend(b *testing.B) {
	var stored []byte
	var last journal.Decision
	for _, s := range scenarioDecisions(b) {
		if s.file == "power-loss.txt" {
			last = decided(s.in, s.d)
			stored, _ = journal.Append(stored, last)
		}
	}
	for b.Loop() {
		if _, err := journal.Append(stored, last); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(len(stored)), "bytes")
}

// An ordinary pod tolerates the taint for zero seconds, and its entry makes Decide renew the taint. An exhausted
// disruption budget allows zero disruptions, which differs from an unknown budget.
func TestJournalKeepsMapEntriesThatAreZero(t *testing.T) {
	var d journal.Decision
	d.Observation.Workloads.Undeleted = map[string]time.Duration{"shop/db-0": 0, "shop/cache-0": time.Minute, "Now": 0, "": 0}
	d.Observation.AllowedNow = map[string]int{"shop/db": 0, "Shop/DB": 0}
	stored, err := journal.Append(nil, d)
	if err != nil {
		t.Fatal(err)
	}
	read, err := journal.Read(stored)
	if err != nil {
		t.Fatal(err)
	}
	if got := read[0].Observation; !reflect.DeepEqual(got, d.Observation) {
		t.Errorf("got %+v, want %+v", got, d.Observation)
	}
}
