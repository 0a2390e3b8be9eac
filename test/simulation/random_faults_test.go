package simulation

import (
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// endBoot ends the machine's current boot.
func (c *chaos) endBoot(h *host) {
	c.noteUnreported(h)
	h.k.running, h.unresponsive, h.dead, h.booting = false, false, false, time.Time{}
}

func (c *chaos) powerOff(h *host) {
	c.endBoot(h)
	h.m.set(func(m *machine) { m.power, m.ours = fencing.Off, false })
}

// powerOn starts a machine that is off, or resets one that is on.
func (c *chaos) powerOn(h *host) {
	c.endBoot(h)
	h.k.boots++
	// The controllers' clocks cannot date a reset that closely follows the last heartbeat.
	shown := c.readFor(h.off, 30*time.Second) || h.m.reportsReset && c.readFor(h.seen.unresponsiveSince, 30*time.Second) && c.oracle.skew.Abs() < 30*time.Second
	h.boot.evident = shown && time.Since(h.troubled) > 30*time.Second && h.boot.withinBound()
	h.m.set(func(m *machine) { m.power, m.ours, m.started, m.resetAt = fencing.On, false, false, time.Now() })
	h.booting = time.Now().Add(bootTime)
}

// stopKubelet stops the kubelet and leaves the operating system running.
func (c *chaos) stopKubelet(h *host) {
	c.noteUnreported(h)
	h.k.running, h.unresponsive = false, true
}

// noteUnreported notes a kubelet that stops before it has reported its boot ID.
func (c *chaos) noteUnreported(h *host) {
	if n := c.node(h.node); n != nil && h.k.running && n.Status.NodeInfo.BootID != bootID(h.node, h.k.boots) {
		h.unreported = true
	}
}

// resumeKubelet resumes the heartbeats of an unresponsive machine, in the same boot.
func (c *chaos) resumeKubelet(h *host) {
	if h.unresponsive && h.m.state() != fencing.Off {
		h.m.set(func(m *machine) { m.power = fencing.On })
		h.k.running, h.unresponsive = true, false
	}
}

// panicKernel crashes the kernel. The machine writes a crash dump, and then restarts.
func (c *chaos) panicKernel(h *host) {
	c.endBoot(h)
	h.dead = true
	boot := h.k.boots
	c.later(c.between(20*time.Second, 150*time.Second), func() {
		if h.dead && h.k.boots == boot && h.m.state() == fencing.On {
			c.logEvent(h.node, "has written its crash dump and restarts")
			c.powerOn(h)
		}
	})
}

// cycle cuts the power, and restores it after a random time.
func (c *chaos) cycle(h *host, longest time.Duration) {
	c.powerOff(h)
	c.later(c.between(2*time.Second, longest), func() {
		if h.m.state() == fencing.Off {
			c.powerOn(h)
		}
	})
}

// rack calls do for the hosts with a running kubelet among up to eight neighbours.
func (c *chaos) rack(do func(*host)) {
	from, size := c.random.IntN(len(c.hosts)), 2+c.random.IntN(7)
	for _, h := range c.hosts[from:min(from+size, len(c.hosts))] {
		if kubeletRuns(h) {
			do(h)
		}
	}
}

// trickle stops one kubelet after another, far enough apart that each failure looks like a single one.
func (c *chaos) trickle() {
	for i, h := range c.hosts {
		c.later(time.Duration(i)*150*time.Second, func() {
			if kubeletRuns(h) {
				c.logEvent(h.node, "its kubelet's certificate expires")
				c.stopKubelet(h)
				h.expired = true
			}
		})
	}
}

func kubeletRuns(h *host) bool    { return h.k.running }
func isOff(h *host) bool          { return h.m.state() == fencing.Off }
func isUnresponsive(h *host) bool { return h.unresponsive && !h.expired }

var machineFaults = []randomFault{
	{"loses its power", 8, kubeletRuns, func(c *chaos, h *host) { c.powerOff(h) }},
	{"is reset", 5, kubeletRuns, func(c *chaos, h *host) { c.powerOn(h) }},
	{"is power cycled", 5, kubeletRuns, func(c *chaos, h *host) { c.cycle(h, 28*time.Second) }},
	{"has a kernel panic and writes a crash dump", 5, kubeletRuns, func(c *chaos, h *host) { c.panicKernel(h) }},
	{"hangs", 7, kubeletRuns, func(c *chaos, h *host) { c.stopKubelet(h) }},
	{"is cut off from the API server, and keeps running", 5, kubeletRuns, func(c *chaos, h *host) { c.stopKubelet(h) }},
	{"is suspended", 3, canSuspend, func(c *chaos, h *host) {
		c.stopKubelet(h)
		h.m.set(func(m *machine) { m.power = fencing.Suspended })
	}},
	{"its kubelet reports NotReady", 3, kubeletRuns, func(_ *chaos, h *host) { h.k.notReady = true }},
	{"its kubelet reports Ready again", 5, func(h *host) bool { return h.k.notReady }, func(_ *chaos, h *host) { h.k.notReady = false }},
	{"resumes its heartbeats in the same boot", 16, isUnresponsive, func(c *chaos, h *host) { c.resumeKubelet(h) }},
	{"resumes its heartbeats in the same boot, but is NotReady", 4, isUnresponsive, func(c *chaos, h *host) {
		h.k.notReady = true
		c.resumeKubelet(h)
	}},
	{"is switched on by an operator", 16, func(h *host) bool { return isOff(h) && !h.expired }, func(c *chaos, h *host) { c.powerOn(h) }},
	{"is reset by an operator, because it is unresponsive", 4, isUnresponsive, func(c *chaos, h *host) { c.powerOn(h) }},
	{"is switched off by an operator", 3, kubeletRuns, func(c *chaos, h *host) { c.powerOff(h) }},
	{"is switched on and off again by an operator", 4, func(h *host) bool { return isOff(h) && h.m.timesPoweredOff() > 0 }, func(c *chaos, h *host) {
		c.powerOn(h)
		c.later(bootTime-5*time.Second, func() { c.powerOff(h) })
	}},
	{"a rack loses its power for a while", 1, nil, func(c *chaos, _ *host) {
		c.rack(func(h *host) {
			c.cycle(h, 200*time.Second)
			c.injectFault(h, "has no power", func(m *machine) { m.failure = fencing.Failure{Kind: fencing.Unreachable, Message: "no power"} })
		})
	}},
	{"a rack is cut off from the API server for a while", 4, nil, func(c *chaos, _ *host) {
		back := c.between(10*time.Second, 200*time.Second)
		c.rack(func(h *host) {
			c.stopKubelet(h)
			c.later(back+c.between(0, 30*time.Second), func() { c.resumeKubelet(h) })
		})
	}},
}

// injectFault injects a BMC fault, which lasts until it is cleared.
func (c *chaos) injectFault(h *host, bmcFault string, change func(*machine)) {
	c.repairBMC(h)
	h.bmcFault = bmcFault
	h.m.set(change)
}

// reportPower makes a BMC report the given power state for d, whatever the true state is.
func (c *chaos) reportPower(h *host, bmcFault string, state fencing.PowerState, d time.Duration) {
	until := time.Now().Add(d)
	c.injectFault(h, bmcFault, func(m *machine) { m.reportedPower, m.reportedUntil = state, until })
	c.clearFaultAfter(h, bmcFault, d)
}

// clearFaultAfter clears the fault after d, unless another has replaced it.
func (c *chaos) clearFaultAfter(h *host, bmcFault string, d time.Duration) {
	c.later(d, func() {
		if h.bmcFault == bmcFault {
			c.repairBMC(h)
		}
	})
}

func (c *chaos) repairBMC(h *host) {
	if other := h.other; other != nil {
		h.other, other.other = nil, nil
		c.repairBMC(other)
	}
	if h.bmcFault == refusesPassword {
		h.refused = time.Now()
	}
	h.bmcFault = ""
	h.longFalseOffEnd = earliest(h.longFalseOffEnd, time.Now())
	if h.m.reportedPower == fencing.Off {
		h.anyFalseOffEnd = time.Now()
	}
	c.redirectBMC(h.node, nil)
	h.m.set(func(m *machine) {
		m.failure, m.hangs, m.ignoresCommands, m.latency = fencing.Failure{}, false, false, 50*time.Millisecond+m.latency%time.Millisecond
		m.reportedPower, m.reportedUntil = fencing.Unknown, time.Time{}
		m.bmcStartedAt = time.Time{}
	})
}

const refusesPassword = "its BMC refuses the password"

func bmcHealthy(h *host) bool { return h.bmcFault == "" }

// swapBMCs swaps the addresses of two BMCs.
func (c *chaos) swapBMCs(h *host) {
	other := c.hosts[c.random.IntN(len(c.hosts))]
	if other == h || !bmcHealthy(other) {
		return
	}
	c.logEvent(other.node, "has the address of the BMC of %s", h.node)
	h.bmcFault, other.bmcFault, h.other, other.other = "exchanged", "exchanged", other, h
	c.redirectBMC(h.node, other.m)
	c.redirectBMC(other.node, h.m)
}

var bmcFaults = []randomFault{
	{"its BMC is unreachable", 4, bmcHealthy, func(c *chaos, h *host) { c.injectFault(h, "unreachable", unreachable) }},
	{"its BMC hangs", 3, bmcHealthy, func(c *chaos, h *host) { c.injectFault(h, "hangs", func(m *machine) { m.hangs = true }) }},
	{"its BMC is slow", 4, bmcHealthy, func(c *chaos, h *host) {
		latency := c.between(time.Second, 12*time.Second)
		c.injectFault(h, "slow", func(m *machine) { m.latency += latency })
	}},
	{"its BMC ignores commands", 3, bmcHealthy, func(c *chaos, h *host) {
		c.injectFault(h, "ignores commands", func(m *machine) { m.ignoresCommands = true })
	}},
	{refusesPassword, 2, bmcHealthy, func(c *chaos, h *host) {
		c.injectFault(h, refusesPassword, func(m *machine) { m.failure = fencing.Failure{Kind: fencing.Unauthorized, Message: "401"} })
	}},
	{"its BMC restarts", 4, bmcHealthy, func(c *chaos, h *host) { c.bmcRestarts(h) }},
	{"its BMC reports a stale power state", 3, bmcHealthy, func(c *chaos, h *host) {
		c.reportPower(h, "stale", h.m.state(), c.between(5*time.Second, 25*time.Second))
	}},
	{"its BMC reports Off for less than the proof window", 5, bmcHealthy, func(c *chaos, h *host) {
		c.reportPower(h, "short false Off", fencing.Off, c.between(5*time.Second, 25*time.Second))
	}},
	{"its BMC reports Off for longer than the proof window", 2, bmcHealthy, func(c *chaos, h *host) {
		d := c.between(35*time.Second, 150*time.Second)
		c.reportPower(h, "long false Off", fencing.Off, d)
		h.longFalseOffEnd = time.Now().Add(d)
	}},
	{"its BMC's address leads to an unrelated machine, which is off", 2, bmcHealthy, func(c *chaos, h *host) {
		h.bmcFault = "unrelated machine"
		c.redirectBMC(h.node, &machine{power: fencing.Off, uuid: uuidOf("node-99"), latency: 50 * time.Millisecond})
	}},
	{"its BMC's address is exchanged with another's", 3, bmcHealthy, func(c *chaos, h *host) { c.swapBMCs(h) }},
	{"its BMC recovers", 20, func(h *host) bool { return !bmcHealthy(h) }, func(c *chaos, h *host) { c.repairBMC(h) }},
}

// network contains the faults of the controllers' connections. The world's lock guards it.
type network struct {
	// failsUntil is when the API server stops failing some calls, and slowUntil is when it stops delaying some.
	failsUntil, slowUntil time.Time
	// noAPIUntil is when each process can reach the API server again. noBMCsUntil is the same for the BMCs.
	noAPIUntil, noBMCsUntil map[string]time.Time
}

// dropRequests fails the calls of a disconnected process, and some calls while the API server is degraded.
func (c *chaos) dropRequests(k call) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch at := time.Now(); {
	case k.resource == "machine":
		if at.Before(c.net.noBMCsUntil[k.process]) {
			return errNoNetwork
		}
	case at.Before(c.net.noAPIUntil[k.process]):
		return errNoNetwork
	case at.Before(c.net.failsUntil) && c.drawFor(100, "before", k.process, k.String()) < 30:
		if k.writes() && c.drawFor(100, "conflict", k.process, k.String()) < 30 {
			return errConflict
		}
		return errTooBusy
	}
	return nil
}

