package search

// watchdogSettings cover the proof that a boot has ended, combined with a BMC and a storage fence.
var watchdogSettings = []Setting{
	{
		Name:   "a watchdog, and a BMC that may be dead",
		Begins: "policy mode=Fence fast=true watch=5s\nwatchdog\nbmc fails=Unreachable\n",
		Events: join(machine, leader, []Event{
			{Does: "watchdog agent-speaks=true\nkubelet stops", May: hasKubelet},
			{Does: "bmc ok"},
			{Does: "bmc restarts away=20s wakes=80s", May: hangs},
			{Does: "case deleted", May: hasCase},
		}),
	},
	{
		Name:   "a watchdog and a storage fence",
		Begins: deadBMC + "watchdog agent-speaks=true\nkubelet stops\nrun 1m\n",
		Events: join(machine, leader[:1], []Event{
			{Does: "watchdog agent-speaks=false"},
			{Does: "storage down=true"},
			{Does: "bmc ok"},
		}),
	},
}
