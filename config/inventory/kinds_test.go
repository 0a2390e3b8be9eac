package inventory_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/nodefence/nodefence/config/inventory"
)

// readCase is an input with its machines as pairs returns them, or with a part of the error after "!".
type readCase struct {
	in, want string
	skipped  int
	columns  []string
}

func (c readCase) check(t *testing.T, dir fstest.MapFS) {
	t.Helper()
	l, err := inventory.Reader{Columns: c.columns, Dir: dir}.Read("list", []byte(c.in))
	if part, fails := strings.CutPrefix(c.want, "!"); fails {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%.300q: want the error %q, got %s", c.in, part, printable(l, err))
		}
		followAdvice(t, c.in, err)
	} else if err != nil || pairs(l) != c.want || len(l.Skipped) != c.skipped {
		t.Errorf("%.300q: want %s and %d skipped, got %s", c.in, c.want, c.skipped, printable(l, err))
	}
}

const one, both = "n1=10.0.0.101", "n1=10.0.0.101 n2=10.0.0.102"

// TestAddressTitles checks that a title for the BMC beats the other addresses of a row, as a column and as a key.
func TestAddressTitles(t *testing.T) {
	for _, title := range []string{
		"iDRAC", "IP iDRAC", "iLO-Adresse", "iLO5 IP", "power_address", "baseuri", "ip_idrac", "sp_ip", "BMCIPAddress", "Out-of-band IP", "OOB Mgmt IP", "Adresse IP IPMI",
		"IPMI/BMC address", "BMC IP (rack A)", "lab_ipmi_host", "cf_bmc_ip", "Service processor", "BMC地址", "Dirección iLO", "XCC URL", "I Drac", "node_bmc",
	} {
		for _, other := range []string{"IP", "Management IP", "vCenter", "Host IP", "BMC gateway", "BMC DNS IP", "iDRAC version", "ipmi_target_address", "Uplink"} {
			readCase{in: fmt.Sprintf("Hostname,%s,%s\nn1,10.0.0.1,10.0.0.101\n", other, title), want: one}.check(t, nil)
			readCase{in: fmt.Sprintf("%s;Name;%s\n10.0.0.101;n1;10.0.0.1\n", title, other), want: one}.check(t, nil)
			readCase{in: fmt.Sprintf("- {name: n1, %q: 10.0.0.1, %q: 10.0.0.101}\n", other, title), want: one}.check(t, nil)
		}
	}
}

