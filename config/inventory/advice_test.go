package inventory_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/inventory"
)

var (
	advisedFlag = regexp.MustCompile(`--column (address=(?:'[^']*'|[\w./-]+))`)
	// In the tests' inventories, the addresses of BMCs end in 101 to 199.
	bmcAddress = regexp.MustCompile(`\b(10\.0\.0|192\.0\.2)\.1\d\d\b`)
)

// followAdvice runs each flag that a rejection advises. A flag must read all of the BMCs or fail. If the error offers a choice,
// a flag may instead read no BMC, provided that another reads them all.
func followAdvice(t *testing.T, in string, rejection error) {
	t.Helper()
	want := slices.Compact(slices.Sorted(slices.Values(bmcAddress.FindAllString(in, -1))))
	var right, others []string
	for _, flag := range advisedFlag.FindAllStringSubmatch(fmt.Sprint(rejection), -1) {
		if flag[1] == "address=TITLE" || flag[1] == "address=NUMBER" {
			continue
		}
		l, err := inventory.Reader{Columns: []string{strings.ReplaceAll(flag[1], "'", "")}}.Read("list", []byte(in))
		var got []string
		for _, m := range l.Machines {
			got = append(got, m.Address)
		}
		slices.Sort(got)
		switch {
		case err != nil && !strings.HasPrefix(err.Error(), "list"):
			t.Errorf("%.300q with %s: got the error %q, want one that names the file", in, flag[1], err)
		case err != nil, len(want) == 0:
		case slices.Equal(got, want):
			right = append(right, flag[1])
		case slices.ContainsFunc(got, bmcAddress.MatchString):
			t.Errorf("%.300q with %s: got %v, want %v or an error", in, flag[1], got, want)
		default:
			others = append(others, flag[1])
		}
	}
	if len(others) > 0 && len(right) == 0 {
		t.Errorf("%.300q: got the advice %v, which reads none of %v", in, others, want)
	}
}

// TestHostsBesideBMCs covers files in which one column has the addresses of hosts and of BMCs.
func TestHostsBesideBMCs(t *testing.T) {
	const (
		workers  = "[workers]\nn1 ansible_host=10.0.0.1\nn2 ansible_host=10.0.0.2\n"
		networks = "[{network: oob, address: 10.0.0.10N}, {network: pxe, address: 10.0.0.N}]"
	)
	twice := func(text string) string {
		return strings.ReplaceAll(text, "N", "1") + strings.ReplaceAll(text, "N", "2")
	}
	for _, c := range []struct{ in, flag, want string }{
		{twice("- {name: nN, addressing: " + networks + "}\n"), "address", both},
		{twice("---\nschema: site/Node/v1\nmetadata: {name: nN}\ndata: {addressing: " + networks + "}\n"), "address", both},
		{twice("- {name: nN, role: worker, ip: 10.0.0.N}\n- {name: nN, role: BMC, ip: 10.0.0.10N}\n"), "ip", both},
		{twice("- {name: nN, type: host, ip: 10.0.0.N}\n- {name: nN, type: ipmi, ip: 10.0.0.10N}\n"), "ip", both},
		{twice("- {name: nN, ips: [{role: oob_network, ip: 10.0.0.10N}, {role: data, ip: 10.0.0.N}]}\n"), "ip", both},
		{"hosts:\n" + twice("- {name: nN, ip: 10.0.0.N}\n") + "bmcs:\n" + twice("- {name: nN, ip: 10.0.0.10N}\n"), "ip", both},
		{twice("nN: {ip: 10.0.0.N}\nilo-nN: {ip: 10.0.0.10N}\n"), "ip", both},
		{workers + "[bmcs]\n" + twice("nN-bmc ansible_host=10.0.0.10N\n"), "ansible_host", both},
		{workers + "[rack]\n" + twice("nN-ipmi ansible_host=10.0.0.10N\n"), "ansible_host", both},
		{workers + "[idracs:children]\nrack\n[rack]\n" + twice("rN ansible_host=10.0.0.10N\n"), "ansible_host", "r1=10.0.0.101 r2=10.0.0.102"},
		{workers + "[oob_hosts]\n" + twice("10.0.0.10N\n"), "inventory_hostname", "=10.0.0.101 =10.0.0.102"},
		{"[idrac]\nn1 lights=10.0.0.101\n[others]\nn2 lights=10.0.0.102\n", "lights", both},
		{twice("nN: 10.0.0.N\nnN-bmc: 10.0.0.10N\n"), "", both},
		{"Name,IP\n" + twice("nN,10.0.0.N\nnN-idrac,10.0.0.10N\n"), "", both},
		{"Name,Interface,IP\n" + twice("nN,eth0,10.0.0.N\nnN,iDRAC,10.0.0.10N\n"), "", both},
		{"Name,IP,Type\nn1,10.0.0.101,IPMI\nn2,10.0.0.102,\n", "", both},
		{"Name,BMC IP\nn1,10.0.0.101\noob-2,10.0.0.102\n", "", one + " oob-2=10.0.0.102"},
	} {
		var columns []string
		if c.flag != "" {
			readCase{in: c.in, want: "!--column address=" + c.flag}.check(t, nil)
			columns = []string{"address=" + c.flag}
		}
		if l, err := (inventory.Reader{Columns: columns}).Read("list", []byte(c.in)); pairs(l) != c.want {
			t.Errorf("%q with %v: want %s, got %s", c.in, columns, c.want, printable(l, err))
		}
	}
}

