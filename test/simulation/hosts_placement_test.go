package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// setAffinityRule puts the Proxmox guests of all nodes under a rule that keeps them apart, or under none.
func (p *product) setAffinityRule(rule string) {
	for _, node := range p.nodes {
		vm := p.proxmox.Get(vmID(node))
		vm.KeepApart = rule
		p.proxmox.Put(vm)
	}
}

// killHostUntilFenced kills the first Proxmox host, and runs until just before HA gets the host's lock.
func (p *product) killHostUntilFenced() {
	p.killHost(withHA)
	p.victim().awaitsHA = true
	p.run(time.Minute)
	vm := p.proxmox.Get(vmID("node-1"))
	vm.HA = "fence"
	p.proxmox.Put(vm)
	p.run(time.Minute)
	p.expectPagesAbout()
}

// recoverGuest lets HA move node-1's machine, which then needs 90 seconds to boot.
func (p *product) recoverGuest() {
	p.proxmox.Recover(p.hostName(1))
	p.victim().bootsUntil = time.Now().Add(90 * time.Second)
	p.must(p.victim().PowerOn(byTest))
}

// Three guests must be kept apart on three hosts, so HA finds no host for one of them until an operator removes the rule.
func TestGuestWithoutASpareHostPagesAtOnce(t *testing.T) {
	t.Parallel()
	manual := site{platform: onProxmox, mode: guideMode, followsManual: true}
	for name, c := range map[string]struct {
		site        site
		removedFrom time.Duration
	}{
		"defaults":                {site{platform: onProxmox}, 8 * time.Minute},
		"manual, within the wait": {manual, 90 * time.Second},
		"manual, after the wait":  {manual, 8 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, c.site, func(p *product) {
				j := p.judged()
				p.setAffinityRule("nodes")
				p.killHostUntilFenced()
				p.proxmox.Recover(p.hostName(1))
				p.await(20*time.Second, "a page that says that HA has found no host", func() bool {
					return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool {
						return a.pages() && a.Labels["reason"] == "HostUnreachable" && strings.Contains(fmt.Sprint(a.Annotations), "HA has found no host")
					})
				})
				p.run(c.removedFrom)
				if p.tainted("node-1") {
					p.t.Error("the node is tainted without a proof")
				}

				p.setAffinityRule("")
				p.recoverGuest()
				if p.until(3*time.Minute, func() bool { return p.victim().Power() == lab.Off || p.tainted("node-1") }) {
					p.t.Errorf("the machine was fenced while it booted\n%s", p.describeNode("node-1"))
				}
				p.repairHost()
				j.awaitRecovery(clearTime)
			})
		})
	}
}

func TestGuestWithASpareHostPagesNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox}, func(p *product) {
		p.killHostUntilFenced()
		p.recoverGuest()
		p.run(4 * time.Minute)
		p.expectPagesAbout()
	})
}

// The comment that init writes beside proof.watch is a user's only statement of what the watch costs a hypervisor.
func TestInitStatesWhatTheWatchCostsAHypervisor(t *testing.T) {
	t.Parallel()
	const machines, hosts, rounds = 9, 3, 12
	for on, c := range map[platform]struct {
		comment  string
		every    time.Duration
		perRound int
		calls    func(*product) int
	}{
		onVSphere: {"two requests to vCenter for each machine, and one more", 5 * time.Second, 2*machines + 1, func(p *product) int { return len(p.vcenter.Calls()) }},
		onProxmox: {"two requests for each machine and two for the cluster, to every", 10 * time.Second, hosts * (2*machines + 2), func(p *product) int { return len(p.proxmox.Calls()) }},
	} {
		t.Run(string(on), func(t *testing.T) {
			t.Parallel()
			var written string
			withProduct(t, site{platform: on, size: machines, edit: func(config string) string { written = config; return config }}, func(p *product) {
				if !strings.Contains(written, fmt.Sprintf("watch: %s # %s", c.every, c.comment)) {
					p.t.Errorf("the configuration lacks the comment %q", c.comment)
				}
				before := c.calls(p)
				p.run(rounds * c.every)
				if got := (c.calls(p) - before) / rounds; got < c.perRound*9/10 || got > c.perRound*11/10 {
					p.t.Errorf("got %d requests for each round, want about %d", got, c.perRound)
				}
			})
		})
	}
}
