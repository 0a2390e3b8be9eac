package inventory

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
)

// A workbook (ECMA-376) is a zip of XML documents. The few that hold the text of cells are read here: libraries bring
// charts and formulas along, or take a damaged sheet for a short one.

const (
	// maxDocument bounds each document of a workbook, in bytes.
	maxDocument = 64 << 20
	// maxColumns is how many columns of a sheet are looked at.
	maxColumns = 200
)

type workbook struct {
	Sheets []struct {
		Name  string `xml:"name,attr"`
		State string `xml:"state,attr"`
		ID    string `xml:"http://schemas.openxmlformats.org/officeDocument/2006/relationships id,attr"`
		// StrictID is the same in the stricter form of the format.
		StrictID string `xml:"http://purl.oclc.org/ooxml/officeDocument/relationships id,attr"`
	} `xml:"sheets>sheet"`
}

type relationships struct {
	All []struct {
		ID     string `xml:"Id,attr"`
		Target string `xml:"Target,attr"`
	} `xml:"Relationship"`
}

// richText is text in one piece, or in several that look differently.
type richText struct {
	Text string     `xml:"t"`
	Runs []richText `xml:"r"`
}

func (t richText) String() string {
	s := t.Text
	for _, r := range t.Runs {
		s += r.Text
	}
	return s
}

type sheet struct {
	Rows []struct {
		Number int `xml:"r,attr"`
		Cells  []struct {
			Reference string   `xml:"r,attr"`
			Type      string   `xml:"t,attr"`
			Value     string   `xml:"v"`
			Inline    richText `xml:"is"`
		} `xml:"c"`
	} `xml:"sheetData>row"`
}

// readWorkbook reads all sheets that are shown and have titles that are understood.
func readWorkbook(name string, data []byte) (List, error) {
	files, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return List{}, fmt.Errorf("is a damaged workbook (save it again): %w", err)
	}
	var book workbook
	if err := document(files, "xl/workbook.xml", &book); err != nil {
		return List{}, fmt.Errorf("is not an Excel workbook (save it as .xlsx or CSV): %w", err)
	}
	var links relationships
	if err := document(files, "xl/_rels/workbook.xml.rels", &links); err != nil {
		return List{}, err
	}
	targets := map[string]string{}
	for _, l := range links.All {
		targets[l.ID] = l.Target
	}
	var shared struct {
		Items []richText `xml:"si"`
	}
	if err := document(files, "xl/sharedStrings.xml", &shared); err != nil && !errors.Is(err, errNoDocument) {
		return List{}, err // a workbook of numbers alone has none
	}
	var l List
	for _, s := range book.Sheets {
		if s.State != "" && s.State != "visible" {
			l.note("%s: the sheet %q is hidden, so it was skipped", name, clip(s.Name))
			continue
		}
		target := targets[s.ID+s.StrictID]
		if !strings.HasPrefix(target, "/") {
			target = path.Join("xl", target)
		}
		var content sheet
		if err := document(files, strings.TrimPrefix(target, "/"), &content); err != nil {
			return List{}, fmt.Errorf("the sheet %q: %w", clip(s.Name), err)
		}
		if !l.table(name, content.rows(fmt.Sprintf("%s, %s, row", name, clip(s.Name)), shared.Items)) {
			l.note("%s: the sheet %q has no header row with a BMC address column, so it was skipped", name, clip(s.Name))
		}
	}
	return l, nil
}

var errNoDocument = errors.New("is missing")

func document(files *zip.Reader, name string, into any) error {
	for _, f := range files.File {
		if !strings.EqualFold(f.Name, name) {
			continue
		}
		if f.UncompressedSize64 > maxDocument { // archive/zip reads no more than is said there
			return fmt.Errorf("the workbook part %s has more than %d bytes", name, maxDocument)
		}
		r, err := f.Open()
		if err != nil {
			return fmt.Errorf("the workbook part %s: %w", name, err)
		}
		err = xml.NewDecoder(r).Decode(into)
		if err := errors.Join(err, r.Close()); err != nil {
			return fmt.Errorf("the workbook part %s is damaged: %w", name, err)
		}
		return nil
	}
	return fmt.Errorf("the workbook part %s %w", name, errNoDocument)
}

func (s sheet) rows(place string, shared []richText) []row {
	rows := make([]row, 0, len(s.Rows))
	for i, r := range s.Rows {
		number := r.Number
		if number == 0 {
			number = i + 1
		}
		out := row{place: fmt.Sprintf("%s %d", place, number), cells: []string{""}}
		for j, c := range r.Cells {
			value := c.Value
			switch c.Type {
			case "s":
				at, err := strconv.Atoi(value)
				value = ""
				if err == nil && at >= 0 && at < len(shared) {
					value = shared[at].String()
				}
			case "inlineStr":
				value = c.Inline.String()
			case "e": // #REF! and others
				value = ""
			case "", "n":
				value = whole(value)
			}
			at := column(c.Reference, j)
			if value == "" || at >= maxColumns {
				continue
			}
			for len(out.cells) <= at {
				out.cells = append(out.cells, "")
			}
			out.cells[at] = value
		}
		rows = append(rows, out)
	}
	return rows
}

// column gives the place of a cell in its row: A1 is 0, AB7 is 27. Without a reference cells stand side by side.
func column(reference string, otherwise int) int {
	at := 0
	for _, r := range reference {
		if r < 'A' || r > 'Z' || at > maxColumns {
			break
		}
		at = 26*at + int(r-'A') + 1
	}
	if at == 0 {
		return otherwise
	}
	return at - 1
}

// whole writes a number without an exponent: a serial number of digits is stored as one.
func whole(value string) string {
	if !strings.ContainsAny(value, "eE") {
		return value
	}
	f, err := strconv.ParseFloat(value, 64)
	if err != nil {
		return value
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}
