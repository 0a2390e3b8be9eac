package inspect_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing/journal"
)

// TestReplay checks that a replay reproduces the recorded decisions, and shows the differences under another policy.
func TestReplay(t *testing.T) {
	decisions, err := journal.Read(viewtest.Play(t, "node-1", viewtest.Stories["node-1"]).Status.ZippedJournal)
	if err != nil {
		t.Fatal(err)
	}
	wantGolden(t, "replay.txt", inspect.ReplayDocument(inspect.ReplayChanged("node-1-case", decisions, decisions)).Text(document.Style{Width: width}))
	for i := range decisions {
		decisions[i].Policy.Hold = 2 * time.Minute
	}
	wantGolden(t, "replay-other.txt", inspect.ReplayDocument(inspect.ReplayChanged("node-1-case", decisions, decisions)).Text(document.Style{Width: width}))
}