// dropResponses loses the responses to some calls while the API server is degraded.
func (c *chaos) dropResponses(k call) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k.resource != "machine" && time.Now().Before(c.net.failsUntil) && c.drawFor(100, "after", k.process, k.String()) < 15 {
		return errTooBusy
	}
	return nil
}

// callLatency returns the latency of a call to the API server, which differs for each call.
func (c *chaos) callLatency(k call) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k.resource == "machine" {
		return 0
	}
	if time.Now().Before(c.net.slowUntil) && c.drawFor(3, "slow", k.process, k.String()) == 0 {
		return time.Duration(c.drawFor(uint64(9*time.Second), k.process, k.String()))
	}
	return time.Millisecond + time.Duration(c.drawFor(uint64(8*time.Millisecond), k.process, k.String()))
}

func (c *chaos) setNet(change func(*network)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.net)
}

// healNet clears all network faults, and resumes frozen controllers.
func (c *chaos) healNet() {
	c.setNet(func(n *network) {
		n.failsUntil, n.slowUntil = time.Time{}, time.Time{}
		clear(n.noAPIUntil)
		clear(n.noBMCsUntil)
	})
	for _, p := range c.processes {
		c.api.delayWatches(p.name, time.Time{})
		p.thaw()
		p.cancelPlannedFaults()
		p.fault.Store(nil)
	}
}

