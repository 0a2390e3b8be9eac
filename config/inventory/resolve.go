package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const noAddress = "has no BMC address"

// resolve turns every entry into a Machine or a Skipped.
func (r *fileReader) resolve() (List, error) {
	if r.full() {
		return List{}, fmt.Errorf("%s: %w", r.name, errTooManyEntries)
	}
	if err := r.checkNamed(); err != nil {
		return List{}, err
	}
	best := r.bestSubject()
	l := List{Format: r.format}
	firstPlace := map[Machine]string{}
	listed := 0
	for _, e := range r.entries {
		m, reason, err := r.machine(e, best)
		if err != nil {
			return List{}, err
		}
		if reason == "" {
			listed++
			if place, repeated := firstPlace[m]; repeated {
				reason = "repeats " + strings.TrimPrefix(place, r.name+", ")
			}
		}
		if reason != "" {
			if !hostName.MatchString(m.Node) {
				m.Node = ""
			}
			l.Skipped = append(l.Skipped, Skipped{e.place, m.Node, reason})
			continue
		}
		firstPlace[m] = e.place
		m.Place = e.place
		l.Machines = append(l.Machines, m)
	}
	switch {
	case listed > MaxMachines:
		return List{}, fmt.Errorf("%s: has %d machines, but the limit is %d; list only the machines of this cluster", r.name, listed, MaxMachines)
	case listed == 0:
		return List{}, r.noMachines(l.Skipped)
	}
	l.Columns = r.usedColumns()
	l.Notes = r.notes
	return l, nil
}

// checkNamed returns an error if the file has none of the titles that --column gives for a field.
func (r *fileReader) checkNamed() error {
	if r.hasSchema && len(r.named) > 0 {
		r.note("--column does not apply to this format")
		return nil
	}
	for _, n := range r.named {
		if !slices.ContainsFunc(r.named, func(other namedColumn) bool { return other.role == n.role && other.found }) {
			return fmt.Errorf("%s: --column %s=%s: the file has no such column or key, or it holds passwords%s", r.name, fieldNames[n.role], n.title, r.addressHint())
		}
	}
	return nil
}

// bestSubject returns the highest subject of the file's address columns. It is decided for the whole file, so that a row
// without a BMC address does not fall back to the address of its operating system.
func (r *fileReader) bestSubject() subject {
	best := anyDevice
	for _, c := range r.columns {
		hasAddresses := c.hasIP || c.hasDomain
		if c.role == roleAddress && c.hasEntries && (hasAddresses || c.untitled || c.exact && !c.hasAnswer) {
			best = max(best, c.subject)
		}
	}
	return best
}

func (r *fileReader) usedColumns() []Column {
	used := slices.DeleteFunc(slices.Clone(r.columns), func(c *column) bool { return !c.used })
	slices.SortStableFunc(used, func(a, b *column) int { return cmp.Compare(a.role, b.role) })
	var columns []Column
	seen := map[Column]bool{}
	for _, c := range used {
		if described := (Column{fieldNames[c.role], c.String()}); !seen[described] {
			seen[described] = true
			columns = append(columns, described)
		}
		if c.role == roleAddress && !c.certain && c.subject <= management {
			r.note("no title names a BMC, so init uses %s; if that is not the BMC address, use --column address=TITLE", c)
		}
	}
	return columns
}

func (r *fileReader) noMachines(skipped []Skipped) error {
	cause := ""
	if len(skipped) > 0 {
		// A reason other than noAddress says more.
		first := skipped[max(0, slices.IndexFunc(skipped, func(s Skipped) bool { return s.Reason != noAddress }))]
		cause = fmt.Sprintf("; skipped %d, such as %s", len(skipped), strings.TrimPrefix(first.String(), r.name+", "))
	} else if len(r.notes) > 0 {
		cause = "; " + strings.TrimPrefix(r.notes[0], r.name+": ")
	}
	hint := r.addressHint()
	if hint == "" && !r.hasSchema {
		hint = `; give the column or key a title such as "BMC address", or name it with --column address=TITLE`
	}
	return fmt.Errorf("%s: lists no machines (read as %s)%s%s", r.name, r.format, cause, hint)
}

