//go:build integration

package e2e

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/story"
)

// TestLongRecord checks that, with 5,000 stored cases, no command or page is much slower than kubectl's list of them,
// and that status is much faster.
func TestLongRecord(t *testing.T) {
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish}, story.Shortened())
	must(t, story.LongRecord(ctx, w, story.RecordCases, story.RecordWhole))
	must(t, w.StartNodefence(ctx))
	all, err := story.Listings(ctx, w, 3)
	must(t, err)
	list := all[0].Took[0]
	for _, l := range all {
		t.Logf("%-40s %v", l.What, l.Took)
		bound := 2*list + time.Second
		if l.What == "nodefence status" {
			bound = list / 2
		}
		if l.Took[0] > bound {
			t.Errorf("%s took %s, want at most %s (kubectl's list took %s)", l.What, l.Took[0], bound, list)
		}
	}
}