// randomDeadline returns a random future time.
func (c *chaos) randomDeadline(shortest, longest time.Duration) time.Time {
	return time.Now().Add(c.between(shortest, longest))
}

var clusterFaults = []randomFault{
	{"workloads are stuck", 2, nil, func(c *chaos, _ *host) { c.keepPods = true }},
	{"workloads are no longer stuck", 5, nil, func(c *chaos, _ *host) { c.keepPods = false }},
	{"the mode is Observe", 1, nil, func(c *chaos, _ *host) { c.setMode("Observe") }},
	{"the mode is Confirm", 2, nil, func(c *chaos, _ *host) { c.setMode("Confirm") }},
	{"the mode is Fence", 4, nil, func(c *chaos, _ *host) { c.setMode("Fence") }},
	{"the provider is renamed", 2, nil, func(c *chaos, _ *host) {
		c.swapName("bmcs", "idrac")
		c.oracle.unreadAt = time.Now() // Running proofs start again.
	}},
	{"the nodes move to another group", 1, nil, func(c *chaos, _ *host) { c.swapName("name: workers", "name: storage") }},
	{"the API server fails intermittently", 4, nil, func(c *chaos, _ *host) {
		until := c.randomDeadline(3*time.Second, 40*time.Second)
		c.setNet(func(n *network) { n.failsUntil = until })
	}},
	{"the API server is slow", 3, nil, func(c *chaos, _ *host) {
		until := c.randomDeadline(3*time.Second, 40*time.Second)
		c.setNet(func(n *network) { n.slowUntil = until })
	}},
}

