package setup

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
)

// fixedEndpoint lists the drivers whose options, not a machine's address, say where they log in.
var fixedEndpoint = []string{"aws", "azure", "gcp", "hetzner", "kubevirt", "metal3", "openstack", "tinkerbell", "watchdog", "webhook"}

func TestDriverTable(t *testing.T) {
	registry := all.Registry()
	for name := range driverTable {
		if registry[name] == nil {
			t.Errorf("driverTable has a row for %s, which is not a registered driver", name)
		}
	}
	for name, create := range registry {
		t.Run(name, func(t *testing.T) {
			facts := driverTable[name]
			if facts.platform == 0 {
				t.Fatal("the driver has no row in driverTable, or the row has no platform")
			}
			if listed := slices.Contains(Hypervisors, name); listed != (facts.platform == hypervisor) {
				t.Errorf("Hypervisors contains the driver: %t, which contradicts its platform", listed)
			}
			migrates := facts.platform == hypervisor || facts.platform == privateCloud
			if got := rejects(t, name, "machine: {nodes: {n1: 127.0.0.1}}, also: [{provider: pdu, machine: {nodes: {n1: 127.0.0.2}}, supply: true}]"); got != migrates {
				t.Errorf("a supply path is rejected: %t, want %t; see hypervisorDrivers in config/supply.go", got, migrates)
			}
			if got, want := rejects(t, name, "machine: {annotation: example.com/bmc}"), !slices.Contains(fixedEndpoint, name); got != want {
				t.Errorf("an annotation needs allowedHosts: %t, want %t; see hostDrivers in config/impliedhosts.go", got, want)
			}
			if facts.platform == publicCloud || facts.platform == privateCloud {
				expectCloud(t, name, create)
			}
		})
	}
}

// expectCloud checks that init finds the cloud's nodes, and that its API is verified as one server (S6).
func expectCloud(t *testing.T, name string, create providers.Factory) {
	t.Helper()
	if !slices.ContainsFunc(kinds, func(k providerKind) bool { return k.driver == name }) {
		t.Error("kinds in nodes.go has no provider ID for the driver")
	}
	if _, shared := newDriver(t, name, create).(providers.SharedServer); !shared {
		t.Error("the driver does not implement providers.SharedServer")
	}
}

func newDriver(t *testing.T, name string, create providers.Factory) providers.Driver {
	t.Helper()
	options := map[string]string{"openstack": `{"authURL": "https://keystone.example.com/v3"}`}
	d, err := create(providers.Settings{Name: name, Options: []byte(options[name]), Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// rejects reports whether a group of the driver with these keys is invalid.
func rejects(t *testing.T, driver, keys string) bool {
	t.Helper()
	const file = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: p, driver: %s, credentials: {secret: {namespace: a, name: b}}}
- {name: pdu, driver: pdu, credentials: {secret: {namespace: a, name: b}}}
groups:
- {name: g, selector: {}, provider: p, %s}
`
	standIn := all.Registry()["redfish"]
	cfg, err := config.Parse(fmt.Appendf(nil, file, driver, keys), providers.Registry{driver: standIn, "pdu": standIn})
	if err != nil {
		return true
	}
	defer cfg.Close()
	return false
}
