package xlsx_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/inventory/internal/xlsx"
)

// workbook returns a workbook with one sheet, whose relationship L leads to https://a.
func workbook(t *testing.T, sheet string) []byte {
	t.Helper()
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for name, body := range map[string]string{
		"xl/workbook.xml":                `<workbook xmlns:r="r"><sheets><sheet name="S" r:id="1"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels":     `<Relationships><Relationship Id="1" Target="worksheets/s.xml"/></Relationships>`,
		"xl/worksheets/_rels/s.xml.rels": `<Relationships><Relationship Id="L" Target="https://a"/></Relationships>`,
		"xl/worksheets/s.xml":            `<worksheet xmlns:r="r">` + sheet + `</worksheet>`,
	} {
		w, err := archive.Create(name)
		if err == nil {
			_, err = w.Write([]byte(body))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestRead(t *testing.T) {
	const twoRows = `<row><c><v>1</v></c><c><v>2</v></c></row><row><c><v>3</v></c></row>`
	for sheet, want := range map[string]string{
		twoRows + `<mergeCell ref="B1:C1048576"/><hyperlink ref="B1" r:id="L"/>`:                   "[{1 [1 2] map[1:https://a]} {2 [3 2] map[1:https://a]}]",
		twoRows + `<mergeCell ref="A2:B2"/><mergeCell ref="?"/><hyperlink ref="A1" location="x"/>`: "[{1 [1 2] map[]} {2 [3] map[]}]",
		`<row r="7"><c r="B7" t="str"><f>HYPERLINK("https://b","open")</f><v>open</v></c></row>`:   "[{7 [ open] map[1:https://b]}]",
		`<row><c t="inlineStr"><is><t>a_x005F_x0041_</t></is></c><c r="XFD1" s="1"/></row>`:        "[{1 [a_x0041_] map[]}]",
		`<row><c r="GS1"><v>1</v></c></row>`:                                                       "more than 200 columns",
		strings.Repeat("<a>", 99) + strings.Repeat("</a>", 99) + twoRows:                           "[{1 [1 2]",
		strings.Repeat("<a>", 100):                                   "deeper than 100 levels",
		"<row><c>" + strings.Repeat("<a>", 100):                      "deeper than 100 levels",
		"<a " + strings.Repeat(`b="" `, 300_000) + "/>":              "more than 1048576 bytes",
		"<row><c><rPh>" + strings.Repeat("<a>", 100):                 "deeper than 100 levels",
		`<row><c t="s"><v>9</v></c></row>`:                           "damaged",
		twoRows + `<row><c><v>&canary;`:                              "damaged",
		twoRows + `<canary>`:                                         "damaged",
		strings.Repeat(`<row><c r="GR1"><v>1</v></c></row>`, 20_001): "more than 4000000 cells",
	} {
		sheets, err := xlsx.Read(workbook(t, sheet))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(sheets[0].Rows)
		}
		if !strings.Contains(got, want) || strings.Contains(got, "canary") {
			t.Errorf("%.200s: got %.200s, want %s", sheet, got, want)
		}
	}
}
