package inventory_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/inventory"
)

const csiValues = "config:\n  clusters:\n  - url: https://192.0.2.21:8006/api2/json\n    insecure: true\n    token_id: csi@pve!volumes\n    region: lab\n"

func TestHypervisorAddresses(t *testing.T) {
	const typed, untyped = "name,address,port,type\nhost-1,", "name,address\nhost-1,"
	for _, c := range []struct{ text, column, want string }{
		// A reverse proxy listens on a port that is not the driver's default.
		{typed + "https://pve.example.com:443,,Proxmox", "", "pve.example.com:443 proxmox"},
		{typed + "pve.example.com,443,Proxmox", "", "pve.example.com:443 proxmox"},
		{typed + "pve.example.com:443,,Proxmox", "", "pve.example.com:443 proxmox"},
		{typed + "https://prism.example.com:443/console/,,Nutanix", "", "prism.example.com:443 nutanix"},
		{typed + "2001:db8::1,443,Nutanix", "", "[2001:db8::1]:443 nutanix"},
		{typed + "https://pve.example.com,,Proxmox", "", "pve.example.com proxmox"},
		{typed + "https://vcenter.example.com:443,,vSphere", "", "vcenter.example.com vsphere"},
		{typed + "192.0.2.1,443,Redfish", "", "192.0.2.1 redfish"},
		// The path or the port shows the platform.
		{csiValues, "address=url", "192.0.2.21:8006 proxmox"},
		{untyped + "https://pve.example.com/api2/json", "", "pve.example.com:443 proxmox"},
		{untyped + "https://pve.example.com:443/api2/json/", "", "pve.example.com:443 proxmox"},
		{untyped + "pve.example.com/api2/json", "", "pve.example.com proxmox"},
		{typed + "https://pve.example.com/api2/json,8006,", "", "pve.example.com:8006 proxmox"},
		{untyped + "https://192.0.2.21:8006/#v1:0:18", "", "192.0.2.21:8006 proxmox"},
		{typed + "192.0.2.21,8006,", "", "192.0.2.21:8006 proxmox"},
		{untyped + "prism.example.com:9440", "", "prism.example.com:9440 nutanix"},
		{"pve-1 192.0.2.21:8006\npve-2 192.0.2.22:8006", "", "192.0.2.21:8006 proxmox, 192.0.2.22:8006 proxmox"},
		{"pve-1: 192.0.2.21:8006", "", "192.0.2.21:8006 proxmox"},
		// A gateway may forward any port to a BMC.
		{typed + "192.0.2.1,8006,Redfish", "", "192.0.2.1:8006 redfish"},
		{untyped + "redfish://192.0.2.1:8006", "", "192.0.2.1:8006 redfish"},
		{untyped + "https://192.0.2.1:8006/redfish/v1/Systems/1", "", "192.0.2.1:8006"},
		{"name,BMC address\nnode-6,192.0.2.1:8006", "", "192.0.2.1:8006"},
		{"name,iDRAC\nnode-6,192.0.2.1:9440", "address=iDRAC", "192.0.2.1:9440"},
		{"node-5 192.0.2.1:8005\nnode-6 192.0.2.1:8006", "", "192.0.2.1:8005, 192.0.2.1:8006"},
	} {
		l, err := inventory.Reader{Columns: strings.Fields(c.column)}.Read("hosts", []byte(c.text+"\n"))
		var got []string
		for _, m := range l.Machines {
			got = append(got, strings.TrimSpace(m.Address+" "+m.Driver))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%q: got %q and the error %v, want %s", c.text, got, err, c.want)
		}
	}
}

func TestRejectedFileAboutGuestsPointsToTheGuide(t *testing.T) {
	for text, points := range map[string]bool{
		csiValues: true,
		"proxmox:\n  hosts:\n    hv-a:\n      ansible_host: hv-a.example.com\nservers:\n  hosts:\n    k3s-1:\n      vmid: 211\n": true,
		"pm_api_url = \"https://192.0.2.21:8006/api2/json\"\npm_user = \"terraform@pve\"\n":                                      true,
		"name,platform\nnode-1,vSphere\n": true,
		"name,rack\nnode-1,r12\n":         false,
	} {
		_, err := inventory.Reader{}.Read("hosts", []byte(text))
		if err == nil || strings.Contains(err.Error(), "docs/providers/proxmox.md") != points {
			t.Errorf("%q: got the error %v, want one that points to the guide: %t", text, err, points)
		}
	}
}