// If the file says where its BMCs are, but init cannot read them, the hosts' addresses are no substitute.
func TestHostAddressesAreNotAdvised(t *testing.T) {
	for _, in := range []string{
		"[a]\nn1 ansible_host=10.0.0.1 bmc_ip='{{ x | ipmath(1) }}'\n",
		"[a]\nn1 ansible_host=10.0.0.1\n[bmcs]\nr1\n",
		"Hostname,IP,BMC IP\nn1,10.0.0.1,\n",
	} {
		l, err := inventory.Read("list", []byte(in))
		if err == nil || strings.Contains(err.Error(), "address=ansible_host") || strings.Contains(err.Error(), "address=IP") {
			t.Errorf("%q: want an error that does not advise the hosts' addresses, got %s", in, printable(l, err))
		}
	}
}

func TestMapsOfNames(t *testing.T) {
	const bmcs, hosts = "{n1-idrac: 10.0.0.101, n2-idrac: 10.0.0.102}\n", "{n1: 10.0.0.1, n2: 10.0.0.2}\n"
	const unknown = "data: " + hosts + "lights: {n1: 10.0.0.101, n2: 10.0.0.102}\n"
	for _, c := range []readCase{
		{in: "idrac_ips: " + bmcs, want: both},
		{in: "idrac_ips: " + bmcs, columns: []string{"address=value"}, want: both},
		{in: "bmc_ips: {ilo1: 10.0.0.101, node_2_bmc: 10.0.0.102, gateway: 10.0.0.254}\n", want: "ilo1=10.0.0.101 node_2_bmc=10.0.0.102", skipped: 1},
		{in: "n1: {bmc-ipv4: 10.0.0.101, bmc-ipv6: '2001:db8::1'}\nn2: {bmc: n2-ilo, data1: 10.0.0.1, data2: 10.0.0.2}\n", want: one + " n2=n2-ilo"},
		{in: "site:\n  idrac_network_ips: " + bmcs, want: both},
		{in: "admin_net_ips: " + hosts + "spare_ips: " + bmcs, want: both, skipped: 1},
		{in: "admin_net_ips: " + hosts + "oob_net_ips: {n1: 10.0.0.101, n2: 10.0.0.102}\n", want: both, skipped: 1},
		{in: unknown, want: "!--column address=data or --column address=lights"},
		{in: unknown, columns: []string{"address=lights"}, want: both, skipped: 1},
	} {
		c.check(t, nil)
	}
}

// A column keeps the number that an error gave it, wherever a line has a list such as etcd,worker.
func TestColumnNumbersOfAPlainList(t *testing.T) {
	for _, roles := range []string{"etcd,worker", "etcd;worker", "a|b|c"} {
		for line, number := range map[string]string{"nN 10.0.0.N 10.0.0.10N ROLES\n": "3", "nN ROLES 10.0.0.N 10.0.0.10N\n": "4", "10.0.0.N 10.0.0.10N nN ROLES\n": "2"} {
			in := strings.NewReplacer("N", "1", "ROLES", roles).Replace(line) + strings.NewReplacer("N", "2", "ROLES", "worker").Replace(line)
			readCase{in: in, want: "!--column address=" + number}.check(t, nil)
			readCase{in: in, columns: []string{"address=" + number}, want: both}.check(t, nil)
		}
	}
}

