package inventory

import (
	"encoding/csv"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// row is a line of a table.
type row struct {
	place string
	cells []string
}

// separators are those of tables in text: what Excel writes here and there, what is pasted from a terminal, and blanks.
var separators = []string{",", ";", "\t", "|", "  ", " "}

// readTable reads a table, or a list of addresses. Of the separators, the one is meant by which most machines are found.
func readTable(name, text string) List {
	if first, rest, _ := strings.Cut(text, "\n"); strings.HasPrefix(strings.ToLower(first), "sep=") { // for Excel
		text = "\n" + rest
	}
	var best *List
	for _, sep := range separators {
		var l List
		if l.table(name, split(name, text, sep)) && (best == nil || len(l.Machines) > len(best.Machines)) {
			best = &l
		}
	}
	if best == nil {
		best = &List{}
		best.plain(name, text)
	}
	return *best
}

// split gives the rows of a table. A cell in quotes may have more than one line.
func split(name, text, sep string) []row {
	var rows []row
	place := func(line int) string { return fmt.Sprintf("%s, line %d", name, line) }
	if len(sep) > 1 || sep == " " {
		aligned := regexp.MustCompile(`[ \t]{` + fmt.Sprint(len(sep)) + `,}`)
		for i, line := range strings.Split(text, "\n") {
			rows = append(rows, row{place(i + 1), aligned.Split(strings.TrimSpace(line), -1)})
		}
		return rows
	}
	r := csv.NewReader(strings.NewReader(text))
	r.Comma = rune(sep[0])
	r.FieldsPerRecord = -1
	r.LazyQuotes = true
	for {
		cells, err := r.Read()
		if err != nil {
			return rows // with lazy quotes that is the end
		}
		line, _ := r.FieldPos(0)
		rows = append(rows, row{place(line), cells})
	}
}

// mostAbove is how many lines may stand above the titles of a table.
const mostAbove = 30

// titlesOf finds the line of titles: the first one that names the BMCs' addresses and says what else is there.
func titlesOf(rows []row) (at int, hostAddress bool) {
	for _, hostAddress = range []bool{false, true} {
		for i, r := range rows[:min(len(rows), mostAbove)] {
			roles := map[role]bool{}
			for _, cell := range r.cells {
				role, _ := roleOf(cell)
				roles[role] = true
			}
			delete(roles, noRole)
			if roles[isAddress] && (len(roles) > 1 || len(r.cells) == 1) || hostAddress && roles[isHostAddress] && (roles[isNode] || len(r.cells) == 1) {
				return i, hostAddress
			}
		}
	}
	return -1, false
}

// table reads the rows below a line of titles. It tells whether there is one.
func (l *List) table(name string, rows []row) bool {
	at, hostAddress := titlesOf(rows)
	if at < 0 {
		return false
	}
	head := rows[at].cells
	if at+1 < len(rows) && isSecondHead(rows[at+1].cells) {
		head = joined(head, rows[at+1].cells)
		at++
	}
	for _, title := range head {
		if r, _ := roleOf(title); r == isPassword {
			l.note("%s: the column %q is ignored; pass passwords with --account, and remove them from this file", name, clip(strings.TrimSpace(title)))
		}
	}
	if hostAddress {
		l.note("%s: no column is labelled as the BMC address, so init uses the column %q", name, hostAddressTitle(head))
	}
	for _, r := range rows[at+1:] {
		if slices.Equal(r.cells, head) || strings.TrimSpace(strings.Join(r.cells, "")) == "" || strings.HasPrefix(strings.TrimSpace(r.cells[0]), "#") {
			continue
		}
		fields := make([]field, 0, len(head))
		for i, title := range head {
			if i < len(r.cells) {
				fields = append(fields, field{title, r.cells[i]})
			}
		}
		if m, ok := l.machine(r.place, fields, hostAddress); ok {
			l.Machines = append(l.Machines, m)
		}
	}
	return true
}

// isSecondHead tells whether a line below the titles has titles itself: "BMC" and "System" above, "IP" and "Hostname"
// below.
func isSecondHead(cells []string) bool {
	known := 0
	for _, cell := range cells {
		if r, _ := roleOf(cell); r != noRole {
			known++
		}
	}
	return known > 1 && numbered(cells) < 0
}

// joined gives the titles of both lines together. A title above is that of all columns up to the next one.
func joined(above, below []string) []string {
	titles := make([]string, 0, len(below))
	over := ""
	for i, title := range below {
		if i < len(above) && strings.TrimSpace(above[i]) != "" {
			over = above[i]
		}
		if r, _ := roleOf(over + " " + title); r != noRole {
			title = over + " " + title
		}
		titles = append(titles, title)
	}
	return titles
}

func hostAddressTitle(head []string) string {
	for _, title := range head {
		if r, _ := roleOf(title); r == isHostAddress {
			return clip(strings.TrimSpace(title))
		}
	}
	return ""
}

// plain reads lines with an address each, and the name of the Node beside it. Names count as addresses only where they
// stand alone, or where the list has no numbers at all.
func (l *List) plain(name, text string) {
	lines := strings.Split(text, "\n")
	numbers := slices.ContainsFunc(lines, func(line string) bool { return numbered(words(line)) >= 0 })
	for i, line := range lines {
		cells := words(line)
		at := numbered(cells)
		if at < 0 && len(cells) > 0 && (len(cells) == 1 || !numbers) {
			at = min(1, len(cells)-1)
		}
		switch place := fmt.Sprintf("%s, line %d", name, i+1); {
		case len(cells) == 0:
		case at < 0, len(cells) > 3:
			l.note("%s: has no address", place)
		default:
			m := Machine{Place: place}
			if err := m.locate(cells[at]); err != nil {
				l.note("%s: %v", place, err)
				continue
			}
			if len(cells) > 1 {
				m.Node = cells[(at+1)%2]
			}
			l.Machines = append(l.Machines, m)
		}
	}
}

func words(line string) []string {
	line, _, _ = strings.Cut(line, "#")
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\r,;|=\"'\u00a0", r) })
}

// numbered finds the address among words: an IP address, with a port or in a URL.
func numbered(cells []string) int {
	return slices.IndexFunc(cells, func(s string) bool {
		if _, rest, isURL := strings.Cut(s, "://"); isURL && rest != "" {
			return true
		}
		host, _, _ := strings.Cut(s, "/")
		if _, err := netip.ParseAddrPort(host); err == nil {
			return true
		}
		_, err := netip.ParseAddr(strings.Trim(host, "[]"))
		return err == nil
	})
}
