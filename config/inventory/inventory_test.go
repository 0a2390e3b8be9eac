package inventory_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/test/spreadsheet"
)

// show returns one line for each machine, with its non-empty fields in a fixed order.
func show(machines []inventory.Machine) string {
	var b strings.Builder
	for _, m := range machines {
		var words []string
		for _, f := range []struct{ name, value string }{{"", m.Node}, {"at ", m.Address}, {"system ", m.System}, {"by ", m.Driver}, {"account ", m.Account}, {"user ", m.User}, {"uuid ", m.UUID}, {"serial ", m.Serial}, {"model ", m.Model}} {
			if f.value != "" {
				words = append(words, f.name+f.value)
			}
		}
		if m.IPMI && m.Driver != "ipmi" {
			words = append(words, "also IPMI")
		}
		fmt.Fprintln(&b, strings.Join(words, ", "))
	}
	return b.String()
}

func encodeUTF16(order binary.AppendByteOrder, s string) []byte {
	var b []byte
	for _, u := range utf16.Encode([]rune("\ufeff" + s)) {
		b = order.AppendUint16(b, u)
	}
	return b
}

const german = "sep=;\r\nServer im Rechenzentrum Süd;;;\r\n;;;\r\nNr.;Hostname;iDRAC IP-Address;Service Tag;Benutzer\r\n1;node-1;10.0.0.11;CZ2D1507XK;\r\n2;node-2;10.0.0.12;CZ2D1508XK;\r\n"

const two = "node-1, at 10.0.0.11, serial CZ2D1507XK\nnode-2, at 10.0.0.12, serial CZ2D1508XK\n"

