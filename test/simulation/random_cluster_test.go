package simulation

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// chaos injects and logs random faults, and knows the true state of the machines. A run depends only on its seed:
// each second has its own generator and each call its own latency, so the order of goroutines does not matter.
type chaos struct {
	*world
	seed   uint64
	random *rand.Rand // The generator for the current second.
	hosts  []*host
	byNode map[string]*host
	net    network
	oracle oracleState
	// faultsEnded stops new faults, and makes operators start the machines that are off.
	faultsEnded bool
	// quiet suspends random faults.
	quiet bool
	lines []line
	// ceph is nil without storage fencing.
	ceph    *cephWorld
	reached map[milestone]bool
	// covered is measured while faults are injected.
	covered coverage
}

// host is the true state of one node and its machine.
type host struct {
	node string
	m    *machine
	k    *kubelet
	// watchdog and ceph are nil if the seed does not have that feature.
	watchdog *watchdogHost
	ceph     *cephClient
	// booting is when the kubelet of the current boot starts, or zero if none will.
	booting time.Time
	// unresponsive is set if the operating system is running but the kubelet sends no heartbeats.
	unresponsive bool
	// dead is set if the operating system has crashed and the machine still has power.
	dead bool
	// off is when the machine went off. unseen is when it was last not on, or its BMC was faulty.
	off, unseen time.Time
	// bmcFault is the BMC's fault, or "". other is the host with which it has swapped addresses.
	bmcFault string
	other    *host
	// longFalseOffEnd is the end of a false Off that outlasts the proof window. refused is when the BMC last rejected the
	// password.
	longFalseOffEnd, refused time.Time
	// anyFalseOffEnd is the end of the last false Off of any length.
	anyFalseOffEnd time.Time
	// staleAnnotations is set if an operator has removed nodefence's taint but left its annotations. They do not make a later
	// taint nodefence's.
	staleAnnotations bool
	// recordsDeleted is set if an operator has deleted its case or its Node, and with it the record of what nodefence did.
	recordsDeleted bool
	// expired is set if its kubelet's certificate has expired. No operator repairs the machine until the faults end.
	expired bool
	// unreported is set once a boot has ended that renewed its Lease but never reported its boot ID. Its renewals are
	// indistinguishable from those of the previous boot.
	unreported bool
	// troubled is when its BMC was last unable to respond, or a controller unable to read it.
	troubled time.Time
	// fenceRequested is when an operator last requested its power-off.
	fenceRequested time.Time
	// proved is set once any of its cases has proved it off.
	proved bool

	seen nodeView
	boot bootTruth
}

// bootIsRunning reports whether the last boot is still running, or could resume.
func (h *host) bootIsRunning() bool {
	h.m.mu.Lock()
	defer h.m.mu.Unlock()
	return h.m.power != fencing.Off && !h.m.started && !h.dead
}

// visiblyRunning reports whether a machine has been on for so long that a reading must have shown it.
func (c *chaos) visiblyRunning(node string) bool {
	return time.Since(c.byNode[node].unseen) > 45*time.Second
}

// bootTime is the time from power-on to the first heartbeat.
const bootTime = 45 * time.Second

func newChaos(w *world, seed uint64) *chaos {
	c := &chaos{world: w, seed: seed, byNode: map[string]*host{}, reached: map[milestone]bool{}}
	c.net = network{noAPIUntil: map[string]time.Time{}, noBMCsUntil: map[string]time.Time{}}
	c.oracle = oracleState{cases: map[string]*caseView{}}
	c.draw()
	w.receiver = newReceiver()
	w.intercept(c.dropRequests)
	w.interceptResponses(c.dropResponses)
	w.everySecond, w.rejoins, w.discardCalls, w.deterministic, w.workers = c.tick, true, true, true, 1
	w.callLatency, w.onPowerOff, w.taintExcused, w.visiblyRunning = c.callLatency, c.checkPowerOffTruth, c.undetectableFalseOff, c.visiblyRunning
	return c
}

