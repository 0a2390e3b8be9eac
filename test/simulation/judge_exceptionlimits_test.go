package simulation

import (
	"slices"
	"testing"
	"time"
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

func TestPowerDropExceptionCoversOnlyTheLongerProof(t *testing.T) {
	t.Parallel()
	seen := map[bool]int{}
	for seed := range uint64(16) {
		withProduct(t, site{platform: onOpenBMC, mode: guideMode, size: 3, followsManual: true, seed: seed}, func(p *product) {
			j := p.judged()
			p.hangKernel()
			p.await(3*time.Minute, "the taint", func() bool { return p.tainted("node-1") })
			slow := time.Since(j.records["node-1"].poweredOffAt) > 30*time.Second
			seen[slow]++
			if got := j.excuses(finding{rule: brokenPromise, node: "node-1", text: "got a failover after too long"}); got != slow {
				t.Errorf("seed %d: got excused %t, want %t", seed, got, slow)
			}
		})
	}
	if len(seen) != 2 {
		t.Errorf("got these counts of slow and quick proofs: %v, want some of each", seen)
	}
}
