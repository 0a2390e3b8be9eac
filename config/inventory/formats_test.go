package inventory_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/test/spreadsheet"
)

type host struct{ name, address string }

// format writes inventories from templates. In them, NAME and ADDRESS are a host's, and § marks every other position that
// can hold text: unused and secondary fields, comments, remarks and unrelated objects.
type format struct {
	name, recognised string
	head, each, tail string
	// separator is written between two hosts.
	separator string
	// quote is set if the syntax needs a quoted secret in order to stay valid.
	quote bool
}

var formats = []format{
	{name: "csv", recognised: "comma-separated table",
		head: "Exported by,§\n\nRack,Hostname,Password,BMC address,Credentials,User,Account,Serial,UUID,Model,Protocol,BMC port,iDRAC licence,Notes\n",
		each: "§,NAME,§,ADDRESS,§,§,§,§,§,§,§,§,§,§\n"},
	{name: "eks-anywhere", recognised: "comma-separated table",
		head: "hostname,bmc_ip,bmc_username,bmc_password,mac,ip_address,netmask,gateway,nameservers,labels,disk\n",
		each: "NAME,ADDRESS,§,§,00:00:5e:00:53:01,198.51.100.7,255.255.255.0,198.51.100.1,198.51.100.2|198.51.100.3,type=§,/dev/sda\n"},
	{name: "markdown", recognised: "bar-separated table", head: "| node | pw | ilo | notes |\n|---|---|---|---|\n", each: "| NAME | § | ADDRESS | § |\n"},
	{name: "xlsx", recognised: "Excel workbook",
		head: "Login:\t§\n\nRack\tHostname\tBMC password\tBMC IP\tUser\tSerial\tVendor\tModel\tNotes\n", each: "§\tNAME\t§\tADDRESS\t§\t§\t§\t§\t§\n"},
	{name: "plain", recognised: "plain list", head: "# §\n", each: "NAME,ADDRESS,§,§ # §\n"},
	{name: "ansible-ini", recognised: "Ansible inventory (INI)",
		head: "; §\n[all:vars]\nbmc_password=§\nanything=§\nbmc_user=§\n[workers]\n", each: "NAME\tansible_host=198.51.100.7 ipmi_pass=§\tbmc_address=ADDRESS serial=§ extra=§ # §\n"},
	{name: "ansible-yaml", recognised: "Ansible inventory (YAML)", quote: true,
		head: "# §\nall:\n  vars:\n    passwords: {idrac: §}\n    list: [§]\n  children:\n    workers:\n      hosts:\n",
		each: "        NAME:\n          ansible_host: 198.51.100.7\n          ansible_password: §\n          bmc:\n            address: \"ADDRESS\"\n            user: §\n            password: §\n"},
	{name: "ansible-json", recognised: "Ansible inventory (JSON)", quote: true, separator: ",",
		head: `{"all": {"children": ["ungrouped"]}, "_meta": {"hostvars": {`, each: `"NAME": {"idrac_ip": "ADDRESS", "idrac_password": §, "x": §, "ansible_host": "198.51.100.7"}`, tail: `}}}`},
	{name: "baremetalhost", recognised: "Kubernetes manifests: BareMetalHost", quote: true,
		each: "---\napiVersion: v1\nkind: Secret\nmetadata:\n  name: §\nstringData:\n  bmc_address: §\n  password: §\n---\napiVersion: metal3.io/v1alpha1\nkind: BareMetalHost\n" +
			"metadata:\n  name: NAME\n  namespace: §\nspec:\n  online: true\n  bootMACAddress: 00:00:5e:00:53:01\n  bmc:\n    address: \"ADDRESS\"\n    credentialsName: §\n"},
	{name: "kubectl-list", recognised: "Kubernetes manifests: BareMetalHost", quote: true, head: "apiVersion: v1\nitems:\n", tail: "kind: List\n",
		each: "- apiVersion: metal3.io/v1alpha1\n  kind: BareMetalHost\n  metadata:\n    annotations:\n      note: §\n    name: NAME\n    namespace: metal3\n  spec:\n    bmc:\n" +
			"      address: \"ADDRESS\"\n      credentialsName: §\n    online: true\n  status:\n    errorMessage: §\n    hardware:\n      systemVendor:\n        serialNumber: §\n    poweredOn: true\n"},
	{name: "tinkerbell", recognised: "Kubernetes manifests: Tinkerbell Hardware, Tinkerbell Machine", quote: true,
		each: "---\napiVersion: tinkerbell.org/v1alpha1\nkind: Hardware\nmetadata: {name: NAME}\nspec:\n  bmcRef: {name: bmc-NAME}\n  userData: §\n---\napiVersion: bmc.tinkerbell.org/v1alpha1\n" +
			"kind: Machine\nmetadata: {name: bmc-NAME}\nspec:\n  connection:\n    host: \"ADDRESS\"\n    port: 623\n    authSecretRef: {name: §}\n"},
	{name: "siteconfig", recognised: "Kubernetes manifests: SiteConfig", quote: true,
		head: "apiVersion: ran.openshift.io/v1\nkind: SiteConfig\nspec:\n  sshPublicKey: §\n  clusters:\n  - clusterName: §\n    nodes:\n",
		each: "    - hostName: NAME\n      bmcAddress: \"ADDRESS\"\n      bmcCredentialsName: {name: §}\n"},
	{name: "clusterinstance", recognised: "Kubernetes manifests: ClusterInstance", quote: true,
		head: "apiVersion: siteconfig.open-cluster-management.io/v1alpha1\nkind: ClusterInstance\nspec:\n  clusterName: §\n  nodes:\n",
		each: "  - hostName: NAME\n    bmcAddress: \"ADDRESS\"\n    bmcCredentialsName: {name: §}\n"},
	{name: "install-config", recognised: "OpenShift install-config.yaml", quote: true,
		head: "apiVersion: v1\nbaseDomain: §\npullSecret: §\nplatform:\n  baremetal:\n    hosts:\n",
		each: "    - name: NAME\n      bmc:\n        address: \"ADDRESS\"\n        username: §\n        password: §\n"},
	{name: "medik8s", recognised: "Kubernetes manifests: FenceAgentsRemediationTemplate", quote: true,
		head: "apiVersion: fence-agents-remediation.medik8s.io/v1alpha1\nkind: FenceAgentsRemediationTemplate\nspec:\n  template:\n    spec:\n      agent: fence_ipmilan\n" +
			"      sharedparameters:\n        --username: §\n        --password: §\n      nodeparameters:\n        --ip:\n",
		each: "          NAME: \"ADDRESS\"\n"},
	{name: "ironic", recognised: "Ironic or Bifrost nodes", quote: true, separator: ",\n", head: `{"nodes": [`, tail: "]}",
		each: `{"name": "NAME", "uuid": §, "driver": §, "driver_info": {"redfish_address": "ADDRESS", "redfish_system_id": §, "redfish_username": §, "redfish_password": §}}`},
	{name: "bifrost", recognised: "Ironic or Bifrost nodes", quote: true,
		each: "NAME:\n  driver: ipmi\n  driver_info:\n    ipmi_address: \"ADDRESS\"\n    ipmi_username: §\n    ipmi_password: §\n  ipv4_address: 198.51.100.7\n"},
	{name: "instackenv", recognised: "TripleO instackenv.json", quote: true, separator: ",\n", head: `{"ssh-key": §, "nodes": [`, tail: "]}",
		each: `{"name": "NAME", "pm_type": "pxe_ipmitool", "pm_addr": "ADDRESS", "pm_user": §, "pm_password": §, "mac": [§]}`},
	{name: "netbox", recognised: "NetBox devices", quote: true, separator: ",", head: `{"count": 1, "next": null, "previous": null, "results": [`, tail: "]}",
		each: `{"id": 7, "url": "https://198.51.100.9/api/dcim/devices/7/", "display": "NAME", "name": "NAME", "serial": §, "asset_tag": §, "description": §, "comments": §,
"device_type": {"id": 1, "url": "https://198.51.100.9/api/dcim/device-types/1/", "display": §, "manufacturer": {"id": 1, "url": "https://198.51.100.9/api/dcim/manufacturers/1/",
"display": §, "name": §, "slug": §}, "model": §, "slug": §}, "role": {"id": 2, "url": "https://198.51.100.9/api/dcim/device-roles/2/", "display": §, "name": §, "slug": §},
"site": {"id": 3, "url": "https://198.51.100.9/api/dcim/sites/3/", "display": §, "name": §, "slug": §}, "rack": {"id": 4, "url": "https://198.51.100.9/api/dcim/racks/4/", "display": §, "name": §},
"tenant": null, "platform": null, "location": null, "position": 12.0, "face": {"value": "front", "label": "Front"}, "status": {"value": "active", "label": "Active"}, "airflow": null,
"primary_ip": {"id": 5, "url": "https://198.51.100.9/api/ipam/ip-addresses/5/", "family": {"value": 4, "label": "IPv4"}, "address": "198.51.100.7/24"},
"primary_ip4": {"id": 5, "url": "https://198.51.100.9/api/ipam/ip-addresses/5/", "family": {"value": 4, "label": "IPv4"}, "address": "198.51.100.7/24"}, "primary_ip6": null,
"oob_ip": {"id": 6, "url": "https://198.51.100.9/api/ipam/ip-addresses/6/", "family": {"value": 4, "label": "IPv4"}, "address": "ADDRESS"}, "cluster": null, "virtual_chassis": null,
"config_context": {"bmc": {"password": §}}, "local_context_data": null, "tags": [{"id": 1, "name": §}], "custom_fields": {"bmc_password": §, "other": §},
"created": "2024-01-01T00:00:00.000000Z", "last_updated": "2024-01-01T00:00:00.000000Z", "console_port_count": 0, "power_port_count": 2, "interface_count": 4, "module_bay_count": 0}`},
	{name: "records", recognised: "YAML records", quote: true, head: "admin: §\nsecrets:\n  bmc: §\nracks:\n- label: §\n  servers:\n",
		each: "  - name: NAME\n    ipmi: {ipaddr: \"ADDRESS\", username: §, password: §}\n    remark: §\n"},
	{name: "mapping", recognised: "YAML records", quote: true, each: "NAME: \"ADDRESS\" # §\n"},
}

