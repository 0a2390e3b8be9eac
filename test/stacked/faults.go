package stacked

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

const (
	// settleTime lets both replicas see two heartbeats of each node before the fault.
	settleTime = 20 * time.Second
	// rerouteAfter is how long a virtual IP or a load balancer takes to leave a failed API server.
	rerouteAfter = 5 * time.Second
	// outageLasts is long enough to end the term of a leader.
	outageLasts = 25 * time.Second
	// quietTime is how long the trial watches for late alerts and exits.
	quietTime = 15 * time.Second
)

func (c *cluster) runTrial(ctx context.Context) (r Result) {
	c.setUp(ctx)
	c.timeline.beginFault()
	if c.has(rollingRestart) {
		c.restartAPIServers(ctx)
	} else {
		r = c.failOver(ctx)
	}
	time.Sleep(quietTime)
	for _, m := range c.machines {
		if m == c.failing() && !c.has(rollingRestart) {
			continue
		}
		if m.program(nodefence).exits > 0 {
			c.timeline.violatef("the replica on %s exited", m.name())
		}
		if m.hardware.Power() != lab.On {
			c.timeline.violatef("%s was powered off", m.name())
		}
	}
	must(c.timeline.err())
	return r
}

func (c *cluster) setUp(ctx context.Context) {
	c.createNetwork(ctx)
	c.startDNS(ctx)
	c.startReceiver()
	for _, m := range c.machines {
		m.startBMC(ctx)
	}
	c.startAPIServers(ctx)
	c.observe(ctx)
	go c.proxyService(ctx)
	c.startNodes(ctx)
	c.startWorkloads(ctx)
	c.configure(ctx)
	c.install(ctx)
	c.startReplicas(ctx)
	time.Sleep(settleTime + c.Delay)
	c.timeline.await(ctx, "pod db-0", "Running on node-1")
	c.timeline.await(ctx, "pod ingress ready", "true")
	c.timeline.await(ctx, "API servers in the Service", "3")
	await(ctx, "etcd's leader", c.placeEtcdLeader)
	c.verifyRoles(ctx)
	for _, m := range c.machines {
		for name := range groups {
			m.setNAT(ctx, name, pinPriority)
		}
	}
}

// verifyRoles ends a trial that would not test what its name says. A busy host can cause that.
func (c *cluster) verifyRoles(ctx context.Context) {
	for lease, want := range c.leaders {
		if got, _ := c.timeline.get("leader of " + lease); got.value != want.name() {
			failf("before the fault, got the leader %s for %s, want %s", got.value, lease, want.name())
		}
	}
	for _, replica := range []*machine{c.holder(ourLeader), c.spare()} {
		main, leases := c.serversOf(replica)
		if !replica.connectedTo(ctx, nodefence, main) || !replica.connectedTo(ctx, nodefence, leases) {
			failf("before the fault, the replica on %s is not connected to %s and %s", replica.name(), main.name(), leases.name())
		}
	}
}

func (c *cluster) failOver(ctx context.Context) (r Result) {
	m := c.failing()
	switch {
	case c.has(partition):
		run(ctx, "", "ip", "link", "set", m.name(), "nomaster")
	case c.has(diskFailure):
		must(m.program(etcd).process.Signal(syscall.SIGSTOP))
		must(m.program(kubelet).process.Signal(syscall.SIGSTOP))
	default:
		must(m.hardware.PowerLoss("the trial"))
	}
	if c.has(apiOutage) {
		c.freezeAPIServers()
	}
	time.Sleep(rerouteAfter)
	c.routeKubelets(ctx, c.machines[1])
	r.Tainted = c.timeline.await(ctx, "node-1 tainted", "true")
	r.Running = c.timeline.await(ctx, "pod db-0", "Running on node-2", "Running on node-3")
	c.timeline.await(ctx, "pod ingress ready", "false")
	c.timeline.await(ctx, "notification TaintApplied", m.name())
	if c.has(powerBack) {
		m.restorePower(ctx)
		c.timeline.await(ctx, "node-1 tainted", "false")
		c.timeline.await(ctx, "pod ingress ready", "true")
	}
	return r
}

// freezeAPIServers stops the API servers of the surviving machines, and lets them continue after outageLasts.
func (c *cluster) freezeAPIServers() {
	for _, m := range c.machines[1:] {
		process := m.program(apiServer).process
		must(process.Signal(syscall.SIGSTOP))
		time.AfterFunc(outageLasts, func() { _ = process.Signal(syscall.SIGCONT) }) // If this fails, the failover times out.
	}
}

func (c *cluster) restartAPIServers(ctx context.Context) {
	for i, m := range c.machines {
		before := m.program(apiServer)
		must(before.process.Signal(syscall.SIGTERM))
		time.AfterFunc(30*time.Second, func() { _ = before.process.Kill() }) // a static pod's grace period
		time.Sleep(rerouteAfter)
		c.routeKubelets(ctx, c.machines[(i+1)%len(c.machines)])
		await(ctx, "the restart of an API server", func(context.Context) error {
			if m.program(apiServer).exits == before.exits {
				return errors.New("it has not exited")
			}
			return nil
		})
		c.awaitPath(ctx, "/readyz")
		time.Sleep(settleTime)
	}
}

// justifies reports whether the trial's fault is a reason for the notification.
func (t trial) justifies(n notification) bool {
	switch {
	case n.Reason == "Storm":
		return t.has(balancer) // All heartbeats really stop.
	case n.Reason == "NoLeader": // The replica that is cut off still reaches the channel, and cannot know of its successor.
		return t.has(partition)
	case n.Reason == "PowerOffWaits":
		return t.has(partition|diskFailure) && n.Node == "node-1"
	}
	return n.Severity == "Info"
}
