package simulation

import (
	"slices"
	"testing"
	"time"
)

// A thrashing kubelet renews its Lease once a minute, and never posts its status. The node stays NotReady throughout (S14).
func TestStrayHeartbeatsKeepThePageOpen(t *testing.T) {
	t.Parallel()
	withProduct(t, initInFenceMode(onIPMI), func(p *product) {
		rang, ended := false, 0
		p.observers = append(p.observers, func() {
			rings := p.pagerRings()
			if rang && !rings && !p.tainted("node-1") {
				ended++
			}
			rang = rings
		})
		p.kubelets["node-1"].postsFrom = time.Now().Add(time.Hour)
		for range 12 {
			p.stopKubelet()
			p.run(59 * time.Second)
			p.victim().kubeletStopped = false
			p.run(time.Second)
		}
		if ended > 0 || !slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) && !p.tainted("node-1") {
			p.t.Errorf("the page ended %d times while the node was NotReady and untainted, want one page that stays open", ended)
		}
	})
}

// An operator who is paged for a hang resets the machine. Its kubelet first reports NotReady, for seconds or until a repair.
func TestPageLastsUntilARebootedNodeIsReady(t *testing.T) {
	t.Parallel()
	for _, notReadyFor := range []time.Duration{20 * time.Second, 3 * time.Minute} {
		t.Run(notReadyFor.String(), func(t *testing.T) {
			withProduct(t, site{platform: onIPMI, withPager: true}, func(p *product) {
				j := p.judged()
				p.hangKernel()
				p.await(pageDeadline, "paged", p.pagerRings)
				p.rebootIntoNotReady()
				if p.until(notReadyFor, func() bool { return !p.pagerRings() }) {
					p.t.Errorf("the page ended while the node was NotReady, want it open")
				}
				p.kubelets["node-1"].notReady = false
				j.awaitRecovery(clearTime)
				broken := slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["reason"] == "NodeBroken" })
				if cases := len(p.cases()); cases != 1 || (broken && notReadyFor < time.Minute) {
					p.t.Errorf("got %d cases and the alerts %v, want one case, and no second page for an ordinary boot", cases, p.alertmanager.all())
				}
			})
		})
	}
}

// The node is NotReady for 2 minutes after each boot, which is part of the failure that caused the boot.
func TestSlowStartIsNoSecondFailure(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI}, func(p *product) {
		for failure := 1; failure <= 3; failure++ {
			p.rebootIntoNotReady()
			p.run(2 * time.Minute)
			p.kubelets["node-1"].notReady = false
			p.run(time.Minute)
			if got, want := p.heldFor("node-1") == "NodeFlapping", failure == 3; got != want {
				p.t.Errorf("got NodeFlapping: %t after failure %d, want %t", got, failure, want)
			}
		}
	})
}

// rebootIntoNotReady resets node-1, and waits until its kubelet reports from the new boot that the node is not Ready.
func (p *product) rebootIntoNotReady() {
	before := p.node("node-1").Status.NodeInfo.BootID
	p.resetMachine()
	p.kubelets["node-1"].notReady = true
	p.await(10*time.Minute, "booted", func() bool { return p.node("node-1").Status.NodeInfo.BootID != before })
}

// Two spot instances are reclaimed together, and need a minute to shut down. Both then fail over by themselves.
func TestInstancesThatShutDownTogetherPageNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, initWithWorkers(onEC2), func(p *product) {
		nodes := p.nodes[:2]
		enter := func(state string) {
			for _, node := range nodes {
				p.servers[node].kubeletStopped, p.servers[node].vanished = true, true
				i := p.ec2.Get(instanceID(node))
				i.State, i.Next = state, ""
				p.ec2.Put(i)
			}
		}
		enter("shutting-down")
		p.run(time.Minute)
		for _, node := range nodes {
			p.must(p.servers[node].ForceOff(byTest))
		}
		enter("terminated")
		p.await(time.Minute, "both failed over", func() bool { return p.leftOn("node-1")+p.leftOn("node-2") == 0 })
		for _, a := range p.alertmanager.all() {
			if a.pages() {
				p.t.Errorf("got the page %s, want none", a)
			}
		}
	})
}

func firesFor(p *product, reason string) bool {
	return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["reason"] == reason && a.firing() })
}

// hangDuringShutdown stops the pod of node-1 gracefully, hangs its machine with the volume attached, and waits for the page.
func hangDuringShutdown(p *product) {
	p.kubelets["node-1"].notReady = true
	p.postShutdownCondition("node-1")
	p.run(5 * time.Second)
	p.stopPod("node-1")
	p.hangKernel()
	p.await(6*time.Minute, "a page about the detach", func() bool { return firesFor(p, "DetachAhead") })
}

// On-call follows the page, and powers the machine off in time.
func TestDetachPageEndsOnceTheMachineIsProvedOff(t *testing.T) {
	t.Parallel()
	withProduct(t, site{}, func(p *product) {
		hangDuringShutdown(p)
		p.run(30 * time.Second)
		p.timeFailover("node-1", time.Minute)
		p.run(5 * time.Minute)
		for _, a := range p.alertmanager.all() {
			if a.pages() && a.firing() {
				t.Errorf("got %s 5 minutes after the taint, want no page", a)
			}
		}
	})
}

// A later proof does not undo a forced detach.
func TestPageAboutAnUnprovedDetachOutlastsTheProof(t *testing.T) {
	t.Parallel()
	withProduct(t, site{}, func(p *product) {
		hangDuringShutdown(p)
		p.run(130 * time.Second)
		p.deleteAttachments("node-1")
		p.run(30 * time.Second)
		p.losePower()
		p.run(5 * time.Minute)
		if !slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["severity"] == "critical" && a.firing() }) {
			t.Error("got no critical page, want the one about the forced detach")
		}
	})
}
