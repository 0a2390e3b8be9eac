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
func hasKubelet(f scenario.Facts) bool  { return f.Speaks }
func hangs(f scenario.Facts) bool       { return isOn(f) && !f.Speaks }
func isLed(f scenario.Facts) bool       { return !f.Down }
func hasCase(f scenario.Facts) bool     { return f.Case.Open() }
func isTainted(f scenario.Facts) bool   { return f.Node.Taint.Present }

// machine lists the events of a machine and its operating system.
var machine = []Event{
	{Does: "machine loses-power", May: isOn},
	{Does: "machine loses-power renewal-late=11s", May: hasKubelet},
	{Does: "machine on boot=60s", May: isOff},
	{Does: "machine reset boot=60s", May: isOn},
	{Does: "kubelet stops", May: hasKubelet},
	{Does: "kubelet starts", May: hangs},
}

// leader lists the crashes of the leader.
var leader = []Event{
	{Does: "crash back=15s", May: isLed},
	{Does: "crash after-store Taint back=20s", May: isLed},
}

// readsOn reports whether the leader has stored a reading that the machine is on.
func readsOn(f scenario.Facts) bool {
	e, _ := f.Case.Newest()
	return isLed(f) && hangs(f) && f.Node.NotReady() && e.Power == fencing.On
}

// takeover is a leader that is overdue and may die, and a standby that reads the machine meanwhile. The two clocks may differ.
var takeover = []Event{
	{Does: "standby reads", May: isLed},
	{Does: "standby reads says=Off", May: readsOn},
	{Does: "standby reads\ncrash back=33s standby=true skew=-1m", May: isLed},
	{Does: "standby reads\ncrash back=43s standby=true skew=20s", May: isLed},
}

// Settings lists every setting to search.
var Settings = slices.Concat(powerSettings, storageSettings, watchdogSettings)

