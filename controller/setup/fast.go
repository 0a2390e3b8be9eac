package setup

// Settings that have workloads run elsewhere sooner. None of them makes a proof weaker.

// watched says how often the machines of healthy nodes are read, and what that costs.
var watched = map[string]struct{ every, cost string }{
	"redfish":   {"5s", "two requests to each BMC, in a session that stays open"},
	"ipmi":      {"10s", "a log-in to each BMC, which some write into their log"},
	"vsphere":   {"5s", "a question to vCenter, for up to 200 machines together"},
	"proxmox":   {"10s", "questions to Proxmox VE"},
	"nutanix":   {"10s", "three calls to Prism Central, for up to 20 machines together"},
	"libvirt":   {"5s", "a log-in by SSH to each host, which it writes into its log"},
	"aws":       {"10s", "calls to EC2, each for many machines together"},
	"gcp":       {"10s", "calls to Compute Engine, each for many machines together"},
	"azure":     {"30s", "calls to Azure, of which a subscription has a limited number"},
	"openstack": {"10s", "calls to Nova, each for many machines together"},
	"hetzner":   {"30s", "a call to Hetzner, of which a project has a limited number"},
	"kubevirt":  {"10s", "calls to the other cluster's API server for each machine"},
}

// held says for how long a machine has to read off, and why no less. The drivers' pages have the sources.
var held = map[string]struct{ least, why string }{
	"libvirt":    {"30s", "what has set the provider IDs may restart machines"},
	"redfish":    {"30s", "a power cycle reads off"},
	"ipmi":       {"30s", "a power cycle reads off"},
	"tinkerbell": {"30s", "a power cycle reads off"},
	"vsphere":    {"30s", "a reboot may be a power cycle, and HA may be yet to start it"},
	"proxmox":    {"30s", "a reboot through the API reads stopped"},
	"nutanix":    {"1m", "Prism Central lags behind its clusters"},
	"aws":        {"30s", "EC2 may call an instance stopped that was started"},
	"gcp":        {"30s", "Google starts instances again by itself"},
	"azure":      {"30s", "a move to another host may read off"},
	"openstack":  {"30s", "what restarts failed servers stops them first"},
	"hetzner":    {"30s", "a reset may read off"},
	"kubevirt":   {"1m", "a host that was cut off reads Ready for so long"},
	"metal3":     {"2m", "the operator's record may be so old"},
}

// explainFast says once what the settings are for that each group has.
func (d *draft) explainFast(groups []Group) {
	restarts := false
	for _, g := range groups {
		restarts = restarts || readsOffInRestart(g)
	}
	d.say(0, "What has workloads run elsewhere sooner, and what it costs:")
	d.say(0, "* proof.watch: so often the machines of healthy nodes are read. The proof then begins when a machine goes off, and not when "+
		"its node has been silent for 15 s. The costs stand beside it; 0s is never.")
	d.say(0, "* taint.fast: workloads leave as soon as the machine is proved off, without Kubernetes' own wait of 50 s and more. It costs two rights, "+
		"which manifests --all brings along: whoever steals nodefence's token could taint healthy nodes, too. If that is too much, write false.")
	if restarts {
		d.say(0, "* proof.hold: so long a machine must read off. A BMC reads off in the middle of a restart, too, and what restarts for longer than that "+
			"is taken for a failure. If yours never do for more than 5 s, which is for you to measure, 10s saves another 20 s.")
	}
	d.say(0, "* nodeLeaseDurationSeconds: 12 in the kubelets' configuration: they renew their Leases every 3 s instead of 10 s, "+
		"and a node that hangs is noticed sooner. It costs three times as many writes to the API server.")
}

func readsOffInRestart(g Group) bool { return g.Driver == "redfish" || g.Driver == "ipmi" }

func (d *draft) fast(g Group) {
	d.line(2, "proof:")
	if g.Driver == "tinkerbell" {
		d.say(4, "Tinkerbell logs in to the BMC for each reading, which takes some seconds.")
		d.line(4, "timeout: 25s")
		d.line(4, "freshness: 30s")
	}
	if w, ok := watched[g.Driver]; ok {
		d.line(4, "watch: %s # %s", w.every, w.cost)
	} else {
		d.line(4, "watch: 0s # what answers has a record of the machine, and more questions would not renew it sooner")
	}
	if g.plainQEMU() {
		d.line(4, "hold: 10s # QEMU does not read off in a restart; without plainQEMU, 30s count")
	} else {
		d.line(4, "hold: %s # %s", held[g.Driver].least, held[g.Driver].why)
	}
	d.line(2, "taint: {fast: true}")
}