// populate creates the nodes, with staggered heartbeats and BMC latencies.
func (c *chaos) populate(count int) {
	members := []int{0, 0, 1, 3}[c.random.IntN(4)]
	for len(c.nodes) < count {
		c.addNode(fmt.Sprintf("node-%d", len(c.nodes)+1))
	}
	for i, node := range c.nodes {
		h := &host{node: node, m: c.machine(node), k: c.kubelets[node]}
		h.k.renewed = time.Now().Add(-time.Duration(i%10) * time.Second)
		h.m.latency = 50*time.Millisecond + time.Duration(i)*137*time.Microsecond
		h.m.resetAt, h.m.reportsReset = time.Now().Add(-time.Hour), c.chance(40)
		c.hosts, c.byNode[node] = append(c.hosts, h), h
		if i < members {
			c.label(node, controlPlaneLabel, "")
		}
	}
	c.logEvent("", "%d nodes, %d of them in the control plane", count, members)
}

// draw seeds the generator for the current second.
func (c *chaos) draw() { c.random = rand.New(rand.NewPCG(c.seed, uint64(time.Now().Unix()))) }

func (c *chaos) chance(percent int) bool { return c.random.IntN(100) < percent }

func (c *chaos) between(shortest, longest time.Duration) time.Duration {
	return shortest + time.Duration(c.random.Int64N(int64(longest-shortest)/int64(time.Second)+1))*time.Second
}

// drawFor returns a number below n that depends only on the seed, the time and the given strings.
func (c *chaos) drawFor(n uint64, of ...string) uint64 {
	h := fnv.New64a()
	for _, s := range of {
		_, _ = h.Write([]byte(s))
	}
	for _, v := range []uint64{c.seed, uint64(time.Now().UnixNano())} {
		for range 8 {
			_, _ = h.Write([]byte{byte(v)})
			v >>= 8
		}
	}
	v := h.Sum64()
	v ^= v >> 32 // The low bits of FNV are poorly distributed.
	return v % n
}

// tick advances the machines by one second, and may inject a fault.
func (c *chaos) tick() {
	c.draw()
	c.watchStorm(c.oracle.maxUnhealthy)
	for c.api.deliver() {
		c.settle()
	}
	for _, h := range c.hosts {
		c.schedule(h)
		c.updatePort(h)
		c.restartForStaleMounts(h)
		if h.m.takeStart() {
			c.logEvent(h.node, "boots after a power-on by nodefence")
			c.powerOn(h)
		}
		if h.m.state() != fencing.On || !bmcHealthy(h) {
			h.unseen = time.Now()
		}
		if !bmcHealthy(h) {
			h.troubled = latest(h.troubled, time.Now())
		}
		h.m.set(func(m *machine) { h.troubled = latest(h.troubled, m.stalled) })
		switch {
		case h.m.state() != fencing.Off:
			h.off = time.Time{}
		case h.off.IsZero():
			c.endBoot(h) // nodefence may have powered it off.
			h.off = time.Now()
		case c.faultsEnded && time.Since(h.off) > time.Minute:
			c.logEvent(h.node, "is powered on by an operator")
			c.powerOn(h)
		}
		if !h.booting.IsZero() && !time.Now().Before(h.booting) {
			h.booting = time.Time{}
			h.k.running, h.k.renewed = true, time.Time{}
			if !c.faultsEnded && !c.quiet && c.chance(20) {
				c.logEvent(h.node, "renews its Lease before it reports its new boot")
				h.k.postsFrom = c.randomDeadline(5*time.Second, 40*time.Second)
			}
		}
	}
	c.keepTwoReplicas()
	if !c.faultsEnded && !c.quiet && c.chance(10) {
		c.injectOneOf(randomFaults)
	}
	for _, h := range c.hosts {
		c.stepWatchdog(h)
	}
	c.stepCeph()
}