func TestTables(t *testing.T) {
	for _, c := range []readCase{
		{in: "Hostname,Management IP,iDRAC\nn1,10.0.0.1,10.0.0.101\nn2,10.0.0.2,\n", want: one, skipped: 1},
		{in: "Hostname,iLO,iDRAC\nn1,10.0.0.101,\nn2,,10.0.0.102\n", want: both},
		{in: "Hostname,iDRAC,vCenter\nn1,10.0.0.101,\nvm1,,vc.example.com\n", want: one + " vm1=vc.example.com(vsphere)"},
		{in: "Hostname,iDRAC,Hypervisor\nn1,10.0.0.101,ESXi\nn2,,esx-7\n", want: one, skipped: 1},
		{in: "Hostname,Kind,iLO\nn1,Proxmox,10.0.0.101\nn2,vSphere,10.0.0.102\n", want: both},
		{in: "Hostname,Type,BMC IP\nn1,KVM,10.0.0.101\nn2,VMware,10.0.0.102\n", want: both},
		{in: "Hostname,IPMI,IP\nn1,yes,10.0.0.101\n", want: one},
		{in: "Rechnerkennung;iDRAC\nn1;10.0.0.101\n", want: "=10.0.0.101"},
		{in: "Exported: today\nHostname,BMC IP\nn1,10.0.0.101\n", want: one},
		{in: "[rack1]\nHostname,BMC IP\nn1,10.0.0.101\n", want: one},
		{in: "BMC list\nNetwork,10.0.0.0/24\n\n# Hostname,BMC IP\nn1,10.0.0.101\n#n2,10.0.0.102\n", want: one, skipped: 2},
		{in: "Hostname,iDRAC,\n,MAC,IP\nn1,00:00:5e:00:53:01,10.0.0.101\n", want: one},
		{in: ",Host,,BMC,\nName,IP,MAC,IP,MAC\nn1,10.0.0.1,,10.0.0.101,\n", want: one},
		{in: "Hostname,BMC IP\nn1,10.0.0.101\n\nSwitch,IP\nsw1,10.0.0.254\n", want: one, skipped: 1},
		{in: "Hostname,BMC IP\nn1,10.0.0.101\niLO,Server\n10.0.0.102,n2\n", want: both},
		{in: "Hostname,BMC IP,Protocol,Role\nn0,,IPMI,server\nn1,10.0.0.101,IPMI,server\n", want: one, skipped: 1},
		{in: "Rack,Name,iLO,Rack,Name,iLO\n1,n1,10.0.0.101,2,n2,10.0.0.102\n1,n3,,,,\n", want: both, skipped: 1},
		{in: "Hostname,Notes,IP,BMC IP\nn1,ok,10.0.0.1,10.0.0.101\nn2,a, b,10.0.0.2,10.0.0.102\n", want: one, skipped: 1},
		{in: "Hostname\tBMC IP\nn1\t\t10.0.0.101\nn2\t\t10.0.0.102\n", want: both},
		{in: "Hostname IP BMC\nn1 10.0.0.1 10.0.0.101\n", want: one},
		{in: "NAME   BMC           IP\nn1     10.0.0.101    10.0.0.1\nn2                   10.0.0.2\n", want: one, skipped: 1},
		{in: "NAME  SERIAL  BMC  IP\nn1  AB  10.0.0.101  10.0.0.1\nn2  10.0.0.102  10.0.0.2\n", want: one, skipped: 1},
		{in: "Hostname,BMC\nn1,10.0.0.101\nn2,n2-ilo\nn3,spare\nn4,10.0.0.4 / 10.0.0.5\nn1,10.0.0.101\n", want: one + " n2=n2-ilo", skipped: 3},
		{in: "Hostname,BMC\nn1,r1u01\nn2,spare\n", want: "n1=r1u01", skipped: 1},
		{in: "hostname,bmc_ip,bmc_port\nn1,10.0.0.100,6231\nn2,10.0.0.102,623\nn3,2001:db8::1,8443\n", want: "n1=10.0.0.100:6231 n2=10.0.0.102 n3=[2001:db8::1]:8443"},
		{in: "Hostname,BMC IP,BMC port\nn1,10.0.0.101,12\nn2,10.0.0.102,Gi1/0/2\n", want: both},
		{in: "Hostname,IP,Port,BMC IP\nn1,10.0.0.1,2222,10.0.0.101\n", want: one},
		{in: "10.0.0.101 n1-ilo.example.com n1-ilo\n", want: "=10.0.0.101"},
		{in: strings.Repeat("a,", 1<<20), want: "!has a line of more than"},
		{in: "Hostname,IP,Remote\nn1,10.0.0.1,n1-ilo.example.com\n", want: "!could both hold"},
		{in: "n1,10.0.0.1,\nn2,,10.0.0.102\n", want: "!--column address=2 or --column address=3"},
		{in: "Rack 1:\nlogin 10.0.0.101\nstorage 10.0.0.102\n", want: "login=10.0.0.101 storage=10.0.0.102", skipped: 1},
		{in: "Host,IPMI\nlogin,10.0.0.101\n", want: "login=10.0.0.101"},
		{in: "one\ntwo\nthree\nfour\n10.0.0.1\n", want: "!--column address=1"},
		{in: "Some text\nabout this\nand that\nand more\nsee 10.0.0.1\n", want: "!lists no machines"},
	} {
		c.check(t, nil)
	}
}

