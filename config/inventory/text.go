package inventory

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/xlsx"
)

// layout is the way in which a text separates its cells.
type layout struct {
	name      string
	separator byte
	// gap is set instead of separator for a table that is aligned with white space.
	gap *regexp.Regexp
}

var (
	singleSpaces = layout{name: "space-separated table", gap: regexp.MustCompile(`[ \t]+`)}
	layouts      = []layout{
		{name: "comma-separated table", separator: ','},
		{name: "semicolon-separated table", separator: ';'},
		{name: "tab-separated table", separator: '\t'},
		{name: "bar-separated table", separator: '|'},
		{name: "aligned table", gap: regexp.MustCompile(`[ \t]*\t[ \t]*| {2,}`)},
	}
)

// readText reads a table, or a plain list if there is no header.
func (r *fileReader) readText(text string) error {
	if len(text) > 4 && strings.EqualFold(text[:4], "sep=") { // a hint for Excel
		_, rest, _ := strings.Cut(text, "\n")
		text = "\n" + rest
	}
	text = strings.Map(withoutBoxDrawing, text)
	l, _ := r.chooseLayout(text)
	var rows []row
	if l.name == "" {
		rows = r.splitPlain(text)
	} else {
		rows = l.split(text, maxEntries+1)
	}
	if len(rows) > maxEntries {
		return errTooManyEntries
	}
	if at := slices.IndexFunc(rows, func(r row) bool { return len(r.cells) > xlsx.MaxColumns && !r.isComment() }); at >= 0 {
		return fmt.Errorf("has more than %d columns on line %d; delete the columns that init does not need", xlsx.MaxColumns, rows[at].number)
	}
	if r.format = l.name; l.name == "" || !r.readTables(rows, r.place, l.gap == nil) {
		r.format = plainList
		r.readPlain(rows, r.place)
	}
	return nil
}

// withoutBoxDrawing maps the lines of a table from a terminal to ASCII.
func withoutBoxDrawing(r rune) rune {
	switch {
	case r == '│', r == '┃', r == '║':
		return '|'
	case r >= '\u2500' && r <= '\u257f':
		return '-'
	}
	return r
}

// chooseLayout returns the layout that yields the best header near the start of the text, or the zero layout. Single spaces
// come last, because they also split titles such as "BMC IP".
func (r *fileReader) chooseLayout(text string) (best layout, top score) {
	const maxRows = 200
	for _, l := range append(slices.Clone(layouts), singleSpaces) {
		if l == singleSpaces && best.name != "" {
			break
		}
		rows := l.split(text, maxRows)
		for i := range rows {
			h, ok := r.headerAt(rows, i, nil)
			if l == singleSpaces {
				ok = ok && i+1 < len(rows) && len(rows[i+1].cells) == len(h.titles) && !rows[i].isComment()
			}
			if ok && (best.name == "" || cmp.Or(cmp.Compare(h.score.titles, top.titles), cmp.Compare(h.addresses, top.addresses)) > 0) {
				best, top = l, h.score
			}
		}
	}
	return best, top
}

// split returns rows until it has at least limit. It omits empty rows and the rules of text tables.
func (l layout) split(text string, limit int) []row {
	var rows []row
	afterBlank := false
	for number := 1; text != "" && len(rows) < limit; number++ {
		line, rest, _ := strings.Cut(text, "\n")
		next := row{number: number, afterBlank: afterBlank}
		switch {
		case strings.Trim(line, " \t,;|\"") == "":
			text, afterBlank = rest, true
			continue
		case strings.Trim(line, " \t-=+|:") == "":
			text = rest
			continue
		case l.gap != nil:
			next.aligned, next.cells = line, l.gap.Split(strings.TrimFunc(line, isBlank), xlsx.MaxColumns+1)
		default:
			next.cells, rest = splitRecord(text, l.separator)
		}
		if l.separator == '|' {
			for i, cell := range next.cells {
				next.cells[i] = strings.Trim(cell, "`*") // Markdown
			}
		}
		swallowed := l.cutAtStrayQuote(&next)
		rows, afterBlank = append(append(rows, next), swallowed...), false
		number += strings.Count(strings.TrimSuffix(text[:len(text)-len(rest)], "\n"), "\n")
		text = rest
	}
	return rows
}

