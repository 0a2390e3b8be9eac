package inventory_test

import (
	"cmp"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/inventory"
)

// pairs returns NODE=ADDRESS for each machine, with the driver if it is not a BMC's.
func pairs(l inventory.List) string {
	var words []string
	for _, m := range l.Machines {
		word := cmp.Or(m.Node, m.GuessedNode) + "=" + m.Address
		if m.Driver != "" && m.Driver != "redfish" && m.Driver != "ipmi" {
			word += "(" + m.Driver + ")"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// TestCases reads one small file for each kind of input that is easy to misread. It reads each several times, because
// the order of a map must not matter.
func TestCases(t *testing.T) {
	want := map[string]string{
		"aligned-empty-cell.txt":  "node-1=192.0.2.101 node-2=192.0.2.102",
		"baremetalhosts.yaml":     "node-1=192.0.2.101 node-2=192.0.2.102",
		"bmc-ip4.yml":             "node-1=192.0.2.101",
		"comment-is-read.ini":     "node-1=192.0.2.101",
		"credentials-column.csv":  "node-1=192.0.2.101",
		"driver-info.json":        "node-1=192.0.2.101",
		"escaped-cr.xlsx":         "node-1=192.0.2.101 node-2=192.0.2.102",
		"far-template.yaml":       "node-1=192.0.2.101 node-2=192.0.2.102",
		"first-row-as-titles.csv": "node-1=node-1-bmc.example.com node-2=node-2-bmc.example.com",
		"group-precedence.ini":    "node-1=192.0.2.101",
		"instackenv.json":         "node-1=192.0.2.101",
		"install-config.yaml":     "node-1=192.0.2.101 node-2=192.0.2.102",
		"link-text.xlsx":          "node-1=192.0.2.101 node-2=192.0.2.102",
		"merge-key-last.yml":      "node-1=192.0.2.101 node-2=192.0.2.102",
		"merged-down.xlsx":        "node-1=192.0.2.100 node-2=192.0.2.100",
		"mgmt-beats-bmc.csv":      "node-1=192.0.2.101 node-2=192.0.2.102",
		"no-address.csv":          "node-1=192.0.2.101",
		"numbered-rows.csv":       "node-1=192.0.2.101 node-2=192.0.2.102 node-3=192.0.2.103",
		"password-as-host.yaml":   "node-1=192.0.2.101",
		"port-apart.ini":          "node-1=192.0.2.100:6231 node-2=192.0.2.100:6232",
		"second-table.csv":        "node-1=192.0.2.101 node-2=192.0.2.102",
		"sheet-of-hosts.xlsx":     "node-1=192.0.2.101",
		"side-by-side.csv":        "node-1=192.0.2.101 node-2=192.0.2.102",
		"siteconfig.yaml":         "node-1=192.0.2.101",
		"stray-quote.csv":         "node-1=192.0.2.101 node-2=192.0.2.102 node-3=192.0.2.103",
		"tabs.ini":                "node-1=192.0.2.101 node-2=192.0.2.102",
		"two-lists.yaml":          "node-1=192.0.2.101 node-2=192.0.2.102 node-3=192.0.2.103",
		"two-title-lines.xlsx":    "node-1=192.0.2.101",
		"type-is-no-protocol.csv": "node-1=192.0.2.101 node-2=192.0.2.102",
		"unknown-title.csv":       "node-1=192.0.2.101 node-2=192.0.2.102",
		"unrelated-template.ini":  "node-1=192.0.2.101 node-2=192.0.2.102",
		"yaml-taken-for-ini.yml":  "node-1=192.0.2.101 node-2=192.0.2.102",
		"system-path-cut.yaml":    "node-1=192.0.2.100:8443 node-2=192.0.2.100:8443",
		"unknown-kind.yaml":       "node-1=192.0.2.101 node-2=192.0.2.102",
		"three-columns.csv":       "three-columns.csv, line 1: column 2 and column 3 could both hold the BMC address; select one with --column address=2 or --column address=3",
	}
	files, err := os.ReadDir("testdata")
	if err != nil || len(files) != len(want) {
		t.Fatalf("got %d files, want %d; error %v", len(files), len(want), err)
	}
	for _, f := range files {
		data, err := os.ReadFile(filepath.Join("testdata", f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		l, err := inventory.Read(f.Name(), data)
		got := pairs(l)
		if err != nil {
			got = err.Error()
			followAdvice(t, string(data), err)
		}
		if got != want[f.Name()] || strings.Contains(printable(l, err), "NotARealPassword") {
			t.Errorf("%s: got %s, want %s\n%s", f.Name(), got, want[f.Name()], printable(l, err))
		}
		for range 20 {
			if again, _ := inventory.Read(f.Name(), data); !reflect.DeepEqual(again, l) {
				t.Fatalf("%s: got %+v and then %+v, want the same result", f.Name(), l, again)
			}
		}
	}
}

func TestSystemPathIsKeptWhole(t *testing.T) {
	const systems = "/redfish/v1/Systems/"
	for written, want := range map[string]string{
		"lab/node-1": "lab/node-1", "lab/node-1/": "lab/node-1", "Node%201": "Node%201", "rack+1": "rack+1",
		"1/Actions/ComputerSystem.Reset": "1", "lab/node-1/Bios": "lab/node-1", "Storage/1": "Storage/1",
	} {
		for _, prefix := range []string{"node,bmc\nn1,https://192.0.2.1", "node,bmc\nn1,192.0.2.1", "node,bmc,redfish_system_id\nn1,192.0.2.1,"} {
			l, err := inventory.Read("list", []byte(prefix+systems+written+"\n"))
			if err != nil || l.Machines[0].System != systems+want {
				t.Errorf("%q: got %+v, %v; want the system %s", prefix+systems+written, l.Machines, err, want)
			}
		}
	}
}

// An entry's name could equally be the address of its operating system, so the error names the flag that selects it.
func TestNamesAreAddresses(t *testing.T) {
	const login = ": {username: monitor, password: NotARealPassword}\n"
	for _, c := range []struct{ in, title, want string }{
		{"[bmc]\nnode-1-oobm.example.com\nnode-2-oobm.example.com\n", "inventory_hostname", "=node-1-oobm.example.com =node-2-oobm.example.com"},
		{"all:\n  hosts:\n    192.0.2.101" + login, "inventory_hostname", "=192.0.2.101"},
		{"hosts:\n  192.0.2.101" + login + "  192.0.2.102" + login, "key", "=192.0.2.101 =192.0.2.102"},
		{"a.example.com" + login + "b-ilo.example.com" + login, "key", "=a.example.com =b-ilo.example.com"},
		{`{"bmcs": {"192.0.2.101:8443": {"hostname": "n1"}}}`, "key", "n1=192.0.2.101:8443"},
	} {
		_, err := inventory.Reader{}.Read("list", []byte(c.in))
		if err == nil || !strings.Contains(err.Error(), "--column address="+c.title) {
			t.Errorf("%q: got %v, want an error that names --column address=%s", c.in, err, c.title)
		}
		l, err := inventory.Reader{Columns: []string{"address=" + c.title}}.Read("list", []byte(c.in))
		if got := pairs(l); got != c.want || strings.Contains(printable(l, err), "NotARealPassword") {
			t.Errorf("%q: got %q, want %q\n%s", c.in, got, c.want, printable(l, err))
		}
	}
}
