package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// commonServers are three servers with each kind of BMC. node-1 needs 5 to 7 minutes to boot.
var commonServers = map[string]site{
	"IPMI":    {followsManual: true, slowServer: "node-1", platform: onIPMI},
	"Redfish": {followsManual: true, slowServer: "node-1"},
	"Dell":    {followsManual: true, slowServer: "node-1", imperfections: []imperfection{lateResetTime}},
}

// gotCritical returns a function that reports whether the pager has had a critical page for the reason.
func (p *product) gotCritical(reason string) func() bool {
	return func() bool {
		return slices.ContainsFunc(p.pager.all(), func(a receivedAlert) bool { return a.Labels["severity"] == "critical" && a.Labels["reason"] == reason })
	}
}

// confirmAndRestoreBMC fails node-1 over on a manual confirmation, and then brings back its BMC.
func (p *product) confirmAndRestoreBMC() {
	p.run(2 * time.Minute)
	p.confirmFirstNode()
	p.await(time.Minute, "tainted", func() bool { return p.tainted("node-1") })
	p.run(2 * time.Minute)
	p.restartEndpoint(1)
}

func TestStartAfterAConfirmationNeedsTheLongProof(t *testing.T) {
	t.Parallel()
	for name, s := range commonServers {
		for _, proved := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/proved=%t", name, proved), func(t *testing.T) {
				t.Parallel()
				withProduct(t, s, func(p *product) {
					p.unplug()
					p.confirmAndRestoreBMC()
					p.run(100 * time.Second)
					if proved {
						p.run(80 * time.Second)
						p.stopLeaderAndWait()
					}
					p.repair("node-1")
					p.stopKubelet()
					if proved {
						p.wantPagesAfter(10*time.Minute, "Unreachable")
					} else {
						p.await(10*time.Minute, "a critical page", p.gotCritical("WordDoubted"))
					}
				})
			})
		}
	}
}

// The machine runs throughout, and its restarted BMC briefly reads Off.
func TestWrongConfirmationIsDoubtedAndThenRefuted(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"IPMI", "Dell"} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, matrixRun{site: commonServers[name]}.with(falseOffAfterRestart).site, func(p *product) {
				p.taintExcused = func(string) bool { return true }
				p.isolateWithBMC()
				p.confirmAndRestoreBMC()
				p.await(9*time.Minute, "a doubt", p.gotCritical("WordDoubted"))
				p.repair("node-1")
				p.await(2*time.Minute, "a contradiction", p.gotCritical("Contradiction"))
			})
		})
	}
}

// Dell's unchanged reset time must not cut short the time that the machine gets to boot.
func TestDellStartsSoonAfterAConfirmation(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, imperfections: []imperfection{lateResetTime}}, func(p *product) {
		p.unplug()
		p.confirmAndRestoreBMC()
		p.repair("node-1")
		if p.run(6 * time.Minute); p.gotCritical("WordDoubted")() || p.gotCritical("Contradiction")() {
			t.Error("got a critical page for an ordinary start, want none")
		}
		p.wantBootBeforePowerOff()
	})
}

func TestPageAboutARebootingDellMentionsTheBoot(t *testing.T) {
	t.Parallel()
	withProduct(t, commonServers["Dell"], func(p *product) {
		p.rebootUntilRepair()
		p.run(2 * time.Minute)
		p.wantBootBeforePowerOff()
	})
}

// wantBootBeforePowerOff requires a PoweredOn page that mentions the boot before it advises a power-off.
func (p *product) wantBootBeforePowerOff() {
	p.t.Helper()
	if !slices.ContainsFunc(p.pager.all(), func(a receivedAlert) bool {
		before, _, _ := strings.Cut(a.Annotations["description"], "power it off")
		return a.Labels["reason"] == "PoweredOn" && strings.Contains(before, "may still be booting")
	}) {
		p.t.Errorf("got %s, want a PoweredOn page that first mentions the boot", p.pager)
	}
}

func TestLateResetTimeStillExtendsTheWait(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, mode: fenceMode, imperfections: []imperfection{lateResetTime}}, func(p *product) {
		p.rebootUntilRepair()
		if p.until(9*time.Minute, func() bool { return p.victim().Power() == lab.Off }) {
			t.Error("got a power-off within 9 minutes of a reboot, want none")
		}
	})
}
