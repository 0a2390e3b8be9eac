package fencing_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing/scenario"
)

// TestDrawnScenarios runs scenarios generated from seeds, and checks them against the machine's true state. It prints a
// failure as a scenario file, which nodefence simulate --seed reproduces.
func TestDrawnScenarios(t *testing.T) {
	seeds := uint64(500)
	if testing.Short() {
		seeds = 100
	}
	taints := 0
	for seed := range seeds {
		file, violations, err := scenario.Play(seed)
		if err != nil || len(violations) > 0 {
			t.Errorf("seed %d: got error %v and the violations %q, want neither\n%s", seed, err, violations, file)
		}
		taints += strings.Count(file, "node    tainted")
	}
	if taints < int(seeds)/4 {
		t.Errorf("%d scenarios produced %d taints, want at least %d", seeds, taints, seeds/4)
	}
}

// TestDrawnScenarioCanBeSaved checks that a generated scenario can be saved and rerun with the same transcript.
func TestDrawnScenarioCanBeSaved(t *testing.T) {
	for seed := range uint64(20) {
		file, _, err := scenario.Play(seed)
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		if same, err := scenario.Run(strings.NewReader(file), &out); err != nil || !same {
			t.Errorf("seed %d: got same = %t and error %v, want the same transcript\n%s", seed, same, err, out.String())
		}
	}
}