// TestRead reads each kind of file as programs and users write it in practice.
func TestRead(t *testing.T) {
	for name, c := range map[string]struct{ in, want, notes string }{
		"Excel, semicolons, a title above": {in: german, want: two},
		"the same in UTF-16":               {in: string(encodeUTF16(binary.LittleEndian, german)), want: two},
		"the same in UTF-16, big-endian":   {in: string(encodeUTF16(binary.BigEndian, german)), want: two},
		"the same with a BOM":              {in: "\ufeff" + german, want: two},
		"the same in Latin-1":              {in: strings.ReplaceAll(german, "ü", "\xfc"), want: two},
		"tabs":                             {in: strings.ReplaceAll(strings.TrimPrefix(german, "sep=;\r\n"), ";", "\t"), want: two},
		"quoted cells with lines and commas": {
			in:   "\"Host, short\",Name,\"BMC\nAddress\",Comment\nx,node-1,10.0.0.11,\"moved,\nsee ticket\"\nx,node-2,10.0.0.12,\n",
			want: "node-1, at 10.0.0.11\nnode-2, at 10.0.0.12\n",
		},
		"every field": {
			in: "NODE,UUID,Serial No.,Vendor,Model,BMC IP,BMC hostname,IPMI enabled,Driver,BMC User,BMC Password,Account\n" +
				"node-1,4c4c4544-0044-5a10-8031-c4c04f4d3232,0123,Dell Inc.,R6515,10.0.0.11,bmc-1.example.com,yes,,root,s3cret,bmc\n" +
				"node-2,,,HPE,HPE ProLiant,,https://ilo-2.example.com/,no,Redfish,root,s3cret,\n",
			want: "node-1, at 10.0.0.11, account bmc, user root, uuid 4c4c4544-0044-5a10-8031-c4c04f4d3232, serial 0123, model Dell Inc. R6515, also IPMI\n" +
				"node-2, at ilo-2.example.com, by redfish, user root, model HPE ProLiant\n",
			notes: `column "BMC Password" is ignored; pass passwords with --account`,
		},
		"missing and invalid addresses": {
			in:    "name,bmc\nnode-1,10.0.0.11\nnode-2,\nnode-3,10.0.0.311\nnode-4,n/a\nnode-5,ask Tim\n\nname,bmc\n# later\nTotal: 5\n",
			want:  "node-1, at 10.0.0.11\n",
			notes: "line 3: node-2 has no BMC address\nlist, line 4: node-3 has no usable address: 10.0.0.311 is not an IP address",
		},
		"rounded by a spreadsheet": {
			in: "name;oob ip;serial number\nnode-1;10.0.0.11;1,23457E+11\n", want: "node-1, at 10.0.0.11\n", notes: "was rounded by a spreadsheet",
		},
		"a column titled only IP": {
			in: "host;ip\nnode-1;10.0.0.11\n", want: "node-1, at 10.0.0.11\n", notes: `init uses column "ip"`,
		},
		"both host and BMC addresses": {
			in: "Name,IP address,IPMI IP\nnode-1,192.168.1.1,10.0.0.11\n", want: "node-1, at 10.0.0.11, also IPMI\n",
		},
		"pasted from a terminal": {
			in:   "NAME     STATUS   BMC ADDRESS      MODEL\nnode-1   Ready    10.0.0.11:8443   PowerEdge R6515\nnode-2   Ready    10.0.0.12        \n",
			want: "node-1, at 10.0.0.11:8443, model PowerEdge R6515\nnode-2, at 10.0.0.12\n",
		},
		"a table in Markdown": {
			in: "| node | bmc |\n|---|---|\n| node-1 | 10.0.0.11 |\n", want: "node-1, at 10.0.0.11\n",
		},
		"nodes that are numbered, and two lines of titles": {
			in:   ";BMC;;System\nNode;IP;MAC;Hostname\n1;10.0.0.11;aa:bb;node-1.example.com.\n2;10.0.0.12 (new);aa:bc;node-2\u00a0\n",
			want: "node-1.example.com., at 10.0.0.11\nnode-2, at 10.0.0.12\n",
		},
		"LibreOffice, all in quotes": {
			in: "\"Name\";\"Management IP\";\"Mgmt MAC\";\"Mgmt Pass\"\n\"node-1\";\"10.0.0.11\";\"aa:bb\";\"s3cret;x\"\n", want: "node-1, at 10.0.0.11\n", notes: `"Mgmt Pass" is ignored`,
		},
		"a plain list": {
			in:   "# rack 1\n10.0.0.11\n 10.0.0.12:8443 \r\n\nhttps://10.0.0.13/redfish/v1/Systems/1\n2001:db8::1\n[2001:DB8::2]:443\nipmi://10.0.0.14:6230\n10.0.0.16:623\n10.0.0.15/24\n",
			want: "at 10.0.0.11\nat 10.0.0.12:8443\nat 10.0.0.13, system /redfish/v1/Systems/1\nat 2001:db8::1\nat [2001:DB8::2]:443\nat 10.0.0.14:6230, by ipmi\nat 10.0.0.16:623, by ipmi\nat 10.0.0.15\n",
		},
		"a list with names": {in: "node-1 10.0.0.11\n10.0.0.12  node-2 # new\nRechner Adresse\n", want: "node-1, at 10.0.0.11\nnode-2, at 10.0.0.12\n", notes: "line 3: has no BMC address"},
		"names alone":       {in: "bmc-1.example.com\nbmc-2.example.com\n", want: "at bmc-1.example.com\nat bmc-2.example.com\n"},
		"names of both":     {in: "node-1;bmc-1\nnode-2;bmc-2\n", want: "node-1, at bmc-1\nnode-2, at bmc-2\n"},
		"Ansible": {
			in: "[all:vars]\nipmi_user=root\nansible_user=admin\n\n[workers]\nnode-1 ansible_host=192.168.1.1 bmc_address=10.0.0.11 # new\nnode-2 bmc_address='10.0.0.12'\nnode-3 ansible_host=192.168.1.3\n" +
				"[old]\nnode-4 bmc_address={{ inventory_hostname }}.bmc\nnode[5:7]\n[racks:children]\nold\n[racks:vars]\nbmc_protocol=ipmi\n[old]\nnode-8 ipmi_host=10.0.0.18\n",
			want:  "node-1, at 10.0.0.11, user root\nnode-2, at 10.0.0.12, user root\nnode-8, at 10.0.0.18, by ipmi, user root\n",
			notes: "line 11: node7 has no BMC address",
		},
		"Ansible in YAML": {
			in:   "# our racks\n---\nall:\n  vars: {bmc_user: root}\n  children:\n    workers:\n      hosts:\n        node-1: {bmc_ip: 10.0.0.11, serial: 0123}\n        node-2:\n          ansible_host: 192.168.1.2\n          bmc: {address: 10.0.0.12, password: !vault s3cret}\n",
			want: "node-1, at 10.0.0.11, user root, serial 0123\nnode-2, at 10.0.0.12, user root\n",
		},
		"ansible-inventory --list": {
			in:   `{"_meta": {"hostvars": {"node-1": {"ansible_host": "192.168.1.1", "idrac_ip": "10.0.0.11", "serial": 12345678901}}}, "all": {"children": ["workers"]}, "workers": {"hosts": ["node-1"]}}`,
			want: "node-1, at 10.0.0.11, serial 12345678901\n",
		},
		"NetBox's API": {
			in: `{"count": 2, "next": "https://netbox.example.com/?offset=1", "previous": null, "results": [{"id": 7, "display": "node-1", "name": "node-1", "serial": "CZ2D1507XK",
				"device_type": {"id": 1, "manufacturer": {"id": 1, "name": "Dell"}, "model": "PowerEdge R6515"}, "role": {"name": "server"}, "tags": [{"name": "x"}],
				"primary_ip": {"address": "192.168.1.1/24"}, "oob_ip": {"id": 3, "family": {"value": 4}, "address": "10.0.0.11/24"}, "custom_fields": {"bmc_account": "racks"}}]}`,
			want:  "node-1, at 10.0.0.11, account racks, serial CZ2D1507XK, model Dell PowerEdge R6515\n",
			notes: "only the first page of results",
		},
		"NetBox's table": {
			in:   "Name,Status,Tenant,Site,Rack,Role,Manufacturer,Type,IP Address,Serial number,Out-of-band IP,ID\nnode-1,Active,,dc1,r1,server,Dell,PowerEdge R6515,192.168.1.1/24,CZ2D1507XK,10.0.0.11/24,7\n",
			want: "node-1, at 10.0.0.11, serial CZ2D1507XK, model Dell\n",
		},
		"a mapping":          {in: "node-1: 10.0.0.11\nnode-2: 10.0.0.12\n", want: "node-1, at 10.0.0.11\nnode-2, at 10.0.0.12\n"},
		"a list of mappings": {in: "- name: node-1\n  bmc: 10.0.0.11\n", want: "node-1, at 10.0.0.11\n"},
		"virtual machines": {
			in:   "VM name;vCenter;Account\nnode-1;https://vcenter.example.com/sdk;vcenter\n",
			want: "node-1, at vcenter.example.com, by vsphere, account vcenter\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := inventory.Read("list", []byte(c.in))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, show(l.Machines)); diff != "" {
				t.Errorf("machines (-want +got):\n%s\nnotes: %q", diff, l.Notes)
			}
			notes := strings.Join(l.Notes, "\n")
			if c.notes == "" && notes != "" || !strings.Contains(notes, c.notes) || strings.Contains(notes, "s3cret") {
				t.Errorf("got the notes:\n%s\nwant %s", notes, c.notes)
			}
		})
	}
}