// TestStrayQuotes checks that a row never gets the address of a later row, and that the rows between are counted.
func TestStrayQuotes(t *testing.T) {
	for _, c := range []readCase{
		{in: "Host;Notes;BMC\nn1;ok;10.0.0.101\nn2;\"19 inch;10.0.0.102\nn3;ok;10.0.0.103\nn4;2.5\";10.0.0.104\n", want: one, skipped: 3},
		{in: "Host,Notes,BMC\nn1,ok,10.0.0.101\nn2,\"a,b2.example.com\nn3,b\",b3.example.com\n", want: one, skipped: 2},
		{in: "Host,BMC,Notes,BMC port\nn1,10.0.0.101,\"a,\nn2,10.0.0.102,b\",6232\n", want: one, skipped: 1},
		{in: "Host,Notes,BMC\nn1,\"DNS:\n10.0.0.53\",10.0.0.101\nn2,\"see wiki.example.com, or\nask\",10.0.0.102\n", want: both},
	} {
		c.check(t, nil)
	}
}

func TestTableShapes(t *testing.T) {
	for _, c := range []readCase{
		{in: "┌────┬────────────┐\n│Name│ BMC        │\n╞════╪════════════╡\n│ n1 │ 10.0.0.101 │\n└────┴────────────┘\n", want: one},
		{in: "| **Node** | BMC |\n|--|--|\n| `n1` | `10.0.0.101` |\n| **n2** | 10.0.0.102 |\n", want: both},
		{in: "Nom du serveur;Adresse IP iDRAC\nn1;10.0.0.101\n", want: one},
		{in: "Имя хоста;IPMI\nn1;10.0.0.101\n", want: one},
		{in: "Name,BMC\nn1,10.0.0.101\n\nRack two,upstairs\nn2,10.0.0.102\n", want: both, skipped: 1},
		{in: "Name,BMC\nn1,10.0.0.101\n\nName,Serial\nn2,AB\n", want: one, skipped: 1},
		{in: "Hostname,n1,n2\nIP,10.0.0.1,10.0.0.2\nBMC IP,10.0.0.101,10.0.0.102\n", want: "!transpose it"},
		{in: "Hosts\nName,IP\nn1,10.0.0.1\n\nBMCs\nName,IP\nn1,10.0.0.101\n", want: "!another address at line 3"},
		{in: "Name,IP\nn1,10.0.0.1\nn1,10.0.0.101\n", columns: []string{"address=IP"}, want: "n1=10.0.0.1 " + one},
		{in: "n1 n1.mgmt.example.com\nn2 r2.example.com\nN3 R3.EXAMPLE.COM\n", want: "n1=n1.mgmt.example.com n2=r2.example.com N3=R3.EXAMPLE.COM"},
		{in: "alpha 10.0.0.101\n10.0.0.102 beta\n", want: "alpha=10.0.0.101 beta=10.0.0.102"},
	} {
		c.check(t, nil)
	}
}

func TestNestedRecords(t *testing.T) {
	for _, c := range []readCase{
		{in: "masters: {n1: 10.0.0.101}\nworker_nodes: {n2: 10.0.0.102, n3: null}\n", want: both, skipped: 1},
		{in: "nodes: {n1: 10.0.0.1}\nbmcs: {n1: 10.0.0.101}\n", want: one, skipped: 1},
		{in: "- {name: n1, interfaces: [{name: eth0, ip: 10.0.0.1}, {name: bmc, ip: 10.0.0.101}]}\n- {name: n2, nics: [{name: x, type: ipmi, address: 10.0.0.102}]}\n", want: both},
		{in: "all: {hosts: {n1: {bmc: {name: b1, network: {ipv4: {address: 10.0.0.101, gateway: 10.0.0.254}}}}}}\n", want: one},
		{in: "all: {hosts: {n1: {bmc: {name: b1, eth0: 10.0.0.101}}}}\n", want: "!--column address=bmc.eth0"},
	} {
		c.check(t, nil)
	}
}

