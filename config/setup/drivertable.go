package setup

// platform is the kind of machines that a driver manages.
type platform uint8

const (
	// servers are physical machines with BMCs.
	servers platform = iota + 1
	// hypervisor and privateCloud have guests that can migrate between hosts which their owner can switch off.
	hypervisor
	privateCloud
	publicCloud
	// manual marks a driver for which init writes no group.
	manual
)

// setting is a value that init writes, with the comment that explains it.
type setting struct{ value, comment string }

// driverFacts is what nodefence knows about a driver without creating one.
type driverFacts struct {
	platform platform
	// watch is proof.watch and the cost of one round, or the reason why the watch is off.
	watch setting
	// concurrentReads is how many machines init reads together at one address. Only a driver without sessions may set it.
	concurrentReads int
}

// driverTable has a row for each registered driver. TestDriverTable compares it with the registry,
// and with the two lists that cannot be derived from it: the exported Hypervisors, and the one in package config,
// which must not import this package.
var driverTable = map[string]driverFacts{
	"redfish": {
		platform: servers,
		watch:    setting{"5s", "one request for each running machine, in a session that stays open"},
	},
	"ipmi": {
		platform: servers,
		watch:    setting{"5s", "two requests to each BMC, in a session that stays open"},
	},
	"metal3": {
		platform: servers,
		watch:    setting{"0s", "the provider returns a stored record, which more frequent polling would not refresh"},
	},
	"tinkerbell": {
		platform: servers,
		watch:    setting{"0s", "each reading would make Rufio log in to the BMC"},
	},
	"libvirt": {
		platform:        hypervisor,
		watch:           setting{"5s", "an SSH login to each host, which the host logs"},
		concurrentReads: 50,
	},
	"nutanix": {
		platform:        hypervisor,
		watch:           setting{"10s", "three calls to Prism Central for up to 20 machines; with a password, also a login every 10 minutes"},
		concurrentReads: 20,
	},
	"proxmox": {
		platform: hypervisor,
		watch:    setting{"10s", "two requests for each machine and two for the cluster, to every Proxmox VE host that is listed"},
	},
	"vsphere": {
		platform: hypervisor,
		watch:    setting{"5s", "two requests to vCenter for each machine, and one more for up to 200 machines"},
	},
	"kubevirt": {
		platform: privateCloud,
		watch:    setting{"10s", "calls to the other cluster's API server for each machine"},
	},
	"openstack": {
		platform: privateCloud,
		watch:    setting{"10s", "batched calls to Nova"},
	},
	"aws": {
		platform: publicCloud,
		watch:    setting{"10s", "batched calls to EC2"},
	},
	"azure": {
		platform: publicCloud,
		watch:    setting{"30s", "calls to Azure, which count against the subscription's rate limit"},
	},
	"gcp": {
		platform: publicCloud,
		watch:    setting{"10s", "batched calls to Compute Engine"},
	},
	"hetzner": {
		platform: publicCloud,
		watch:    setting{"30s", "a call to Hetzner, which counts against the project's rate limit"},
	},
	"bmc":        {platform: manual},
	"fenceagent": {platform: manual},
	"watchdog":   {platform: manual},
	"webhook":    {platform: manual},
}
