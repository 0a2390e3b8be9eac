package agent

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// This file decides when an agent stops excusing a node that cannot reach the API server, which resets that node's
// machine. It does so only if the reset can lead to a failover; on any error or doubt it keeps excusing. The proof does not
// depend on this decision, because every excuse is in the ledger whatever its reason.

const (
	// kubeletTimeout is the default duration of a kubelet's Lease: four heartbeats.
	kubeletTimeout = 40 * time.Second
	// maxUnhealthyPercent and stormCooldown equal the defaults of the controller's power-off budget (S6). An agent does not
	// know the controller's configuration.
	maxUnhealthyPercent = 40
	stormCooldown       = 5 * time.Minute
	// maxRequesters bounds the API calls that unauthenticated excuse requests can cause.
	maxRequesters = 4 * protocol.MaxPeers
)

// denial lists the nodes whose long excuse requests are denied. It expires, so that a stalled observer resets nobody.
type denial struct {
	nodes []string
	until time.Duration
}

// excuses reports whether to grant an excuse, and has the observer watch the node. The caller holds the lock.
func (a *Agent) excuses(kind byte, node string) bool {
	if len(a.requesters) < maxRequesters && !slices.Contains(a.requesters, node) {
		a.requesters = append(a.requesters, node)
	}
	now := a.Machine.Uptime()
	return kind == excuseRequest || now-a.overdueAt < excuseGrace || now >= a.denied.until || !slices.Contains(a.denied.nodes, node)
}

// observer watches the Leases of the nodes that request excuses. It detects a missed renewal by a value that has not changed
// between two reads, so clocks need not agree.
type observer struct {
	*Agent
	kubelets map[string]heartbeat
	// sequences has the previous Statement.Sequence of each sampled agent; nil if there is no previous sample.
	sequences map[string]uint64
	// cooldownUntil is when the last storm stops counting.
	cooldownUntil time.Duration
}

// heartbeat is a kubelet's last renewal, and when it was first read.
type heartbeat struct {
	renewTime string
	seen      time.Duration
}

// observe keeps Agent.denied up to date. It makes no API call while nobody requests an excuse, or while its own renewals are overdue.
func (a *Agent) observe(ctx context.Context) {
	o := &observer{Agent: a}
	period := max(discoverEvery, 2*a.Interval) // every healthy agent renews in between
	for pause(ctx, period) {
		now := a.Machine.Uptime()
		var requesters, before []string
		a.locked(func() {
			if now-a.overdueAt >= period {
				requesters = a.requesters
			}
			a.requesters = nil
			before = a.denied.nodes
		})
		bounded, cancel := context.WithTimeout(ctx, period)
		nodes := o.resettable(bounded, requesters)
		cancel()
		a.locked(func() { a.denied = denial{nodes: nodes, until: now + 2*period} })
		for _, node := range nodes {
			if !slices.Contains(before, node) {
				a.Log.Warn("a peer's agent and kubelet have stopped renewing their Leases; it will not be excused for long", "peer", node)
			}
		}
	}
}

// resettable returns the requesters whose reset can lead to a failover and is within the budget.
func (o *observer) resettable(ctx context.Context, requesters []string) (nodes []string) {
	previous := o.kubelets
	o.kubelets = map[string]heartbeat{}
	suspect := false
	for _, node := range requesters {
		asked := o.Machine.Uptime()
		var kubelet lease
		err := o.call(ctx, http.MethodGet, kubeletLeases+"/"+node, nil, &kubelet)
		if err != nil {
			o.Log.Warn("cannot read the Lease of a peer's kubelet, so the peer stays excused", "peer", node, "error", err)
			continue
		}
		last, known := previous[node]
		if !known || last.renewTime != kubelet.Spec.RenewTime {
			last = heartbeat{kubelet.Spec.RenewTime, o.Machine.Uptime()}
		}
		o.kubelets[node] = last
		unchanged := asked - last.seen
		timeout := max(kubeletTimeout, time.Duration(kubelet.Spec.LeaseDurationSeconds)*time.Second)
		suspect = suspect || unchanged >= timeout/2 // early enough to have two samples by the timeout
		if unchanged >= timeout && o.provable(ctx, node, &kubelet) && o.resetAwaited(ctx, node) {
			nodes = append(nodes, node)
		}
	}
	if !suspect {
		o.sequences = nil
		return nil
	}
	if !o.withinBudget(ctx) {
		return nil
	}
	return nodes
}

// provable reports whether the controller would accept the node's reset as a proof (S17): the stored statement is armed,
// and the kubelet has not outlived the agent's last renewal by more than the bound. Both times are by the node's own clock.
func (o *observer) provable(ctx context.Context, node string, kubelet *lease) bool {
	var agent lease
	if o.call(ctx, http.MethodGet, leases+"/"+node, nil, &agent) != nil {
		return false
	}
	s, err := protocol.Parse(agent.Metadata.Annotations[protocol.StatementKey])
	if err != nil || s.Uncovered(o.AllowVirtual) != "" {
		return false
	}
	agentAt, agentErr := time.Parse(time.RFC3339, agent.Spec.RenewTime)
	kubeletAt, kubeletErr := time.Parse(time.RFC3339, kubelet.Spec.RenewTime)
	return agentErr == nil && kubeletErr == nil && kubeletAt.Sub(agentAt) <= s.Bound()
}

// withinBudget reports whether few enough armed agents have stopped renewing. A machine that was reset and has not
// rejoined still has an armed Lease, so a slow trickle of failures adds up. In a large cluster the count is of a sample.
func (o *observer) withinBudget(ctx context.Context) bool {
	previous := o.sequences
	o.sequences = nil
	sample, err := o.candidates(ctx)
	if err != nil {
		return false
	}
	o.sequences = map[string]uint64{}
	healthy, unhealthy := 1, 0 // the sample leaves this agent out
	for i := range sample {
		s := &sample[i]
		o.sequences[s.Self.Node] = s.Sequence
		switch before, known := previous[s.Self.Node]; {
		case !known:
		case before != s.Sequence:
			healthy++
		case s.Armed:
			unhealthy++
		}
	}
	now := o.Machine.Uptime()
	if unhealthy > max(1, (healthy+unhealthy)*maxUnhealthyPercent/100) {
		o.cooldownUntil = now + stormCooldown
	}
	return previous != nil && now >= o.cooldownUntil
}