// schedule puts the workload back on a healthy node.
func (c *chaos) schedule(h *host) {
	if !h.k.running || c.drawFor(10, h.node) > 0 {
		return
	}
	n := c.node(h.node)
	if n == nil || ready(n) != corev1.ConditionTrue || hasTaint(n, kube.OutOfServiceTaint) || c.leftOn(h.node) > 0 {
		return
	}
	c.addWorkload(h.node)
}

// randomFault is a fault or a repair, with its relative frequency.
type randomFault struct {
	name   string
	weight int
	// eligible selects the hosts that it can affect. It is nil if the fault concerns no particular node.
	eligible func(h *host) bool
	do       func(c *chaos, h *host)
}

var randomFaults = slices.Concat(correlatedFaults, storageFaults, watchdogFaults, machineFaults, bmcFaults, operatorFaults, clusterFaults, controllerFaults)

// injectOneOf draws a fault by weight, and applies it to a random eligible host. It returns false if there is none.
func (c *chaos) injectOneOf(faults []randomFault) bool {
	total := 0
	for _, d := range faults {
		total += d.weight
	}
	draw := c.random.IntN(total)
	for _, d := range faults {
		if draw -= d.weight; draw >= 0 {
			continue
		}
		if d.eligible == nil {
			c.logEvent("", "%s", d.name)
			d.do(c, nil)
			return true
		}
		eligible := slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool { return !d.eligible(h) })
		if len(eligible) > 0 {
			h := eligible[c.random.IntN(len(eligible))]
			c.logEvent(h.node, "%s", d.name)
			d.do(c, h)
		}
		return len(eligible) > 0
	}
	return false
}

// heal clears all faults, starts all machines, and removes the operators' taints and pauses.
func (c *chaos) heal() {
	c.logEvent("", "all faults are cleared")
	c.faultsEnded, c.due, c.keepPods = true, nil, false
	c.healNet()
	if strings.Contains(c.config, "mode: Observe") {
		c.setMode("Confirm") // Lets nodefence apply and remove pending taints.
	}
	for _, h := range c.hosts {
		c.repairBMC(h)
		h.k.notReady, h.expired = false, false
		c.annotate(h.node, kube.PausedAnnotation, "")
		c.cordon(h.node, false)
		c.foreignTaint(h.node, false)
		if h.staleAnnotations && !h.seen.ours {
			c.removeTaintAnnotations(h.node)
		}
		c.resumeKubelet(h)
		if h.booting.IsZero() && !h.k.running {
			c.powerOn(h)
		}
	}
}

// later calls do after d, between two steps of the world.
func (c *chaos) later(d time.Duration, do func()) {
	c.due = append(c.due, scheduledFunc{time.Now().Add(d), do})
	slices.SortStableFunc(c.due, func(a, b scheduledFunc) int { return a.at.Compare(b.at) })
}

// line is a timeline entry. Its node is "" if it concerns the whole cluster.
type line struct {
	at         time.Time
	node, text string
}

func (c *chaos) logEvent(node, format string, args ...any) {
	c.lines = append(c.lines, line{time.Now(), node, fmt.Sprintf(format, args...)})
}

// timeline returns the timeline of faults and Events for the given nodes, or for all.
func (c *chaos) timeline(nodes []string) string {
	lines := slices.Clone(c.lines)
	c.mu.Lock()
	for _, e := range c.events {
		if e.kind == "Node" {
			lines = append(lines, line{e.at, e.name, "nodefence: " + e.reason + ": " + e.message})
		}
	}
	c.mu.Unlock()
	slices.SortStableFunc(lines, func(a, b line) int { return a.at.Compare(b.at) })
	var b strings.Builder
	for _, l := range lines {
		if len(nodes) > 0 && l.node != "" && !slices.Contains(nodes, l.node) {
			continue
		}
		fmt.Fprintf(&b, "%s %-8s %s\n", l.at.Format("15:04:05.000000"), l.node, l.text)
	}
	return b.String()
}

