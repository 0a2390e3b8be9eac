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
		"three-columns.csv":       "three-columns.csv, line 1: column 2 and column 3 could both hold the BMC address; select one with --column address=2 or --column address=3",
	}
	files, err := os.ReadDir("testdata")
	if err != nil || len(files) != len(want) {
		t.Fatalf("%d files for %d results: %v", len(files), len(want), err)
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
		}
		if got != want[f.Name()] || strings.Contains(printable(l, err), "NotARealPassword") {
			t.Errorf("%s: %s, want %s\n%s", f.Name(), got, want[f.Name()], printable(l, err))
		}
		for range 20 {
			if again, _ := inventory.Read(f.Name(), data); !reflect.DeepEqual(again, l) {
				t.Fatalf("%s: first %+v, then %+v", f.Name(), l, again)
			}
		}
	}
}
