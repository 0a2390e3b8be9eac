package openstack

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// options are a provider entry's options.
type options struct {
	// Keystone's URL, as shown by `openstack catalog list` or in your `clouds.yaml`. Required.
	AuthURL string `json:"authURL"`
	// The region for addresses that do not specify one. Needed only if the cloud has several regions.
	Region string `json:"region"`
	// Which of the cloud's endpoints to use: `public` or `internal`.
	Interface string `json:"interface"`
}

var defaults = options{Interface: "public"}

var (
	regionForm = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
	idForm     = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
)

func parseOptions(raw json.RawMessage, insecure bool) (options, error) {
	o := defaults
	if err := providers.DecodeOptions(raw, &o); err != nil {
		return o, err
	}
	if o.Region != "" && !regionForm.MatchString(o.Region) {
		return o, fmt.Errorf("options.region: %q is not a region such as RegionOne", o.Region)
	}
	if o.Interface != "public" && o.Interface != "internal" {
		return o, fmt.Errorf("options.interface: %q is neither public nor internal", o.Interface)
	}
	if o.AuthURL == "" {
		return o, errors.New("options.authURL: is missing: set it to Keystone's address, such as https://keystone.example.com:5000/v3")
	}
	if err := providers.CheckEndpoint("authURL", o.AuthURL, "https://keystone.example.com:5000/v3", insecure); err != nil {
		return o, err
	}
	o.AuthURL = versioned(o.AuthURL, "v3")
	return o, nil
}

// versioned appends version if the endpoint has none, and the slash that the SDK requires.
func versioned(endpoint, version string) string {
	endpoint = strings.TrimRight(endpoint, "/")
	if !hasVersion.MatchString(endpoint) {
		endpoint += "/" + version
	}
	return endpoint + "/"
}

// hasVersion also matches older clouds, which put the project after the version.
var hasVersion = regexp.MustCompile(`/v[0-9]+(\.[0-9]+)?(/|$)`)

// location is a parsed address.
type location struct {
	region string // empty when the address names none
	id     string
}

var errAddress = errors.New("the address does not name a server: use openstack:///UUID or openstack://REGION/UUID, as in a Node's spec.providerID, or REGION/UUID")

// parseProviderID parses the provider IDs of
// https://github.com/kubernetes/cloud-provider-openstack.
func parseProviderID(text string) (location, error) {
	rest, ok := strings.CutPrefix(text, "openstack://")
	region, id, split := strings.Cut(rest, "/")
	if !ok || !split || !idForm.MatchString(id) || region != "" && !regionForm.MatchString(region) {
		return location{}, errAddress
	}
	return location{region: region, id: id}, nil
}

// parseAddress parses Machine.Address.
func parseAddress(address string) (location, error) {
	switch {
	case strings.Contains(address, "://"):
		return parseProviderID(address)
	case strings.Contains(address, "/"):
		return parseProviderID("openstack://" + address)
	}
	return parseProviderID("openstack:///" + address)
}

// locate validates the machine's address and credentials.
func (d *driver) locate(m providers.Machine) (location, access, error) {
	p, err := parseAddress(m.Address)
	shared := m.NamedByAddress("a server")
	switch {
	case err != nil:
		return p, access{}, providers.Problemf(fencing.Misconfigured, "%v", err)
	case shared != nil:
		return p, access{}, shared
	case m.Credentials.Username == "" || m.Credentials.Password == "":
		return p, access{}, providers.Problemf(fencing.Misconfigured, "the credentials are missing the ID (username) or the secret (password) of an application credential")
	}
	if p.region == "" {
		p.region = d.opts.Region
	}
	return p, access{region: p.region, creds: m.Credentials}, nil
}

func checkAddress(address string) error {
	_, err := parseAddress(address)
	return err
}
