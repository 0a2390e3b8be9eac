package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// These tests cover the proof window after a time in which nobody has watched a BMC (S1).

// letStandbyLead ends the process that was leading, so that the other replica wins the next election.
func (p *product) letStandbyLead(leader *replicaPod) {
	p.killReplica(leader)
	leader.restartsAt = time.Now().Add(2 * time.Minute)
}

// stopStandby leaves the leader as the only replica, so that it wins the next election.
func (p *product) stopStandby() {
	standby := p.replicaOn(p.standbyNode())
	p.killReplica(standby)
	standby.restartsAt = time.Now().Add(3 * time.Hour)
}

// Nobody reads the BMC while the API server is down, so its restart does not show, whichever replica leads afterwards.
func TestBMCRestartDuringAnAPIOutageNeedsTheLongWindow(t *testing.T) {
	t.Parallel()
	for _, run := range []struct {
		seed        uint64
		standbyWins bool
	}{{3, true}, {4, true}, {6, true}, {3, false}} {
		t.Run(fmt.Sprintf("%+v", run), func(t *testing.T) {
			withProduct(t, site{platform: onIPMI, seed: run.seed, imperfections: []imperfection{falseOffAfterRestart}}, func(p *product) {
				leader := p.replicaOn(p.leaderNode())
				if !run.standbyWins {
					p.stopStandby()
				}
				p.apiFault, p.victim().isolated = apiWithoutEtcd, true
				p.run(30 * time.Second)
				p.setEndpointDown(1, true)
				p.run(time.Minute)
				if run.standbyWins {
					p.letStandbyLead(leader)
				}
				p.restartEndpoint(1)
				p.apiFault = apiUp
				expectUntaintedFor(p, 4*time.Minute)
			})
		})
	}
}

// The API server is away for long enough to end the leader's term. The same process leads again, and has watched the machine go off.
func TestLeaderThatLeadsAgainKeepsTheShortWindow(t *testing.T) {
	t.Parallel()
	for _, on := range []platform{onRedfish, onIPMI} {
		t.Run(string(on), func(t *testing.T) {
			withInitAndMinimal(t, site{platform: on, seed: 1}, func(p *product) {
				p.stopStandby()
				p.apiFault = apiUnreachable
				p.scheduleIn(25*time.Second, func() { p.apiFault = apiUp })
				took := p.timeFailover("node-1", 5*time.Minute)
				p.t.Log("tainted after", took)
				if took > 100*time.Second {
					p.t.Errorf("got a taint after %s, want one within 100 s", took.Round(time.Second))
				}
			})
		})
	}
}

// withoutWatch returns an edit that gives a minimal configuration without a power watch, as the drivers bmc and fenceagent have.
func withoutWatch(t *testing.T) func(string) string {
	return func(text string) string {
		return strings.Replace(minimalConfig(t)(text), "  mode: ", "  proof:\n    watch: 0s\n  mode: ", 1)
	}
}

// A BMC without a power watch or an uptime is away for 12 seconds, late in the long window. The proof starts again, and succeeds.
func TestSecondLongWindowPagesNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI, edit: withoutWatch(t)}, func(p *product) {
		p.scheduleIn(110*time.Second, func() { p.setEndpointDown(1, true) })
		p.scheduleIn(122*time.Second, func() { p.setEndpointDown(1, false) })
		p.timeFailover("node-1", 5*time.Minute)
		p.run(time.Minute)
		p.expectPagesAbout()
	})
}

// Nobody watches while no replica runs. The new process sees one heartbeat before the node is cut off.
func TestNewProcessKnowsNothingOfEarlierBMCRestarts(t *testing.T) {
	t.Parallel()
	withInitAndMinimal(t, site{platform: onIPMI, size: 4, imperfections: []imperfection{falseOffAfterRestart}}, func(p *product) {
		p.stopStandby()
		only := p.replicaOn(p.leaderNode())
		only.process.cancel()
		p.await(time.Minute, "stopped", func() bool { return only.process == nil || only.process.ended() })
		p.killReplica(only)
		only.restartsAt = time.Now().Add(time.Hour)
		p.run(time.Minute)
		p.setEndpointDown(1, true)
		p.run(time.Minute)
		p.awaitNextHeartbeat("node-1")
		p.run(4 * time.Second)
		p.restartEndpoint(1)
		only.restartsAt = time.Now()
		p.awaitNextHeartbeat("node-1")
		p.victim().isolated = true
		expectUntaintedFor(p, 4*time.Minute)
	})
}

// The standby wins within 45 seconds, but a strained API server lists the cases only after 70. Nobody watches in that time.
func TestSlowStartOfATermIsAGapInTheWatch(t *testing.T) {
	t.Parallel()
	withInitAndMinimal(t, site{platform: onIPMI, size: 4, imperfections: []imperfection{falseOffAfterRestart}}, func(p *product) {
		until := time.Now().Add(70 * time.Second)
		p.callLatency = func(c call) time.Duration {
			if c.verb == "list" && c.resource == "fencingcases" {
				return max(0, time.Until(until))
			}
			return 0
		}
		p.letStandbyLead(p.replicaOn(p.leaderNode()))
		p.run(2 * time.Second)
		p.setEndpointDown(1, true)
		p.run(time.Minute)
		p.restartEndpoint(1)
		p.victim().isolated = true
		expectUntaintedFor(p, 4*time.Minute)
	})
}

// A standby that has seen its leader work loses no time by a handover.
func TestHandoverKeepsTheShortWindow(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI, size: 4}, func(p *product) {
		p.changeLeader()
		p.run(2 * time.Second)
		p.timeFailover("node-1", time.Minute)
	})
}

// The standby reads the BMC's uptime, but drops its readings because a second node is late. It is too young to vouch for the watch,
// so its own proof needs the uptime again.
func TestUptimeThatAStandbyHasReadIsReadAgain(t *testing.T) {
	t.Parallel()
	withProduct(t, site{size: 6, leaderFails: true}, func(p *product) {
		standby := p.replicaOn(p.standbyNode())
		p.killReplica(standby)
		p.run(15 * time.Second)
		p.scheduleIn(10*time.Second, func() { p.must(p.servers["node-2"].Hang(byTest)) })
		p.timeFailover("node-1", plainFailover.on(p.site).deadline+takeoverTime)
	})
}
