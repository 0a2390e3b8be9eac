package inventory

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/xlsx"
)

// readWorkbook reads the tables of all visible sheets. It reads sheets as plain lists only if no sheet has a header.
func (r *fileReader) readWorkbook(data []byte) error {
	sheets, err := xlsx.Read(data)
	if err != nil {
		return err
	}
	r.format = "Excel workbook"
	var withoutHeader []xlsx.Sheet
	hasHeader := false
	for _, s := range sheets {
		switch {
		case s.Hidden:
			r.note("the sheet %q is hidden, so it was skipped", shorten(s.Name))
		case len(s.Rows) > maxEntries:
			return errTooManyEntries
		case r.readTables(rowsOf(s), r.placeIn(s), false):
			hasHeader = true
		case len(s.Rows) > 0:
			withoutHeader = append(withoutHeader, s)
		}
	}
	for _, s := range withoutHeader {
		rows := rowsOf(s)
		if !hasHeader && (len(r.columnFlags) > 0 || slices.ContainsFunc(rows, row.hasLiteral)) {
			r.readPlain(rows, r.placeIn(s))
			continue
		}
		r.note("the sheet %q has no header row with a BMC address column, so it was skipped", shorten(s.Name))
		for _, row := range rows {
			if row.hasLiteral() {
				r.add(entry{place: r.placeIn(s)(row.number), skipReason: "is on a sheet without a header row"})
			}
		}
	}
	return nil
}

func (r *fileReader) placeIn(s xlsx.Sheet) func(number int) string {
	return func(number int) string { return fmt.Sprintf("%s, %s, row %d", r.name, shorten(s.Name), number) }
}

func rowsOf(s xlsx.Sheet) []row {
	rows := make([]row, 0, len(s.Rows))
	for _, source := range s.Rows {
		for i, cell := range source.Cells {
			source.Cells[i] = strings.TrimFunc(cell, isBlank)
		}
		next := row{number: source.Number, cells: source.Cells, links: source.Links}
		next.afterBlank = len(rows) > 0 && rows[len(rows)-1].number < next.number-1
		if next.filled() > 0 {
			rows = append(rows, next)
		}
	}
	return rows
}
