package search

// watchdogSettings cover the proof that a boot has ended, combined with a BMC and a storage fence.
var watchdogSettings = []Setting{
	{
		Name:  "a watchdog, and a BMC that may be dead",
		Setup: "policy mode=Fence fast=true watch=5s\nwatchdog\nbmc fails=Unreachable\n",
		Events: join(machine, leader, []Event{
			{Commands: "watchdog agent-speaks=true\nkubelet stops", Enabled: hasKubelet},
			{Commands: "bmc ok"},
			{Commands: "bmc restarts away=20s wakes=80s", Enabled: hangs},
			{Commands: "case deleted", Enabled: hasCase},
		}),
	},
	{
		Name:  "a watchdog and a storage fence",
		Setup: deadBMC + "watchdog agent-speaks=true\nkubelet stops\nrun 1m\n",
		Events: join(machine, leader[:1], []Event{
			{Commands: "watchdog agent-speaks=false"},
			{Commands: "storage down=true"},
			{Commands: "bmc ok"},
		}),
	},
}
