package xlsx

import (
	"cmp"
	"encoding/xml"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// area is a cell or a range of cells. Rows count from 1 and columns from 0.
type area struct{ top, left, bottom int }

type sheetReader struct {
	*workbook
	rows        []Row
	row, column int
	merged      []area
	linked      []area
	linkIDs     []string
}

func (w *workbook) readSheet(part string) ([]Row, error) {
	s := sheetReader{workbook: w}
	if err := w.scan(part, s.element); err != nil {
		return nil, err
	}
	slices.SortStableFunc(s.rows, func(a, b Row) int { return cmp.Compare(a.Number, b.Number) })
	if len(s.linked) > 0 {
		targets, err := w.relationships(part)
		if err != nil {
			return nil, err
		}
		for i, a := range s.linked {
			rows := s.rowsOf(a)
			for j := range rows {
				rows[j].link(a.left, targets[s.linkIDs[i]])
			}
			if err := s.count(len(rows)); err != nil {
				return nil, err
			}
		}
	}
	// A value that is merged downwards applies to each of its rows. One that is merged sideways stays in its first column,
	// so that a heading across a table does not become an address.
	for _, a := range s.merged {
		rows := s.rowsOf(a)
		if len(rows) == 0 || rows[0].Number != a.top || a.left >= len(rows[0].Cells) {
			continue
		}
		for j := 1; j < len(rows); j++ {
			rows[j].link(a.left, rows[0].Links[a.left])
			if err := s.set(&rows[j], a.left, rows[0].Cells[a.left]); err != nil {
				return nil, err
			}
		}
	}
	return s.rows, nil
}

func (s *sheetReader) rowsOf(a area) []Row {
	byNumber := func(r Row, number int) int { return cmp.Compare(r.Number, number) }
	from, _ := slices.BinarySearchFunc(s.rows, a.top, byNumber)
	to, _ := slices.BinarySearchFunc(s.rows, a.bottom+1, byNumber)
	return s.rows[from:max(from, to)]
}

func (s *sheetReader) element(d *xml.Decoder, e xml.StartElement) error {
	switch e.Name.Local {
	case "row":
		number, _ := strconv.Atoi(attribute(e, "r")) // optional
		s.row, s.column = cmp.Or(number, s.row+1), -1
	case "c":
		s.column++
		if reference := attribute(e, "r"); reference != "" {
			s.column = parseArea(reference).left
		}
		return s.cell(d, attribute(e, "t"))
	case "mergeCell":
		s.merged = append(s.merged, parseArea(attribute(e, "ref")))
	case "hyperlink":
		if id := attribute(e, "id"); id != "" { // the others lead to a cell
			s.linked, s.linkIDs = append(s.linked, parseArea(attribute(e, "ref"))), append(s.linkIDs, id)
		}
	}
	return nil
}

var linkFormula = regexp.MustCompile(`(?i)^HYPERLINK\(\s*"([^"]*)"\s*[,)]`)

func (s *sheetReader) cell(d *xml.Decoder, kind string) error {
	c, err := readContent(d)
	if err != nil {
		return err
	}
	value := c.value
	switch kind {
	case "s":
		at, err := strconv.Atoi(value)
		if value == "" {
			break
		}
		if err != nil || at < 0 || at >= len(s.shared) {
			return errDamaged
		}
		value = s.shared[at]
	case "inlineStr":
		value = c.text
	case "", "n": // a long serial number is stored with an exponent
		if f, err := strconv.ParseFloat(value, 64); err == nil && strings.ContainsAny(value, "eE") {
			value = strconv.FormatFloat(f, 'f', -1, 64)
		}
	case "b":
		value = strconv.FormatBool(value == "1")
	}
	link := linkFormula.FindStringSubmatch(c.formula)
	if link != nil {
		value = cmp.Or(value, link[1]) // only a spreadsheet program stores a formula's result
	}
	if s.column >= MaxColumns && strings.TrimSpace(value) != "" {
		return errTooWide
	}
	if value == "" || s.column >= MaxColumns {
		return nil
	}
	if len(s.rows) == 0 || s.rows[len(s.rows)-1].Number != s.row {
		s.rows = append(s.rows, Row{Number: s.row})
	}
	row := &s.rows[len(s.rows)-1]
	if link != nil {
		row.link(s.column, link[1])
	}
	return s.set(row, s.column, value)
}

func (s *sheetReader) set(row *Row, column int, value string) error {
	added := max(0, column+1-len(row.Cells))
	row.Cells = append(row.Cells, make([]string, added)...)
	row.Cells[column] = value
	return s.count(max(1, added))
}

func (r *Row) link(column int, target string) {
	if target == "" {
		return
	}
	if r.Links == nil {
		r.Links = map[int]string{}
	}
	r.Links[column] = target
}

// parseArea reads a reference such as B2 or B2:C7.
func parseArea(reference string) area {
	first, last, _ := strings.Cut(reference, ":")
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	var a area
	digits := strings.TrimLeft(first, letters)
	for _, letter := range first[:len(first)-len(digits)] {
		a.left = min(26*a.left+int(letter-'A')+1, MaxColumns+1)
	}
	a.left = max(0, a.left-1)
	a.top, _ = strconv.Atoi(digits) // an invalid reference covers no row
	a.bottom, _ = strconv.Atoi(strings.TrimLeft(cmp.Or(last, first), letters))
	return a
}
