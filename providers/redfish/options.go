package redfish

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

// options are a provider entry's options. Their names in the configuration are
// the tags.
type options struct {
	// The ComputerSystem path, such as `/redfish/v1/Systems/1`, for machines that do not set `machine.system`. By
	// default, the driver uses the only system, or the one that matches the machine's identity.
	System string `json:"system"`
	// Send the username and password with each request instead of opening a session. Use this only if the BMC's sessions
	// do not work.
	BasicAuth bool `json:"basicAuth"`
	// Do not cross-check the chassis power state. Use this only if the chassis is known to disagree with the machine.
	IgnoreChassis bool `json:"ignoreChassis"`
	// The maximum size of a response, from 16384 to 16777216 bytes.
	MaxBodyBytes int64 `json:"maxBodyBytes"`
	// How long to keep a session open for the next reading, from `0s` (log out after each reading) to `10m`.
	KeepSession string `json:"keepSession"`
}

var optionNames = []string{"system", "basicAuth", "ignoreChassis", "maxBodyBytes", "keepSession"}

const (
	// mostKeep bounds KeepSession: controllers have few sessions, and others need them, too.
	maxKeepSession = 10 * time.Minute

	minBody = 16 << 10
	maxBody = 16 << 20
)

// parseOptions takes only what it knows, spelt as it is spelt in the docs.
func parseOptions(raw json.RawMessage) (options, error) {
	o := options{MaxBodyBytes: providers.DefaultMaxBody, KeepSession: "30s"}
	raw = bytes.TrimSpace(raw)
	if len(raw) == 0 || string(raw) == "null" {
		return o, nil
	}
	fields, err := object(raw)
	if err != nil {
		return o, fmt.Errorf("options: %w", err)
	}
	for name, value := range fields {
		if !slices.Contains(optionNames, name) { // encoding/json would take any case
			return o, fmt.Errorf("options.%s: no such option; valid options are %s", name, strings.Join(optionNames, ", "))
		}
		if string(value) == "null" {
			return o, fmt.Errorf("options.%s: is empty: set a value or remove it", name)
		}
	}
	if err := json.Unmarshal(raw, &o); err != nil {
		var t *json.UnmarshalTypeError
		if errors.As(err, &t) {
			return o, fmt.Errorf("options.%s: is a JSON %s, but must be a %s", t.Field, t.Value, t.Type)
		}
		return o, fmt.Errorf("options: %w", err)
	}
	if o.System != "" {
		o.System, err = systemPath(o.System)
		if err != nil {
			return o, fmt.Errorf("options.system: %w", err)
		}
	}
	if o.MaxBodyBytes < minBody || o.MaxBodyBytes > maxBody {
		return o, fmt.Errorf("options.maxBodyBytes: %d is not between %d and %d", o.MaxBodyBytes, minBody, maxBody)
	}
	if keep, err := time.ParseDuration(o.KeepSession); err != nil || keep < 0 || keep > maxKeepSession {
		return o, fmt.Errorf("options.keepSession: %q is not a duration from 0s to %s, such as 30s", o.KeepSession, maxKeepSession)
	}
	return o, nil
}

func (o options) keep() time.Duration {
	d, _ := time.ParseDuration(o.KeepSession) // parseOptions has looked at it
	return d
}

// systemPath checks a configured path of a ComputerSystem.
func systemPath(s string) (string, error) {
	p, ok := redfishapi.LocalPath(s)
	if !ok || strings.Trim(p, "/") == "redfish/v1" {
		return "", fmt.Errorf("%q is not a ComputerSystem path such as /redfish/v1/Systems/1", s)
	}
	return p, nil
}

// endpoint is where a machine's requests go.
type endpoint struct {
	// base is scheme and authority, without a path.
	base string
	// host is the authority, to tell redirects to elsewhere.
	host string
}

var errAddress = errors.New("use a host, host:port or an https URL without a path, such as bmc-1.example.com or https://[2001:db8::1]:8443")