// TestShortHostNames checks that a word that could be a password is refused, and that the flag in the error admits it.
func TestShortHostNames(t *testing.T) {
	for _, c := range []struct{ in, hint, title string }{
		{"Name,BMC\nn1,alpha\n", "BMC", "BMC"},
		{"n1 alpha\n", "NUMBER", "2"},
		{"n1: alpha\n", "value", "value"},
		{"- {name: n1, bmc: alpha}\n", "bmc", "bmc"},
	} {
		readCase{in: c.in, want: "!--column address=" + c.hint}.check(t, nil)
		readCase{in: c.in, columns: []string{"address=" + c.title}, want: "n1=alpha"}.check(t, nil)
	}
}

// TestAmbiguity checks that the reader stops, and that each flag that it names settles the question.
func TestAmbiguity(t *testing.T) {
	for in, flags := range map[string][2]string{
		"Hostname,iLO,iDRAC\nn1,10.0.0.1,10.0.0.101\n":                            {"iLO", "iDRAC"},
		"Hostname,Old BMC IP,New BMC IP\nn1,10.0.0.1,10.0.0.101\n":                {"'Old BMC IP'", "'New BMC IP'"},
		"Hostname,BMC IP,BMC IP\nn1,10.0.0.1,10.0.0.101\n":                        {"2", "3"},
		"Hostname,IP,Fernwartung\nn1,10.0.0.1,10.0.0.101\n":                       {"IP", "3"},
		"Hostname,Mgmt,Fernwartung\nn1,10.0.0.1,10.0.0.101\n":                     {"Mgmt", "3"},
		"Hostname,Betrieb,Fernwartung\nn1,10.0.0.1,10.0.0.101\n":                  {"2", "3"},
		"Hostname,IP,Remote\nn1,10.0.0.1,https://10.0.0.101\n":                    {"IP", "3"},
		"n1 10.0.0.1 10.0.0.101\n":                                                {"2", "3"},
		"[a]\nn1 bmc_ip=10.0.0.1 ipmi_host=10.0.0.101\n":                          {"bmc_ip", "ipmi_host"},
		"[a]\nn1 ansible_host=10.0.0.1 lights=10.0.0.101\n":                       {"ansible_host", "lights"},
		"servers:\n- {name: n1, ip: 10.0.0.1, lights: 10.0.0.101}\n":              {"ip", "lights"},
		"n1: {ip: 10.0.0.1, hardware: {lights: 10.0.0.101}}\nn2: {x: y}\n":        {"ip", "hardware.lights"},
		`[{"name": "n1", "custom_fields": {"a": "10.0.0.1", "b": "10.0.0.101"}}]`: {"custom_fields.a", "custom_fields.b"},
	} {
		readCase{in: in, want: "!--column address=" + flags[0] + " or --column address=" + flags[1]}.check(t, nil)
		for i, want := range []string{"10.0.0.1", "10.0.0.101"} {
			l, err := inventory.Reader{Columns: []string{"address=" + strings.Trim(flags[i], "'")}}.Read("list", []byte(in))
			if err != nil || pairs(l) != "n1="+want {
				t.Errorf("%q with %s: got %s, want n1=%s", in, flags[i], printable(l, err), want)
			}
		}
	}
}

