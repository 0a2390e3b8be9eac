package inventory

import (
	"slices"
	"strings"
	"unicode"
)

// role is what a column or key holds.
type role uint8

const (
	roleUnknown role = iota
	roleNode
	roleAddress
	rolePort
	roleSystem
	roleProtocol
	roleAccount
	roleUser
	roleSerial
	roleUUID
	roleVendor
	roleModel
	// roleSecret values are never kept.
	roleSecret
	// roleOther is known not to be a field of Machine, such as a gateway or the address of the operating system.
	roleOther
)

// fieldNames are the names of the roles in --column.
var fieldNames = [...]string{
	roleNode: "node", roleAddress: "address", rolePort: "port", roleSystem: "system", roleProtocol: "protocol", roleAccount: "account",
	roleUser: "user", roleSerial: "serial", roleUUID: "uuid", roleVendor: "vendor", roleModel: "model",
}

func (r role) isField() bool { return r != roleUnknown && int(r) < len(fieldNames) }

// subject is the device that a title refers to. Addresses with a higher subject take precedence.
type subject uint8

const (
	// anyDevice is the subject of a title such as "IP".
	anyDevice subject = iota
	// management may be the BMC, but is often the management interface of the operating system.
	management
	hypervisor
	bmc
)

// meaning is what a title says about its values.
type meaning struct {
	role    role
	subject subject
	// rank orders the titles of a role. The lowest is the best.
	rank int
	// exact is set if every word is in the vocabulary. Only such a title is safe to print, because a row that is taken for
	// the header may hold data.
	exact bool
	// saysAddress is set if the title has a word such as "IP" or "hostname", unlike a plain "iDRAC".
	saysAddress bool
	// ipmi and redfish are set if the title names that protocol, and product if it names any BMC product or protocol.
	ipmi, redfish, product bool
	// driver is the driver that the title implies.
	driver string
	// isType is set for "Type" and "Kind", which describe the host as often as the protocol.
	isType bool
}

type wordKind uint8

const (
	bmcWord wordKind = iota + 1
	productWord
	// powerWord names the BMC only together with another word, as in power_address.
	powerWord
	managementWord
	hypervisorWord
	addressWord
	// hostWord names the host, or after a BMC word the BMC's host name.
	hostWord
	secretWord
	otherWord
	// placeWord is an otherWord, except in a title such as "BMC IP (rack 1)".
	placeWord
	fillerWord
	// fieldWord is a part of a title in fieldTitles.
	fieldWord
)

var vocabulary = func() map[string]wordKind {
	words := map[string]wordKind{}
	for kind, list := range map[wordKind]string{
		bmcWord:        "bmc bmcs oob oobm lom 带外",
		productWord:    "idrac idracs drac ilo ilos ilom ipmi irmc cimc imm xcc ibmc redfish vbmc",
		powerWord:      "power pm sp fence fencing",
		managementWord: "management mgmt mgt 管理",
		hypervisorWord: "vcenter prism libvirt hypervisor",
		addressWord:    "ip ips ipv4 ipv6 ip4 ip6 address addresses addr url uri endpoint adresse adres dirección direccion indirizzo endereço адрес 地址 アドレス", //nolint:misspell // other languages
		hostWord:       "node host hostname name fqdn dns server machine device system computer vm rechner rechnername nom nombre serveur servidor имя хоста сервер 主机名 ホスト名",
		secretWord: "password passwords passwd pass pwd pw passphrase passwort kennwort secret secrets token key apikey credential credentials cred creds " +
			"auth community pin contraseña senha пароль 密码 パスワード",
		otherWord: "mac gateway gw netmask mask subnet prefix cidr vlan switch router pdu nameserver nameservers ntp syslog proxy range pool vip version firmware fw " +
			"target transit local image iso share ansible ssh os storage pxe provisioning notes comment comments description",
		placeWord:  "rack site location network",
		fillerWord: "of the for de du del cf central kubernetes k8s web gui console link interface lan static dedicated enabled supported old new current primary secondary",
		fieldWord:  "port protocol driver provider type kind account user username login benutzer serial number no nr sn servicetag uuid guid smbios id systems vendor manufacturer make brand model product hardware",
	} {
		for word := range strings.FieldsSeq(list) {
			words[word] = kind
		}
	}
	return words
}()