// cephClient is the true state of a node as a client of Ceph.
type cephClient struct {
	// annotated is set if the operators keep all of the node's addresses in its annotation.
	annotated bool
	// movedIn is the running boot whose workloads have failed over on a storage fence, or 0.
	movedIn int
	// fenced is set while the node has a NetworkFence.
	fenced bool
	// liftedOnFalseProof is set if that fence is lifted after a false Off that nodefence could not detect.
	liftedOnFalseProof bool
}

// addCeph adds a Ceph volume to each workload. On the pod network, a node has two addresses, and only some nodes list
// them.
func (c *chaos) addCeph() {
	c.ceph = newCeph(c.world)
	if c.chance(40) {
		c.logEvent("", "Ceph's monitors run on the pod network")
		c.ceph.usePodNetwork()
	}
	for _, h := range c.hosts {
		h.ceph = &cephClient{annotated: c.ceph.podNetwork && c.chance(70)}
	}
	c.taintExcused = func(node string) bool { return c.undetectableFalseOff(node) || c.ceph.blocked(node) }
}

// blocklisted reports whether Ceph rejects writes from every address of the node.
func (c *chaos) blocklisted(h *host) bool { return c.ceph != nil && c.ceph.blocked(h.node) }

// hasFence reports whether the node has a NetworkFence.
func hasFence(h *host) bool { return h.ceph != nil && h.ceph.fenced }

// stepCeph runs csi-addons, and checks that no running boot regains its storage after a failover (S19).
func (c *chaos) stepCeph() {
	if c.ceph == nil {
		return
	}
	for _, h := range c.hosts {
		h.ceph.fenced = false
		c.configureClient(h)
	}
	for _, f := range c.ceph.fences() {
		c.followFence(f)
	}
	c.ceph.addonsDown = c.ceph.addonsDown && !c.faultsEnded
	c.ceph.callAddons()
	for _, h := range c.hosts {
		switch moved := h.ceph.movedIn; {
		case !h.bootIsRunning(), moved != 0 && moved != h.k.boots:
			h.ceph.movedIn = 0
		case c.blocklisted(h) && c.tainted(h.node) && c.node(h.node).Annotations["nodefence.io/out-of-service-boot-id"] == bootID(h.node, h.k.boots):
			h.ceph.movedIn = h.k.boots
		case moved != 0 && !c.blocklisted(h):
			h.ceph.movedIn = 0
			h.seen.taintExcused = h.ceph.liftedOnFalseProof
			if !h.seen.taintExcused {
				c.violateFor(h.node, "S19: its workloads have failed over, but its old boot can write again")
			}
		}
	}
}

// configureClient adds the addresses to a new Node, and the volume to a new pod.
func (c *chaos) configureClient(h *host) {
	n := c.node(h.node)
	if n == nil || !h.k.running {
		return
	}
	if len(n.Status.Addresses) == 0 {
		c.ceph.setInternalIP(h.node)
	}
	if h.ceph.annotated {
		c.annotate(h.node, storageAddresses, bothAddresses(h.node))
	}
	if pod, err := c.api.get(podsResource, "default", "db-"+h.node); err == nil && pod.GetAnnotations() == nil {
		c.ceph.optIn(h.node)
	}
}

// followFence records a fence's state. After the faults have ended, it does what the alert about that fence asks of operators.
func (c *chaos) followFence(f *unstructured.Unstructured) {
	about := f.GetAnnotations()
	h := c.byNode[about["nodefence.io/node"]]
	h.ceph.fenced = true
	state, _, _ := unstructured.NestedString(f.Object, "spec", "fenceState")
	if state == "Unfenced" {
		h.ceph.liftedOnFalseProof = h.ceph.liftedOnFalseProof || time.Now().Before(h.longFalseOffEnd.Add(finalCheckBound))
		return
	}
	h.ceph.liftedOnFalseProof = false
	v, n := c.openCase(h.node), c.node(h.node)
	switch {
	case !c.faultsEnded, !h.k.running, n == nil, v == nil, v.hold != "StorageFenced" && v.state != "Distrusted":
	case about["nodefence.io/boot-id"] == bootID(h.node, h.k.boots):
		c.logEvent(h.node, "is restarted by an operator, because its storage is fenced")
		c.powerOn(h)
	case about["nodefence.io/node-uid"] != string(n.UID):
		c.logEvent(h.node, "an operator lifts the fence of its deleted Node")
		if err := unstructured.SetNestedField(f.Object, "Unfenced", "spec", "fenceState"); err != nil {
			c.t.Fatal(err)
		}
		c.update(fencesResource, f)
	}
}

