package search

import "github.com/nodefence/nodefence/fencing/scenario"

func isFenced(f scenario.Facts) bool { return f.Case.Storage.MayBeInEffect() }

// deadBMC starts a setting in which only a storage fence can fail the node over.
const deadBMC = "policy storage-fence=rbd\nbmc fails=Unreachable\n"

// storageSettings cover storage fences: nodefence's, and ceph-csi's own.
var storageSettings = []Setting{
	{
		Name:  "a dead BMC, and a storage fence",
		Setup: deadBMC + "policy mode=Fence\n",
		Events: join(machine, leader, []Event{
			{Commands: "crash after-store FenceStorage back=20s", Enabled: hasLeader},
			{Commands: "storage down=true"},
			{Commands: "storage down=false"},
			{Commands: "storage unmet=not_opted_in"},
			{Commands: "bmc ok"},
			{Commands: "node paused=by_otto"},
		}),
	},
	{
		Name:  "a fenced machine that is still running, and operators",
		Setup: deadBMC + "storage driver-fences=true\nkubelet stops\nrun 55s\n",
		Events: join(machine, []Event{
			{Commands: "crash after-store LiftStorage back=20s", Enabled: hasLeader},
			{Commands: "storage down=true"},
			{Commands: "storage unfenced", Enabled: isFenced},
			{Commands: "storage deleted", Enabled: isFenced},
			{Commands: "bmc ok"},
			{Commands: "bmc restarts away=20s wakes=80s"},
			{Commands: "case deleted", Enabled: hasCase},
			{Commands: "taint removed", Enabled: isTainted},
			{Commands: "ask Release force=true", Enabled: hasCase},
			{Commands: "ask Trust", Enabled: hasCase},
			{Commands: "ask Retire", Enabled: hasCase},
		}),
	},
	{
		Name:  "ceph-csi's own fencing, and a BMC that may be wrong",
		Setup: "storage driver-fences=true\n",
		Events: join(machine, leader, []Event{
			{Commands: "bmc says=Off", Enabled: hangs},
			{Commands: "bmc ok"},
			{Commands: "case deleted", Enabled: hasCase},
		}),
	},
}