// anyProcess returns a random running process, or nil.
func (c *chaos) anyProcess() *process {
	running := c.runningProcesses()
	if len(running) == 0 {
		return nil
	}
	return running[c.random.IntN(len(running))]
}

// runningProcesses returns the processes that have not ended.
func (c *chaos) runningProcesses() []*process {
	var running []*process
	for _, p := range c.processes {
		if !p.ended() && !p.isDead() {
			running = append(running, p)
		}
	}
	return running
}

// keepTwoReplicas replaces ended controllers, like a Deployment with two replicas.
func (c *chaos) keepTwoReplicas() {
	for alive := len(c.runningProcesses()); alive < 2; alive++ {
		c.skew = 0
		if c.chance(50) {
			c.skew = c.between(-20*time.Second, 20*time.Second)
		}
		c.logEvent("", "%s starts; its clock is wrong by %s", c.start().name, c.skew)
	}
}

// controllerFault returns a fault that affects one random controller.
func controllerFault(name string, weight int, do func(*chaos, *process)) randomFault {
	return randomFault{name, weight, nil, func(c *chaos, _ *host) {
		if p := c.anyProcess(); p != nil {
			c.logEvent("", "... it is %s", p.name)
			do(c, p)
		}
	}}
}

var controllerFaults = []randomFault{
	controllerFault("a controller loses the API server", 3, func(c *chaos, p *process) {
		until := c.randomDeadline(5*time.Second, 90*time.Second)
		c.setNet(func(n *network) { n.noAPIUntil[p.name] = until })
		c.api.delayWatches(p.name, until)
	}),
	controllerFault("a controller's API server loses power or etcd", 3, failRandomServer),
	controllerFault("a controller loses the BMCs", 2, func(c *chaos, p *process) {
		until := c.randomDeadline(5*time.Second, 90*time.Second)
		c.setNet(func(n *network) { n.noBMCsUntil[p.name] = until })
		for _, h := range c.hosts {
			h.troubled = latest(h.troubled, until) // The controller cannot distinguish this from a restart of every BMC (S1).
		}
	}),
	controllerFault("a controller's watches are delayed", 3, func(c *chaos, p *process) {
		c.api.delayWatches(p.name, c.randomDeadline(2*time.Second, 30*time.Second))
	}),
	controllerFault("a controller's watches break", 2, func(c *chaos, p *process) { c.api.breakWatches(p.name, false) }),
	controllerFault("a controller's watches expire", 2, func(c *chaos, p *process) { c.api.breakWatches(p.name, true) }),
	controllerFault("a controller is killed", 3, func(_ *chaos, p *process) { p.kill() }),
	controllerFault("a controller dies at one of its next calls", 4, func(c *chaos, p *process) {
		p.endSoon(1+c.random.IntN(15), ending(c.random.IntN(3)))
	}),
	controllerFault("a controller is stopped", 2, func(_ *chaos, p *process) { p.cancel() }),
	controllerFault("a controller is frozen for a while", 4, func(c *chaos, p *process) {
		p.freeze()
		c.later(c.between(3*time.Second, 100*time.Second), func() {
			c.logEvent("", "%s resumes", p.name)
			p.thaw()
		})
	}),
	controllerFault("a controller is paused at one of its next calls", 3, func(c *chaos, p *process) {
		p.pauseSoon(pause{at: 1 + c.random.IntN(15), lasts: c.between(3*time.Second, 100*time.Second), unaware: c.chance(50)})
	}),
	controllerFault("a controller's clock jumps", 2, func(c *chaos, p *process) {
		skew := c.between(-10*time.Minute, 10*time.Minute)
		c.logEvent("", "... it is wrong by %s now", skew)
		p.setSkew(skew)
	}),
}

