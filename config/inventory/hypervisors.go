package inventory

import (
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
)

// apiPorts has the default ports of the hypervisor drivers that do not use 443.
var apiPorts = map[string]string{"proxmox": "8006", "nutanix": "9440"}

var (
	// proxmoxAPI matches an address with the path of the Proxmox VE API.
	proxmoxAPI = regexp.MustCompile(`^\S+/api2/json\b`)
	// hypervisorMention matches a sign that a file is about virtual machines.
	hypervisorMention = regexp.MustCompile(`(?i)proxmox|/api2/json|vcenter|vsphere|nutanix|libvirt`)
)

// mayBeBMC reports whether the machine's driver is not a hypervisor's.
func (m Machine) mayBeBMC() bool {
	return m.Driver == "" || m.Driver == "redfish" || m.Driver == "ipmi"
}

// defaultsTo443 reports whether the machine's driver uses port 443 for an address without a port.
func (m Machine) defaultsTo443() bool { return apiPorts[m.Driver] == "" }

// completeAPIURL adds port 443 to an address that was written as the full URL of the Proxmox VE API, without a port. Other
// tools dial such a URL as it is, so it leads to a reverse proxy.
func (m *Machine) completeAPIURL(written string) {
	isFullURL := proxmoxAPI.MatchString(written) && strings.HasPrefix(strings.ToLower(written), "https://")
	if _, _, err := net.SplitHostPort(m.Address); err != nil && isFullURL && !m.defaultsTo443() {
		m.Address = net.JoinHostPort(m.Address, "443")
	}
}

// mayBeHypervisor reports whether nothing in the entry says that its address is a BMC's.
func (e entry) mayBeHypervisor(m Machine, address candidate) bool {
	hasProtocol := m.Driver != "" || m.IPMI || m.System != ""
	namedAsBMC := classify(address.title).subject == bmc || e.mark != unmarked || isBMCHostName(address.host)
	return !hasProtocol && !namedAsBMC
}

// inferDrivers sets the driver of each possible hypervisor whose address has that driver's default port. It leaves out a host that
// also has other ports, because a gateway forwards 8001, 8002 and so on to BMCs.
func (r *fileReader) inferDrivers(machines []Machine) {
	ports := map[string]map[string]bool{}
	for _, m := range machines {
		if host, port, err := net.SplitHostPort(m.Address); err == nil {
			if ports[host] == nil {
				ports[host] = map[string]bool{}
			}
			ports[host][port] = true
		}
	}
	for _, driver := range slices.Sorted(maps.Keys(apiPorts)) {
		for i, m := range machines {
			host, port, _ := net.SplitHostPort(m.Address)
			if port == apiPorts[driver] && len(ports[host]) == 1 && r.possibleHypervisors[m.Address] && m.Driver == "" {
				machines[i].Driver = driver
				r.note("init uses the %s driver for port %s; if that port leads to a BMC, write the address as redfish://HOST:%[2]s", driver, port)
			}
		}
	}
}

// withHypervisorHint adds a pointer to the guide to the error of a file that mentions a hypervisor. The text does not say which one,
// because the mention may be part of a password.
func (r *fileReader) withHypervisorHint(err error) error {
	inValues := slices.ContainsFunc(r.entries, func(e entry) bool {
		return slices.ContainsFunc(e.fields, func(f field) bool { return hypervisorMention.MatchString(f.value) })
	})
	if !r.mentionsHypervisor && !inValues {
		return err
	}
	return fmt.Errorf("%w; for guests of Proxmox VE, vSphere, Nutanix or libvirt, list the hypervisors in a CSV file "+
		"with the columns name, address and type, as docs/providers/proxmox.md shows", err)
}
