package search

import (
	"bytes"
	"flag"
	"runtime"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing/scenario"
)

var (
	exhaustive = flag.Int("exhaustive", 2, "number of events up to which every sequence is explored")
	depth      = flag.Int("depth", 6, "number of events in a sampled sequence")
	states     = flag.Int("states", 300, "number of states to check for liveness in each setting, which also sets the size of the samples")
	seed       = flag.Uint64("seed", 0, "seed of the samples")
)

// TestSearch requires each setting to reach the documented depths without a violation. It prints a violation as a scenario
// file for fencing/testdata/scenarios.
func TestSearch(t *testing.T) {
	bounds := Bounds{Exhaustive: min(*exhaustive, *depth), Depth: *depth, States: *states, Seed: *seed, Workers: runtime.GOMAXPROCS(0)}
	if testing.Short() {
		bounds.Exhaustive = 1
		bounds.States = 50
	}
	for _, s := range Settings {
		t.Run(s.Name, func(t *testing.T) {
			r, err := Run(s, bounds)
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%d kinds of event; exhaustive to depth %d, sampled to depth %d; %d states, %d checked for liveness", len(s.Events), r.Exhaustive, r.Depth, r.States, r.Live)
			if len(r.Findings) == 0 && (r.Exhaustive < bounds.Exhaustive || r.Depth < bounds.Depth) {
				t.Errorf("got the depths %d and %d, want %d and %d", r.Exhaustive, r.Depth, bounds.Exhaustive, bounds.Depth)
			}
			for i, f := range r.Findings {
				if i == 3 {
					t.Logf("and %d more", len(r.Findings)-i)
					break
				}
				t.Errorf("%s\n%s", f.Violation, scenarioFile(t, f))
			}
		})
	}
}

// scenarioFile formats a finding as a scenario file.
func scenarioFile(t *testing.T, f Finding) string {
	t.Helper()
	var out bytes.Buffer
	if _, err := scenario.Run(strings.NewReader("# "+strings.ReplaceAll(f.Violation, "\n", " ")+"\n"+f.Scenario+"show\n----\n"), &out); err != nil {
		t.Error(err)
	}
	return out.String()
}
