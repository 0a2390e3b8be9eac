package simulation

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// A rack loses power together with its BMCs, and the leader dies during the proof. The next leader observes the whole bound
// again before it taints (S17).
func TestWatchdogRackOutageAcrossALeaderChange(t *testing.T) {
	withWatchdogs(t, baseConfig, func(c *watchdogCluster) {
		c.each(c.hosts[:2], (*watchdogHost).losePower)
		c.run(55 * time.Second)
		leader := c.holder()
		c.killLeader()
		c.await(time.Minute, "led by another controller", func() bool { return c.holder() != leader })
		c.run(45 * time.Second)
		c.want("000000", "000000", "000000")
		c.run(45 * time.Second)
		c.want("000000", "000000", "110000")
		c.each(c.hosts[:2], (*watchdogHost).repair)
		c.run(3 * time.Minute)
		c.want("000000", "000000", "000000")
	})
}

// A BMC that reports the machine as on takes precedence over the watchdog that has reset it (S17).
func TestWatchdogYieldsToTheBMC(t *testing.T) {
	withWatchdogs(t, baseConfig, func(c *watchdogCluster) {
		c.each(c.hosts[:1], func(h *watchdogHost) { h.link = isolated })
		c.run(3 * time.Minute)
		c.want("100000", "000000", "000000")
		c.each(c.hosts[:1], func(h *watchdogHost) { h.setBMC(false) })
		c.run(2 * time.Minute)
		c.want("100000", "000000", "100000")
	})
}

// Of machines that still reach their peers, only one whose reset leads to a failover is reset.
func TestWatchdogResetsOnlyForAFailover(t *testing.T) {
	for name, tt := range map[string]struct {
		link watchdogLink
		// nodes lose their link, and their BMCs if bmc is false.
		nodes  int
		bmc    bool
		failed string
	}{
		"one node":                 {nodeWithoutAPI, 1, false, "100000"},
		"only the agents":          {agentWithoutAPI, 2, false, "000000"},
		"a storm":                  {nodeWithoutAPI, 3, false, "000000"},
		"a storm, with BMCs alive": {nodeWithoutAPI, 3, true, "000000"},
	} {
		t.Run(name, func(t *testing.T) {
			withWatchdogs(t, promptConfig, func(c *watchdogCluster) {
				c.each(c.hosts[:tt.nodes], func(h *watchdogHost) {
					h.link = tt.link
					h.setBMC(tt.bmc)
				})
				c.run(4 * time.Minute)
				c.want(tt.failed, "000000", tt.failed)
			})
		})
	}
}

// TestWatchdogRandomFaults mixes faults of machines, networks, BMCs and controllers. No running boot may be tainted, and
// every taint must be removed after the faults are repaired.
func TestWatchdogRandomFaults(t *testing.T) {
	runs := uint64(12)
	if testing.Short() || raceDetector {
		runs = 1
	}
	proofs := 0
	for seed := range runs {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			withWatchdogs(t, []string{baseConfig, promptConfig}[seed%2], func(c *watchdogCluster) {
				faults := []func(*watchdogHost){
					(*watchdogHost).losePower, (*watchdogHost).hangKernel,
					func(h *watchdogHost) { h.link = watchdogLink(r.IntN(int(isolated) + 1)) },
					func(h *watchdogHost) { h.link = isolated },
				}
				for range 5 {
					first := r.IntN(len(c.hosts))
					failing := c.hosts[first:min(first+1+r.IntN(3), len(c.hosts))]
					c.each(failing, func(h *watchdogHost) { h.setBMC(r.IntN(4) == 0) })
					c.each(failing, faults[r.IntN(len(faults))])
					c.run(time.Duration(r.IntN(90)) * time.Second)
					if r.IntN(2) == 0 {
						c.killLeader()
					}
					c.run(time.Duration(r.IntN(180)) * time.Second)
					c.each(c.hosts, (*watchdogHost).repair)
					c.run(time.Duration(r.IntN(90)) * time.Second)
				}
				c.run(rebootTakes)
				for _, node := range c.nodes {
					c.await(untaintBound, node+" untainted", func() bool { return !c.tainted(node) })
				}
				for _, fc := range c.cases() {
					if fc.Status.Taint != nil && fc.Status.Taint.Provider == "watchdog" {
						proofs++
					}
				}
			})
		})
	}
	t.Logf("%d taints rested on a watchdog", proofs)
	if proofs == 0 {
		t.Error("no watchdog proved anything")
	}
}
