package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing/scenario"
)

// TestStepsAreOnTime checks that a step is taken when it is due, and not at the next unrelated decision.
func TestStepsAreOnTime(t *testing.T) {
	for name, c := range map[string]struct{ commands, want string }{
		"two renewals refute a proof after a minute": {
			"kubelet stops\nbmc says=Off\nrun 3m\nlease renewed\nrun 10s\nlease renewed\nrun 2m", "4:00  case    Distrusted"},
		"a broken node gets its case after a minute": {
			"kubelet starts ready=False\nrun 3s\nlease renewed\nkubelet starts ready=False\nrun 2m", "1:00  case    Suspected"},
		"the hold for a storage fence ends with the heartbeats": {
			"policy storage-fence=rbd\nbmc fails=Unreachable\nkubelet stops\nrun 2m\nkubelet starts\nrun 61s\nkubelet stops\nrun 1m", "3:15  case    no longer held for StorageFenced"},
	} {
		got, err := scenario.New().Exec(c.commands)
		if err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%s: got error %v and this transcript, want the line %q\n%s", name, err, c.want, got)
		}
	}
}