var modeLine = regexp.MustCompile(`mode: \w+`)

// setMode changes the mode of all current and future controllers.
func (c *chaos) setMode(mode string) {
	c.reconfigure(modeLine.ReplaceAllString(c.config, "mode: "+mode))
}

// swapName replaces whichever of two names the configuration has with the other.
func (c *chaos) swapName(a, b string) {
	c.reconfigure(strings.NewReplacer(a, b, b, a).Replace(c.config))
}

// reconfigure reloads the configuration of all controllers.
func (c *chaos) reconfigure(next string) {
	if next != c.config {
		c.config = next
		for _, p := range c.runningProcesses() {
			p.reload(c.config)
			c.settle()
		}
	}
}

// injectTwoFaults lets a node fail, with one other fault shortly before or after, and no further ones. That leaves nodefence
// unimpaired for long enough that every deadline applies.
func (c *chaos) injectTwoFaults() {
	c.quiet = true
	inject := func(faults []randomFault) func() {
		return func() {
			for done := false; !done; {
				done = c.injectOneOf(faults)
			}
		}
	}
	c.later(2*time.Minute, inject(slices.Concat(machineFaults, longFaults)))
	c.later(c.between(90*time.Second, 4*time.Minute), inject(randomFaults))
}

// longFaults outlast the wait for a boot.
var longFaults = []randomFault{
	{"hangs", 25, kubeletRuns, (*chaos).stopKubelet},
	{"is cut off with another node, and reconnects later than that", 25, kubeletRuns, func(c *chaos, h *host) {
		back := c.between(2*time.Minute, 6*time.Minute)
		c.stopKubelet(h)
		c.later(back+c.between(5*time.Second, 2*time.Minute), func() { c.resumeKubelet(h) })
		if i := slices.IndexFunc(c.hosts, kubeletRuns); i >= 0 {
			c.stopKubelet(c.hosts[i])
			c.later(back, func() { c.resumeKubelet(c.hosts[i]) })
		}
	}},
	{"hangs during a pause", 15, kubeletRuns, func(c *chaos, h *host) {
		c.annotate(h.node, kube.PausedAnnotation, "maintenance")
		c.stopKubelet(h)
		c.later(c.between(2*time.Minute, 5*time.Minute), func() { c.annotate(h.node, kube.PausedAnnotation, "") })
	}},
}

func (c *chaos) annotate(node, key, value string) {
	n := c.node(node)
	if n == nil || n.Annotations[key] == value {
		return
	}
	c.changeNode(node, func(n *corev1.Node) {
		if value == "" {
			delete(n.Annotations, key)
		} else {
			n.Annotations[key] = value
		}
	})
}

// foreignTaint applies or removes an operator's out-of-service taint.
func (c *chaos) foreignTaint(node string, on bool) {
	n := c.node(node)
	if n == nil {
		return
	}
	has := hasTaint(n, kube.OutOfServiceTaint)
	switch {
	case on && !has:
		c.changeNode(node, func(n *corev1.Node) {
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: kube.OutOfServiceTaint, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute})
		})
	case !on && has && !ownTaint(n):
		c.removeTaint(node)
	}
}

