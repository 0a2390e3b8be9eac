package bmc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/hostport"
)

// options are a provider entry's options.
type options struct {
	// The bmclib drivers to try, in order. Required.
	Drivers []string `json:"drivers"`
	// The port for addresses that do not specify one.
	Port int `json:"port"`
	// Whether to report the serial number: `never` omits it. `expected` and `always` both report it, at no extra cost.
	Inventory string `json:"inventory"`
	// Use HTTP basic authentication instead of a Redfish session. Each request then counts as a login attempt.
	BasicAuth bool `json:"basicAuth"`
	// Do not cross-check the chassis power state. A failed power-off can then read Off. By default, the driver ignores only
	// [the chassis of certain vendors](#interpret-power-states).
	IgnoreChassis *bool `json:"ignoreChassis"`
	// Has no effect. The driver sends If-Match only after a 412 or 428 response.
	DisableEtagMatch bool `json:"disableEtagMatch"`
}

// drivers lists the supported bmclib drivers. All of them use Redfish.
var drivers = []string{"dell", "gofish", "openbmc"}

// unsafeDrivers maps each rejected bmclib driver to the reason.
var unsafeDrivers = map[string]string{
	"ipmitool": "it starts a process for each request and accepts any output as a valid response; use the ipmi driver",
	"IntelAMT": "it reports sleep and hibernation as off, ignores deadlines, and uses plain HTTP",
	// It decodes a missing number as 0, which means off.
	"asrockrack": "it treats a response without a power state, even {} or null, as off; use the redfish or ipmi driver",
	// It ignores the HTTP client that it is given.
	"supermicro": "it sends the password without verifying the certificate, and sends a wrong password twice; use the redfish or ipmi driver",
}

func parseOptions(raw json.RawMessage) (options, error) {
	o := options{Port: 443, Inventory: "expected"}
	if err := providers.DecodeOptions(raw, &o); err != nil {
		return o, err
	}
	if len(o.Drivers) == 0 {
		return o, fmt.Errorf("options.drivers: list at least one of %q; otherwise bmclib would log in with all of them concurrently", drivers)
	}
	for i, name := range o.Drivers {
		if reason, ok := unsafeDrivers[name]; ok {
			return o, fmt.Errorf("options.drivers[%d]: %s is not supported: %s", i, name, reason)
		}
		if !slices.Contains(drivers, name) {
			return o, fmt.Errorf("options.drivers[%d]: %q is not one of %q", i, name, drivers)
		}
		if slices.Contains(o.Drivers[:i], name) {
			return o, fmt.Errorf("options.drivers[%d]: %s is listed twice", i, name)
		}
	}
	if o.Port < 1 || o.Port > 65535 {
		return o, fmt.Errorf("options.port: %d is not a valid port", o.Port)
	}
	if !slices.Contains([]string{"expected", "always", "never"}, o.Inventory) {
		return o, fmt.Errorf(`options.inventory: %q is not one of "expected", "always", "never"`, o.Inventory)
	}
	return o, nil
}

// endpoint returns the host:port for an address, which may start with https://.
func (o options) endpoint(address string) (string, error) {
	return hostport.WithPort(strings.TrimPrefix(address, "https://"), o.Port)
}

// checkMachine validates m before anything is sent.
func checkMachine(m providers.Machine) error {
	switch {
	case m.Credentials.Username == "" || m.Credentials.Password == "":
		return problemf(fencing.Misconfigured, "the Secret is missing the username or the password")
	case m.System != "":
		// bmclib selects a system by its Name, which is not unique, and does so again for each
		// request. The serial number and power state could come from different machines.
		return problemf(fencing.Misconfigured, "system is set, but bmclib cannot distinguish systems behind one address; use the redfish driver")
	}
	return nil
}
