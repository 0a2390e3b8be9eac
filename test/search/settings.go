package search

import (
	"slices"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// The preconditions of events.
func isOff(f scenario.Facts) bool       { return f.Power == fencing.Off }
func isOn(f scenario.Facts) bool        { return f.Power == fencing.On }
func isSuspended(f scenario.Facts) bool { return f.Power == fencing.Suspended }
func hasKubelet(f scenario.Facts) bool  { return f.KubeletAlive }
func hangs(f scenario.Facts) bool       { return isOn(f) && !f.KubeletAlive }
func hasLeader(f scenario.Facts) bool   { return !f.Down }
func hasCase(f scenario.Facts) bool     { return f.Case.Open() }
func isTainted(f scenario.Facts) bool   { return f.Node.Taint.Present }

// machine lists the events of a machine and its operating system.
var machine = []Event{
	{Commands: "machine loses-power", Enabled: isOn},
	{Commands: "machine loses-power renewal-late=11s", Enabled: hasKubelet},
	{Commands: "machine on boot=60s", Enabled: isOff},
	{Commands: "machine reset boot=60s", Enabled: isOn},
	{Commands: "kubelet stops", Enabled: hasKubelet},
	{Commands: "kubelet starts", Enabled: hangs},
}

// leader lists the crashes of the leader.
var leader = []Event{
	{Commands: "crash back=15s", Enabled: hasLeader},
	{Commands: "crash after-store Taint back=20s", Enabled: hasLeader},
}

// readsOn reports whether the leader has stored a reading that the machine is on.
func readsOn(f scenario.Facts) bool {
	e, _ := f.Case.Newest()
	return hasLeader(f) && hangs(f) && f.Node.NotReady() && e.Power == fencing.On
}

// takeover is a leader that is overdue and may die, and a standby that reads the machine meanwhile. The two clocks may differ.
var takeover = []Event{
	{Commands: "standby reads", Enabled: hasLeader},
	{Commands: "standby reads says=Off", Enabled: readsOn},
	{Commands: "standby reads\ncrash back=33s standby=true skew=-1m", Enabled: hasLeader},
	{Commands: "standby reads\ncrash back=43s standby=true skew=20s", Enabled: hasLeader},
}

// Settings lists every setting to search.
var Settings = slices.Concat(powerSettings, storageSettings, watchdogSettings)

var powerSettings = []Setting{
	{
		Name:  "one BMC that may restart",
		Setup: "policy mode=Fence recover=PowerOn\nbmc last-reset=true reset-takes=20s awake=true\n",
		Events: join(machine, leader, []Event{
			{Commands: "bmc restarts away=20s wakes=80s"},
			{Commands: "bmc fails=Unreachable"},
			{Commands: "bmc ok"},
		}),
	},
	{
		Name:  "a leader that is paused, and resumes after its successor has taken over",
		Setup: "policy mode=Fence start-within=0s\n",
		Events: join(machine, []Event{
			{Commands: "pause before-store Read", Enabled: hasLeader},
			{Commands: "pause before-store PowerOff", Enabled: hasLeader},
			{Commands: "pause before-store Taint", Enabled: hasLeader},
			{Commands: "pause before-patch Taint", Enabled: hasLeader},
			{Commands: "pause before-store Untaint", Enabled: isTainted},
			{Commands: "pause before-patch Untaint", Enabled: isTainted},
			{Commands: "bmc says=Off", Enabled: hangs},
			{Commands: "bmc ok"},
		}),
	},
	{
		Name:  "a taint whose eviction is deferred, and a leader that has died",
		Setup: "policy fast=true\nworkloads stateful\nrun 1m\ncrash after-action Taint back=30s\nmachine loses-power\nrun 50s\n",
		Events: join(machine, leader[:1], []Event{
			{Commands: "crash after-action ForceDelete back=20s", Enabled: hasLeader},
			{Commands: "pause before-patch CompleteTaint", Enabled: hasLeader},
			{Commands: "case deleted", Enabled: hasCase},
			{Commands: "taint removed", Enabled: isTainted},
			{Commands: "node paused=repair"},
			{Commands: "node resumed"},
			{Commands: "workloads stuck"},
			{Commands: "workloads slow"},
			{Commands: "bmc fails=Unreachable"},
		}),
	},
	{
		Name:  "a machine that has rebooted under a deferred taint",
		Setup: "policy fast=true\nworkloads stateful\nrun 1m\ncrash after-action Taint back=30s\nmachine loses-power\nrun 50s\nnode paused=repair\nmachine on boot=60s\nrun 70s\n",
		Events: join(machine, leader[:1], []Event{
			{Commands: "kubelet stops\nrun 1m", Enabled: hasKubelet},
			{Commands: "node resumed"},
		}),
	},
	{
		Name:  "a terminating pod that is deleted before the taint",
		Setup: "policy fast=true\nworkloads stateful\nworkloads terminating\nrun 1m\nbmc fails=Unreachable\nkubelet stops\nrun 1m\n",
		Events: join(machine, leader, []Event{
			{Commands: "ask ConfirmOff"},
			{Commands: "crash after-action ForceDelete back=20s\nask ConfirmOff", Enabled: hasLeader},
			{Commands: "workloads slow"},
			{Commands: "node paused=repair"},
			{Commands: "bmc ok"},
		}),
	},
	{
		Name:  "a standby that reads the machine, and takes over",
		Setup: "policy mode=Fence start-within=0s fast=true watch=5s\n",
		Events: join(takeover, []Event{
			{Commands: "machine loses-power", Enabled: isOn},
			{Commands: "machine loses-power\nstandby reads\ncrash back=33s standby=true", Enabled: func(f scenario.Facts) bool { return isOn(f) && hasLeader(f) }},
			{Commands: "machine loses-power renewal-late=11s", Enabled: hasKubelet},
			{Commands: "machine on boot=10s", Enabled: isOff},
			{Commands: "kubelet stops", Enabled: hasKubelet},
			{Commands: "kubelet starts", Enabled: hangs},
			{Commands: "bmc restarts away=20s wakes=80s", Enabled: hangs},
		}),
	},
	{
		Name:  "a standby that reads a hung machine",
		Setup: "policy mode=Confirm\nkubelet stops\nrun 1m\n",
		Events: join(takeover, []Event{
			{Commands: "machine loses-power", Enabled: isOn},
			{Commands: "machine on boot=10s", Enabled: isOff},
			{Commands: "bmc restarts away=20s wakes=80s", Enabled: readsOn},
		}),
	},
	{
		Name:  "one BMC that may be wrong, and operators",
		Setup: "policy mode=Confirm\n",
		Events: join(machine, []Event{
			{Commands: "bmc says=Off"},
			{Commands: "bmc restarts away=0s wakes=20s"}, // a brief false Off
			{Commands: "bmc restarts away=20s wakes=80s", Enabled: hangs},
			{Commands: "bmc ok"},
			{Commands: "taint removed", Enabled: isTainted},
			{Commands: "taint foreign", Enabled: func(f scenario.Facts) bool { return f.Node.Exists && !f.Node.Taint.Present }},
			{Commands: "case deleted", Enabled: hasCase},
			{Commands: "ask ConfirmOff", Enabled: hasCase},
			{Commands: "ask Release", Enabled: hasCase},
			{Commands: "ask Trust", Enabled: hasCase},
			{Commands: "ask Retire", Enabled: hasCase},
			{Commands: "workloads force-deleted", Enabled: func(f scenario.Facts) bool { return !f.KubeletAlive }},
			{Commands: "kubelet starts ready=False", Enabled: hangs},
			{Commands: "node paused=by_otto"},
		}),
	},
	{
		Name:  "a control plane machine that another fencer may claim",
		Setup: "policy mode=Fence\ncontrol-plane members=3 sound=2 api-servers=2\n",
		Events: join(machine, []Event{
			{Commands: "machine suspend", Enabled: isOn},
			{Commands: "machine resume", Enabled: isSuspended},
			{Commands: "bmc uuid=11111111-2222-3333-4444-555555555555 says=Off"},
			{Commands: "bmc ok"},
			{Commands: "control-plane sound=1"},
			{Commands: "node claimed=another"},
			{Commands: "node unclaimed"},
		}),
	},
	{
		Name:  "two paths, one proof is enough",
		Setup: "policy mode=Fence combine=Any\nalso hypervisor\n",
		Events: join(machine, leader, []Event{
			{Commands: "bmc says=Off"},
			{Commands: "bmc fails=Unreachable"},
			{Commands: "bmc ok"},
			{Commands: "also hypervisor uuid=\nbmc says=Off"}, // the correct provider reports no identity
			{Commands: "also hypervisor fails=Unreachable"},
			{Commands: "also hypervisor ok"},
		}),
	},
	{
		Name:  "two paths to one BMC, and an accurate chassis",
		Setup: "policy mode=Fence combine=Any\nbmc chassis=truthful\nalso ipmi\n",
		Events: join(machine, leader[:1], []Event{
			{Commands: "bmc restarts away=0s wakes=5m\nalso ipmi restarts away=0s wakes=5m", Enabled: hangs}, // an undetected restart
			{Commands: "also ipmi fails=Unreachable"},
			{Commands: "also ipmi ok"},
		}),
	},
	{
		Name:  "two nodes of a cluster, and one slot in the budget",
		Setup: "policy mode=Fence start-within=0s\nanother n2\n" + poweredOff,
		Events: join(pair, onBothNodes([]Event{
			{Commands: "machine on boot=60s", Enabled: isOff},
			{Commands: "bmc fails=Unreachable"},
		}), leader[:1]),
	},
	{
		Name:   "two machines of a control plane of five",
		Setup:  "policy mode=Fence start-within=0s max-concurrent=3\ncontrol-plane members=5 sound=4 api-servers=4\nanother n2\n" + poweredOff,
		Events: join(pair, onBothNodes([]Event{{Commands: "poweroff ignored=true"}}), leader[:1]),
	},
	{
		Name: "a dead node, and two nodes that are each other's only reference",
		Setup: "policy mode=Confirm\ncluster nodes=3\nneighbours none=true\nanother n2\non n2 neighbours none=true\n" +
			"another n3\non n3 neighbours none=true\non n3 machine loses-power\nrun 3m\n",
		Events: join(pair, onBothNodes([]Event{
			{Commands: "bmc says=Off"},
			{Commands: "bmc restarts away=20s wakes=80s", Enabled: hangs},
		})),
	},
	{
		Name:  "a node among others that fail, too",
		Setup: "policy mode=Fence\ncluster nodes=9 not-ready=1\n",
		Events: []Event{
			{Commands: "machine loses-power", Enabled: isOn},
			{Commands: "machine on boot=60s", Enabled: isOff},
			{Commands: "kubelet stops", Enabled: hasKubelet},
			{Commands: "bmc says=Off"},
			{Commands: "bmc ok"},
			{Commands: "cluster not-ready=4"},
			{Commands: "cluster not-ready=0"},
			{Commands: "neighbours lying=2\nbmc says=Off"},
			{Commands: "neighbours on=0"},
			{Commands: "neighbours on=-1 lying=0"},
			{Commands: "api regained"},
		},
	},
}

// poweredOff sets up a hung machine that has been powered off, and whose workloads have not left yet.
const poweredOff = "workloads stuck\nkubelet stops\nrun 3m\n"

// pair lists the basic events of a setting with two nodes.
var pair = onBothNodes([]Event{
	{Commands: "machine loses-power", Enabled: isOn},
	{Commands: "kubelet stops", Enabled: hasKubelet},
	{Commands: "bmc ok"},
})

// onBothNodes returns each event twice, once for each of two nodes.
func onBothNodes(events []Event) []Event {
	all := slices.Clone(events)
	for _, d := range events {
		all = append(all, Event{Commands: "on n2 " + d.Commands, Enabled: d.Enabled, Node: 1})
	}
	return all
}

func join(parts ...[]Event) []Event {
	var all []Event
	for _, p := range parts {
		all = append(all, p...)
	}
	return all
}
