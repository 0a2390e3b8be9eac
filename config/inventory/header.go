package inventory

import (
	"slices"
	"strings"
)

// maxLookahead is the number of rows below a title that are searched for an address.
const maxLookahead = 20

// header is the title row of a table.
type header struct {
	titles []string
	// lines is 2 if the titles were joined from two rows, and otherwise 1.
	lines int
	// aligned is as in row.
	aligned string
	score
}

// score is the evidence for a header.
type score struct {
	// titles counts the known titles, and addresses the addresses just below the address titles.
	titles, addresses int
}

// meaningOf is classify with the titles that --column adds.
func (r *fileReader) meaningOf(title string) meaning {
	m := classify(title)
	if at := r.flagIndex(title, 0); at >= 0 {
		m.role, m.exact, m.saysAddress = r.columnFlags[at].role, true, true
	}
	return m
}

// headerAt reports whether rows[i] is a header. Within a table that has addresses, this takes more evidence, because a
// row of data can also contain words such as "Redfish", "bmc" and "server".
func (r *fileReader) headerAt(rows []row, i int, current *table) (header, bool) {
	row := rows[i]
	if row.skipReason != "" || row.hasLiteral() {
		return header{}, false
	}
	h := header{titles: row.cells, lines: 1, aligned: row.aligned}
	if i+1 < len(rows) {
		if joined := r.joinTitles(row, rows[i+1]); joined != nil {
			h.titles, h.lines = joined, 2
		}
	}
	if current != nil && slices.Equal(current.titles, h.titles) {
		return h, true
	}
	below := rows[i+h.lines : min(len(rows), i+h.lines+maxLookahead)]
	var filled int
	var hasNode, startsWithNode, hasOther, exactAddress, saysAddress bool
	for at, title := range h.titles {
		if title == "" {
			continue
		}
		filled++
		m := r.meaningOf(title)
		known := m.exact && m.role != roleUnknown
		if known {
			h.score.titles++
			hasNode = hasNode || m.role == roleNode
			startsWithNode = startsWithNode || hasNode && filled == 1
			hasOther = hasOther || m.role != roleAddress
		}
		if m.role == roleAddress && (known || !isBMCHostName(title) && !isDomainName(title)) {
			exactAddress, saysAddress = exactAddress || known, saysAddress || known && m.saysAddress
			h.addresses += countAddresses(below, at)
		}
	}
	allKnown := h.score.titles == filled && filled >= 2 && hasOther
	dataFollows := filled >= 2 && len(below) > 0 && below[0].hasLiteral()
	if current != nil && current.hasAddress {
		return h, allKnown || hasNode && saysAddress || h.addresses > 0 && h.score.titles >= 2 && hasOther ||
			row.afterBlank && filled >= 2 && (h.addresses > 0 && exactAddress || startsWithNode && dataFollows)
	}
	onlyTitle := filled == 1 && exactAddress && (len(below) == 0 || below[0].filled() == 1 && !strings.ContainsAny(strings.Join(below[0].cells, ""), " ,;\t|"))
	return h, allKnown || onlyTitle || hasNode && (exactAddress || dataFollows) || h.addresses > 0 && (exactAddress || filled >= 2)
}

func countAddresses(rows []row, at int) (n int) {
	for _, row := range rows {
		if value := row.value(at); isLiteral(value) || isDomainName(value) {
			n++
		}
	}
	return n
}

// joinTitles returns the titles of a header in two rows, such as "iDRAC" above "MAC" and "IP", or nil. An upper title
// covers the columns up to the next one.
func (r *fileReader) joinTitles(upper, lower row) []string {
	firstFilled := func(r row) int { return slices.IndexFunc(r.cells, func(cell string) bool { return cell != "" }) }
	isBanner := upper.filled() == 1 && firstFilled(upper) <= firstFilled(lower)
	if isBanner || upper.aligned != "" || lower.afterBlank || lower.hasLiteral() {
		return nil
	}
	titles := make([]string, max(len(upper.cells), len(lower.cells)))
	over, joinsAddress := "", false
	for i := range titles {
		if upper.cell(i) != "" {
			over = upper.cell(i)
		}
		title := lower.cell(i)
		m := classify(title)
		switch generic := m.exact && m.role == roleAddress && m.subject == anyDevice; {
		case title == "" || title == upper.cell(i):
			titles[i] = upper.cell(i)
		case generic || classify(over).exact && classify(over+" "+title).role != roleUnknown:
			titles[i] = strings.TrimSpace(over + " " + title)
			joinsAddress = joinsAddress || generic && (r.meaningOf(titles[i]).role == roleAddress && classify(over).exact || r.flagIndex(titles[i], 0) >= 0)
		default:
			titles[i] = title
		}
	}
	if !joinsAddress {
		return nil
	}
	return titles
}
