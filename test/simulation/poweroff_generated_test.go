package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// initInFenceMode is the configuration that nodefence init writes, with no change but the mode Fence.
func initInFenceMode(on platform) site {
	return site{platform: on, edit: func(config string) string { return strings.ReplaceAll(config, "  mode: Confirm", "  mode: Fence") }}
}

// initWithWorkers is initInFenceMode for six nodes, so that node-1 does not run the control plane.
func initWithWorkers(on platform) site {
	s := initInFenceMode(on)
	s.size = 6
	return s
}

// Only --unattended shortens the wait for a hung guest.
func TestUnattendedConfigFailsOverAHungGuestWithin90Seconds(t *testing.T) {
	onlyWorker := site{mode: guideMode, followsManual: true, size: 4} // The reference machines are in another group.
	onHypervisors(t, onlyWorker, func(p *product) {
		p.hangKernel()
		p.await(90*time.Second, "a failover", func() bool { return p.leftOn("node-1") == 0 })
		p.await(5*time.Minute, "node-1 back in service", func() bool { return p.schedulable("node-1") })
		if slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) {
			p.t.Error("got a page, want none")
		}
	})
}

// A timer reboots three control plane guests 2 minutes apart.
func TestGeneratedConfigKeepsTheQuorumThroughTimedReboots(t *testing.T) {
	onHypervisors(t, initInFenceMode(""), func(p *product) {
		for _, node := range p.nodes {
			p.must(p.servers[node].Reset(byTest))
			p.servers[node].bootsUntil = time.Now().Add(75 * time.Second)
			if p.until(2*time.Minute, func() bool { return !p.hasQuorum() }) {
				p.t.Fatalf("etcd lost its quorum during the reboot of %s, want it kept", node)
			}
		}
	})
}

// Proxmox does not report a guest's reboot, so a slow one looks like a
// hang. nodefence must not leave the guest off.
func TestGeneratedConfigLeavesNoRebootingGuestOff(t *testing.T) {
	t.Parallel()
	withProduct(t, initWithWorkers(onProxmox), func(p *product) {
		p.resetMachine()
		p.victim().bootsUntil = time.Now().Add(75 * time.Second)
		p.run(6 * time.Minute)
		if !p.schedulable("node-1") {
			p.t.Errorf("6 minutes after a reboot, got node-1 out of service and its machine %v, want it back", p.victim().Power())
		}
	})
}

// A power-off can interrupt a server's firmware update, and erases the
// local disks of a cloud instance, so these keep the usual waits.
func TestGeneratedConfigKeepsTheWaitsOfServersAndClouds(t *testing.T) {
	t.Parallel()
	for _, on := range []platform{onIPMI, onEC2} {
		t.Run(string(on), func(t *testing.T) {
			withProduct(t, initInFenceMode(on), func(p *product) {
				p.victim().isolated = true
				if p.until(4*time.Minute, func() bool { return p.victim().Power() == lab.Off }) {
					p.t.Error("got a power-off within 4 minutes, want none")
				}
			})
		})
	}
}

// Confirm mode never powers a machine off, so it does not matter that a
// firewall hides the kubelets' port.
func TestGeneratedConfigPagesNobodyAboutAFilteredPortInConfirmMode(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onVSphere, size: 4}, func(p *product) {
		p.observers = append(p.observers, func() { p.setPort(errDropped, p.nodes...) })
		p.run(22 * time.Minute)
		for _, a := range p.alertmanager.all() {
			if a.pages() {
				p.t.Errorf("got the page %s, want none", a)
			}
		}
	})
}