func TestColumnFlag(t *testing.T) {
	for _, c := range []readCase{
		{in: "Kennung;Fernwartung\nn1;10.0.0.101\n", columns: []string{"address=fernwartung", "node=Kennung"}, want: one},
		{in: "Kennung;A;B\nn1;10.0.0.101;10.0.0.1\nn2;;10.0.0.102\n", columns: []string{"address=A", "address=B", "node=1"}, want: both},
		{in: "Hostname,BMC IP,Type\nn1,10.0.0.101,Proxmox\n", columns: []string{"protocol="}, want: one},
		{in: "Hostname,BMC IP,X\nn1,10.0.0.101,81\n", columns: []string{"port=X"}, want: one + ":81"},
		{in: "Kennung Zugang\nn1 10.0.0.101\nroot Secret1\n", columns: []string{"address=2"}, want: one, skipped: 2},
		{in: "r1u01\nr1u02\n", columns: []string{"address=1"}, want: "=r1u01 =r1u02"},
		{in: "[idracs]\n10.0.0.101 alias=n1\n", columns: []string{"address=inventory_hostname", "node=alias"}, want: one},
		{in: "- id: n1\n  a: {b: {c: 10.0.0.101}}\n", columns: []string{"address=a.b.c", "node=id"}, want: one},
		{in: "nodes:\n- {name: n1, driver_info: {ipmi_address: 10.0.0.1, x: 10.0.0.101}}\n", columns: []string{"address=driver_info.x"}, want: one},
		{in: "Hostname,BMC IP\nn1,10.0.0.101\n", columns: []string{"address=iDRAC"}, want: "!no such column"},
		{in: "Hostname,BMC IP\nn1,10.0.0.101\n", columns: []string{"iDRAC"}, want: "!expected FIELD=TITLE"},
		{in: "Hostname,BMC IP\nn1,10.0.0.101\n", columns: []string{"password=x"}, want: "!expected FIELD=TITLE"},
		{in: "Hostname,BMC IP\nn1,10.0.0.101\n", columns: []string{"address="}, want: "!cannot be ignored"},
	} {
		c.check(t, nil)
	}
}

func TestAnsible(t *testing.T) {
	for _, c := range []readCase{
		{in: "[b]\nn1\n[a]\nn1\n[b:vars]\nbmc_ip=10.0.0.101\n[a:vars]\nbmc_ip=10.0.0.1\n", want: one},
		{in: "[b]\nn1\n[a]\nn1\n[b:vars]\nbmc_ip=10.0.0.1\n[a:vars]\nansible_group_priority=5\nbmc_ip='10.0.0.101' # new\n", want: one},
		{in: "[a]\nn1 bmc_ip=10.0.0.1\n[b]\nn1:2222 bmc_ip=\"10.0.0.101\" x='a # b'\n", want: one},
		{in: "n[1:2]\n[ungrouped:vars]\nbmc_host={{ inventory_hostname }}-ilo.{{domain}}\n[all:vars]\ndomain=example.com\n", want: "n1=n1-ilo.example.com n2=n2-ilo.example.com"},
		{in: "[a]\nr[a:b]n[08:10:2]\n[a:vars]\nbmc_host={{ inventory_hostname_short }}b\n", want: "ran08=ran08b ran10=ran10b rbn08=rbn08b rbn10=rbn10b"},
		{in: "[a]\nn1 bmc=\"{'ip': '10.0.0.101'}\"\nn2 bmc_ip='{{ x | ipmath(1) }}'\nn3 bmc_ip='{{ bmc_ip }}'\nn4 bmc_ip='10.0.0.4\n", want: one, skipped: 3},
		{in: "[a]\nn1 bmc_ip=10.0.0.101 ipmi_port=6230 bmc_protocol=redfish port=8080\nn2 ipmi_ip=10.0.0.102 ipmi_port=abc\n", want: one, skipped: 1},
		{in: "all:\n  vars: {bmc: {ip: 10.0.0.1}}\n  hosts:\n    n1: {bmc: {ip: 10.0.0.101}}\n    n2: {bmc: {user: root}}\n", want: one, skipped: 1},
		{in: "all:\n  vars: {a: &a {bmc_ip: 10.0.0.101}, b: &b {bmc_ip: 10.0.0.1}}\n  hosts:\n    n1: {<<: [*a, *b]}\n", want: one},
		{in: "a:\n  hosts:\n    n1: {bmc_ip: 10.0.0.1}\n    n1: {bmc_ip: 10.0.0.101}\n  n2: {bmc_ip: 10.0.0.102}\n", want: one, skipped: 2},
		{in: `{"_meta": {"hostvars": {}}, "a": {"hosts": ["n1"], "vars": {"bmc_ip": "10.0.0.101"}}, "b": ["n2"]}`, want: one, skipped: 1},
		{in: "[a:children]\nb\n[b:children]\na\n[a]\nn1 bmc_ip=10.0.0.1\n", want: "!contains itself"},
		{in: "[a]\nn[0:99999][0:99999]\n", want: "!more than 100000 hosts"},
		{in: "[a:variables]\nx=y\n", want: "!line 1: a section must be"},
	} {
		c.check(t, nil)
	}
}