// TestWorkbook reads an Excel workbook with several sheets.
func TestWorkbook(t *testing.T) {
	data, err := spreadsheet.Workbook(
		spreadsheet.Sheet{Name: "Rack 1", Rows: [][]string{
			{"Our servers"}, {}, {"", "Name", "BMC IP Address", "Serial", "Rack"}, {"", "node-1", "10.0.0.11", "123456789012", "1"}, {"", "node-2", "10.0.0.12", "", "2"},
		}},
		spreadsheet.Sheet{Name: "Old", Hidden: true, Rows: [][]string{{"Name", "BMC"}, {"node-9", "10.0.0.99"}}},
		spreadsheet.Sheet{Name: "Contacts", Rows: [][]string{{"Name", "Telephone"}, {"Tim", "42"}}},
		spreadsheet.Sheet{Name: "Rack 2", Rows: [][]string{{"Name", "BMC"}, {"node-3", "10.0.0.13"}}},
	)
	if err != nil {
		t.Fatal(err)
	}
	l, err := inventory.Read("racks.xlsx", data)
	if err != nil {
		t.Fatal(err)
	}
	if want := "node-1, at 10.0.0.11, serial 123456789012\nnode-2, at 10.0.0.12\nnode-3, at 10.0.0.13\n"; show(l.Machines) != want {
		t.Errorf("got\n%swant\n%s", show(l.Machines), want)
	}
	if want := "racks.xlsx, Rack 1, row 4"; l.Machines[0].Place != want {
		t.Errorf("the place is %q, want %q", l.Machines[0].Place, want)
	}
	if notes := strings.Join(l.Notes, "\n"); !strings.Contains(notes, `"Old" is hidden`) || !strings.Contains(notes, `"Contacts" has no header row`) {
		t.Errorf("got the notes %q, want notes about the sheets Old and Contacts", notes)
	}
	for at := range len(data) / 50 { // truncated and corrupted copies
		_, _ = inventory.Read("racks.xlsx", data[:at*50])
		damaged := append([]byte{}, data...)
		damaged[at*50] ^= 0x55
		if l, err := inventory.Read("racks.xlsx", damaged); err == nil && len(l.Machines) != 3 {
			t.Errorf("with byte %d changed: got %d machines, want 3 or an error", at*50, len(l.Machines))
		}
	}
}

