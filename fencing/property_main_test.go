package fencing_test

import (
	"flag"
	"os"
	"testing"

	"pgregory.net/rapid"
)

// TestMain raises rapid's default of 100 checks, fixes its seed, and keeps it from writing files to the source tree.
// Flags override these settings. The search with fresh seeds passes -rapid.seed=0, which selects a random seed.
func TestMain(m *testing.M) {
	flag.Parse()
	defaults := map[string]string{"rapid.checks": "1000", "rapid.seed": "1", "rapid.nofailfile": "true"}
	if testing.Short() {
		defaults["rapid.checks"] = "1500" // rapid itself divides by five
	}
	flag.Visit(func(f *flag.Flag) { delete(defaults, f.Name) })
	for name, value := range defaults {
		if err := flag.Set(name, value); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}

// TestRandomEventSequences checks the invariants of Decide and Check on random event sequences.
func TestRandomEventSequences(t *testing.T) {
	var sum stream
	rapid.Check(t, func(t *rapid.T) {
		s := newStream(t)
		for range rapid.IntRange(10, 80).Draw(t, "steps") {
			s.step()
		}
		sum.taints += s.taints
		sum.powerOffs += s.powerOffs
		sum.untaints += s.untaints
		sum.distrusts += s.distrusts
		sum.held += s.held
		sum.granted += s.granted
		sum.deletions += s.deletions
		sum.fastActions += s.fastActions
	})
	t.Logf("%d taints, %d power-offs, %d untaints, %d times distrusted, %d times held, %d requests, %d deletions, %d taint.fast actions",
		sum.taints, sum.powerOffs, sum.untaints, sum.distrusts, sum.held, sum.granted, sum.deletions, sum.fastActions)
	if sum.taints == 0 || sum.powerOffs == 0 || sum.untaints == 0 || sum.held == 0 || sum.granted == 0 || sum.deletions == 0 || sum.fastActions == 0 {
		t.Error("the random sequences did not cover every action; see the counts above")
	}
	// A short run averages only four distrusted cases, so it can have none by chance.
	if sum.distrusts == 0 && !testing.Short() {
		t.Error("no random sequence led to a distrusted case")
	}
}
