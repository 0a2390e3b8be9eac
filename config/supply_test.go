package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/providers"
)

func TestSupplyPathThatProvesNothingIsRejected(t *testing.T) {
	const secondFeed, migrates = "is set on a second path", "cannot follow a virtual machine"
	registry := providers.Registry{"redfish": newStub, "fenceagent": newStub, "vsphere": newStub, "proxmox": newStub}
	// Each path is its driver, followed by a plus sign if it is a supply.
	for paths, want := range map[string]string{
		"redfish fenceagent+":             "",
		"redfish fenceagent fenceagent+":  "",
		"vsphere fenceagent":              "",
		"redfish fenceagent+ fenceagent+": secondFeed,
		"vsphere fenceagent+":             migrates,
		"redfish fenceagent+ proxmox":     migrates,
		"proxmox vsphere+":                migrates,
	} {
		text, group := "apiVersion: nodefence.io/v1alpha1\nkind: Configuration\nproviders:\n", "groups:\n- name: all\n  selector: {}\n"
		for i, path := range strings.Fields(paths) {
			driver, supply := strings.CutSuffix(path, "+")
			text += fmt.Sprintf("- {name: p%d, driver: %s, credentials: {directory: /etc/bmc}}\n", i, driver)
			if i == 0 {
				group += "  provider: p0\n  machine: {nodes: {node-1: 192.0.2.1}}\n  also:\n"
			} else {
				group += fmt.Sprintf("  - {provider: p%d, supply: %t, machine: {nodes: {node-1: 192.0.2.1%[1]d}}}\n", i, supply)
			}
		}
		if _, err := Parse([]byte(text+group), registry); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", paths, err, want)
		}
	}
}