// text returns the inventory with § still in it.
func (f format) text(hosts []host) string {
	each := make([]string, len(hosts))
	for i, h := range hosts {
		each[i] = strings.ReplaceAll(strings.ReplaceAll(f.each, "NAME", h.name), "ADDRESS", h.address)
	}
	return f.head + strings.Join(each, f.separator) + f.tail
}

func (f format) write(t testing.TB, hosts []host, secret string) []byte {
	if f.quote {
		secret = strconv.Quote(secret)
	}
	return f.encode(t, strings.ReplaceAll(f.text(hosts), "§", secret))
}

func (f format) encode(t testing.TB, text string) []byte {
	if f.name != "xlsx" {
		return []byte(text)
	}
	sheet := spreadsheet.Sheet{Name: "Servers"}
	for line := range strings.SplitSeq(text, "\n") {
		sheet.Rows = append(sheet.Rows, strings.Split(line, "\t"))
	}
	data, err := spreadsheet.Workbook(sheet)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func manyHosts(n int) []host {
	hosts := make([]host, n)
	for i := range hosts {
		hosts[i] = host{fmt.Sprintf("node-%d", i), fmt.Sprintf("10.1.%d.%d", i/250, i%250+1)}
	}
	return hosts
}

// TestNoEntryDisappears checks that every host of a random inventory is either a machine at its own address, or skipped
// with a reason.
func TestNoEntryDisappears(t *testing.T) {
	unusable := []string{"", "DHCP", "n/a", "yes", "00:00:5e:00:53:01", "10.0.0.256", "10.0.0", "192000002104", "0.0.0.0", "10.0.0.0/24", "10.0.0.1:0", "ftp://10.0.0.1", "https://u:p@10.0.0.1"}
	random := rand.New(rand.NewPCG(40, 1))
	for _, f := range formats {
		for range 40 {
			hosts := manyHosts(1 + random.IntN(12))
			var want []string
			keep := random.IntN(len(hosts))
			for i := range hosts {
				if i != keep && random.IntN(3) == 0 && (f.name != "plain" || len(want) > i/2) { // a list that is mostly text is refused
					hosts[i].address = unusable[random.IntN(len(unusable))]
				} else {
					want = append(want, hosts[i].name+"="+hosts[i].address)
				}
			}
			data := f.write(t, hosts, "text")
			l, err := inventory.Reader{}.Read("list", data)
			if err != nil || l.Format != f.recognised || pairs(l) != strings.Join(want, " ") || len(l.Machines)+len(l.Skipped) != len(hosts) {
				t.Fatalf("%s: want %v of %d hosts, got %s\n%s", f.name, want, len(hosts), printable(l, err), f.text(hosts))
			}
			for _, s := range l.Skipped {
				if s.Place == "" || s.Reason == "" {
					t.Fatalf("%s: skipped %+v, want a place and a reason", f.name, s)
				}
			}
		}
	}
}

// TestNoRowOfAnUntidyTableDisappears mixes a table's rows with comments, blank lines, repeated headers and stray
// quotes.
func TestNoRowOfAnUntidyTableDisappears(t *testing.T) {
	const header = "No,Hostname,BMC IP,Notes\n"
	rows := []string{
		"1,%s,%s,ok", "#2,%s,%s,", "# 3,%s,%s", "#old,%s,%s,", `4,%s,%s,"new" board`, `5,%s,%s,"19 inch`, `6,%s,%s,rack 19"`, "7,%s,%s,\"two\nlines\"", `"8","%s","%s",""`,
		"9,%s,%s,a, b, c", "10,extra,%s,%s,x", ",,,%s %s", "\n11,%s,%s,after a gap", header + "12,%s,%s,", "13, %s , %s ,server",
	}
	random := rand.New(rand.NewPCG(40, 2))
	for range 500 {
		hosts := manyHosts(2 + random.IntN(10))
		text := header + fmt.Sprintf("0,%s,%s,\n", hosts[0].name, hosts[0].address)
		own := map[string]string{hosts[0].address: hosts[0].name}
		for _, h := range hosts[1:] {
			text += fmt.Sprintf(rows[random.IntN(len(rows))], h.name, h.address) + "\n"
			own[h.address] = h.name
		}
		l, err := inventory.Reader{}.Read("list", []byte(text))
		if err != nil || len(l.Machines)+len(l.Skipped) != len(hosts) {
			t.Fatalf("want all %d rows read or skipped, got %s\n%s", len(hosts), printable(l, err), text)
		}
		for _, m := range l.Machines {
			if own[m.Address] != m.Node {
				t.Fatalf("%s got another row's address, %s\n%s", m.Node, m.Address, text)
			}
		}
	}
}

// BenchmarkRead reads the largest inventory in each format.
func BenchmarkRead(b *testing.B) {
	for _, f := range formats {
		b.Run(f.name, func(b *testing.B) {
			data := f.write(b, manyHosts(inventory.MaxMachines), "some-text")
			b.SetBytes(int64(len(data)))
			b.ReportAllocs()
			for b.Loop() {
				if l, err := inventory.Read("list", data); err != nil || len(l.Machines) != inventory.MaxMachines {
					b.Fatalf("got %d machines and error %v, want %d", len(l.Machines), err, inventory.MaxMachines)
				}
			}
		})
	}
}
