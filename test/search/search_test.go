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
	depth  = flag.Int("depth", 0, "maximum length of a sequence of events; 0 for no limit")
	states = flag.Int("states", 8000, "number of states to search for each setting")
)

// TestSearch: no state is reached in which something is so that must never be. A find is printed as a
// scenario file, to be kept in fencing/testdata/scenarios.
func TestSearch(t *testing.T) {
	bounds := Bounds{Depth: *depth, States: *states, Workers: runtime.GOMAXPROCS(0)}
	if bounds.Depth == 0 {
		bounds.Depth = 1000
	}
	for _, s := range Settings {
		t.Run(s.Name, func(t *testing.T) {
			r, err := Run(s, bounds)
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%d kinds of events, all orders of %d of them, %d states", len(s.Deeds), r.Depth, r.States)
			for i, f := range r.Finds {
				if i == 3 {
					t.Logf("and %d more", len(r.Finds)-i)
					break
				}
				t.Errorf("%s\n%s", f.Wrong, file(t, f))
			}
		})
	}
}

// file gives a find as a scenario.
func file(t *testing.T, f Find) string {
	t.Helper()
	var out bytes.Buffer
	if _, err := scenario.Run(strings.NewReader("# "+strings.ReplaceAll(f.Wrong, "\n", " ")+"\n"+f.Story+"show\n----\n"), &out); err != nil {
		t.Error(err)
	}
	return out.String()
}
