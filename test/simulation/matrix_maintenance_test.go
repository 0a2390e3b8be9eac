package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// preparation is a step that the maintenance table asks for before some work on node-1.
type preparation struct {
	text     string
	do, undo func(*product)
}

var (
	drainFirst = preparation{
		text: "drain the node",
		do:   func(p *product) { p.drainVictim(detached) },
		undo: func(p *product) { p.cordon(p.target(), false) },
	}
	pauseFirst = preparation{
		text: "[pause it](#pause-a-node-for-maintenance)",
		do:   func(p *product) { p.pauseVictim(2 * time.Hour) },
		undo: (*product).endPause,
	}
	disarmFirst = preparation{
		text: "[disarm any watchdog](providers/watchdog.md#operate-the-agent)",
		do:   func(p *product) { p.disarmWatchdog(p.target()) },
		undo: (*product).rearmWatchdog,
	}
)

// rearmWatchdog lets the kubelet of node-1 start a new agent, if the site has watchdogs.
func (p *product) rearmWatchdog() {
	if p.watchdogs == nil {
		return
	}
	p.watchdogs.each(p.watchdogs.hosts, func(h *watchdogHost) {
		if h.node == p.target() {
			h.agent = nil
		}
	})
}

// plannedTask is a row of the table in docs/maintenance.md.
type plannedTask struct {
	name, work   string
	preparations []preparation
	// platforms restricts the row, if set.
	platforms []platform
	begin     func(*product)
	lasts     time.Duration
	// finish ends the work, unless starting the machine and its kubelet is enough.
	finish       func(*product)
	restartsBMCs bool
}

// longWork outlasts every wait for a boot, and the 30 minutes before QuorumAtRisk.
const longWork = 35 * time.Minute

var plannedTasks = []plannedTask{{
	name: "guest-reboot", work: "Reboot a virtual machine, within 4 minutes", platforms: withVirtualMachines,
	preparations: []preparation{drainFirst},
	begin:        (*product).rebootUntilRepair, lasts: 4 * time.Minute,
}, {
	name: "server-reboot", work: "Reboot a physical server, within 9 minutes", platforms: bareMetal,
	preparations: []preparation{drainFirst},
	begin:        (*product).rebootUntilRepair, lasts: 9 * time.Minute,
}, {
	name: "kubelet", work: "Upgrade the kubelet, k3s or RKE2, within 4 minutes",
	preparations: []preparation{drainFirst},
	begin:        (*product).stopKubelet, lasts: 4 * time.Minute,
}, {
	name: "runtime", work: "Upgrade the container runtime, within 4 minutes",
	preparations: []preparation{drainFirst},
	begin:        func(p *product) { p.kubelets[p.target()].notReady = true }, lasts: 4 * time.Minute,
}, {
	name: "firmware", work: "Update the BIOS, or take longer for any of the work above",
	preparations: []preparation{drainFirst, pauseFirst},
	begin:        (*product).rebootUntilRepair, lasts: longWork,
}, {
	name: "hardware", work: "Shut down or unplug a machine, for example to repair it", platforms: bareMetal, restartsBMCs: true,
	preparations: []preparation{drainFirst, pauseFirst},
	begin:        (*product).unplug, lasts: longWork, finish: (*product).plugIn,
}, {
	name: "switch", work: "Disconnect a node, for example to restart its switch",
	preparations: []preparation{drainFirst, pauseFirst, disarmFirst},
	begin:        isolating("node-1"), lasts: 15 * time.Minute,
}, {
	name: "long-snapshot", work: "Take a snapshot that freezes a guest for more than 30 seconds", platforms: hypervisorPlatforms,
	preparations: []preparation{drainFirst, pauseFirst},
	begin:        (*product).hangKernel, lasts: 12 * time.Minute, finish: (*product).thawGuest,
}, {
	name: "snapshot", work: "Take a shorter snapshot", platforms: hypervisorPlatforms,
	begin: (*product).hangKernel, lasts: 30 * time.Second, finish: (*product).thawGuest,
}, {
	name: "migration", work: "Live-migrate guests to another host", platforms: hypervisorPlatforms,
	begin: (*product).evacuateHost, lasts: 3 * time.Minute, finish: (*product).returnHost,
}, {
	name: "bmc", work: "Update a BMC's firmware, within 10 minutes", platforms: bareMetal, restartsBMCs: true,
	begin: func(p *product) { p.setEndpointDown(p.endpoint(), true) }, lasts: 10 * time.Minute,
	finish: func(p *product) { p.restartEndpoint(p.endpoint()) },
}}

// maintenanceTable returns the published form of plannedTasks.
func maintenanceTable() string {
	table := "| Work | Before you start |\n|---|---|\n"
	for _, row := range plannedTasks {
		var steps []string
		for _, step := range row.preparations {
			steps = append(steps, step.text)
		}
		text := strings.Join(steps, ", then ")
		if text == "" {
			text = "no preparation is needed"
		}
		table += fmt.Sprintf("| %s | %s. |\n", row.work, sentenceCase(text))
	}
	return table
}

// operation returns the prepared work as a row of the fault matrix that permits neither a page nor a power-off.
func (m plannedTask) operation() faultRow {
	return faultRow{
		name: m.name, platforms: m.platforms, restartsBMCs: m.restartsBMCs, confirm: pagesNobody,
		inject: m.start, lasts: [2]time.Duration{m.lasts, m.lasts}, repair: m.complete,
	}
}

func (m plannedTask) start(p *product) {
	for _, step := range m.preparations {
		step.do(p)
		p.run(2 * time.Second)
	}
	m.begin(p)
}

func (m plannedTask) complete(p *product) {
	node := p.target()
	if m.finish != nil {
		m.finish(p)
	}
	p.repair(node)
	p.victim().bootsUntil = time.Time{}
	p.await(5*time.Minute, "Ready", func() bool { return p.kubelets[node].running && ready(p.node(node)) == corev1.ConditionTrue })
	for _, step := range slices.Backward(m.preparations) {
		step.undo(p)
	}
	if p.victim().watchdogBoot != 0 {
		p.t.Error("got a reset by the watchdog, want none")
	}
}

// runs returns the installations on which to follow the row. All have the manual's unattended settings, which act soonest, and a
// platform that hides reboots. A control plane guest lacks whenSilent, so the work of a hypervisor also runs on a worker.
func (m plannedTask) runs() (runs []matrixRun) {
	for _, r := range m.operation().cells() {
		hidesReboots := r.platform == onIPMI || r.platform == onVSphere
		wantedSize := r.size == 3 || slices.Equal(m.platforms, hypervisorPlatforms)
		if r.mode != guideMode || r.leaderFails || !hidesReboots || !wantedSize {
			continue
		}
		runs = append(runs, r)
		if r.admits(fallbackWatchdog) {
			runs = append(runs, r.with(fallbackWatchdog))
		}
	}
	return runs
}

// TestMaintenanceTable follows each row of the published table. Nobody may be paged, and the machine must be left alone.
func TestMaintenanceTable(t *testing.T) {
	t.Parallel()
	for _, row := range plannedTasks {
		for i, r := range row.runs() {
			t.Run(r.String(), func(t *testing.T) {
				t.Parallel()
				r.seed, r.distribution = uint64(i), distributions[i%len(distributions)]
				withProduct(t, r.site, func(p *product) { p.checkFault(r.row) })
			})
		}
	}
}