// addressHint names the flags that would select the unused columns with addresses.
func (r *fileReader) addressHint() string {
	const maxHints = 5
	var flags []string
	for _, c := range r.columns {
		if c.hasIP && !c.certain && (c.number > 0 || c.title != "") && len(flags) < maxHints && !slices.Contains(flags, r.addressFlag(c)) {
			flags = append(flags, r.addressFlag(c))
		}
	}
	if len(flags) == 0 {
		return ""
	}
	return "; if one of these holds the BMC addresses, select it: " + strings.Join(flags, " or ")
}

var shellSafe = regexp.MustCompile(`^[\w./-]+$`)

// addressFlag returns the flag that selects c. It uses the number if the title is unprintable or not unique.
func (r *fileReader) addressFlag(c *column) string {
	title := c.title
	if c.number > 0 && (title == "" || slices.ContainsFunc(r.columns, func(o *column) bool { return o.number != c.number && sameTitle(o.title, title) })) {
		title = strconv.Itoa(c.number)
	}
	if !shellSafe.MatchString(title) {
		title = "'" + strings.ReplaceAll(title, "'", `'\''`) + "'"
	}
	return "--column address=" + title
}

// machine returns the entry's machine without its Place, or the reason to skip the entry. The error reports an ambiguity.
func (r *fileReader) machine(e entry, best subject) (m Machine, reason string, err error) {
	node := e.pick(roleNode, isNodeName)
	m.Node = node.value
	if e.problem != "" {
		return m, e.problem, nil
	}
	if isLoginLabel(m.Node) && !slices.ContainsFunc(e.fields, func(f field) bool { return f.role == roleAddress && isIP(f.value) }) {
		return Machine{}, "is a label, not a machine", nil
	}
	chosen, reason, err := r.chooseAddress(e, m.Node, best)
	if reason != "" || err != nil {
		return m, reason, err
	}
	m = chosen.Machine
	if reason := r.applyPort(e, &m, chosen.column); reason != "" {
		return m, reason, nil
	}
	use := func(f field) string {
		if f.column != nil {
			f.used = true
		}
		return f.value
	}
	m.Node = use(node)
	use(chosen.field)
	use(chosen.protocol)
	if m.System == "" && m.Driver != "ipmi" {
		m.System = systemPath.FindString(use(e.pick(roleSystem, systemPath.MatchString)))
	}
	m.IPMI = m.IPMI || m.Driver == "ipmi" || chosen.ipmi || slices.ContainsFunc(e.fields, func(f field) bool { return f.ipmi && answers[strings.ToLower(f.value)] })
	m.Account = use(e.pick(roleAccount, func(value string) bool {
		if !isLogin(value) {
			r.note("some accounts are ignored because they may contain passwords; an account must be a name given to --account")
		}
		return isLogin(value)
	}))
	m.User = cmp.Or(m.User, use(e.pick(roleUser, isLogin)))
	m.UUID = use(e.pick(roleUUID, nil))
	m.Serial = use(e.pick(roleSerial, func(value string) bool {
		if roundedNumber.MatchString(value) {
			r.note("a serial number was rounded by a spreadsheet, so it is ignored; format the column as text")
		}
		return !roundedNumber.MatchString(value)
	}))
	m.Model = use(e.pick(roleModel, nil))
	if vendor := use(e.pick(roleVendor, nil)); !strings.HasPrefix(strings.ToLower(m.Model), strings.ToLower(vendor)) {
		m.Model = strings.TrimSpace(vendor + " " + m.Model)
	}
	return m, "", nil
}

// pick returns the best-ranked field of a role that has a value for which valid, if set, is true.
func (e entry) pick(want role, valid func(string) bool) (best field) {
	for _, f := range e.fields {
		if f.role == want && (best.column == nil || f.rank < best.rank) && !isPlaceholder(f.value) && (valid == nil || valid(f.value)) {
			best = f
		}
	}
	return best
}

