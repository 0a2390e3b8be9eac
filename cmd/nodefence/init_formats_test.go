package main

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/nodefence/nodefence/test/spreadsheet"
)

// TestInitInventoryFormats checks that every inventory format produces the same valid configuration.
func TestInitInventoryFormats(t *testing.T) {
	r := newRoom(t)
	a := r.redfish(r.node("node-a")).Addr()
	b := r.redfish(r.node("node-b")).Addr()
	workbook, err := spreadsheet.Workbook(spreadsheet.Sheet{Name: "Racks", Rows: [][]string{{"Servers"}, {"Hostname", "iDRAC address"}, {"node-a", a}, {"node-b", b}}})
	if err != nil {
		t.Fatal(err)
	}
	csv := fmt.Sprintf("\ufeffHostname;iDRAC address\r\nnode-a;%s\r\nnode-b;%s\r\n", a, b)
	var wide []byte
	for _, u := range utf16.Encode([]rune(csv)) {
		wide = binary.LittleEndian.AppendUint16(wide, u)
	}
	lists := map[string][]byte{
		"racks.xlsx":   workbook,
		"excel.csv":    []byte(csv),
		"unicode.txt":  wide,
		"netbox.json":  fmt.Appendf(nil, `{"count": 2, "next": null, "results": [{"name": "node-a", "oob_ip": null, "custom_fields": {"bmc_address": %q}}, {"name": "node-b", "custom_fields": {"bmc_address": %q}}]}`, a, b),
		"hosts.ini":    fmt.Appendf(nil, "[workers]\nnode-a bmc_address=%s\nnode-b bmc_address=%s\n", a, b),
		"hosts.yaml":   fmt.Appendf(nil, "all:\n  hosts:\n    node-a: {bmc_address: %q}\n    node-b: {bmc_address: %q}\n", a, b),
		"ansible.json": fmt.Appendf(nil, `{"_meta": {"hostvars": {"node-a": {"bmc_address": %q}, "node-b": {"bmc_address": %q}}}}`, a, b),
		"plain":        []byte(a + "\n" + b + "\n"),
		"pasted":       fmt.Appendf(nil, "NAME     BMC ADDRESS\nnode-b   %s\nnode-a   %s\n", b, a),
	}
	account := r.account("bmc")
	first := ""
	for name, body := range lists {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, body, 0o600); err != nil {
			t.Fatal(err)
		}
		out, errs, err := r.init("--inventory", path, "--account", account)
		if err != nil {
			t.Errorf("%s: got error %v, want none\n%s", name, err, errs)
			continue
		}
		if got := r.addresses(r.parsed(out)); got != fmt.Sprintf("node-a: redfish at %s\nnode-b: redfish at %s\n", a, b) {
			t.Errorf("%s: got the addresses below, want each node at its own BMC\n%s", name, got)
		}
		if first == "" {
			first = out
		}
		if out != first {
			t.Errorf("%s produces a different configuration:\n%s", name, out)
		}
	}
	if strings.Count(first, "fingerprint: ") != 2 {
		t.Errorf("the certificates are not pinned:\n%s", first)
	}
}
