package fencing_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing/scenario"
)

// TestDrawnStories plays stories drawn from seeds, and holds them against the truth about
// the machine. A failing one is printed as a scenario file; nodefence simulate --seed plays
// it again.
func TestDrawnStories(t *testing.T) {
	seeds := uint64(500)
	if testing.Short() {
		seeds = 100
	}
	taints := 0
	for seed := range seeds {
		file, wrong, err := scenario.Play(seed)
		if err != nil || len(wrong) > 0 {
			t.Errorf("seed %d: %v %q\n%s", seed, err, wrong, file)
		}
		taints += strings.Count(file, "node    tainted")
	}
	if taints < int(seeds)/4 {
		t.Errorf("%d stories with %d taints are too dull to show anything", seeds, taints)
	}
}

// TestDrawnStoryIsAFile: what is drawn can be kept as a scenario and played again, the same.
func TestDrawnStoryIsAFile(t *testing.T) {
	for seed := range uint64(20) {
		file, _, err := scenario.Play(seed)
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		if same, err := scenario.Run(strings.NewReader(file), &out); err != nil || !same {
			t.Errorf("seed %d: same %t, %v\n%s", seed, same, err, out.String())
		}
	}
}