// TestUnusableFiles checks that the error for an unusable file says what to do.
func TestUnusableFiles(t *testing.T) {
	for in, want := range map[string]string{
		"":                               "is empty",
		"\n \r\n":                        "is empty",
		"\xd0\xcf\x11\xe0\xa1\xb1\x1a":   "save it as .xlsx",
		"PK\x03\x04":                     "damaged workbook",
		"<html><table>":                  "is a web page",
		"{\"results\": [":                "invalid JSON",
		"{\"results\": []}":              "lists no machines",
		"name,bmc\n":                     "lists no machines",
		"name,bmc\nnode-1,\n":            "node-1 has no BMC address",
		"a\x00b\x00":                     "save it as UTF-8",
		"all:\n  hosts:\n\tnode-1: {}\n": "invalid YAML",
		strings.Repeat("10.0.0.1\n", inventory.MaxMachines+1):           "the limit is 10000",
		"name,bmc\n" + strings.Repeat("n,htps://x\n", 3):                "htps://",
		"name,bmc\nnode-1,https://root:s3cret@10.0.0.11/\nnode-2,a@b\n": "",
	} {
		l, err := inventory.Read("list", []byte(in))
		followAdvice(t, in, err)
		switch {
		case want == "" && err == nil && !strings.Contains(fmt.Sprint(l), "s3cret"):
		case err == nil || !strings.HasPrefix(err.Error(), "list") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret"):
			t.Errorf("%.40q: got error %v, want %q (%q)", in, err, want, show(l.Machines))
		}
	}
	if _, err := inventory.Read("list", make([]byte, inventory.MaxSize+1)); err == nil {
		t.Error("got no error for a file larger than MaxSize")
	}
}