// TestAnsiblePrecedence removes the winning definition again and again, so that each one wins once.
func TestAnsiblePrecedence(t *testing.T) {
	rising := []string{"[all:vars]", "[site:vars]", "[rack:vars]", "group_vars/all", "group_vars/site.yml", "group_vars/rack/a.yaml", "group_vars/rack/b/c.json", "[rack]", "host_vars/n1.yml"}
	for n := len(rising); n > 0; n-- {
		text := "[site:children]\nrack\n[rack]\nn1\n"
		dir := fstest.MapFS{"group_vars/other": {Data: []byte("bmc_ip: 10.0.0.99")}}
		for i, place := range rising[:n] {
			switch address := fmt.Sprintf("10.0.0.%d", i+1); {
			case place == "[rack]":
				text = "[rack]\nn1 bmc_ip=" + address + "\n" + text
			case place[0] == '[':
				text = place + "\nbmc_ip=" + address + "\n" + text
			default:
				dir[place] = &fstest.MapFile{Data: fmt.Appendf(nil, `{"bmc_ip": %q}`, address)}
			}
		}
		readCase{in: text, want: fmt.Sprintf("n1=10.0.0.%d", n)}.check(t, dir)
	}
	const hosts = "[a]\nn1 bmc_ip=10.0.0.101\n"
	readCase{in: hosts, want: one}.check(t, fstest.MapFS{"group_vars/all/vault.yml": {Data: []byte("$ANSIBLE_VAULT;1.1;AES256\n6162\n")}})
	_, err := inventory.Reader{Dir: fstest.MapFS{"host_vars/n1": {Data: []byte("password: *canary\n")}}}.Read("list", []byte(hosts))
	if err == nil || !strings.Contains(err.Error(), "host_vars/n1: invalid YAML") || strings.Contains(err.Error(), "canary") {
		t.Errorf("an invalid variable file: got error %v, want one that names the file without quoting it", err)
	}
}