// parseAddress reads Machine.Address. Its errors do not repeat the address: it
// may hold a password that somebody put there.
func parseAddress(address string, insecure bool) (endpoint, error) {
	scheme := "https"
	host := ""
	port := ""
	if strings.Contains(address, "://") {
		u, err := url.Parse(address)
		if err != nil {
			return endpoint{}, fmt.Errorf("the address is not a valid URL: %w", errAddress)
		}
		switch {
		case u.User != nil:
			return endpoint{}, errors.New("the address contains credentials; move them to the Secret")
		case u.Scheme == "http" && !insecure:
			return endpoint{}, errors.New("the address is an http URL, so the password would be sent unencrypted; use https, or accept the risk with tls.insecureSkipVerify")
		case u.Scheme != "https" && u.Scheme != "http":
			return endpoint{}, fmt.Errorf("the address has a scheme other than https: %w", errAddress)
		case u.Path != "" && u.Path != "/", u.RawQuery != "", u.Fragment != "", u.Opaque != "":
			return endpoint{}, fmt.Errorf("the address has a path, but services behind a path prefix are not supported; put the ComputerSystem's path in `system`: %w", errAddress)
		}
		scheme = u.Scheme
		host = u.Hostname()
		port = u.Port()
		if strings.HasSuffix(u.Host, ":") {
			return endpoint{}, fmt.Errorf("the address has an empty port: %w", errAddress)
		}
	} else {
		var ok bool
		host, port, ok = splitHost(address)
		if !ok {
			return endpoint{}, fmt.Errorf("the address cannot be parsed: %w", errAddress)
		}
	}
	if host == "" || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`/@?#\`, r) }) {
		return endpoint{}, fmt.Errorf("the address has an invalid host: %w", errAddress)
	}
	if strings.Contains(host, ":") {
		if net.ParseIP(withoutZone(host)) == nil {
			return endpoint{}, fmt.Errorf("the address has an invalid host: %w", errAddress)
		}
		host = "[" + strings.ReplaceAll(host, "%", "%25") + "]"
	}
	if port != "" {
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
			return endpoint{}, fmt.Errorf("the address has an invalid port: %w", errAddress)
		}
		host += ":" + port
	}
	e := endpoint{base: scheme + "://" + host, host: host}
	if _, err := url.Parse(e.base); err != nil {
		return endpoint{}, fmt.Errorf("the address has an invalid host: %w", errAddress)
	}
	return e, nil
}

// splitHost takes host, host:port, an IPv6 address bare or in brackets.
func splitHost(s string) (host, port string, ok bool) {
	switch {
	case net.ParseIP(withoutZone(s)) != nil:
		return s, "", true
	case strings.HasPrefix(s, "[") && strings.HasSuffix(s, "]"):
		host = s[1 : len(s)-1]
		return host, "", net.ParseIP(withoutZone(host)) != nil
	case strings.Contains(s, ":"):
		host, port, err := net.SplitHostPort(s)
		return host, port, err == nil && port != ""
	}
	return s, "", true
}

func withoutZone(host string) string { h, _, _ := strings.Cut(host, "%"); return h }

// decodeObject: see object.
var errDuplicate = errors.New("duplicate key")

// object splits a JSON object into its members, by exact name. A name that is
// there twice is an error: parsers disagree about which one counts.
func object(b []byte) (map[string]json.RawMessage, error) {
	d := json.NewDecoder(bytes.NewReader(b))
	first, err := d.Token()
	if err != nil {
		return nil, notJSON(b, err)
	}
	if first != json.Delim('{') {
		return nil, fmt.Errorf("is JSON, but not an object: %s", clip(string(bytes.TrimSpace(b)), 40))
	}
	out := map[string]json.RawMessage{}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return nil, notJSON(b, err)
		}
		name, _ := key.(string)
		var v json.RawMessage
		if err := d.Decode(&v); err != nil {
			return nil, notJSON(b, err)
		}
		if _, twice := out[name]; twice {
			return nil, fmt.Errorf("%w: %q", errDuplicate, clip(name, 40))
		}
		out[name] = v
	}
	if _, err := d.Token(); err != nil {
		return nil, notJSON(b, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("has unexpected data after the JSON object")
	}
	return out, nil
}

// notJSON says what an answer looks like instead.
func notJSON(b []byte, err error) error {
	switch head := strings.ToLower(clip(string(bytes.TrimSpace(b)), 200)); {
	case head == "":
		return errors.New("is empty")
	case strings.HasPrefix(head, "<"):
		return errors.New("is a web page instead of JSON: it came from a login page, a proxy, or a service other than Redfish")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("is truncated JSON")
	}
	return fmt.Errorf("is not valid JSON: %w", err)
}

func clip(s string, n int) string {
	if len(s) > n {
		return strings.ToValidUTF8(s[:n], "") + "…"
	}
	return s
}
