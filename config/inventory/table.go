package inventory

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// row is a non-empty line of a table. Its cells are trimmed.
type row struct {
	number int
	cells  []string
	// links holds the targets of hyperlinks by cell index.
	links map[int]string
	// aligned is the line itself, if its cells are separated by white space.
	aligned    string
	afterBlank bool
	// skipReason is the reason to skip the row, if splitting has found one.
	skipReason string
}

func (r row) cell(i int) string {
	if i < len(r.cells) {
		return r.cells[i]
	}
	return ""
}

// value returns a cell's text, or its hyperlink if the text is a label such as "console".
func (r row) value(i int) string {
	text := r.cell(i)
	if link := r.links[i]; isLiteral(link) && !isLiteral(text) && !isDomainName(text) && !isPlaceholder(text) {
		return link
	}
	return text
}

func (r row) hasLiteral() bool { return slices.ContainsFunc(r.cells, isLiteral) }

func (r row) filled() (n int) {
	for _, cell := range r.cells {
		if cell != "" {
			n++
		}
	}
	return n
}

var rowNumber = regexp.MustCompile(`^#\s?\d+$`)

// isComment reports whether the row starts with a # that is not part of a row number.
func (r row) isComment() bool {
	first := r.cell(0)
	return strings.HasPrefix(first, "#") && !rowNumber.MatchString(first) && !isPlaceholder(first)
}

// table is the part of a file or sheet below one header.
type table struct {
	header
	columns []*column
	// blocks are the start indexes of the tables that stand side by side.
	blocks     []int
	hasAddress bool
	// interrupted is set below a row that may be the header of an unrelated table, until a row has an unmistakable address.
	interrupted bool
}

// updateInterrupted updates and returns t.interrupted for the next row.
func (t *table) updateInterrupted(next row) bool {
	switch {
	case slices.ContainsFunc(t.columns, func(c *column) bool {
		value := next.value(c.number - 1)
		return c.role == roleAddress && (isLiteral(value) || isQualifiedName(value) || isBMCHostName(value))
	}):
		t.interrupted = false
	case t.hasAddress && next.afterBlank && next.filled() > 1 && !strings.ContainsAny(strings.Join(next.cells, ""), "0123456789."):
		t.interrupted = true
	}
	return t.interrupted
}

// readTables adds the rows below each header of a file or sheet. It reports whether there is a header. delimited is set if a
// separator within a cell would shift the cells after it.
func (r *fileReader) readTables(rows []row, place func(number int) string, delimited bool) bool {
	var t *table
	var above []row
	for i := 0; i < len(rows) && !r.overLimit(); i++ {
		if h, ok := r.headerAt(rows, i, t); ok {
			for _, row := range above {
				r.add(entry{place: place(row.number), skipReason: "is above the header row"})
			}
			if t == nil || !slices.Equal(t.titles, h.titles) {
				t = r.newTable(h)
			}
			above, t.header, t.interrupted = nil, h, false
			i += h.lines - 1
			continue
		}
		switch row := rows[i]; {
		case row.isLocalEntry():
			r.add(entry{place: place(row.number), skipReason: notMachine})
		case t == nil:
			if row.hasLiteral() {
				above = append(above, row)
			}
		case row.skipReason != "":
			r.add(entry{place: place(row.number), skipReason: row.skipReason})
		case row.isComment():
			if row.filled() > 1 {
				r.add(entry{place: place(row.number), skipReason: "is commented out"})
			}
		case t.updateInterrupted(row):
			r.add(entry{place: place(row.number), skipReason: "seems to belong to another table; if it is a machine, repeat the header row above it"})
		case t.hasAddress || row.hasLiteral():
			r.readRow(t, row, place(row.number), delimited)
		case row.filled() > 1:
			r.add(entry{place: place(row.number), skipReason: noAddress})
		}
	}
	return t != nil
}

func (r *fileReader) newTable(h header) *table {
	t := &table{header: h, blocks: []int{0}}
	for i, title := range h.titles {
		c := r.newColumn(title, i+1, classify(title))
		t.columns = append(t.columns, c)
		t.hasAddress = t.hasAddress || c.role == roleAddress
		if c.role == roleSecret {
			r.note("%s is ignored; pass passwords with --account, and remove them from this file", c)
		}
	}
	// Tables stand side by side if the first name or address title recurs, and each part has the same kinds of columns.
	isKey := func(c *column) bool { return c.role == roleNode || c.role == roleAddress }
	first := slices.IndexFunc(t.columns, isKey)
	for i := first + 1; first >= 0 && i < len(t.columns); i++ {
		if sameTitle(h.titles[i], h.titles[first]) {
			t.blocks = append(t.blocks, i)
		}
	}
	for b := range t.blocks {
		for _, want := range []role{roleNode, roleAddress} {
			has := func(c *column) bool { return c.role == want }
			if !slices.ContainsFunc(t.block(b), has) {
				t.blocks = t.blocks[:1]
				return t
			}
		}
	}
	return t
}

func (t *table) block(b int) []*column {
	if b+1 < len(t.blocks) {
		return t.columns[t.blocks[b]:t.blocks[b+1]]
	}
	return t.columns[t.blocks[b]:]
}

// readRow adds one entry for each block in which the row has cells.
func (r *fileReader) readRow(t *table, row row, place string, delimited bool) {
	defect := ""
	if !t.hasAddress && isBMCTitle(row.cell(0)) {
		r.transposed = r.transposed || len(slices.DeleteFunc(slices.Clone(row.cells), func(cell string) bool { return !isLiteral(cell) })) > 1
		defect = "starts with a title; if the table has one machine per column, transpose it"
	}
	switch {
	case row.aligned != "" && len(row.cells) != len(t.titles):
		if row.cells = cutBelow(t.aligned, t.titles, row.aligned); row.cells == nil {
			r.add(entry{place: place, skipReason: "does not line up with the header row"})
			return
		}
	case delimited && slices.ContainsFunc(row.cells[min(len(row.cells), len(t.titles)):], func(cell string) bool { return cell != "" }):
		// Any column of free text may hold the extra separator, so the cells from there on cannot be trusted.
		if text := slices.IndexFunc(t.columns, func(c *column) bool { return c.role != roleNode && c.role != roleAddress && c.role != rolePort }); text >= 0 {
			if text > 0 && urlStart.MatchString(row.cell(text-1)) && strings.Contains(row.cell(text), "@") { // the separator is in a URL's password
				text--
			}
			row.cells = row.cells[:text]
			defect = "has more cells than the header row; put quotes around cells that contain the separator"
		}
	}
	added := false
	for b := range t.blocks {
		e := entry{place: place, noAddressReason: defect}
		empty := true
		for _, c := range t.block(b) {
			value := row.cell(c.number - 1)
			switch {
			case c.role == roleAddress:
				value = row.value(c.number - 1)
			case c.role == roleNode && len(row.cells) == 1 && len(t.columns) > 1: // a heading or a remark
				continue
			}
			empty = empty && (value == "" || c.role != roleNode && c.role != roleAddress)
			e.set(c, value)
		}
		if len(t.blocks) > 1 {
			e.place = fmt.Sprintf("%s, from column %d", place, t.blocks[b]+1)
		}
		if !empty || !added && b == len(t.blocks)-1 {
			r.add(e)
			added = true
		}
	}
}