func TestDocuments(t *testing.T) {
	const far = "apiVersion: fence-agents-remediation.medik8s.io/v1alpha1\nkind: FenceAgentsRemediation\nspec: "
	const machine = "apiVersion: bmc.tinkerbell.org/v1alpha1\nkind: Machine\nmetadata: {name: n1}\nspec: {connection: "
	bomb := "a0: &a0 [x, x, x, x]\n"
	for i := range 20 {
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d, *a%[2]d]\n", i+1, i)
	}
	for _, c := range []readCase{
		{in: far + "{agent: fence_ipmilan, sharedparameters: {--ip: 10.0.0.100, --ipport: '6230'}, nodeparameters: {--ipport: {n1: '6231'}, --password: {n2: x}}}", want: "n1=10.0.0.100:6231 n2=10.0.0.100:6230"},
		{in: far + "{agent: fence_redfish, sharedparameters: {--ip: '{{.NodeName}}.example.com'}, nodeSecretNames: {n1: x}}", want: "n1=n1.example.com"},
		{in: far + "{agent: fence_vmware_rest, sharedparameters: {--ip: vc.example.com}}", want: "=vc.example.com(vsphere)"},
		{in: far + "{agent: fence_apc, nodeparameters: {--ip: {n1: 10.0.0.1}}}", want: "!has no driver"},
		{in: far + "{agent: fence_ipmilan, nodeSecretNames: {n1: x}}", want: "!does not read parameters from Secrets"},
		{in: machine + "{host: 10.0.0.101, port: 623, providerOptions: {redfish: {port: 8443}}}}", want: one + ":8443"},
		{in: machine + "{host: 10.0.0.101, providerOptions: {preferredOrder: [ipmitool], redfish: {port: 8443}, ipmitool: {port: 6231}}}}", want: one + ":6231"},
		{in: "apiVersion: tinkerbell.org/v1alpha1\nkind: Hardware\nmetadata: {name: n1}\nspec: {bmcRef: {name: x}}", want: "!not in this file"},
		{in: "apiVersion: v1\nkind: ConfigMap\ndata: {bmc_ip: 10.0.0.1}\n", want: "!no kind that describes BMCs"},
		{in: "apiVersion: v1\nbaseDomain: x\nplatform: {none: {}}\ncontrolPlane: {fencing: {credentials: [{hostname: n1, address: 'https://10.0.0.101/'}]}}\n", want: one},
		{in: "apiVersion: v1beta1\nkind: AgentConfig\nhosts: [{hostname: n1, bmc: {address: 'irmc://10.0.0.101'}}, {hostname: n2}]\n", want: one, skipped: 1},
		{in: `[{"Name": "n1", "Driver": "idrac", "Driver Info": {"drac_address": "10.0.0.101"}}, {"Name": "n2", "Driver Info": {}}]`, want: one, skipped: 1},
		{in: `{"nodes": [{"name": "n1", "pm_addr": "10.0.0.101", "pm_port": 6230}, {"name": "n2", "pm_type": "staging-ovirt", "pm_addr": "10.0.0.1"}]}`, want: one + ":6230", skipped: 1},
		{in: `{"results": [{"name": "n1", "oob_ip": {"address": "10.0.0.101/24"}}, {"name": "n2", "oob_ip": null, "custom_fields": {"mgmt_ip": "10.0.0.2"}}]}`, want: one, skipped: 1},
		{in: "{\"name\": \"n1\", \"bmc\": \"10.0.0.101\"}\n{\"name\": \"n2\", \"bmc\": \"10.0.0.102\"}\n", want: both},
		{in: "name: n1\nbmc_ip: 10.0.0.101\n---\nname: n2\nbmc_ip: 10.0.0.102\n", want: both},
		{in: "nodes:\n  n1: {ipmi: {ipaddr: 10.0.0.101}, disks: [{name: a}]}\n  n2: {disks: [{name: a}, {name: b}]}\n", want: one, skipped: 1},
		{in: "name: lab\nracks:\n- name: r1\n  hosts: [{name: n1, ilo: 10.0.0.101}]\n- name: r2\n  hosts: [{name: n2, ilo: 10.0.0.102}]\n", want: both},
		{in: "a: [{name: n1, bmc_ip: 10.0.0.101}]\nb: [{name: n2}, {name: n3}]\n", want: one, skipped: 2},
		{in: "- {name: n1, lights: {bmc_ip: 10.0.0.101}}\n- {name: n2, bmc_ip: 10.0.0.1, bmc_ip: 10.0.0.2}\n", want: one, skipped: 1},
		{in: "bmc_addresses: {n1: 10.0.0.101, n2: 10.0.0.102}\n", want: both},
		{in: "n1: 10.0.0.101\ngateway: 10.0.0.254\napi_vip: 10.0.0.5\n", want: one, skipped: 2},
		{in: "- 10.0.0.101\n- text\n", want: "=10.0.0.101", skipped: 1},
		{in: "```yaml\nall:\n  hosts:\n    n1:\n      ansible_host: 10.0.0.1\n```\n", want: "!looks like YAML or JSON"},
		{in: "// export\n{\"name\": \"n1\", \"ip\": \"10.0.0.1\"}\n", want: "!looks like YAML or JSON"},
		{in: "n1:\u00a010.0.0.101\n", want: one},
		{in: "auth-01: {bmc_ip: 10.0.0.101}\n", want: "auth-01=10.0.0.101"},
		{in: "a: &a {b: *a}\n", want: "!an alias refers"},
		{in: bomb, want: "!more than 2500000 values"},
		{in: strings.Repeat("[", 100) + strings.Repeat("]", 100), want: "!64 levels"},
		{in: "a: [" + strings.Repeat("x,", 600_000) + "]", want: "!export it as JSON"},
	} {
		c.check(t, nil)
	}
}