// candidate is a field that holds a valid address, with the Machine at that address.
type candidate struct {
	field
	Machine
	protocol field
	host     string
}

// chooseAddress returns the entry's address, or the reason why it has none. Several fields may spell the address of one
// BMC, as an IP address and as a name. Two different addresses of the same form are an ambiguity.
func (r *fileReader) chooseAddress(e entry, node string, best subject) (chosen candidate, reason string, err error) {
	var candidates, hypervisors []candidate
	for _, f := range e.fields {
		fallback := !f.certain && best == bmc && f.subject == hypervisor // a virtual machine among physical ones
		eligible := f.certain || f.subject == best || best == hypervisor && f.subject == management
		if f.role != roleAddress || !eligible && !fallback || isPlaceholder(f.value) || isAnswer(f.value) {
			continue
		}
		switch c, err := e.candidate(f, node); {
		case fallback && err == nil && c.Driver != "":
			hypervisors = append(hypervisors, c)
		case fallback:
		case err == nil:
			candidates = append(candidates, c)
		case reason == "" && (f.exact || f.certain):
			reason = "has no usable address: " + err.Error()
		}
	}
	if len(candidates) == 0 && reason == "" {
		candidates = hypervisors
	}
	if len(candidates) == 0 {
		return candidate{}, cmp.Or(e.defect, reason, noAddress), nil
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(formOf(a.host), formOf(b.host)),
			compareBools(a.ipmi, b.ipmi), cmp.Compare(len(b.Address+b.System), len(a.Address+a.System)))
	})
	chosen = candidates[0]
	for _, other := range candidates[1:] {
		switch {
		case other.rank != chosen.rank:
		case strings.EqualFold(other.host, chosen.host):
			chosen.IPMI = chosen.IPMI || other.ipmi && other.Address == chosen.Address
		case other.column == chosen.column:
			return candidate{}, "has two different addresses under one key", nil
		case formOf(other.host) == formOf(chosen.host), other.untitled, other.subject != chosen.subject:
			return candidate{}, "", r.ambiguity(e, chosen.column, other.column)
		}
	}
	if !chosen.certain && chosen.subject <= management { // a title that init does not know may well name the BMC
		for _, f := range e.fields {
			if (f.role == roleUnknown || f.subject == bmc) && (isLiteral(f.value) || namesBMC(f.value)) && f.value != chosen.value {
				return candidate{}, "", r.ambiguity(e, chosen.column, f.column)
			}
		}
	}
	return chosen, "", nil
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

func (r *fileReader) ambiguity(e entry, a, b *column) error {
	if slices.Index(r.columns, b) < slices.Index(r.columns, a) {
		a, b = b, a
	}
	return fmt.Errorf("%s: %s and %s could both hold the BMC address; select one with %s or %s", e.place, a, b, r.addressFlag(a), r.addressFlag(b))
}

var errNotAddress = errors.New("the value is not an IP address or a host name")

func (e entry) candidate(f field, node string) (candidate, error) {
	c := candidate{field: f, Machine: Machine{Node: node, Driver: f.driver}}
	if c.Driver == "" {
		for _, p := range e.fields {
			if p.role == roleProtocol && (c.protocol.column == nil || p.rank < c.protocol.rank) && driverOf(p, f.column) != "" {
				c.protocol, c.Driver = p, driverOf(p, f.column)
			}
		}
	}
	var err error
	if c.host, err = c.locate(f.value); err != nil {
		return candidate{}, err
	}
	if !f.admits(c.host, node) {
		return candidate{}, errNotAddress
	}
	return c, nil
}