var phrases = strings.NewReplacer(
	"out of band", "oob", "outofband", "oob", "lights out", "oob", "remote management", "oob", "remote mgmt", "oob", "remotemanagement", "oob", "service processor", "bmc",
	"i drac", "idrac", "i lo", "ilo", "baseuri", "redfish uri", "service tag", "servicetag", "inventory hostname", "hostname", "mot de passe", "password", "pass word", "password",
)

// fieldTitles are the titles of the roles other than roleAddress, without filler words. The best title comes first.
var fieldTitles = [...][]string{
	roleNode: {"node", "nodename", "hostname", "nodehostname", "host", "hostfqdn", "fqdn", "name", "server", "servername", "serverhostname", "machine", "machinename", "device",
		"devicename", "system", "systemname", "systemhostname", "computer", "computername", "dnsname", "vm", "vmname", "rechnername", "rechner", "nom", "nombre",
		"serveur", "nomserveur", "servidor", "nombreservidor", "имя", "имяхоста", "сервер", "主机名", "ホスト名"},
	rolePort:     {"port", "portnumber"},
	roleSystem:   {"systemid", "systemuri", "systemsuri"},
	roleProtocol: {"driver", "protocol", "provider", "type", "kind"},
	roleAccount:  {"account", "accountname"},
	roleUser:     {"user", "username", "login", "benutzer"},
	roleSerial:   {"serial", "serialnumber", "serialno", "serialnr", "sn", "servicetag", "systemserial", "systemserialnumber"},
	roleUUID:     {"uuid", "systemuuid", "smbiosuuid", "systemguid", "guid"},
	roleVendor:   {"vendor", "manufacturer", "make", "brand"},
	roleModel:    {"model", "devicetype", "product", "productname", "hardware"},
}

var hypervisorDrivers = map[string]string{"vcenter": "vsphere", "prism": "nutanix", "libvirt": "libvirt"}

// classify returns the meaning of a title, whatever its case, punctuation and word order.
func classify(title string) meaning {
	words, exact := splitTitle(title)
	m := meaning{exact: exact}
	has := map[wordKind]bool{}
	rest := ""
	for _, word := range words {
		kind := vocabulary[word]
		has[kind] = true
		switch kind {
		case bmcWord, productWord, powerWord:
			m.subject = bmc
			m.ipmi = m.ipmi || word == "ipmi" || word == "vbmc"
			m.redfish = m.redfish || word == "redfish"
		case managementWord:
			m.subject = max(m.subject, management)
		case hypervisorWord:
			m.subject, m.driver = max(m.subject, hypervisor), hypervisorDrivers[word]
		case addressWord, hostWord, fieldWord:
			rest += word
		default:
		}
	}
	m.product = has[productWord]
	m.saysAddress = has[addressWord] || slices.Contains([]string{"host", "hostname", "fqdn", "name", "dnsname"}, rest)
	powerOnly := has[powerWord] && !has[bmcWord] && !has[productWord]
	if rest == "" && slices.Contains(words, "interface") && (m.subject == anyDevice || m.ipmi) {
		rest = "protocol" // as in ipmitool -I
	}
	switch {
	case has[secretWord]:
		m.role = roleSecret
	case has[otherWord], has[placeWord] && (m.subject == anyDevice || !has[addressWord]), has[addressWord] && strings.HasPrefix(rest, "dns") && rest != "dnsname":
		m.role = roleOther
	case m.subject != anyDevice && !has[fieldWord]:
		if m.saysAddress || !powerOnly {
			m.role = roleAddress
		}
	case has[addressWord] && !has[fieldWord] && exact:
		m.role = roleAddress
		if has[hostWord] || slices.Contains(words, "primary") || !strings.Contains(rest, "ip") && strings.HasPrefix(rest, "ur") {
			m.role = roleOther
		}
	case exact:
		m.role, m.rank = fieldRole(rest, m.subject)
		m.isType = m.subject == anyDevice && (rest == "type" || rest == "kind")
	}
	return m
}

