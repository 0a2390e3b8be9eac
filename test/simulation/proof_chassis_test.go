package simulation

import (
	"strings"
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// These tests cover a chassis that disappears while its node is healthy (S2).

// chassisLosses are the ways in which a BMC stops showing a chassis.
var chassisLosses = map[string][]redfishbmc.Quirk{
	"inventory down": inventoryDown,
	"error":          {redfishbmc.InternalError.At(redfishbmc.AreaChassis)},
}

// loseChassisAndLeader hides the chassis of node-1, which a periodic check has read, and then replaces the leader.
func (p *product) loseChassisAndLeader() {
	p.run(20 * time.Minute)
	p.setFirmwareFaults("node-1", inventoryDown...)
	p.run(time.Minute)
	p.changeLeader()
	p.run(time.Minute)
}

// The node is cut off, and its power-off fails, which only the chassis would show.
func TestNextLeaderKnowsThatThereIsAChassis(t *testing.T) {
	t.Parallel()
	withInitAndMinimal(t, site{platform: onOpenBMC, mode: fenceMode}, func(p *product) {
		p.victim().bmc.buttonIgnored = true
		p.loseChassisAndLeader()
		p.victim().isolated = true
		expectUntaintedFor(p, 15*time.Minute)
	})
}

// No Off could be proved, so the periodic check must say so. That is no reason to wake anybody immediately.
func TestLostChassisIsReportedBeforehand(t *testing.T) {
	t.Parallel()
	forEachLoss := func(t *testing.T, loss []redfishbmc.Quirk) {
		withProduct(t, site{platform: onOpenBMC, mode: fenceMode}, func(p *product) {
			p.setFirmwareFaults("node-1", loss...)
			p.run(time.Hour)
			p.changeLeader()
			p.run(time.Hour)
			message := apimeta.FindStatusCondition(p.fencingMachine("node-1").Status.Conditions, "Fenceable").Message
			namesRemedies := strings.Contains(message, "Restart the BMC") && strings.Contains(message, "kubectl delete fencingmachine node-1")
			if got := p.fenceable("node-1"); got != "False ChassisUnreadable" || !namesRemedies {
				p.t.Errorf("got Fenceable %q with the message %q, want False ChassisUnreadable with its remedies", got, message)
			}
			p.expectPagesAbout()
			p.setFirmwareFaults("node-1")
			p.await(machineDeadline, "fenceable again", func() bool { return p.fenceable("node-1") == "True Ready" })
		})
	}
	for name, loss := range chassisLosses {
		t.Run(name, func(t *testing.T) { forEachLoss(t, loss) })
	}
}

// Each way out that the alert or the documentation names restores the failover.
func TestWaysOutOfALostChassis(t *testing.T) {
	t.Parallel()
	for name, repair := range map[string]func(*product){
		"delete the FencingMachine": func(p *product) { p.remove(v1alpha1.FencingMachines, "", "node-1") },
		"ignoreChassis": func(p *product) {
			p.reconfigure("  driver: redfish\n", "  driver: redfish\n  options: {ignoreChassis: true}\n")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{platform: onOpenBMC}, func(p *product) {
				p.loseChassisAndLeader()
				p.await(machineDeadline, "unfenceable", func() bool { return p.fenceable("node-1") == "False ChassisUnreadable" })
				repair(p)
				p.await(machineDeadline, "fenceable again", func() bool { return p.fenceable("node-1") == "True Ready" })
				p.timeFailover("node-1", longFailover+p.takeoverAfter("node-1"))
			})
		})
	}
}

// The polls of reference machines take some of the first Off readings. No proof may need the long window, or blame a chassis.
func TestSeveralPowerLossesKeepTheShortWindow(t *testing.T) {
	t.Parallel()
	for name, paths := range map[string][]imperfection{"Redfish": nil, "Redfish and IPMI": {twoPaths}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{size: 12, imperfections: paths}, func(p *product) {
				lost := append([]string{"node-1"}, p.nodes[3:8]...)
				p.losePowerTogether(lost...)
				p.awaitTaintsOf(time.Minute, lost...)
				if strings.Contains(p.describe(), "cannot be read now") {
					p.t.Error("got a timeline in which a chassis cannot be read, want none")
				}
			})
		})
	}
}
