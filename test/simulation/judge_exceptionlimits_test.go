package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

func TestTakeoverExceptionNeedsANodeThatOutlivesTheLeader(t *testing.T) {
	t.Parallel()
	for after, want := range map[time.Duration]bool{3 * time.Second: false, 20 * time.Second: true} {
		withProduct(t, manualsSite(6), func(p *product) {
			j := p.judged()
			p.must(p.servers[p.leaderNode()].ForceOff(byTest))
			p.run(after)
			p.timeFailover("node-1", 3*time.Minute)
			late := finding{rule: brokenPromise, node: "node-1", text: "got a failover after too long"}
			if got := j.excuses(late); got != want {
				t.Errorf("%s after the leader: got excused %t, want %t", after, got, want)
			}
			p.config = powerWatchSetting.ReplaceAllString(p.config, "")
			if j.excuses(late) {
				t.Error("got the exception without a power watch, want none")
			}
		})
	}
}

func TestDrainedGuestExceptionNeedsASlowReboot(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, mode: confirmMode, size: 3, followsManual: true}, func(p *product) {
		j := p.judged()
		excused := func(a receivedAlert) bool { return j.excuses(finding{rule: brokenPromise, node: "node-1", page: a}) }
		p.drainVictim(attached)
		p.stopKubelet() // A hypervisor shows no more of a warm reboot.
		p.run(5 * time.Minute)
		if excused(receivedAlert{Labels: map[string]string{"reason": "DetachedUnproved"}, firedAt: time.Now()}) {
			t.Error("got the exception after 5 minutes, want none")
		}
		p.await(4*time.Minute, "an excused page", func() bool { return slices.ContainsFunc(p.pager.all(), excused) })
	})
}

func TestLostRequestExceptionNeedsTheFirstRequestOfANewLeader(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                  string
		takeover, loses, want bool
	}{{"both", true, true, true}, {"only a takeover", true, false, false}, {"only a lost request", false, true, false}} {
		withProduct(t, site{followsManual: true, leaderFails: c.takeover, exactTiming: true}, func(p *product) {
			j := p.judged()
			excused := func() bool {
				return j.excuses(finding{rule: brokenPromise, node: "node-1", text: "got a failover after too long"})
			}
			p.losePower()
			if c.loses {
				p.setFirmwareFaults("node-1", redfishbmc.HangForever.At(redfishbmc.AreaSystem))
			}
			p.await(time.Minute, "another leader", func() bool { return p.leaderNode() != "node-1" && p.leaderNode() != "" })
			p.run(5 * time.Second)
			p.setFirmwareFaults("node-1")
			p.run(time.Minute)
			if got := excused(); got != c.want {
				t.Errorf("%s: got excused %t, want %t", c.name, got, c.want)
			}
			if p.run(2 * time.Minute); excused() {
				t.Errorf("%s: got the exception after 3 minutes, want none", c.name)
			}
		})
	}
}
