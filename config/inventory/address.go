package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/nodefence/nodefence/config"
)

// rounded is a large number as spreadsheets show it, without its last digits.
var rounded = regexp.MustCompile(`^\d([.,]\d+)?[eE]\+\d+$`)

// sshUser is a URI of libvirt with a user name, and without a password.
var sshUser = regexp.MustCompile(`^(qemu\+\w+://)([\w.-]+)@(.*)$`)

// locate takes an address as people write it: with a mask, as the link to a web page, or as other tools have it.
func (m *Machine) locate(written string) error {
	if named := sshUser.FindStringSubmatch(written); named != nil {
		m.User = named[2]
		written = named[1] + named[3]
	}
	if strings.Contains(written, "@") {
		return errors.New("the address must not contain a user name or a password")
	}
	words := strings.FieldsFunc(written, func(r rune) bool { return strings.ContainsRune(" \t\n\u00a0,;<>\"'", r) })
	if len(words) == 0 || len(words) > 1 && numbered(words[:1]) < 0 && !strings.Contains(words[0], ".") {
		return fmt.Errorf("%q is not an address", clip(written)) // "ask Tim"
	}
	address := words[0]
	if scheme, _, isURL := strings.Cut(address, "://"); isURL {
		return m.locateURL(strings.ToLower(scheme), address)
	}
	if prefix, err := netip.ParsePrefix(address); err == nil { // as NetBox has it
		address = prefix.Addr().String()
	}
	address, _, _ = strings.Cut(address, "/")
	return m.at(address)
}

// locateURL reads https://, and what Metal3, Ironic and others write: ipmi://, redfish+https://, idrac-virtualmedia://.
func (m *Machine) locateURL(scheme, address string) error {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Host == "":
		return errors.New("the address is not a URL with a host")
	case scheme == "qemu+ssh", scheme == "qemu+libssh", scheme == "qemu+libssh2":
		return m.atLibvirt(u.Host, u.Path)
	case strings.HasPrefix(scheme, "qemu"), strings.HasPrefix(scheme, "xen"), m.Driver == "libvirt":
		return errLibvirt
	case strings.HasPrefix(scheme, "ipmi"):
		m.Driver = "ipmi"
		m.IPMI = true
	case scheme == "http" || scheme == "https":
	case strings.Contains(scheme, "redfish"), strings.Contains(scheme, "virtualmedia"), strings.HasPrefix(scheme, "idrac"), strings.HasPrefix(scheme, "ilo"):
		m.Driver = "redfish"
	default:
		return fmt.Errorf("the address begins with %s://, which init does not support", clip(scheme))
	}
	if strings.Contains(u.Path, "/redfish/v1/Systems/") {
		m.System = strings.TrimSuffix(u.Path, "/")
	}
	host := u.Host
	if port := u.Port(); port == "80" || port == "443" { // a page that leads to the other
		host = strings.TrimSuffix(host, ":"+port)
	}
	return m.at(host)
}

// at keeps a host or host:port, in one spelling for IPv6.
func (m *Machine) at(address string) error {
	if ip, err := netip.ParseAddr(strings.Trim(address, "[]")); err == nil {
		address = ip.String()
	}
	if m.Driver == "libvirt" {
		return m.atLibvirt(address, "")
	}
	if _, port, err := net.SplitHostPort(address); err == nil && port == ipmiPort && m.Driver == "" {
		m.Driver = "ipmi"
		m.IPMI = true
	}
	m.Address = address
	return check(address)
}

var (
	errLibvirt = errors.New("a libvirt host must be written as qemu+ssh://HOST/system; for other transports, start from config/samples/libvirt.yaml")
	libvirtURI = regexp.MustCompile(`^qemu\+ssh://([a-z0-9_.-]+|\[[0-9a-f:.]+\])(:\d+)?/(system|session)$`)
)

// atLibvirt keeps a host that runs QEMU and is reached by SSH, in one spelling.
func (m *Machine) atLibvirt(host, path string) error {
	ip, _ := netip.ParseAddr(host) // most are names
	if ip.Is6() {
		host = "[" + host + "]"
	}
	m.Driver = "libvirt"
	m.Address = strings.ToLower("qemu+ssh://" + strings.TrimSuffix(host, ":22") + "/" + cmp.Or(strings.Trim(path, "/"), "system"))
	if !libvirtURI.MatchString(m.Address) {
		return errLibvirt
	}
	return check(m.Address)
}

// ipmiPort is where nothing else than IPMI is served.
const ipmiPort = "623"

func check(address string) error {
	if err := config.CheckAddress(address); err != nil {
		return err
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil || strings.Contains(address, "://") {
		host = address
		port = "1"
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" || strings.ContainsAny(host, "()=%") {
		return fmt.Errorf("%s is not an address", clip(address))
	}
	return nil
}

func clip(s string) string {
	const most = 60
	if r := []rune(s); len(r) > most {
		return string(r[:most]) + "…"
	}
	return s
}