func TestHostsFiles(t *testing.T) {
	const local = "127.0.0.1\tlocalhost localhost.localdomain\n::1     localhost ip6-localhost ip6-loopback\nfe00::0 ip6-localnet\nff02::1 ip6-allnodes\n255.255.255.255\tbroadcasthost\n"
	for _, c := range []readCase{
		{in: local + "10.0.0.101 n1\n10.0.0.102 n2\n", want: both, skipped: 5},
		{in: local + "127.0.1.1 desk\n10.0.0.1 n1\n10.0.0.101 n1-bmc\n10.0.0.2\n10.0.0.102\tn2-ilo.example.com\n", want: both, skipped: 8},
		{in: "10.0.0.1 n1\n10.0.0.101 bmc01\n", want: "bmc01=10.0.0.101", skipped: 1},
		{in: "n1 10.0.0.1\nn1-ipmi 10.0.0.101\n", want: one, skipped: 1},
		{in: "n1.example.com\nn1-bmc.example.com\n", want: "=n1-bmc.example.com", skipped: 1},
		{in: "n1 10.0.0.1 data\nn1 10.0.0.101 bmc\n", want: one, skipped: 1},
		{in: "# IP\tHostname\n127.0.0.1\tlocalhost\n10.0.0.1\tn1\n10.0.0.101\tn1-bmc\n", want: one, skipped: 2},
		{in: local, want: "!loopback or multicast"},
		// These lists have only BMCs.
		{in: "127.0.0.1\n127.0.0.2 n2\n127.0.0.1:8000 localhost\n", want: "=127.0.0.1 n2=127.0.0.2 localhost=127.0.0.1:8000"},
		{in: "localhost:8441\nn2 localhost:8442\n127.0.0.1:8443\n", want: "=localhost:8441 n2=localhost:8442 =127.0.0.1:8443"},
		{in: "name,bmc\nn1,localhost:8441\n", want: "n1=localhost:8441"},
		{in: "n1-bmc 10.0.0.101\nn2-bmc 10.0.0.102\n", want: "n1-bmc=10.0.0.101 n2-bmc=10.0.0.102"},
		{in: "10.0.0.101\nn2-ilo.example.com\n", want: "=10.0.0.101 =n2-ilo.example.com"},
		{in: "10.0.0.101 n1 ipmi\n10.0.0.102 n2\n", want: both},
		{in: "10.0.0.101 n1\n10.0.0.254 oob-switch\n", want: one + " =10.0.0.254"},
	} {
		c.check(t, nil)
	}
}

// TestListedBMCAddresses covers a BMC address that is in a list, beside the host's own address.
func TestListedBMCAddresses(t *testing.T) {
	formats := map[string]struct{ head, machine string }{
		"list":    {"", "- {name: n#, ip: 10.0.0.#, KEYS}\n"},
		"map":     {"nodes:\n", "  n#: {ip: 10.0.0.#, KEYS}\n"},
		"Ansible": {"all:\n  hosts:\n", "    n#: {ansible_host: 10.0.0.#, KEYS}\n"},
		"vague":   {"", "- {name: n#, mgmt_ip: 10.0.0.#, KEYS}\n"},
	}
	for name, format := range formats {
		file := func(keys string) string {
			machine := strings.ReplaceAll(format.machine, "KEYS", keys)
			return format.head + strings.ReplaceAll(machine, "#", "1") + strings.ReplaceAll(machine, "#", "2")
		}
		for keys, path := range map[string]string{
			"ipmi: {ipaddrs: [10.0.0.10#]}":                                 "ipmi.ipaddrs",
			"bmc: {user: root, addresses: [10.0.0.10#/24], dns: [8.8.8.8]}": "bmc.addresses",
			"nets: {data: {ips: [10.0.0.#]}, oob: {ips: [10.0.0.10#]}}":     "nets.oob.ips",
			"idrac: {ips: [10.0.0.10#], passwords: [10.0.0.9]}":             "idrac.ips",
		} {
			in := file(keys)
			_, err := inventory.Read("list", []byte(in))
			var advised []string
			for _, flag := range advisedFlag.FindAllStringSubmatch(fmt.Sprint(err), -1) {
				advised = append(advised, strings.TrimPrefix(flag[1], "address="))
			}
			// A management address may be the BMC's.
			advised = slices.DeleteFunc(advised, func(title string) bool { return title == "mgmt_ip" })
			if !slices.Equal(advised, []string{path}) {
				t.Errorf("%s with %s: got %v, want only the advice %s", name, keys, err, path)
			}
			readCase{in: in, columns: []string{"address=" + path}, want: both}.check(t, nil)
		}
		// A list does not compete with a key for the BMC's address.
		readCase{in: file("ipmi: {address: 10.0.0.10#, servers: [10.0.0.9]}"), want: both}.check(t, nil)
		if name == "vague" {
			continue
		}
		readCase{in: file("lights: [10.0.0.10#]"), want: "!--column address=lights"}.check(t, nil)
		readCase{in: file("ipmi: {ipaddrs: [{cidr: 10.0.0.10#/24}]}"), want: "!--column address=TITLE"}.check(t, nil)
	}
}