// cutAtStrayQuote handles two stray quotes, which look like one cell of several lines. It returns the rows between them, so
// that they do not vanish. If r is complete on its first line and the cell has swallowed an address, it also cuts r at that
// cell, because the rest is from another row.
func (l layout) cutAtStrayQuote(r *row) (swallowed []row) {
	separator := string(l.separator)
	hasAddress := func(line string) bool {
		return strings.Contains(line, separator) && slices.ContainsFunc(strings.Split(line, separator), func(part string) bool {
			return isLiteral(strings.TrimSpace(part)) || isQualifiedName(strings.TrimSpace(part))
		})
	}
	number, width := r.number, len(r.cells)
	for i, cell := range r.cells {
		if !strings.Contains(cell, "\n") {
			continue
		}
		lines := strings.SplitN(cell, "\n", maxEntries+2)
		stray := i+1+strings.Count(lines[0], separator) >= width && slices.ContainsFunc(lines, hasAddress)
		if stray {
			r.cells = r.cells[:min(i, len(r.cells))]
		}
		for _, line := range lines[1:] {
			if number++; stray && strings.TrimSpace(line) != "" || hasAddress(line) || strings.Count(line, separator) >= max(1, width-1) {
				swallowed = append(swallowed, row{number: number, skipReason: fmt.Sprintf("is inside a quoted cell that starts on line %d; check the quotes", r.number)})
			}
		}
	}
	return swallowed
}

// splitRecord returns the cells of the first CSV record, and the text after it. A quote that does not enclose a whole cell
// is ordinary text. encoding/csv would either reject the file or, with LazyQuotes, read the following rows into the cell.
// Beyond the last column, it returns only the first cell that has a value.
func splitRecord(text string, separator byte) (cells []string, rest string) {
	ends := string(separator) + "\n"
	for {
		cell, after, quoted := cutQuoted(strings.TrimLeft(text, " "), ends)
		if !quoted {
			end := strings.IndexAny(text, ends)
			if end < 0 {
				end = len(text)
			}
			cell, after = text[:end], text[end:]
		}
		if cell = strings.TrimFunc(cell, isBlank); len(cells) < xlsx.MaxColumns || len(cells) == xlsx.MaxColumns && cell != "" {
			cells = append(cells, cell)
		}
		if after == "" || after[0] == '\n' {
			return cells, strings.TrimPrefix(after, "\n")
		}
		text = after[1:]
	}
}

func cutQuoted(text, ends string) (cell, after string, ok bool) {
	if !strings.HasPrefix(text, `"`) {
		return "", "", false
	}
	for end := 1; ; end += 2 {
		quote := strings.IndexByte(text[end:], '"')
		if quote < 0 {
			return "", "", false
		}
		if end += quote; !strings.HasPrefix(text[end:], `""`) {
			after = strings.TrimLeft(text[end+1:], " ")
			return strings.ReplaceAll(text[1:end], `""`, `"`), after, after == "" || strings.IndexByte(ends, after[0]) >= 0
		}
	}
}

// cutBelow cuts a line at the positions of the titles in the header line, which finds its empty cells. It returns nil if
// that would cut a word.
func cutBelow(headerLine string, titles []string, line string) []string {
	runes := []rune(expandTabs(line))
	headerLine = expandTabs(headerLine)
	cells := make([]string, len(titles))
	starts := make([]int, len(titles))
	for i, offset := 0, 0; i < len(titles); i++ {
		offset += max(0, strings.Index(headerLine[offset:], titles[i]))
		starts[i] = len([]rune(headerLine[:offset]))
		offset = min(len(headerLine), offset+len(titles[i]))
	}
	starts[0] = 0
	for i, start := range slices.Backward(starts) {
		if start >= len(runes) {
			continue
		}
		if start > 0 && runes[start-1] != ' ' && runes[start] != ' ' {
			return nil
		}
		cells[i], runes = strings.TrimFunc(string(runes[start:]), isBlank), runes[:start]
		if strings.Contains(cells[i], "  ") && i < len(titles)-1 { // two cells below one title
			return nil
		}
	}
	return cells
}

func expandTabs(line string) string {
	const tabWidth = 8
	var runes []rune
	for _, r := range line {
		if r != '\t' {
			runes = append(runes, r)
			continue
		}
		for n := tabWidth - len(runes)%tabWidth; n > 0; n-- {
			runes = append(runes, ' ')
		}
	}
	return string(runes)
}
