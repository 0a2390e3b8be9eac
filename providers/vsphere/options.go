package vsphere

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// options are a provider entry's options.
type options struct {
	// How long to keep a session open for the next reading, from `0s` (log out immediately) to `10m`.
	KeepSession string `json:"keepSession"`
}

const maxKeepSession = 10 * time.Minute

func parseOptions(raw json.RawMessage) (options, error) {
	o := options{KeepSession: "1m"}
	if err := providers.DecodeOptions(raw, &o); err != nil {
		return o, err
	}
	if keep, err := time.ParseDuration(o.KeepSession); err != nil || keep < 0 || keep > maxKeepSession {
		return o, fmt.Errorf("options.keepSession: %q is not a duration from 0s to %s, such as 1m", o.KeepSession, maxKeepSession)
	}
	return o, nil
}

func (o options) keep() time.Duration {
	d, _ := time.ParseDuration(o.KeepSession) // validated by parseOptions
	return d
}

// scheme is the prefix of a vSphere Node's spec.providerID.
const scheme = "vsphere://"

var (
	uuidForm = regexp.MustCompile(`^[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}$`)
	hostForm = regexp.MustCompile(`^[0-9A-Za-z]([0-9A-Za-z._-]*[0-9A-Za-z])?\.?$`)

	errAddress = errors.New("use the vCenter or ESXi host, host:port or https://host, such as vcenter.example.com")
)

// parseAddress returns the host:port of Machine.Address. Its errors never quote the address, which
// may contain a password.
func parseAddress(address string) (string, error) {
	if strings.HasPrefix(address, scheme) {
		return "", fmt.Errorf("the address is a Node's spec.providerID, which names the virtual machine instead of vCenter: %w", errAddress)
	}
	if ip := net.ParseIP(address); ip != nil {
		return net.JoinHostPort(address, "443"), nil
	}
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	u, err := url.Parse(address)
	switch {
	case err != nil:
		return "", fmt.Errorf("the address cannot be parsed: %w", errAddress)
	case u.User != nil:
		return "", errors.New("the address contains credentials; move them to the Secret")
	case u.Scheme != "https":
		return "", errors.New("the address must be a host or begin with https://, because vCenter's API requires HTTPS")
	case u.RawQuery != "", u.Fragment != "", strings.Trim(u.Path, "/") != "" && strings.Trim(u.Path, "/") != "sdk":
		return "", fmt.Errorf("the address has a path, query or fragment: %w", errAddress)
	case net.ParseIP(u.Hostname()) == nil && !hostForm.MatchString(u.Hostname()):
		return "", fmt.Errorf("the address has an invalid host: %w", errAddress)
	}
	port := cmp.Or(u.Port(), "443")
	if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 || strings.HasSuffix(u.Host, ":") {
		return "", fmt.Errorf("the address has an invalid port: %w", errAddress)
	}
	return net.JoinHostPort(u.Hostname(), port), nil
}

// locate returns the endpoint and the machine's UUID, from Machine.System, the provider ID or the
// system UUID, in that order.
func (d *driver) locate(m providers.Machine) (access, string, error) {
	host, err := parseAddress(m.Address)
	if err != nil {
		return access{}, "", providers.Problemf(fencing.Misconfigured, "%v", err)
	}
	if m.Credentials.Username == "" || m.Credentials.Password == "" {
		return access{}, "", providers.Problemf(fencing.Misconfigured, "the credentials are missing the username or the password; check the Secret")
	}
	who := access{host: host, pins: m.Pins(), creds: m.Credentials}
	if m.System != "" {
		uuid := strings.ToLower(strings.TrimPrefix(m.System, scheme))
		if !uuidForm.MatchString(uuid) {
			return who, "", providers.Problemf(fencing.Misconfigured, "system must be vsphere://UUID or the UUID of a virtual machine, such as 420e3f74-ea84-f9a2-7736-6106bb5dbf6b")
		}
		return who, uuid, nil
	}
	for _, uuid := range []string{m.Expected.InstanceID, m.Expected.UUID} {
		if uuidForm.MatchString(uuid) && fencing.UsableUUID(uuid) {
			return who, strings.ToLower(uuid), nil
		}
	}
	return who, "", providers.Problemf(fencing.Misconfigured, "cannot identify the virtual machine: the Node has no spec.providerID that begins with %s and no usable system UUID; set the machine's system", scheme)
}

// swapByteOrder reverses the byte order of a UUID's first three fields. Guests see that form since
// virtual hardware version 13.
func swapByteOrder(uuid string) string {
	reverse := func(s string) string {
		var b strings.Builder
		for i := len(s) - 2; i >= 0; i -= 2 {
			b.WriteString(s[i : i+2])
		}
		return b.String()
	}
	return reverse(uuid[:8]) + "-" + reverse(uuid[9:13]) + "-" + reverse(uuid[14:18]) + uuid[18:]
}