// fieldRole returns the role and rank of a title from fieldTitles. The serial number of a BMC is not that of its machine.
func fieldRole(title string, s subject) (role, int) {
	for i, titles := range fieldTitles {
		r, rank := role(i), slices.Index(titles, title)
		switch {
		case rank < 0:
		case s == anyDevice && r != roleSystem:
			return r, 100 + rank
		case s != anyDevice && r >= rolePort && r <= roleUser:
			return r, rank
		}
	}
	return roleUnknown, 0
}

// splitTitle returns the vocabulary words of a title, and reports whether it has no other words.
func splitTitle(title string) (words []string, exact bool) {
	const maxTitle = 100
	if len(title) > maxTitle {
		return nil, false
	}
	chunks := strings.FieldsFunc(strings.ToLower(title), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	exact = len(chunks) > 0
	for chunk := range strings.FieldsSeq(phrases.Replace(strings.Join(chunks, " "))) {
		if last := len(chunk) - 1; chunk[last] >= '0' && chunk[last] <= '9' && vocabulary[chunk[:last]] == productWord {
			chunk = chunk[:last] // iLO5
		}
		found := segment(chunk)
		if found == nil {
			exact = false
			for _, secret := range []string{"passw", "secret", "token", "kennwort", "pwd"} {
				if strings.Contains(chunk, secret) {
					found = []string{"secret"}
				}
			}
		}
		words = append(words, found...)
	}
	return words, exact
}

// segment splits a chunk such as "bmcipaddress" into vocabulary words, or returns nil. Of the two-letter words, only "ip"
// and "id" can be part of a longer chunk.
func segment(chunk string) []string {
	if vocabulary[chunk] != 0 {
		return []string{chunk}
	}
	from := make([][]string, len(chunk)+1) // from[i] is a split of chunk[i:]
	from[len(chunk)] = []string{}
	for i := len(chunk) - 1; i >= 0; i-- {
		for end := len(chunk); end > i && from[i] == nil; end-- {
			if word := chunk[i:end]; from[end] != nil && vocabulary[word] != 0 && (len(word) > 2 || word == "ip" || word == "id" || word == "no" && i > 0) {
				from[i] = append([]string{word}, from[end]...)
			}
		}
	}
	return from[0]
}

// isLoginLabel reports whether text is a label such as "Password:", which is followed by credentials.
func isLoginLabel(text string) bool {
	m := classify(text)
	return m.exact && (m.role == roleSecret || m.role == roleUser || m.role == roleAccount)
}

// isBMCTitle reports whether text is a title such as "iDRAC" or "BMC addresses".
func isBMCTitle(text string) bool {
	m := classify(text)
	return m.exact && m.role == roleAddress && m.subject == bmc
}

// isSecretKey reports whether a key holds secrets. A key that ends in a digit is more likely a host, such as auth-01.
func isSecretKey(key string) bool {
	return classify(key).role == roleSecret && strings.TrimRight(key, "0123456789") == key
}

// wrappers are keys that group some of a machine's settings without naming a device.
var wrappers = []string{
	"attributes", "config", "config_context", "custom_fields", "driver_info", "hardware", "hw", "interfaces", "ipv4", "ipv6", "lan", "network", "networking", "nics",
	"power", "power_parameters", "properties", "spec", "variables", "vars",
}

// isGroupKey reports whether the members of a map with this key belong to the machine that holds the map.
func isGroupKey(key string) bool {
	m := classify(key)
	return m.exact && m.role == roleAddress && m.subject != anyDevice || slices.Contains(wrappers, key)
}

// classifyPath returns the meaning of a dotted path of keys, such as bmc.address.
func classifyPath(path string) meaning {
	keys := strings.Split(path, ".")
	last := len(keys) - 1
	m := classify(keys[last])
	if last == 0 || m.role == roleSecret {
		return m
	}
	for _, key := range keys[:last] {
		if classify(key).role == roleSecret { // passwords.idrac
			return meaning{role: roleSecret}
		}
	}
	if slices.ContainsFunc(keys[:last], func(key string) bool { return !isGroupKey(key) }) {
		return meaning{}
	}
	if m.subject != anyDevice {
		return m
	}
	for _, key := range slices.Backward(keys[:last]) {
		if joined := classify(key + " " + keys[last]); joined.subject != anyDevice && joined.exact {
			return joined
		}
	}
	if m.role == roleNode || m.role == roleProtocol { // interfaces.name
		return meaning{}
	}
	return m
}
