package fencing

import "time"

// With both Policy.PowerOffWhenSilent and Policy.PowerOffWhenBroken, a host that keeps answering without a kubelet is a broken
// node (S5). It is unlikely to be booting, so it gets the wait of a broken node instead of the time for a boot.

// whyKubeletMayReturn returns what shows that the kubelet is running or its machine is booting, or "". A kubelet that completes
// a handshake has more likely lost its connection to the API server.
func (d *decider) whyKubeletMayReturn() string {
	switch why, _ := d.interruption(); {
	case why != "":
		return why
	case d.o.Port.NotRefused != "":
		return "the kubelet's port did not refuse every probe: " + Truncate(d.o.Port.NotRefused, MaxRawLength)
	case d.dumped():
		return reportedDump
	}
	return ""
}

// deadKubeletDue returns when the wait ends, and whether every other condition is met.
func (d *decider) deadKubeletDue() (due time.Time, dead bool) {
	port := &d.o.Port
	switch {
	case !d.p.PowerOffWhenBroken, !d.probesApply():
		return time.Time{}, false
	case d.c.Boot.NotBroken != "", d.o.Now.Sub(port.RefusedAt) > d.p.Freshness:
		return time.Time{}, false
	case d.c.knownToBoot(), d.c.Verdict.Kind != Running:
		return time.Time{}, false
	case d.whyReserved() != "", d.whyClusterForbids() != "":
		return time.Time{}, false
	}
	due = d.brokenWaitEnds(d.o.Lease.SeenAt)
	if port.RefusedAt.Sub(port.RefusedSince) < SilentFor { // A new leader needs probes of its own.
		due = latest(due, latest(port.RefusedSince.Add(SilentFor), d.o.Now.Add(retryAction)))
	}
	return due, true
}