// admits reports whether the field's host is really an address. Any word is a valid host name, including "DHCP" and a
// password in the wrong cell, so the less the title says, the more the value must look like an address.
func (f field) admits(host, node string) bool {
	node, _, _ = strings.Cut(strings.ToLower(node), ".")
	known := f.exact || f.certain
	switch {
	case formOf(host) <= ipv6Form:
		return true
	case !known && !f.saysAddress && !f.untitled:
		return false
	case isLiteral(f.value), namesBMC(host):
		return true
	case f.untitled:
		return isQualifiedName(host)
	case formOf(host) == domainForm:
		return true
	case !known:
		return false
	case f.number == 0: // a key stays next to its value
		return f.certain || f.saysAddress || node != "" && strings.Contains(strings.ToLower(host), node)
	case node != "" && strings.Contains(strings.ToLower(host), node):
		return true
	}
	return strings.ContainsAny(host, "0123456789-") && !classify(host).exact && (f.subject == hypervisor || !f.hasIP && !f.hasDomain)
}

var (
	// protocolNames are the documented protocols. platformNames also describe a host, as in a column "Type".
	protocolNames = map[string]string{
		"redfish": "redfish", "ipmi": "ipmi", "ipmi2": "ipmi", "ipmi20": "ipmi", "lanplus": "ipmi", "ipmitool": "ipmi", "ipmilan": "ipmi",
		"vsphere": "vsphere", "vcenter": "vsphere", "proxmox": "proxmox", "proxmoxve": "proxmox", "libvirt": "libvirt",
		"nutanix": "nutanix", "prism": "nutanix", "prismcentral": "nutanix",
	}
	platformNames = map[string]string{
		"vmware": "vsphere", "esxi": "vsphere", "pve": "proxmox", "kvm": "libvirt", "qemu": "libvirt", "qemu/kvm": "libvirt", "nutanixahv": "nutanix", "ahv": "nutanix",
	}
	withoutPunctuation = strings.NewReplacer(" ", "", ".", "", "-", "", "_", "")
)

// driverOf returns the driver that a protocol field gives to the address column, or "".
func driverOf(protocol field, address *column) string {
	name := withoutPunctuation.Replace(strings.ToLower(protocol.value))
	driver := protocolNames[name]
	if driver == "" && (protocol.certain || !protocol.isType || address.subject == hypervisor || address.subject == anyDevice && !address.certain) {
		driver = platformNames[name]
	}
	if address.product && !protocol.certain && driver != "redfish" && driver != "ipmi" { // the iDRAC of a hypervisor is a BMC
		return ""
	}
	return driver
}

// applyPort adds the entry's port to an address that has none. It returns the reason to skip the entry, if any.
func (r *fileReader) applyPort(e entry, m *Machine, address *column) string {
	if _, _, err := net.SplitHostPort(m.Address); err == nil || m.Driver == "libvirt" {
		return ""
	}
	var port field
	for _, f := range e.fields {
		switch {
		case f.role != rolePort || isPlaceholder(f.value):
		case f.certain:
			port = f
		case f.ipmi && (m.Driver == "redfish" || address.redfish), f.redfish && (m.Driver == "ipmi" || address.ipmi):
		case f.subject == anyDevice && f.number != address.number+1:
		case f.subject != anyDevice && f.subject != address.subject && (f.subject != bmc || !address.certain):
		case port.column == nil || !port.certain && (port.subject == anyDevice || port.ipmi && m.Driver != "ipmi"):
			port = f
		}
	}
	if port.column == nil {
		return ""
	}
	n, err := strconv.ParseUint(port.value, 10, 16)
	switch {
	case port.number > 0 && !port.certain && (err != nil || n < 443):
		r.note("%s is ignored where it looks like a switch port; if it is the BMC's TCP or UDP port, use --column port=%d", port.column, port.number)
		return ""
	case err != nil || n == 0:
		return "has a port that is not a number from 1 to 65535"
	case port.value == ipmiPort:
		m.IPMI = m.IPMI || m.Driver == ""
	case n != 443:
		m.Address = net.JoinHostPort(m.Address, strconv.FormatUint(n, 10))
		if port.ipmi && m.Driver == "" {
			m.Driver = "ipmi"
		}
	}
	port.used = true
	return ""
}
