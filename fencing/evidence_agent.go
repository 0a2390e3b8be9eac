package fencing

import (
	"fmt"
	"slices"
	"time"
)

// A watchdog agent renews its own Lease, which names its boot. Like a kubelet's heartbeats, two renewals show that the boot is
// alive, whatever a provider or an operator says (S11). An agent that is missing or unreadable shows nothing.

// agentRenewals returns how often the agent's Lease has changed in the given boot, between readings that began after since.
// It compares the Lease's values, because they are by the machine's clock.
func (c *Case) agentRenewals(boot string, since time.Time) (n int) {
	if boot == "" || since.IsZero() {
		return 0
	}
	for i := range c.Histories {
		var seen []time.Time
		for _, e := range c.Histories[i].Readings {
			if e.Watchdog.BootID == boot && e.AskedAt.After(since) && !slices.ContainsFunc(seen, e.Watchdog.RenewedAt.Equal) {
				seen = append(seen, e.Watchdog.RenewedAt)
			}
		}
		n = max(n, len(seen)-1)
	}
	return n
}

// applyAgentVeto contradicts each path that has reported Off for a boot in which the agent was alive.
func (c *Case) applyAgentVeto() {
	for i := range c.Histories {
		if record := c.Histories[i].record(); c.agentRenewals(record.BootID, record.OffSince) >= aliveRenewals {
			record.Contradict(record.OffSince)
			c.Histories[i].setRecord(record)
		}
	}
}

// agentVetoes reports whether the agent was still renewing its Lease when the machine was confirmed off.
func (c *Case) agentVetoes(confirmed time.Time) bool {
	return c.agentRenewals(c.boot(), confirmed.Add(-recentPowerWindow)) >= aliveRenewals && c.agentRenewals(c.boot(), confirmed.Add(-agentRecently)) > 0
}

// agentAlive describes an agent that is alive in the boot that the taint's proof is about.
func (d *decider) agentAlive() string {
	switch {
	case d.c.agentRenewals(d.c.boot(), d.c.Taint.OffSince) < aliveRenewals:
		return ""
	case d.c.proof() == ProofBootEnded:
		return fmt.Sprintf("%s reported that boot %s had ended, but its agent is still renewing its Lease, so the watchdog has not fired", d.c.Taint.Provider, d.c.boot())
	}
	return fmt.Sprintf("the watchdog agent is still renewing its Lease with the old boot ID (%s), so the machine was never off", d.c.boot())
}