func (c *chaos) removeTaint(node string) {
	if c.node(node) != nil {
		c.changeNode(node, func(n *corev1.Node) {
			n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == kube.OutOfServiceTaint })
		})
	}
}

// removeTaintAnnotations removes the annotations that remain after an operator has removed nodefence's taint.
func (c *chaos) removeTaintAnnotations(node string) {
	for _, key := range taintAnnotations {
		c.annotate(node, key, "")
	}
}

// ownTaint reports whether the node has nodefence's taint, as opposed to one that an operator applied later (S10).
func ownTaint(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		return t.Key == kube.OutOfServiceTaint && t.TimeAdded != nil && n.Annotations[kube.CaseAnnotation] != ""
	})
}

func anyHost(*host) bool { return true }

var operatorFaults = []randomFault{
	{"is paused by an operator", 2, anyHost, func(c *chaos, h *host) { c.annotate(h.node, kube.PausedAnnotation, "a person") }},
	{"is no longer paused", 5, func(h *host) bool { return !h.seen.pausedSince.IsZero() }, func(c *chaos, h *host) { c.annotate(h.node, kube.PausedAnnotation, "") }},
	{"is confirmed off by an operator", 3, isOff, func(c *chaos, h *host) {
		c.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: h.node})
	}},
	{"is to be powered off at an operator's request", 3, isUnresponsive, func(c *chaos, h *host) {
		h.fenceRequested = time.Now()
		c.createRequest(v1alpha1.FencingRequestSpec{Action: "PowerOff", NodeName: h.node})
	}},
	{"is cordoned by an operator", 2, anyHost, func(c *chaos, h *host) { c.cordon(h.node, true) }},
	{"is uncordoned", 2, anyHost, func(c *chaos, h *host) { c.cordon(h.node, false) }},
	{"is tainted by an operator", 1, anyHost, func(c *chaos, h *host) { c.foreignTaint(h.node, true) }},
	{"has an operator's taint removed", 4, func(h *host) bool { return h.seen.foreign }, func(c *chaos, h *host) { c.foreignTaint(h.node, false) }},
	{"has nodefence's taint removed by an operator", 2, func(h *host) bool { return h.seen.ours }, func(c *chaos, h *host) {
		c.removeTaint(h.node)
		h.staleAnnotations = true
	}},
	{"has its pods force-deleted by an operator", 4, func(h *host) bool { return !h.k.running && h.seen.open }, func(c *chaos, h *host) { c.deletePods(h.node) }},
	{"is deleted by an operator", 1, func(h *host) bool { return !h.seen.missing }, func(c *chaos, h *host) {
		if c.node(h.node) != nil {
			c.remove(nodesResource, "", h.node)
			c.remove(leasesResource, corev1.NamespaceNodeLease, h.node)
			// The Node owns its FencingMachine too, if there is one, so the garbage collector deletes it.
			_ = c.api.remove(v1alpha1.FencingMachines, "", h.node)
			h.recordsDeleted = true
		}
	}},
	{"has its case deleted by an operator", 3, func(h *host) bool { return h.seen.open }, func(c *chaos, h *host) {
		if fc := c.newestCase(h.node); fc != nil {
			c.deleteCase(fc)
			// Its proof and its record of what was running are forgotten.
			h.seen.provableSince, h.seen.recordedSince, h.seen.podRemovedAt = time.Time{}, time.Time{}, time.Time{}
			h.seen.downSince, h.boot.resumedAt, h.boot.evident = time.Time{}, time.Time{}, false
			h.recordsDeleted = true
		}
	}},
}

func (c *chaos) cordon(node string, on bool) {
	if n := c.node(node); n != nil && n.Spec.Unschedulable != on {
		c.changeNode(node, func(n *corev1.Node) { n.Spec.Unschedulable = on })
	}
}

// failRandomServer injects a random serverFault.
func failRandomServer(c *chaos, p *process) {
	f := serverFault{main: c.chance(66), noEtcd: c.chance(50)}
	f.leases = !f.main || c.chance(50)
	lasts := reconnectTime
	if c.chance(40) {
		lasts = c.between(reconnectTime, 2*time.Minute)
	}
	c.logEvent("", "... for %s; main connection: %t, Lease connection: %t", lasts, f.main, f.leases)
	p.failServer(f, lasts)
}
