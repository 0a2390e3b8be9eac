// Package all is the only registry of drivers.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package all

import (
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/aws"
	"github.com/nodefence/nodefence/providers/azure"
	"github.com/nodefence/nodefence/providers/bmc"
	"github.com/nodefence/nodefence/providers/fenceagent"
	"github.com/nodefence/nodefence/providers/gcp"
	"github.com/nodefence/nodefence/providers/hetzner"
	"github.com/nodefence/nodefence/providers/ipmi"
	"github.com/nodefence/nodefence/providers/kubevirt"
	"github.com/nodefence/nodefence/providers/libvirt"
	"github.com/nodefence/nodefence/providers/metal3"
	"github.com/nodefence/nodefence/providers/nutanix"
	"github.com/nodefence/nodefence/providers/openstack"
	"github.com/nodefence/nodefence/providers/proxmox"
	"github.com/nodefence/nodefence/providers/redfish"
	"github.com/nodefence/nodefence/providers/tinkerbell"
	"github.com/nodefence/nodefence/providers/vsphere"
	"github.com/nodefence/nodefence/providers/watchdog"
	"github.com/nodefence/nodefence/providers/webhook"
)

// Registry returns the drivers by their names in the configuration.
func Registry() providers.Registry {
	return providers.Registry{
		"aws":        aws.New,
		"bmc":        bmc.New,
		"ipmi":       ipmi.New,
		"libvirt":    libvirt.New,
		"proxmox":    proxmox.New,
		"nutanix":    nutanix.New,
		"redfish":    redfish.New,
		"vsphere":    vsphere.New,
		"fenceagent": fenceagent.New,
		"webhook":    webhook.New,
		"kubevirt":   kubevirt.New,
		"metal3":     metal3.New,
		"tinkerbell": tinkerbell.New,
		"hetzner":    hetzner.New,
		"openstack":  openstack.New,
		"azure":      azure.New,
		"gcp":        gcp.New,
		"watchdog":   watchdog.New,
	}
}

// About returns the descriptions of the same drivers.
func About() map[string]providers.About {
	return map[string]providers.About{
		"aws":        aws.About,
		"bmc":        bmc.About,
		"ipmi":       ipmi.About,
		"libvirt":    libvirt.About,
		"proxmox":    proxmox.About,
		"nutanix":    nutanix.About,
		"redfish":    redfish.About,
		"vsphere":    vsphere.About,
		"fenceagent": fenceagent.About,
		"webhook":    webhook.About,
		"kubevirt":   kubevirt.About,
		"metal3":     metal3.About,
		"tinkerbell": tinkerbell.About,
		"hetzner":    hetzner.About,
		"openstack":  openstack.About,
		"azure":      azure.About,
		"gcp":        gcp.About,
		"watchdog":   watchdog.About,
	}
}
