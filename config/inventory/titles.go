package inventory

import (
	"maps"
	"slices"
	"strings"
)

// role is what a column, a variable or a field is for.
type role uint8

const (
	noRole role = iota
	isNode
	isAddress
	// isHostAddress is the address of the machine's operating system. In a table without any other it may be the BMC's.
	isHostAddress
	isDriver
	isAccount
	isUser
	isPassword
	isUUID
	isSerial
	isVendor
	isModel
)

// controllers are the names that BMCs go by, in titles.
var controllers = []string{"outofbandmanagement", "remotemanagement", "outofband", "management", "redfish", "idrac", "drac", "ilom", "ilo", "ipmi", "irmc", "cimc", "bmc", "oob", "imm", "xcc", "lom", "mgmt", "mgt", "vcenter", "prismcentral", "prism", "libvirt", "hypervisor"}

// places are what may follow them in the title of an address, the best first.
var places = []string{"ip", "ipaddress", "ipaddr", "ipv4", "ipv4address", "address", "addr", "url", "uri", "endpoint", "fqdn", "hostname", "host", "dnsname", "dns", "name", "", "ipv6", "ipv6address"}

// titles are all other titles, the best for each role first.
var titles = map[role][]string{
	isNode: {"node", "nodename", "kubernetesnode", "k8snode", "hostname", "host", "hostfqdn", "fqdn", "name", "inventoryhostname", "server", "servername",
		"machine", "machinename", "device", "devicename", "system", "systemname", "computer", "computername", "dnsname", "vm", "vmname"},
	isHostAddress: {"ip", "ipaddress", "address", "ipaddr", "addr"},
	isDriver:      {"driver", "protocol", "interface", "provider", "type", "kind"},
	isAccount:     {"account", "accountname", "credentials", "credential", "secret"},
	isUser:        {"user", "username", "login"},
	isUUID:        {"uuid", "systemuuid", "smbiosuuid", "systemguid", "guid"},
	isSerial:      {"serial", "serialnumber", "serialno", "serialnr", "sn", "servicetag", "systemserial", "systemserialnumber"},
	isVendor:      {"vendor", "manufacturer", "make", "brand"},
	isModel:       {"model", "devicetype", "product", "productname", "hardware"},
}

// roleOf tells what a title means, and how good a title it is for that: the less, the better.
func roleOf(title string) (role, int) {
	word := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return -1
	}, strings.ToLower(title))
	if strings.HasPrefix(strings.ToLower(title), "cf_") { // a custom field of NetBox
		word = strings.TrimPrefix(word, "cf")
	}
	for _, secret := range []string{"password", "passwd", "passphrase", "kennwort", "pwd"} {
		if strings.Contains(word, secret) {
			return isPassword, 0
		}
	}
	rest := word
	for _, c := range controllers {
		rest = strings.TrimPrefix(rest, c) // "IPMI/BMC address" has two of them
	}
	if rest != word {
		if rank := slices.Index(places, rest); rank >= 0 {
			return isAddress, rank
		}
		if rest == "pass" {
			return isPassword, 0
		}
		for _, r := range []role{isDriver, isAccount, isUser} {
			if rank := slices.Index(titles[r], rest); rank >= 0 {
				return r, rank
			}
		}
		return noRole, 0
	}
	for r, known := range titles {
		if rank := slices.Index(known, word); rank >= 0 {
			return r, rank
		}
	}
	return noRole, 0
}

// field is a value with its title.
type field struct{ title, value string }

// nothing is what people write where there is nothing.
var nothing = []string{"", "n/a", "na", "none", "null", "nil", "tbd", "?", "x", "unknown", "#n/a"}

// said are answers to a question such as "IPMI?", and no addresses.
var said = map[string]bool{"yes": true, "y": true, "true": true, "enabled": true, "on": true, "no": false, "n": false, "false": false, "disabled": false, "off": false}

// pick gives the value with the best title for a role, and that title.
func pick(fields []field, want role) (value, title string) {
	best := -1
	for _, f := range fields {
		v := strings.TrimSpace(f.value)
		if slices.Contains(nothing, strings.Trim(strings.ToLower(v), "-:—")) {
			continue
		}
		if _, answer := said[strings.ToLower(v)]; answer && want == isAddress {
			continue
		}
		if want == isNode && strings.Trim(v, "0123456789") == "" { // its number in the list
			continue
		}
		if r, rank := roleOf(f.title); r == want && (best < 0 || rank < best) {
			best = rank
			value = v
			title = f.title
		}
	}
	return value, title
}