func usesCeph(h *host) bool { return h.ceph != nil }

var storageFaults = []randomFault{
	{"csi-addons stops for a while", 3, usesCeph, func(c *chaos, _ *host) {
		c.ceph.addonsDown = true
		c.later(c.between(10*time.Second, 150*time.Second), func() { c.ceph.addonsDown = false })
	}},
	{"csi-addons reports its address again", 4, usesCeph, func(c *chaos, h *host) {
		addresses := c.ceph.addresses(h.node)
		c.ceph.publish(h.node, addresses[c.random.IntN(len(addresses))])
	}},
}

// addWatchdogs adds a hardware watchdog and the real agent to each machine.
func (c *chaos) addWatchdogs() {
	cluster := newWatchdogCluster(c.world)
	for i, h := range c.hosts {
		h.watchdog = cluster.hosts[i]
	}
}

// stopAgents ends the agents, which would otherwise outlive the test.
func (c *chaos) stopAgents() {
	for _, h := range c.hosts {
		if w := h.watchdog; w != nil {
			w.c.each([]*watchdogHost{w}, (*watchdogHost).hangKernel)
		}
	}
}

// stepWatchdog makes a machine's agent and watchdog follow its faults.
func (c *chaos) stepWatchdog(h *host) {
	w := h.watchdog
	if w == nil {
		return
	}
	c.settle() // Agents that start at the same instant would race.
	w.c.hostsMu.Lock()
	defer w.c.hostsMu.Unlock()
	switch {
	case h.m.state() == fencing.Off, w.boot != h.k.boots:
		w.beginBoot(h.k.boots, time.Now())
	case !w.firesAt.IsZero() && !time.Now().Before(w.firesAt):
		c.logEvent(h.node, "is reset by its watchdog")
		c.powerOn(h)
		w.beginBoot(h.k.boots, time.Now())
		if !c.faultsEnded && c.chance(50) {
			c.logEvent(h.node, "stays cut off after the reset")
			h.booting = time.Time{}
			h.unresponsive = true
		}
	case h.dead:
		w.hangKernel()
	case h.k.running:
		w.link = connected
		if time.Now().Before(w.noRouteUntil) {
			w.link = agentWithoutAPI
		}
		if w.agent == nil {
			w.startAgent()
		}
	case h.unresponsive && !h.expired && !h.seen.heartbeatsSince.IsZero():
		c.drawAgentFault(h)
	}
}

// drawAgentFault decides how the cause of a kubelet's failure affects the agent.
func (c *chaos) drawAgentFault(h *host) {
	switch c.random.IntN(4) {
	case 0:
		c.logEvent(h.node, "its agent keeps renewing its Lease")
	case 1:
		c.logEvent(h.node, "its agent reaches only its peers")
		h.watchdog.link = nodeWithoutAPI
	case 2:
		c.logEvent(h.node, "its agent is isolated")
		h.watchdog.link = isolated
	case 3:
		c.logEvent(h.node, "its agent hangs")
		h.watchdog.hangKernel()
	}
}

// canSuspend reports whether a machine can be suspended. An agent arms its watchdog only if it cannot.
func canSuspend(h *host) bool { return kubeletRuns(h) && h.watchdog == nil }

var watchdogFaults = []randomFault{
	{"its agent loses the API server for a while", 3, func(h *host) bool { return kubeletRuns(h) && h.watchdog != nil }, func(c *chaos, h *host) {
		h.watchdog.noRouteUntil = c.randomDeadline(10*time.Second, 3*time.Minute)
	}},
}
