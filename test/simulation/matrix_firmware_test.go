package simulation

import (
	"time"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// afterLinkLoss is what a lost link adds to a failover at most, with the long proof window that follows it.
const afterLinkLoss = maxLinkLoss + 2*time.Minute

var onlyOpenBMC = []platform{onOpenBMC}

// firmwareRows are the faults of BMCs that respond.
var firmwareRows = []faultRow{{
	name: "link-loss", title: "The machine loses power, and its BMC loses its link for up to 40 s", needs: sharedPort,
	inject: (*product).losePower, lasts: minutes(0, 1), nextFailover: longFailover + maxLinkLoss,
	confirm: expectation{failsOver, longFailover + maxLinkLoss, noPage},
}, {
	name: "hang-link-loss", title: "The machine hangs, and its power-off interrupts its BMC's link for up to 40 s", needs: sharedPort,
	inject: (*product).hangKernel, lasts: minutes(2, 3), nextFailover: longFailover + maxLinkLoss,
	confirm: reportsRunning, fence: expectation{powersOff, 9 * time.Minute, mayPage},
	silent:       expectation{powersOff, fencesSilent.deadline + afterLinkLoss, mayPage},
	withWatchdog: byMode{confirm: waitsForBoot, guide: expectation{powersOff, fencesSilent.deadline + afterLinkLoss, mayPage}},
}, {
	name: "slow-lossy-bmc", title: "The machine loses power, and its BMC takes 1.9 s a request and loses one during the proof", platforms: []platform{onRedfish},
	without: []imperfection{dropsReuse, hiddenFromHost}, // The first doubles each request, and the second needs the long window.
	inject:  (*product).losePowerBehindASlowBMC, lasts: minutes(0, 1),
	repair: func(p *product) {
		p.setFirmwareFaults(p.target())
		p.repairAll()
	},
	confirm: expectation{failsOver, usualFailover + 20*time.Second, noPage},
}, {
	name: "false-off", title: "A kubelet stops, and its BMC restarts and reads Off for up to 115 s", needs: falseOffAfterRestart, restartsBMCs: true,
	inject: func(p *product) { p.restartBMC(); p.stopKubelet() }, lasts: minutes(4, 4.5),
	confirm: reportsOverdue,
}, {
	name: "loss-in-false-off", title: "The machine loses power while its restarted BMC falsely reads Off", needs: falseOffAfterRestart, restartsBMCs: true,
	inject: func(p *product) { p.restartEndpoint(p.endpoint()); p.run(40 * time.Second); p.losePower() }, lasts: minutes(4, 4.5),
	confirm: expectation{waits, reportsOverdue.deadline, mayPage},
}, {
	name: "bmc-restart-in-outage", title: "A drained node's kubelet stops with a volume attached, and its BMC restarts", platforms: bareMetal, restartsBMCs: true,
	inject: func(p *product) {
		p.drainVictim(attached)
		p.stopKubelet()
		p.run(p.between(30*time.Second, time.Minute))
		p.restartBMC()
	}, lasts: minutes(4, 5), repair: (*product).bootAndUncordon,
	confirm: warnsOfDetach, clears: oneOffFor + clearTime,
}, {
	name: "failed-power-off", title: "A kubelet stops, a power-off fails while the system reads Off, and the chassis then disappears", platforms: onlyOpenBMC,
	inject: (*product).failPowerOff, lasts: minutes(9, 11), repair: (*product).repairPowerButton,
	confirm: reportsRunning, fence: expectation{alertsYou, waitAlert, mayPage},
}, {
	name: "lost-chassis", title: "The machine hangs, its chassis disappears, and a power-off then fails while the system reads Off", platforms: onlyOpenBMC,
	inject: (*product).loseChassisBeforePowerOff, lasts: minutes(9, 11), repair: (*product).repairPowerButton,
	confirm: reportsRunning, fence: expectation{alertsYou, waitAlert, mayPage}, withWatchdog: byMode{confirm: waitsForBoot},
}, {
	name: "chassis-missing", title: "The chassis of a healthy machine disappears for up to 40 minutes", platforms: onlyOpenBMC, size: 6,
	inject: func(p *product) { p.hideChassis(true) }, lasts: minutes(30, 40), repair: func(p *product) { p.hideChassis(false) }, clears: machineDeadline,
	confirm: pagesNobody,
}, {
	name: "bmc-services", title: "The services of a BMC fail one by one, each for up to 1 minute", platforms: onlyOpenBMC,
	inject: (*product).failServices, lasts: minutes(0, 1), repair: func(*product) {},
	confirm: pagesNobody,
}, {
	name: "settings-cycle", title: "A drained HPE server reboots with new firmware settings, and switches itself off for 41 s", needs: recordedHPE, drains: true,
	inject: (*product).rebootWithNewSettings, lasts: minutes(6, 7), repair: (*product).bootAndUncordon,
	confirm: pagesNobody,
}, {
	name: "settings-silence", title: "A drained Lenovo server reboots with new firmware settings, and its BMC is silent for 162 s", needs: recordedLenovo, drains: true,
	inject: (*product).rebootWithNewSettings, lasts: minutes(6, 7), repair: (*product).bootAndUncordon,
	confirm: pagesNobody,
}, {
	name: "settings-cycle-after-hang", title: "You run `fence --power-on` for a hung HPE server, which then switches itself off for 41 s during its boot", needs: recordedHPE,
	inject: (*product).fenceWithNewSettings, lasts: minutes(6, 7),
	confirm: fencesOnRequest,
}, {
	name: "settings-silence-after-hang", title: "You run `fence --power-on` for a hung Lenovo server, whose BMC is then silent for 162 s during the boot", needs: recordedLenovo,
	inject: (*product).fenceWithNewSettings, lasts: minutes(6, 7),
	confirm: fencesOnRequest,
}}

// changeSettings makes the next boot of a recorded server apply new firmware settings.
func (p *product) changeSettings() {
	model, _ := p.recorded()
	node, boot := p.target(), p.victim().boot()
	p.repeat(time.Second, func() bool {
		booted := p.servers[node].boot() != boot
		if booted {
			model.ApplySettings(p.redfish[node], byTest)
		}
		return !booted
	})
}

func (p *product) rebootWithNewSettings() {
	p.changeSettings()
	p.drainVictim(detached)
	p.disarmWatchdog(p.target())
	p.resetMachine()
}

func (p *product) fenceWithNewSettings() {
	p.changeSettings()
	p.hangKernel()
	p.fenceOnceNotReady(true, nil)
}

// losePowerBehindASlowBMC cuts the target's power. Its BMC leaves a request for the power state unanswered after it has reported Off.
func (p *product) losePowerBehindASlowBMC() {
	const latency = 1900 * time.Millisecond
	host := managementHost(p.endpoint())
	p.observers = append(p.observers, func() { p.net.SetDelay(host, 0) }) // With the usual variation, no proof would fit in proof.timeout.
	p.setFirmwareFaults(p.target(), redfishbmc.Slow(latency-redfishLatency))
	p.losePower()
	p.loseRequest(redfishbmc.AreaSystem, 4+p.random.Int64N(3))
}

// restartBMC returns when the target's BMC responds again.
func (p *product) restartBMC() {
	p.setEndpointDown(p.endpoint(), true)
	p.run(p.between(30*time.Second, time.Minute))
	p.restartEndpoint(p.endpoint())
}

// restartBMCUnwatched cuts the target off, and restarts its BMC while no replica can lead.
func (p *product) restartBMCUnwatched() {
	p.apiFault, p.victim().isolated = apiWithoutEtcd, true
	p.run(30 * time.Second)
	p.restartBMC()
	p.apiFault = apiUp
}

// failPowerOff stops the kubelet of a machine that ignores its power button. Soon after a power-off command, the BMC's inventory service
// stops, and the leader is replaced.
func (p *product) failPowerOff() {
	node, bmc := p.target(), &p.victim().bmc
	bmc.buttonIgnored = true
	p.setFirmwareFaults(node)
	p.stopKubelet()
	p.repeat(10*time.Second, func() bool {
		if !bmc.buttonIgnored || !p.pagedAbout(node, "WitnessesDisagree") {
			return bmc.buttonIgnored
		}
		p.setFirmwareFaults(node, inventoryDown...)
		if leader := p.replicaOn(p.leaderNode()); leader != nil && leader.process != nil && p.apiState() == apiUp {
			leader.process.cancel()
		}
		return false
	})
}

// loseChassisBeforePowerOff hangs a machine that ignores its power button. The BMC's inventory service stops during the wait for a boot.
func (p *product) loseChassisBeforePowerOff() {
	node, bmc := p.target(), &p.victim().bmc
	bmc.buttonIgnored = true
	p.setFirmwareFaults(node)
	p.hangKernel()
	p.scheduleIn(3*time.Minute, func() {
		if bmc.buttonIgnored {
			p.setFirmwareFaults(node, inventoryDown...)
		}
	})
}

// repairPowerButton cuts the machine's power at its source, and starts the machine again.
func (p *product) repairPowerButton() {
	p.victim().bmc.buttonIgnored = false
	p.setFirmwareFaults(p.target())
	p.losePower()
	p.run(time.Minute)
	p.repair(p.target())
}

var inventoryDown = []redfishbmc.Quirk{redfishbmc.ChassisUnlinked, redfishbmc.NotFound.At(redfishbmc.AreaChassis)}

// hideChassis stops or starts the inventory service of the target's BMC.
func (p *product) hideChassis(hidden bool) {
	p.victim().bmc.chassisHidden = hidden
	p.setFirmwareFaults(p.target())
	if hidden {
		p.setFirmwareFaults(p.target(), inventoryDown...)
	}
}

// failServices stops the inventory, the state service, the object mapper and the user manager in a random order.
func (p *product) failServices() {
	services := [][]redfishbmc.Quirk{
		inventoryDown, {redfishbmc.PowerStateMissing},
		{redfishbmc.InternalError.At(redfishbmc.AreaSystem | redfishbmc.AreaChassis)}, {redfishbmc.InternalError.At(redfishbmc.Everything &^ redfishbmc.AreaRoot)},
	}
	for _, i := range p.random.Perm(len(services)) {
		p.victim().bmc.serviceDown = true
		p.setFirmwareFaults(p.target(), services[i]...)
		p.run(p.between(10*time.Second, time.Minute))
	}
	p.victim().bmc.serviceDown = false
	p.setFirmwareFaults(p.target())
}
