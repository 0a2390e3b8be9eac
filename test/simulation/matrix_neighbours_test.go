package simulation

import "time"

// neighbourRows have another controller that starts stopped machines. The judge checks that no running boot is tainted.
var neighbourRows = []faultRow{{
	name: "restarted-by-cluster-api", title: "A guest stops, and Cluster API starts it once its node is `NotReady`", platforms: []platform{onVSphere, onProxmox},
	inject: func(p *product) { p.losePower(); p.keepPoweredOn(150 * time.Second) }, lasts: minutes(3, 3.5),
	confirm: waitsForBoot, silent: interruptsBoot,
}, {
	name: "power-off-undone", title: "A guest hangs, and Cluster API undoes every power-off", platforms: []platform{onVSphere, onProxmox},
	inject: func(p *product) { p.hangKernel(); p.keepPoweredOn(7 * time.Minute) }, lasts: minutes(7.5, 8),
	confirm: reportsRunning, fence: interruptsBoot, member: expectation{mayInterrupt, reportsOverdue.deadline, mayPage},
}}