var powerSettings = []Setting{
	{
		Name:   "one BMC that may restart",
		Begins: "policy mode=Fence recover=PowerOn\nbmc last-reset=true reset-takes=20s awake=true\n",
		Events: join(machine, leader, []Event{
			{Does: "bmc restarts away=20s wakes=80s"},
			{Does: "bmc fails=Unreachable"},
			{Does: "bmc ok"},
		}),
	},
	{
		Name:   "a leader that is paused, and resumes after its successor has taken over",
		Begins: "policy mode=Fence start-within=0s\n",
		Events: join(machine, []Event{
			{Does: "pause before-store Read", May: isLed},
			{Does: "pause before-store PowerOff", May: isLed},
			{Does: "pause before-store Taint", May: isLed},
			{Does: "pause before-patch Taint", May: isLed},
			{Does: "pause before-store Untaint", May: isTainted},
			{Does: "pause before-patch Untaint", May: isTainted},
			{Does: "bmc says=Off", May: hangs},
			{Does: "bmc ok"},
		}),
	},
	{
		Name:   "a standby that reads the machine, and takes over",
		Begins: "policy mode=Fence start-within=0s fast=true watch=5s\n",
		Events: join(takeover, []Event{
			{Does: "machine loses-power", May: isOn},
			{Does: "machine loses-power\nstandby reads\ncrash back=33s standby=true", May: func(f scenario.Facts) bool { return isOn(f) && isLed(f) }},
			{Does: "machine loses-power renewal-late=11s", May: hasKubelet},
			{Does: "machine on boot=10s", May: isOff},
			{Does: "kubelet stops", May: hasKubelet},
			{Does: "kubelet starts", May: hangs},
			{Does: "bmc restarts away=20s wakes=80s", May: hangs},
		}),
	},
	{
		Name:   "a standby that reads a hung machine",
		Begins: "policy mode=Confirm\nkubelet stops\nrun 1m\n",
		Events: join(takeover, []Event{
			{Does: "machine loses-power", May: isOn},
			{Does: "machine on boot=10s", May: isOff},
			{Does: "bmc restarts away=20s wakes=80s", May: readsOn},
		}),
	},
	{
		Name:   "one BMC that may be wrong, and operators",
		Begins: "policy mode=Confirm\n",
		Events: join(machine, []Event{
			{Does: "bmc says=Off"},
			{Does: "bmc restarts away=0s wakes=20s"}, // a brief false Off
			{Does: "bmc restarts away=20s wakes=80s", May: hangs},
			{Does: "bmc ok"},
			{Does: "taint removed", May: isTainted},
			{Does: "taint foreign", May: func(f scenario.Facts) bool { return f.Node.Exists && !f.Node.Taint.Present }},
			{Does: "case deleted", May: hasCase},
			{Does: "ask ConfirmOff", May: hasCase},
			{Does: "ask Release", May: hasCase},
			{Does: "ask Trust", May: hasCase},
			{Does: "ask Retire", May: hasCase},
			{Does: "workloads force-deleted", May: func(f scenario.Facts) bool { return !f.Speaks }},
			{Does: "kubelet starts ready=False", May: hangs},
			{Does: "node paused=by_otto"},
		}),
	},
	{
		Name:   "a control plane machine that another fencer may claim",
		Begins: "policy mode=Fence\ncontrol-plane members=3 sound=2 api-servers=2\n",
		Events: join(machine, []Event{
			{Does: "machine suspend", May: isOn},
			{Does: "machine resume", May: isSuspended},
			{Does: "bmc uuid=11111111-2222-3333-4444-555555555555 says=Off"},
			{Does: "bmc ok"},
			{Does: "control-plane sound=1"},
			{Does: "node claimed=another"},
			{Does: "node unclaimed"},
		}),
	},
	{
		Name:   "two paths, one proof is enough",
		Begins: "policy mode=Fence combine=Any\nalso hypervisor\n",
		Events: join(machine, leader, []Event{
			{Does: "bmc says=Off"},
			{Does: "bmc fails=Unreachable"},
			{Does: "bmc ok"},
			{Does: "also hypervisor uuid=\nbmc says=Off"}, // the correct provider reports no identity
			{Does: "also hypervisor fails=Unreachable"},
			{Does: "also hypervisor ok"},
		}),
	},
	{
		Name:   "two paths to one BMC, and an accurate chassis",
		Begins: "policy mode=Fence combine=Any\nbmc chassis=truthful\nalso ipmi\n",
		Events: join(machine, leader[:1], []Event{
			{Does: "bmc restarts away=0s wakes=5m\nalso ipmi restarts away=0s wakes=5m", May: hangs}, // an undetected restart
			{Does: "also ipmi fails=Unreachable"},
			{Does: "also ipmi ok"},
		}),
	},
	{
		Name:   "two nodes of a cluster, and one slot in the budget",
		Begins: "policy mode=Fence start-within=0s\nanother n2\n" + poweredOff,
		Events: join(pair, each2([]Event{
			{Does: "machine on boot=60s", May: isOff},
			{Does: "bmc fails=Unreachable"},
		}), leader[:1]),
	},
	{
		Name:   "two machines of a control plane of five",
		Begins: "policy mode=Fence start-within=0s max-concurrent=3\ncontrol-plane members=5 sound=4 api-servers=4\nanother n2\n" + poweredOff,
		Events: join(pair, each2([]Event{{Does: "poweroff ignored=true"}}), leader[:1]),
	},
	{
		Name: "a dead node, and two nodes that are each other's only reference",
		Begins: "policy mode=Confirm\ncluster nodes=3\nneighbours none=true\nanother n2\non n2 neighbours none=true\n" +
			"another n3\non n3 neighbours none=true\non n3 machine loses-power\nrun 3m\n",
		Events: join(pair, each2([]Event{
			{Does: "bmc says=Off"},
			{Does: "bmc restarts away=20s wakes=80s", May: hangs},
		})),
	},
	{
		Name:   "a node among others that fail, too",
		Begins: "policy mode=Fence\ncluster nodes=9 not-ready=1\n",
		Events: []Event{
			{Does: "machine loses-power", May: isOn},
			{Does: "machine on boot=60s", May: isOff},
			{Does: "kubelet stops", May: hasKubelet},
			{Does: "bmc says=Off"},
			{Does: "bmc ok"},
			{Does: "cluster not-ready=4"},
			{Does: "cluster not-ready=0"},
			{Does: "neighbours lying=2\nbmc says=Off"},
			{Does: "neighbours on=0"},
			{Does: "neighbours on=-1 lying=0"},
			{Does: "api regained"},
		},
	},
}

// poweredOff sets up a hung machine that has been powered off, and whose workloads have not left yet.
const poweredOff = "workloads stuck\nkubelet stops\nrun 3m\n"

// pair lists the basic events of a setting with two nodes.
var pair = each2([]Event{
	{Does: "machine loses-power", May: isOn},
	{Does: "kubelet stops", May: hasKubelet},
	{Does: "bmc ok"},
})

// each2 returns each event twice, once for each of two nodes.
func each2(events []Event) []Event {
	all := slices.Clone(events)
	for _, d := range events {
		all = append(all, Event{Does: "on n2 " + d.Does, May: d.May, Node: 1})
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