// drivers are what lists call them.
var drivers = map[string]string{
	"redfish": "redfish", "ipmi": "ipmi", "ipmi2": "ipmi", "ipmi20": "ipmi", "lanplus": "ipmi", "ipmitool": "ipmi", "ipmilan": "ipmi",
	"vsphere": "vsphere", "vcenter": "vsphere", "vmware": "vsphere", "esxi": "vsphere", "proxmox": "proxmox", "pve": "proxmox", "proxmoxve": "proxmox",
	"libvirt": "libvirt", "kvm": "libvirt", "qemu": "libvirt", "qemu/kvm": "libvirt",
	"nutanix": "nutanix", "nutanixahv": "nutanix", "ahv": "nutanix", "prism": "nutanix", "prismcentral": "nutanix",
}

func driverOf(value string) string {
	return drivers[strings.NewReplacer(" ", "", ".", "", "-", "", "_", "").Replace(strings.ToLower(value))]
}

// machine makes sense of the fields of one machine. Where hostAddress is set, a title that says no more than
// "address" is the BMC's. It tells false where there is nothing of a machine in them.
func (l *List) machine(place string, fields []field, hostAddress bool) (Machine, bool) {
	m := Machine{Place: place}
	m.Node, _ = pick(fields, isNode)
	written, title := pick(fields, isAddress)
	if written == "" && hostAddress {
		written, title = pick(fields, isHostAddress)
	}
	if written == "" {
		if m.Node != "" {
			l.note("%s: lists %s without a BMC address", place, clip(m.Node))
		}
		return Machine{}, false
	}
	m.Account, _ = pick(fields, isAccount)
	m.User, _ = pick(fields, isUser)
	m.UUID, _ = pick(fields, isUUID)
	m.Serial, _ = pick(fields, isSerial)
	if rounded.MatchString(m.Serial) {
		l.note("%s: the serial number %s was rounded by a spreadsheet, so it is ignored", place, m.Serial)
		m.Serial = ""
	}
	vendor, _ := pick(fields, isVendor)
	m.Model, _ = pick(fields, isModel)
	if !strings.HasPrefix(strings.ToLower(m.Model), strings.ToLower(vendor)) {
		m.Model = strings.TrimSpace(vendor + " " + m.Model)
	}
	driver, _ := pick(fields, isDriver)
	m.Driver = driverOf(driver)
	for _, product := range []string{"vcenter", "prism", "libvirt"} {
		if m.Driver == "" && strings.HasPrefix(strings.ToLower(title), product) {
			m.Driver = drivers[product]
		}
	}
	m.IPMI = m.Driver == "ipmi" || strings.Contains(strings.ToLower(title), "ipmi") || slices.ContainsFunc(fields, func(f field) bool {
		return strings.Contains(strings.ToLower(f.title), "ipmi") && said[strings.ToLower(strings.TrimSpace(f.value))]
	})
	if err := m.locate(written); err != nil {
		l.note("%s: %v", place, err)
		return Machine{}, false
	}
	return m, true
}

// OfNode reads where a Node's own annotations and labels say that its BMC is.
func OfNode(name string, annotated ...map[string]string) (Machine, bool) {
	var fields []field
	for _, values := range annotated {
		for _, key := range slices.Sorted(maps.Keys(values)) {
			title := key[strings.LastIndexByte(key, '/')+1:]
			if r, _ := roleOf(title); r == isAddress {
				fields = append(fields, field{title, values[key]})
			}
		}
	}
	if len(fields) == 0 {
		return Machine{}, false
	}
	m, ok := new(List).machine("the Node "+name+" itself", fields, false)
	m.Node = name
	return m, ok
}

// At gives the machine at an address that something else than a list names: a host, or a URL in the ways of Metal3.
func At(place, node, address string) (Machine, error) {
	m := Machine{Place: place, Node: node}
	err := m.locate(address)
	return m, err
}
