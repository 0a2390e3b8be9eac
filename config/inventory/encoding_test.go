package inventory_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/inventory"
)

const twoNodes = "node-1, at 192.0.2.1\nnode-2, at 192.0.2.2\n"

func TestLatin1InAUsedValueNamesTheEncoding(t *testing.T) {
	for name, c := range map[string]struct{ in, column string }{
		"a name":                      {in: "Hostname;iDRAC\r\nnode-1\xa0;192.0.2.1\r\nnode-2;192.0.2.2\r\n"},
		"a name after a BOM":          {in: "\ufeffHostname;iDRAC\nm\xfcller;192.0.2.1\n"},
		"an address":                  {in: "Hostname;iDRAC\r\nnode-1;192.0.2.1\r\nnode-2;192.0.2.2\xa0\r\n"},
		"every address":               {in: "Hostname;iDRAC;IP\nnode-1;\xa0192.0.2.1;10.0.0.1\n"},
		"a serial number":             {in: "Hostname;iDRAC;Serial\nnode-1;192.0.2.1;CZ2D1507XK\xa0\n"},
		"a port":                      {in: "Hostname;iDRAC;BMC port\nnode-1;192.0.2.1;8443\xa0\n"},
		"a protocol":                  {in: "Hostname;BMC;Protocol\nnode-1;192.0.2.1;IPMI\xa0\n"},
		"a chosen title":              {in: "Hostname;Gesti\xf3n\nnode-1;192.0.2.1\n", column: "address=Gestión"},
		"a name in a list":            {in: "192.0.2.1 node-1\xa0\n192.0.2.2 node-2\n"},
		"a separator in a list":       {in: "node-1\xa0192.0.2.1\nnode-2 192.0.2.2\n"},
		"a host name in a list":       {in: "ilo-1.example.com\xa0\nilo-2.example.com\n"},
		"an address in YAML":          {in: "- {name: node-1, bmc_address: 192.0.2.1\xa0}\n- {name: node-2, bmc_address: 192.0.2.2}\n"},
		"an address in JSON":          {in: `[{"name": "node-1", "bmc_address": "192.0.2.1` + "\xa0" + `"}, {"name": "node-2", "bmc_address": "192.0.2.2"}]`},
		"an address in Ansible's INI": {in: "[all]\nnode-1 bmc_address=192.0.2.1\xa0\nnode-2 bmc_address=192.0.2.2\n"},
		"UTF-16 without a BOM":        {in: "a\x00;\x00b\x00"},
	} {
		l, err := inventory.Reader{Columns: strings.Fields(c.column)}.Read("racks", []byte(c.in))
		if err == nil || !strings.Contains(err.Error(), "UTF-8") {
			t.Errorf("%s: got %q and error %v, want an error that names the encoding", name, show(l.Machines), err)
		}
	}
}

func TestLatin1ElsewhereIsHarmless(t *testing.T) {
	for name, in := range map[string]string{
		"a note and its title":     "Hostname;iDRAC;Ma\xdfnahme\nnode-1;192.0.2.1;gepr\xfcft\nnode-2;192.0.2.2;\n",
		"free text as a type":      "Hostname;iDRAC;Type\nnode-1;192.0.2.1;d\xe9di\xe9\nnode-2;192.0.2.2;\n",
		"a dash as a placeholder":  "Hostname;iDRAC;Serial\nnode-1;192.0.2.1;\x96\nnode-2;192.0.2.2;\nnode-3;\x96;\n",
		"a row without an address": "Hostname;iDRAC\nnode-1;192.0.2.1\nReserve S\xfcd;\nnode-2;192.0.2.2\n",
		"notes in a list":          "# S\xfcd\nnode-1 192.0.2.1 B\xfcro\nnode-2 192.0.2.2 # gepr\xfcft\n",
		"a comment in YAML":        "# S\xfcd\n- {name: node-1, bmc_address: 192.0.2.1}\n- {name: node-2, bmc_address: 192.0.2.2}\n",
		"CR, and an LF in a cell":  "Hostname,iDRAC,Notes\rnode-1,192.0.2.1,\"new\nboard\"\rnode-2,192.0.2.2,\r",
	} {
		if l, err := inventory.Read("racks", []byte(in)); err != nil || show(l.Machines) != twoNodes {
			t.Errorf("%s: got %q and error %v, want %q", name, show(l.Machines), err, twoNodes)
		}
	}
}

// The BMC's column is the last, so dropping it would make init use the hosts' own addresses.
func TestColumnLimit(t *testing.T) {
	for _, separator := range []string{",", ";", "\t", "|", "   "} {
		table := func(columns int, end string) []byte {
			line := func(name, host, bmc string) string {
				return name + separator + host + separator + strings.Repeat("note"+separator, columns-3) + bmc + end + "\n"
			}
			return []byte(line("Hostname", "Management IP", "iDRAC") + line("node-1", "10.0.0.1", "192.0.2.1") + line("node-2", "10.0.0.2", "192.0.2.2"))
		}
		for _, emptyCells := range []string{"", strings.Repeat(separator, 1000)} {
			if l, err := inventory.Read("racks", table(200, emptyCells)); err != nil || show(l.Machines) != twoNodes {
				t.Errorf("200 columns with %q: got %q and error %v, want %q", separator, show(l.Machines), err, twoNodes)
			}
		}
		for _, columns := range []int{201, 5000} {
			if l, err := inventory.Read("racks", table(columns, "")); err == nil || !strings.Contains(err.Error(), "more than 200 columns on line 1") {
				t.Errorf("%d columns with %q: got %q and error %v, want the limit", columns, separator, show(l.Machines), err)
			}
		}
	}
}
