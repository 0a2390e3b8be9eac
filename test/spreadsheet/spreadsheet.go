// Package spreadsheet writes Excel workbooks (ECMA-376), for tests that read inventories.
//
// It writes the required parts of a workbook, and the features of Excel that parsers often mishandle: shared
// strings, rich text runs, omitted cells, and large numbers in scientific notation.
package spreadsheet

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"fmt"
	"strconv"
	"strings"
)

// Sheet is a worksheet. Cells that contain only digits are stored as numbers, and empty cells are omitted.
type Sheet struct {
	Name   string
	Hidden bool
	Rows   [][]string
}

const (
	head      = `<?xml version="1.0" encoding="UTF-8" standalone="yes"?>` + "\r\n"
	main      = `xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"`
	documents = `http://schemas.openxmlformats.org/officeDocument/2006/relationships`
	packages  = `xmlns="http://schemas.openxmlformats.org/package/2006/`
)

// Workbook returns the contents of an .xlsx file.
func Workbook(sheets ...Sheet) ([]byte, error) {
	var texts texts
	parts := []struct{ name, body string }{}
	add := func(name, body string) { parts = append(parts, struct{ name, body string }{name, head + body}) }
	list := ""
	links := ""
	types := ""
	for i, s := range sheets {
		n := strconv.Itoa(i + 1)
		state := ""
		if s.Hidden {
			state = ` state="hidden"`
		}
		list += `<sheet name="` + escaped(s.Name) + `" sheetId="` + n + `"` + state + ` r:id="rId` + n + `"/>`
		links += `<Relationship Id="rId` + n + `" Type="` + documents + `/worksheet" Target="worksheets/sheet` + n + `.xml"/>`
		types += `<Override PartName="/xl/worksheets/sheet` + n + `.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.worksheet+xml"/>`
		add("xl/worksheets/sheet"+n+".xml", `<worksheet `+main+`><sheetData>`+texts.rows(s.Rows)+`</sheetData></worksheet>`)
	}
	add("xl/workbook.xml", `<workbook `+main+` xmlns:r="`+documents+`"><sheets>`+list+`</sheets></workbook>`)
	add("xl/_rels/workbook.xml.rels", `<Relationships `+packages+`relationships">`+links+`<Relationship Id="rId99" Type="`+documents+`/sharedStrings" Target="sharedStrings.xml"/></Relationships>`)
	add("xl/sharedStrings.xml", `<sst `+main+`>`+strings.Join(texts, "")+`</sst>`)
	add("_rels/.rels", `<Relationships `+packages+`relationships"><Relationship Id="rId1" Type="`+documents+`/officeDocument" Target="xl/workbook.xml"/></Relationships>`)
	add("[Content_Types].xml", `<Types `+packages+`content-types"><Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>`+
		`<Override PartName="/xl/workbook.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.sheet.main+xml"/>`+types+
		`<Override PartName="/xl/sharedStrings.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.sharedStrings+xml"/></Types>`)

	var out bytes.Buffer
	files := zip.NewWriter(&out)
	for _, p := range parts {
		w, err := files.Create(p.name)
		if err != nil {
			return nil, err
		}
		if _, err := w.Write([]byte(p.body)); err != nil {
			return nil, err
		}
	}
	err := files.Close()
	return out.Bytes(), err
}

// texts is the shared string table.
type texts []string

func (t *texts) rows(rows [][]string) string {
	var b strings.Builder
	for i, cells := range rows {
		fmt.Fprintf(&b, `<row r="%d" spans="1:%d">`, i+1, len(cells))
		for j, cell := range cells {
			at := string(rune('A'+j)) + strconv.Itoa(i+1)
			number, err := strconv.ParseUint(cell, 10, 64)
			switch {
			case cell == "":
			case err == nil && number >= 1e11:
				fmt.Fprintf(&b, `<c r="%s"><v>%s</v></c>`, at, strconv.FormatFloat(float64(number), 'E', -1, 64))
			case err == nil:
				fmt.Fprintf(&b, `<c r="%s"><v>%d</v></c>`, at, number)
			default:
				fmt.Fprintf(&b, `<c r="%s" s="1" t="s"><v>%d</v></c>`, at, len(*t))
				*t = append(*t, shared(cell))
			}
		}
		b.WriteString(`</row>`)
	}
	return b.String()
}

// shared returns an entry of the shared string table. It splits a text with several words into runs, as Excel does
// if one word is bold.
func shared(text string) string {
	first, rest, several := strings.Cut(text, " ")
	if !several {
		return `<si><t>` + escaped(text) + `</t><phoneticPr fontId="1"/></si>`
	}
	return `<si><r><rPr><b/></rPr><t xml:space="preserve">` + escaped(first) + ` </t></r><r><t>` + escaped(rest) + `</t></r><rPh sb="0" eb="1"><t>not this</t></rPh></si>`
}

func escaped(text string) string {
	var b bytes.Buffer
	_ = xml.EscapeText(&b, []byte(text)) // writing to a buffer cannot fail
	return b.String()
}