// FuzzRead checks that any input yields either valid machines or an error.
func FuzzRead(f *testing.F) {
	for _, in := range []string{german, "a: &a {b: *a}", "[x]\na b=c", "10.0.0.1", `{"results": [{"name": "a", "oob_ip": {"address": "10.0.0.1/24"}}]}`, "a|b\n", "- - - 1"} {
		f.Add([]byte(in))
	}
	for _, format := range formats {
		f.Add(format.write(f, []host{{"node-1", "192.0.2.101"}, {"node-2", ""}}, "s3cret"))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		l, err := inventory.Read("list", in)
		if err == nil && len(l.Machines) == 0 {
			t.Error("got neither a machine nor an error")
		}
		for _, m := range l.Machines {
			if m.Address == "" || m.Place == "" || strings.Contains(m.Address, "@") {
				t.Errorf("got %+v, want a place and an address without credentials", m)
			}
		}
	})
}

func TestRange(t *testing.T) {
	for in, want := range map[string]string{
		"10.0.0.0/30":               "2: 10.0.0.1 to 10.0.0.2",
		"10.0.0.7/24":               "254: 10.0.0.1 to 10.0.0.254",
		"10.0.0.0/31":               "2: 10.0.0.0 to 10.0.0.1",
		"10.0.0.7/32":               "1: 10.0.0.7 to 10.0.0.7",
		" 10.0.0.7 ":                "1: 10.0.0.7 to 10.0.0.7",
		"10.0.0.10-10.0.1.9":        "256: 10.0.0.10 to 10.0.1.9",
		"10.0.0.10 - 20":            "11: 10.0.0.10 to 10.0.0.20",
		"10.0.0.0/22":               "1022: 10.0.0.1 to 10.0.3.254",
		"2001:db8::10-2001:db8::1f": "16: 2001:db8::10 to 2001:db8::1f",
		"255.255.255.254/31":        "2: 255.255.255.254 to 255.255.255.255",
		"10.0.0.0/21":               "!more than 1024",
		"10.0.0.0/8":                "!more than 1024",
		"2001:db8::/64":             "!more than 1024",
		"0.0.0.0-255.255.255.255":   "!more than 1024",
		"10.0.0.20-10":              "!neither a network",
		"10.0.0.0/33":               "!neither a network",
		"bmc-1":                     "!neither a network",
		"":                          "!neither a network",
	} {
		all, err := inventory.Range(in)
		if message, refused := strings.CutPrefix(want, "!"); refused {
			if err == nil || !strings.Contains(err.Error(), message) {
				t.Errorf("%q: got error %v, want %s", in, err, message)
			}
			continue
		}
		if err != nil || len(all) == 0 {
			t.Errorf("%q: got no addresses or the error %v, want %s", in, err, want)
			continue
		}
		if got := fmt.Sprintf("%d: %s to %s", len(all), all[0].Address, all[len(all)-1].Address); got != want {
			t.Errorf("%q: got %s, want %s", in, got, want)
		}
	}
}

// TestLibvirtHosts checks that libvirt addresses are normalised, and that anything but QEMU over SSH is skipped with a
// note.
func TestLibvirtHosts(t *testing.T) {
	for written, want := range map[string]string{
		"KVM-1": "qemu+ssh://kvm-1/system", "qemu+libssh2://root@kvm-1:22/system?no_verify=1": "qemu+ssh://kvm-1/system",
		"2001:db8::22": "qemu+ssh://[2001:db8::22]/system", "qemu+ssh://kvm-1:2222/session": "qemu+ssh://kvm-1:2222/session",
		"qemu+tls://kvm-1/system": "", "qemu:///system": "", "xen+ssh://kvm-1/system": "", "https://kvm-1:9090": "", "qemu+ssh://root:s3cret@kvm-1/system": "",
	} {
		l, err := inventory.Read("list", []byte("name,hypervisor,type\na,"+written+",KVM\nb,kvm-2,KVM\n"))
		switch {
		case err != nil:
			t.Errorf("%s: got error %v, want none", written, err)
		case want != "" && l.Machines[0].Address != want, want == "" && (len(l.Machines) != 1 || len(l.Notes) != 1 || strings.Contains(l.Notes[0], "s3cret")):
			t.Errorf("%s: got %+v, want the address %q, or one note without the password if that is empty", written, l, want)
		}
	}
}
