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
		db := fencing.WorkloadOutage{Kind: "Cluster", Namespace: "shop", Name: "pg", Claims: 1, ReleasedAt: now.Add(-6 * time.Minute), WaitsFor: waitsFor}
		n, _ := OfStuck(fencing.Case{Name: "node-1-abc", Node: "node-1"}, []Loss{{Case: &fencing.Case{}, WorkloadOutage: db}}, now)
		v := n.View("")
		if !strings.Contains(v.Remedy, want) {
			t.Errorf("waiting for %s: got the advice %q, want it to contain %q", waitsFor, v.Remedy, want)
		}
		if !strings.Contains(v.Impact, "down or degraded") {
			t.Errorf("got the impact %q, want it to allow for a degraded workload", v.Impact)
		}
	}
}

func TestStuckWarningReportsNodefencesPowerOff(t *testing.T) {
	now := time.Now()
	db := fencing.WorkloadOutage{Kind: "StatefulSet", Namespace: "shop", Name: "db", ReleasedAt: now.Add(-6 * time.Minute), WaitsFor: "its volume pv-1 to detach"}
	for sent, command := range map[bool]fencing.PowerOffRecord{true: {Attempts: 1, EndedAt: db.ReleasedAt}, false: {}} {
		hold := fencing.Hold{Reason: fencing.ReasonWorkloadsStuck, Remedy: "Repair the admission webhook."}
		n, _ := OfStuck(fencing.Case{Name: "node-1-abc", Node: "node-1", State: fencing.Tainted, PowerOff: command, Hold: hold}, []Loss{{Case: &fencing.Case{}, WorkloadOutage: db}}, now)
		got := n.View("").Remedy
		if strings.Contains(got, "nodefence has sent a power-off") != sent || !strings.Contains(got, "start its machine") {
			t.Errorf("got the advice %q, want it to say to start the machine, and to report a power-off: %t", got, sent)
		}
	}
}
