package scenario

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// generate generates a scenario from a seed: about half an hour of faults on one node, followed by
// their repair. The result is deterministic.
func generate(seed uint64) string {
	d := &generator{random: rand.New(rand.NewPCG(seed, 1)), on: true, kubeletRunning: true}
	d.addLine("# Generated from seed %d.", seed)
	d.addLine("transcript verdicts=false")
	d.addLine("policy mode=%s recover=%s", d.pick("Observe", "Confirm", "Fence", "Fence"), d.pick("LeaveOff", "PowerOn"))
	d.addLine("bmc last-reset=%s", d.pick("true", "false"))
	if seed%3 == 0 { // This draws no number, so that a seed keeps its faults.
		d.addLine("driver %s", []string{"ipmi", "fenceagent"}[seed%2])
	}
	for range 4 {
		for range 2 + d.random.IntN(3) {
			d.incident()
			d.addLine("run %ds", 1+d.random.IntN(150))
		}
		d.addLine("%s", separator+"\n")
	}
	d.repairAll()
	return d.text.String()
}

// generator tracks the machine's state to keep a scenario possible. For example, no kubelet starts
// on a machine that is off.
type generator struct {
	random                     *rand.Rand
	text                       strings.Builder
	on, kubeletRunning, asleep bool
}

func (g *generator) addLine(format string, args ...any) { fmt.Fprintf(&g.text, format+"\n", args...) }

func (g *generator) pick(from ...string) string { return from[g.random.IntN(len(from))] }

// incident adds one random event.
func (g *generator) incident() {
	if g.random.IntN(2) == 0 {
		g.machine()
		return
	}
	g.addLine("%s", g.pick(
		"bmc ok", "bmc ok", "bmc fails=TimedOut", "bmc fails=Unreachable", "bmc fails=Busy retry-after=20s", "bmc flap=true", "bmc latency=7s",
		"bmc says=Off", "bmc conflict=the_chassis_is_On", "bmc uuid=11111111-2222-3333-4444-555555555555",
		"poweroff ignored=true", "poweroff ignored=false", "poweroff fails=Forbidden", "poweroff takes=25s",
		"node paused=by_otto", "node resumed", "node claimed=medik8s-lease", "node unclaimed", "node ordered=detector", "node unordered",
		"cluster in-action=1", "cluster in-action=0", "cluster not-ready=4", "cluster not-ready=0", "api regained",
		"workloads stuck", "workloads return", "taint removed", "case deleted", "crash back=15s", "crash back=90s",
		"crash after-store Taint back=20s", "crash after-action Taint back=20s", "crash before-store PowerOff back=20s", "crash after-store PowerOff back=20s",
		"ask ConfirmOff", "ask ConfirmOff force=true", "ask PowerOff", "ask PowerOff force=true", "ask Release", "ask Release force=true", "ask Trust",
	))
}

// machine adds an event of the machine or its operating system.
func (g *generator) machine() {
	switch {
	case g.asleep:
		g.addLine("machine resume")
		g.asleep = false
		g.kubeletRunning = true
	case !g.on:
		g.addLine("machine on boot=%s", g.pick("20s", "60s", "4m"))
		g.on = true
		g.kubeletRunning = true
	case !g.kubeletRunning && g.random.IntN(2) == 0:
		g.addLine("kubelet starts")
		g.kubeletRunning = true
	default:
		switch g.random.IntN(6) {
		case 0, 1:
			g.addLine("machine loses-power")
			g.on = false
		case 2:
			g.addLine("machine reset boot=%s", g.pick("30s", "90s"))
			g.kubeletRunning = true
		case 3:
			g.addLine("machine cycle off=%s boot=40s\nrun 2m", g.pick("3s", "12s", "25s"))
			g.kubeletRunning = true
		case 4:
			g.addLine("machine suspend")
			g.asleep = true
		default:
			g.addLine("kubelet stops")
			g.kubeletRunning = false
		}
	}
}

// repairAll ends every fault, restarts the machine, and has an operator trust it again.
func (g *generator) repairAll() {
	g.addLine("# All faults are repaired.")
	g.addLine("bmc ok\npoweroff ignored=false takes=3s\nnode resumed\nnode unclaimed\ncluster in-action=0 not-ready=0\nworkloads leave")
	g.addLine("machine reset boot=60s\nrun 10m\nmachine reset boot=60s\nrun 30m\nask Trust\nrun 10m\nshow\n%s\n", separator)
}

// Play runs the scenario that generate returns for seed. It returns the file with its transcript,
// and any safety violations, including a taint or case that remains after the repair.
func Play(seed uint64) (file string, violations []string, err error) {
	var out strings.Builder
	steps, err := Parse(strings.NewReader(generate(seed)))
	if err != nil {
		return "", nil, err
	}
	w := New()
	for _, s := range steps {
		got, err := w.Exec(s.Commands)
		fmt.Fprintf(&out, "%s%s%s\n%s\n", s.Comment, s.Commands, separator, got)
		if err != nil {
			return out.String(), nil, err
		}
	}
	c := w.ctl.stored
	if w.node.Taint.Present {
		w.violations = append(w.violations, "S10: the node recovered long ago, but is still tainted")
	}
	if c.Open() {
		w.violations = append(w.violations, fmt.Sprintf("S9: the node recovered long ago, but the case is still %s", c.State))
	}
	return out.String(), w.violations, nil
}
