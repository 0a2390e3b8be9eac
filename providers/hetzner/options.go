package hetzner

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// options are a provider entry's options.
type options struct {
	// The URL of the Hetzner Cloud API.
	CloudURL string `json:"cloudURL"`
	// The URL of Robot, for dedicated servers.
	RobotURL string `json:"robotURL"`
}

var defaults = options{CloudURL: hcloud.Endpoint, RobotURL: "https://robot-ws.your-server.de"}

func parseOptions(raw json.RawMessage, insecure bool) (options, error) {
	o := defaults
	if err := providers.DecodeOptions(raw, &o); err != nil {
		return o, err
	}
	for _, f := range []struct{ name, value, example string }{
		{"cloudURL", o.CloudURL, defaults.CloudURL}, {"robotURL", o.RobotURL, defaults.RobotURL},
	} {
		if err := providers.CheckEndpoint(f.name, f.value, f.example, insecure); err != nil {
			return o, err
		}
	}
	return o, nil
}

// location is a parsed address.
type location struct {
	dedicated bool
	id        int64
}

// String returns the provider ID.
func (l location) String() string {
	if l.dedicated {
		return fmt.Sprintf("hrobot://%d", l.id)
	}
	return fmt.Sprintf("hcloud://%d", l.id)
}

// addressForm matches the provider IDs of
// https://github.com/hetznercloud/hcloud-cloud-controller-manager. A fork used hcloud://bm-… for
// dedicated servers.
var addressForm = regexp.MustCompile(`^(hcloud://|hrobot://|hcloud://bm-)([1-9][0-9]{0,17})$`)

// parseAddress parses Machine.Address, which is a provider ID.
func parseAddress(address string) (location, error) {
	m := addressForm.FindStringSubmatch(address)
	if m == nil {
		return location{}, errors.New("the address does not name a server: use hcloud://ID or hrobot://NUMBER, as in a Node's spec.providerID")
	}
	id, err := strconv.ParseInt(m[2], 10, 64)
	return location{dedicated: m[1] != "hcloud://", id: id}, err
}

// locate validates the machine's address and credentials.
func locate(m providers.Machine) (location, error) {
	p, err := parseAddress(m.Address)
	shared := m.NamedByAddress("a server")
	switch {
	case err != nil:
		return p, providers.Problemf(fencing.Misconfigured, "%v", err)
	case shared != nil:
		return p, shared
	case m.Credentials.Password == "":
		return p, providers.Problemf(fencing.Misconfigured, "the credentials have no password: the API token for Hetzner Cloud, or the webservice user's password for Robot")
	}
	return p, nil
}

func checkAddress(address string) error {
	_, err := parseAddress(address)
	return err
}
