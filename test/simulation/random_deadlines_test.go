package simulation

import (
	"slices"
	"strings"
	"time"
)

// recoveryTime is how long nodefence may need after an impairment to see the cluster again.
const recoveryTime = 45 * time.Second

// noteImpairment records when nodefence last had no leader, or one that was frozen or cut off from the API server. A leader
// without a route to the BMCs is not impaired: it cannot prove anything, but it must still report.
func (c *chaos) noteImpairment() {
	now := time.Now()
	leader := c.holder()
	if leader != c.oracle.leader {
		c.logEvent("", "the leader is %q", leader)
		c.oracle.leader, c.oracle.impairedAt = leader, now
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := &c.net
	apiHealthy := now.After(n.failsUntil) && now.After(n.slowUntil)
	leaderWorks := false
	for _, p := range c.processes {
		if p.name == leader {
			leaderWorks = !p.ended() && !p.isDead() && !p.isFrozen() && now.After(n.noAPIUntil[leader]) && !c.api.late(leader) && !p.serverFailed()
			c.oracle.skew = p.now().Sub(now)
		}
	}
	if !apiHealthy || !leaderWorks {
		c.oracle.impairedAt = now
		if !c.stormSince.IsZero() {
			c.stormSince = now // An impaired leader cannot see the storm.
		}
	}
	if c.oracle.impairedAt.Equal(now) || !now.After(n.noBMCsUntil[leader]) {
		c.oracle.unreadAt = now
	}
	if now.Sub(c.oracle.impairedAt) > recoveryTime {
		c.oracle.working = append(c.oracle.working, now)
	}
}

// overdue reports whether a condition has lasted for longer than bound. An impairment suspends that deadline until
// recoveryTime after its end, but does not restart it.
func (c *chaos) overdue(since time.Time, bound time.Duration) bool {
	first := len(c.oracle.working) - 1 - int(bound/time.Second)
	return c.watchedFor(since, bound) || !since.IsZero() && first >= 0 && c.oracle.working[first].After(since)
}

// watchedFor reports whether one unimpaired leader has been able to see a condition for longer than d.
func (c *chaos) watchedFor(since time.Time, d time.Duration) bool {
	return !since.IsZero() && time.Since(latest(since, c.oracle.impairedAt)) > d
}

// readFor is watchedFor for a leader that could also read the machines. A proof needs such an unbroken period (S1).
func (c *chaos) readFor(since time.Time, d time.Duration) bool {
	return !since.IsZero() && time.Since(latest(since, c.oracle.unreadAt)) > d
}

// alerted reports whether Alertmanager has a firing warning or critical alert about the node, or about an outage.
func (c *chaos) alerted(node string) bool {
	c.receiver.mu.Lock()
	defer c.receiver.mu.Unlock()
	for labels, ends := range c.receiver.endsAt {
		covers := strings.Contains(labels, "node:"+node+" ") || strings.Contains(labels, "reason:Storm ")
		if covers && ends.After(time.Now()) && !strings.Contains(labels, "severity:info") {
			return true
		}
	}
	return false
}

// coverage measures how much of a run the deadlines apply to.
type coverage struct {
	// down counts the seconds in which a kubelet was not running. Of those, proof counts the ones that followed taintBound
	// without an impairment, and silence those in which the deadline for an alert was running.
	down, proof, silence int
	powerOffs            int
}

func (v *coverage) add(other coverage) {
	v.down += other.down
	v.proof += other.proof
	v.silence += other.silence
	v.powerOffs += other.powerOffs
}

// measureCoverage counts the current second.
func (c *chaos) measureCoverage() {
	if !slices.ContainsFunc(c.hosts, func(h *host) bool { return !h.k.running }) {
		return
	}
	c.covered.down++
	if c.readFor(c.begun, taintBound) {
		c.covered.proof++
	}
	if c.watchedFor(c.begun, recoveryTime) && c.oracle.skew.Abs() < maxAlertSkew {
		c.covered.silence++
	}
}
