package inventory_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/inventory"
)

// printable returns every part of a result that init may print or resolve.
func printable(l inventory.List, err error) string {
	var b strings.Builder
	fmt.Fprintln(&b, err, l.Format, l.Columns, l.Notes, l.Skipped)
	for _, m := range l.Machines {
		fmt.Fprintln(&b, m.Place, m.Node, m.Address, m.System, m.Driver)
	}
	return b.String()
}

// secrets all contain the word canary. They look like host names or titles, or have characters that break a syntax.
var secrets = []string{
	"canary", "Canary123", "canary-01", "canary.pass", "root/canary", "root:canary", "canary canary", "password-canary", "ipmi canary", "canary,canary", "canary;canary",
	`"canary`, `canary"canary`, "'canary", "*canary", "&canary", "!canary", "!!canary", "%canary", "@canary", "[canary", "{canary", "{{canary}}", "canary: canary: canary",
	"canary#canary", "canary=canary", `canary\`, "<canary>", "canary\x01", "canary\xff",
}

func requireNoSecret(t *testing.T, what string, data []byte, columns ...string) {
	t.Helper()
	if got := printable(inventory.Reader{Columns: columns}.Read("list", data)); strings.Contains(strings.ToLower(got), "canary") {
		t.Errorf("%q\nshows a secret: %s", what, got)
	}
}

// TestSecretsInEveryPosition plants each secret in each position that is not a name or an address, without quotes, so that
// many of them also make the file invalid.
func TestSecretsInEveryPosition(t *testing.T) {
	for _, f := range formats {
		harmless := "text"
		if f.quote {
			harmless = `"text"`
		}
		hosts := manyHosts(2)
		parts := strings.Split(f.text(hosts), "§")
		for _, secret := range secrets {
			requireNoSecret(t, f.name+" with "+secret+" everywhere", f.write(t, hosts, secret))
			for at := 1; at < len(parts) && at <= strings.Count(f.head+f.each, "§"); at++ {
				text := strings.Join(parts[:at], harmless) + secret + strings.Join(parts[at:], harmless)
				requireNoSecret(t, text, f.encode(t, text))
			}
		}
	}
}

// TestSecretsInDamagedFiles removes each line, including the header, and cuts the file after each line.
func TestSecretsInDamagedFiles(t *testing.T) {
	for _, f := range formats {
		secret := "Canary123"
		if f.quote {
			secret = `"Canary123"`
		}
		lines := strings.SplitAfter(strings.ReplaceAll(f.text(manyHosts(2)), "§", secret), "\n")
		for i := range lines {
			for _, text := range []string{strings.Join(lines[:i], ""), strings.Join(lines[:i], "") + strings.Join(lines[i+1:], ""), strings.Join(lines[i:], "")} {
				requireNoSecret(t, text, f.encode(t, text))
			}
		}
	}
}

// TestSecretsInAddresses puts credentials into the address itself.
func TestSecretsInAddresses(t *testing.T) {
	for _, f := range formats {
		for _, address := range []string{
			"https://root:canary@192.0.2.1/", "ipmi://canary:canary@192.0.2.1", "redfish://root:can/canary@192.0.2.1", "https://root:canary#1@192.0.2.1", "https://root:canary%zz@192.0.2.1",
			"https://canary:12,3@192.0.2.1", "root:canary@192.0.2.1", "https://192.0.2.1/login?password=canary", "https://192.0.2.1/redfish/v1/Systems/1?token=canary",
			"https://192.0.2.1/redfish/v1/Systems/1;session=canary", "https://192.0.2.1/#canary", "https://192.0.2.1:canary", "192.0.2.1:canary", "192.0.2.1/canary", "192.0.2.1 (root/canary)",
			"root/canary", "canary/canary", "root:canary", "qemu+ssh://root:canary@192.0.2.1/system", "qemu+ssh://192.0.2.1/canary", "qemu+ssh://192.0.2.1/system?keyfile=canary", "fe80::1%canary",
		} {
			hosts := append(manyHosts(1), host{"node-1", address})
			requireNoSecret(t, f.name+" with "+address, f.write(t, hosts, "text"))
			requireNoSecret(t, f.name+" with only "+address, f.write(t, hosts[1:], "text"))
			if m, err := inventory.At("place", "node", address); strings.Contains(fmt.Sprint(m.Address, m.System, err), "canary") {
				t.Errorf("At(%q) = %+v, %v; want no secret", address, m, err)
			}
		}
	}
}

// TestSecretsWhereNoTitleProtectsThem covers files that are not inventories, and cells that are under the wrong title.
func TestSecretsWhereNoTitleProtectsThem(t *testing.T) {
	for _, text := range []string{
		"§\n", "admin §\n", "username: admin\npassword: §\n", "username=admin\npassword=§\n", `{"username": "admin", "password": "§"}`, "[default]\npassword = §\n", "- §\n",
		"node-1: 192.0.2.1\nadmin: §\nbmc_password: §\n", "passwords:\n  idrac: §\n  ilo: §\n", "users:\n  bmc: §\n", "all:\n  hosts:\n    node-1: {bmc_ip: 192.0.2.1}\nlogins: [§]\n",
		"192.0.2.1,root,§\n", "192.0.2.1 § root\n", "192.0.2.1 §\n192.0.2.2 §\n", "node-1,§,192.0.2.1\n", "root,§\nnode-1,192.0.2.1\nnode-2,192.0.2.2\n",
		"node,§,§\nnode-1,192.0.2.1,192.0.2.101\n", "node,§,x\nnode-1,192.0.2.1,192.0.2.101\n", "node,password-§,ipmi\nnode-1,x,192.0.2.101\n", "server,ipmi,§\nnode-1,192.0.2.1,192.0.2.101\n",
		"Hostname,BMC IP\nnode-1,192.0.2.1\nroot,§\n", "Hostname,BMC IP\nnode-1,192.0.2.1\n\nUser,Password\nroot,§\n", "Hostname,BMC IP\nnode-1,bmc-a\nPassword:,§\n",
		"Hostname,BMC IP\nnode-1,192.0.2.1\n§\n", "Hostname,BMC IP,Password\nnode-1,192.0.2.1,x\nnode-2,§\n", "Password,Hostname,BMC IP\nx,node-1,192.0.2.1\nx,§,§,node-2,192.0.2.2\n",
		"192.0.2.1 §\n", "§ 192.0.2.1\n", "1,§,192.0.2.1\n", "192.0.2.1;§1\n192.0.2.2;§2\n", "§ 192.0.2.1\n§ 192.0.2.311\n§ 192.0.2.1\n", "node-1 192.0.2.1\nroot idrac-§\n",
		"Hostname,BMC IP\nnode-1,192.0.2.1\n\nDienst,Zugang\ngrafana,§.pass\n", "Hostname,BMC IP\nnode-1,192.0.2.1\n\nGeheim,Dienst\n§,grafana\n",
		"[a]\nnode-1 bmc_password=§ bmc_address='{{ bmc_password }}'\n", "[a]\nnode-1 bmc_address=192.0.2.1\npassword=§\n",
	} {
		for _, secret := range []string{"canary", "Canary123", "canary-01", "Canary.2024", "canary!"} {
			planted := strings.ReplaceAll(text, "§", secret)
			requireNoSecret(t, planted, []byte(planted))
		}
	}
	for _, text := range []string{"my.canary.phrase\n", "node-1: 192.0.2.1\nroot: my.canary.phrase\n"} {
		requireNoSecret(t, text, []byte(text))
	}
	// A password that looks like a BMC's name, in the place of a missing address.
	for _, text := range []string{
		"node-1 192.0.2.1 x\nnode-2 §\nnode-3 192.0.2.3 y\n", "node-1 §\nnode-2 192.0.2.2 x\n", "node-1,192.0.2.1,x\nnode-2,,§\nnode-3,192.0.2.3,y\n",
		"node-1 a.mgmt.example.com x\nnode-2 §\nnode-3 c.mgmt.example.com y\n", "192.0.2.1\n§\n192.0.2.3\n",
	} {
		for _, secret := range []string{"canary-ilo-1", "idrac-canary", "bmc-canary", "canary.ipmi"} {
			planted := strings.ReplaceAll(text, "§", secret)
			requireNoSecret(t, planted, []byte(planted))
		}
	}
	for _, column := range []string{"address=Password", "address=3", "node=Password"} {
		requireNoSecret(t, column, []byte("Hostname,BMC IP,Password\nnode-1,192.0.2.1,canary-01\n"), column)
	}
}
