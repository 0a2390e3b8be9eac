package libvirt

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/nodefence/nodefence/providers"
)

// options are a provider entry's options.
type options struct {
	// The addresses of all hosts that can run the machines, up to 64. The driver also queries the host in a machine's
	// address.
	Hosts []string `json:"hosts"`
	// Declares that machines never migrate. A domain that is shut off for an unknown reason then counts as off.
	FixedHost bool `json:"fixedHost"`
	// The daemon's socket on the host, for SSH and local addresses. With modular daemons, use
	// `/run/libvirt/virtqemud-sock`.
	Socket string `json:"socket"`
	// The SSH username, if `credentials` is not set.
	User string `json:"user"`
	// The private key for SSH or for the client certificate. If the key is encrypted, the driver uses the password from
	// `credentials`.
	KeyFile string `json:"keyFile"`
	// The client certificate for TLS.
	CertificateFile string `json:"certificateFile"`
	// A file with the hosts' SSH keys, in OpenSSH's `known_hosts` format.
	KnownHostsFile string `json:"knownHostsFile"`
	// An alternative to `knownHostsFile` that maps each address to its key's fingerprint, `SHA256:…`.
	HostKeys map[string]string `json:"hostKeys"`
	// Declares that all hosts run QEMU or KVM, and that no manager above libvirt restarts machines.
	PlainQEMU bool `json:"plainQEMU"`
}

const (
	maxHosts      = 64
	defaultSocket = "/run/libvirt/libvirt-sock"
)

// The patterns are narrow, so that a misplaced password is rejected (S13).
var (
	fileForm = regexp.MustCompile(`^(/[A-Za-z0-9_.+@-]+)+$`)
	userForm = regexp.MustCompile(`^[a-z_][a-z0-9_.-]*$`)
	keyForm  = regexp.MustCompile(`^SHA256:[A-Za-z0-9+/]{43}$`)
	hostForm = regexp.MustCompile(`^[a-z0-9_.:/+\[\]-]+$`)
)

func parseOptions(raw json.RawMessage) (options, error) {
	o := options{Socket: defaultSocket}
	if err := providers.DecodeOptions(raw, &o); err != nil {
		return o, err
	}
	for name, file := range map[string]string{"socket": o.Socket, "keyFile": o.KeyFile, "certificateFile": o.CertificateFile, "knownHostsFile": o.KnownHostsFile} {
		if file != "" && !fileForm.MatchString(file) {
			return o, fmt.Errorf("options.%s: %q is not an absolute path", name, file)
		}
	}
	switch {
	case o.Socket == "":
		return o, errors.New("options.socket: is empty: set a value or remove it")
	case o.User != "" && !userForm.MatchString(o.User):
		return o, fmt.Errorf("options.user: %q is not a valid username", o.User)
	case o.CertificateFile != "" && o.KeyFile == "":
		return o, errors.New("options.keyFile: is missing, but the certificate requires its key")
	case len(o.HostKeys) > 0 && o.KnownHostsFile != "":
		return o, errors.New("options.hostKeys: cannot be combined with options.knownHostsFile: remove one")
	case len(o.Hosts) > maxHosts:
		return o, fmt.Errorf("options.hosts: has %d hosts, more than %d", len(o.Hosts), maxHosts)
	case len(o.Hosts) > 0 && o.FixedHost:
		return o, errors.New("options.fixedHost: means that machines never move, so it cannot be combined with options.hosts: remove one")
	}
	for i, h := range o.Hosts {
		if !hostForm.MatchString(h) {
			return o, fmt.Errorf("options.hosts[%d]: %q is not a lowercase host or URI", i, h)
		}
		if _, err := o.endpoint(h); err != nil {
			return o, fmt.Errorf("options.hosts[%d]: %w", i, err)
		}
	}
	for address, key := range o.HostKeys {
		e, err := parseAddress(address, o.Socket)
		if err != nil || e.transport != overSSH || !keyForm.MatchString(key) {
			return o, errors.New("options.hostKeys: each entry must map an address such as qemu+ssh://kvm-1.example.com/system to the fingerprint that ssh-keygen -l prints, SHA256:…")
		}
	}
	return o, nil
}

// endpoint parses an address and checks it against the options.
func (o options) endpoint(address string) (endpoint, error) {
	e, err := parseAddress(address, o.Socket)
	if err == nil && o.PlainQEMU && !strings.HasPrefix(e.uri, "qemu://") {
		err = errors.New("the address is for a hypervisor other than QEMU, which may report Off while a machine restarts: remove options.plainQEMU")
	}
	return e, err
}

type transport string

const (
	overTLS  transport = "tls"
	overSSH  transport = "ssh"
	overUnix transport = "unix"
)

// endpoint is a parsed address.
type endpoint struct {
	transport transport
	// host is host:port, or the socket's path.
	host string
	// uri is the URI that the daemon opens, such as qemu:///system.
	uri string
}

var (
	errAddress = errors.New("use a host, host:port, or a libvirt URI such as qemu+ssh://kvm-1.example.com/system")
	schemeForm = regexp.MustCompile(`^([a-z]+)(?:\+([a-z0-9]+))?$`)
)

// ports are libvirt's defaults (https://libvirt.org/uri.html#remote-uris).
var ports = map[transport]string{overTLS: "16514", overSSH: "22"}

// parseAddress parses Machine.Address. Its errors never quote the address, which may contain a
// password.
func parseAddress(address, socket string) (endpoint, error) {
	if !strings.Contains(address, "://") {
		if host, _, _ := strings.Cut(address, "/"); strings.Contains(host, ":") && net.ParseIP(host) != nil {
			address = "[" + host + "]" + address[len(host):] // Otherwise the end of an IPv6 address would become the port.
		}
		address = "qemu+tls://" + address + "/system"
	}
	u, err := url.Parse(address)
	if err != nil {
		return endpoint{}, fmt.Errorf("the address is not a valid URI: %w", errAddress)
	}
	scheme := schemeForm.FindStringSubmatch(u.Scheme)
	switch {
	case scheme == nil, u.Opaque != "", u.Fragment != "", u.Path == "", u.Path == "/":
		return endpoint{}, fmt.Errorf("the address is not a libvirt URI: %w", errAddress)
	case u.User != nil:
		return endpoint{}, errors.New("the address contains a username: move it to the Secret or to options.user")
	case u.RawQuery != "" || u.ForceQuery:
		return endpoint{}, errors.New("the address has parameters (?…): use options.socket, keyFile and knownHostsFile instead")
	}
	e := endpoint{transport: transport(scheme[2]), uri: scheme[1] + "://" + u.Path}
	switch e.transport {
	case "":
		e.transport = overTLS
		if u.Host == "" {
			e.transport = overUnix
		}
	case "libssh", "libssh2":
		e.transport = overSSH
	case overTLS, overSSH, overUnix:
	case "tcp":
		return endpoint{}, errors.New("the address uses plain TCP, so an attacker on the network could report a running machine as off: use tls or ssh")
	default:
		return endpoint{}, fmt.Errorf("the address has a transport other than tls, ssh and unix: %w", errAddress)
	}
	if (e.transport == overUnix) != (u.Host == "") {
		return endpoint{}, fmt.Errorf("the address must have a host for tls and ssh, and no host for a local socket: %w", errAddress)
	}
	e.host = socket
	if e.transport == overUnix {
		return e, nil
	}
	if u.Hostname() == "" || strings.HasSuffix(u.Host, ":") {
		return endpoint{}, fmt.Errorf("the address has no host, or an empty port: %w", errAddress)
	}
	e.host = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), ports[e.transport]))
	return e, nil
}
