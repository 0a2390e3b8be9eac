package message

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// The advice does not depend on the scheduler's message, so it must fit every cause, and a workload that is only degraded.
func TestStuckPageCoversLocalDisksAndStorageLocks(t *testing.T) {
	now := time.Now()
	for waitsFor, want := range map[string]string{
		"a node to be scheduled on: 2 node(s) didn't match PersistentVolume's node affinity": "local disk, repair that machine",
		"its volume pv-1 to attach to node-2: the LUN is reserved":                           "Do not break a storage lock",
	} {
		db := fencing.Outage{Kind: "Cluster", Namespace: "shop", Name: "pg", Claims: 1, ReleasedAt: now.Add(-6 * time.Minute), WaitsFor: waitsFor}
		n, _ := OfStuck(fencing.Case{Name: "node-1-abc", Node: "node-1"}, []Loss{{Outage: db}}, now)
		v := n.View("")
		if !strings.Contains(v.Remedy, want) {
			t.Errorf("waiting for %s: got the advice %q, want it to contain %q", waitsFor, v.Remedy, want)
		}
		if !strings.Contains(v.Impact, "down or degraded") {
			t.Errorf("got the impact %q, want it to allow for a degraded workload", v.Impact)
		}
	}
}
