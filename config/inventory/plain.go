package inventory

import (
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/xlsx"
)

// splitPlain splits the lines of a list without a header. Each line may use its own separator.
func (r *fileReader) splitPlain(text string) []row {
	var rows []row
	number := 0
	for line := range strings.Lines(text) {
		number++
		if line = strings.TrimFunc(line, isBlank); strings.Trim(line, " \t,;|\"-=+") == "" {
			continue
		}
		if comment := strings.Index(strings.ReplaceAll(line, "\t", " "), " #"); comment > 0 {
			line = line[:comment]
		}
		cells := strings.FieldsFunc(line, func(r rune) bool { return isBlank(r) || strings.ContainsRune(`,;|="'`, r) })
		if at := strings.IndexAny(line, ",;\t|"); at >= 0 { // empty cells count, so that columns keep their numbers
			if separated, _ := splitRecord(line, line[at]); len(r.named) > 0 || slices.ContainsFunc(separated, isLiteral) {
				cells = separated
			}
		}
		if strings.Contains(line, "://") && strings.Contains(line, "@") { // a separator may be part of the URL's password
			rows = append(rows, row{number: number, cells: strings.Fields(line)})
		} else {
			rows = append(rows, row{number: number, cells: slices.Clone(cells[:min(len(cells), xlsx.MaxColumns)])})
		}
		if len(rows) > maxEntries {
			break
		}
	}
	return rows
}

// readPlain reads rows without titles. Only the form and the position of a cell can identify it, so any other cell is
// treated as a possible password.
func (r *fileReader) readPlain(rows []row, place func(number int) string) {
	type id struct {
		role  role
		index int
	}
	columns := map[id]*column{}
	columnAt := func(is role, index int) *column {
		if columns[id{is, index}] == nil {
			c := r.newColumn("", index+1, meaning{role: is, subject: bmc})
			c.untitled = !c.certain
			columns[id{is, index}] = c
		}
		return columns[id{is, index}]
	}
	occurrences := map[string]int{}
	for _, row := range rows {
		occurrences[row.cell(0)]++
		occurrences[row.cell(1)]++
	}
	addressRole := roleAddress
	if !isAddressList(rows) {
		addressRole = roleOther // the error then names the --column flags
	}
	for _, row := range rows {
		e := entry{place: place(row.number)}
		if row.isComment() {
			if row.hasLiteral() {
				e.problem = "is commented out"
				r.add(e)
			}
			continue
		}
		addresses := addressCells(row)
		for i, cell := range row.cells {
			if r.namedAt("", i+1) >= 0 {
				e.set(columnAt(roleUnknown, i), cell)
			} else if slices.Contains(addresses, i) {
				e.set(columnAt(addressRole, i), cell)
			}
		}
		if name := nameCell(row, addresses, occurrences); name >= 0 && r.namedAt("", name+1) < 0 {
			e.set(columnAt(roleNode, name), row.cells[name])
		}
		r.add(e)
	}
}

// isAddressList reports whether the addresses of rows can be used without --column. They cannot if the text only mentions
// some addresses, or if rows of the same shape have them in different columns, which may then be for different devices.
func isAddressList(rows []row) bool {
	content, withAddress := 0, 0
	firstAddress := map[int]int{} // by the number of cells
	for _, row := range rows {
		if row.isComment() {
			continue
		}
		content++
		addresses := addressCells(row)
		if len(addresses) == 0 {
			continue
		}
		withAddress++
		if at, seen := firstAddress[len(row.cells)]; seen && at != addresses[0] && len(row.cells) > 2 {
			return false
		}
		firstAddress[len(row.cells)] = addresses[0]
	}
	return 4*withAddress >= content
}

// addressCells returns the indexes of the cells that could be the BMC's address.
func addressCells(row row) (found []int) {
	hasLiteral := row.hasLiteral()
	if !hasLiteral && isLoginLabel(row.cell(0)) {
		return nil
	}
	for i, cell := range row.cells {
		// In a hosts file, the names after the address are its own.
		if isLiteral(cell) || hasLiteral && i > 0 && !isLiteral(row.cells[0]) && namesBMC(cell) {
			found = append(found, i)
		}
	}
	host := func(i int) string {
		host, _, _ := strings.Cut(row.cell(i), ":")
		return host
	}
	switch {
	case hasLiteral:
		return found
	case namesBMC(host(1)):
		return []int{1}
	case namesBMC(host(0)):
		return []int{0}
	}
	if last := row.filled() - 1; (last == 0 || last == 1) && (isQualifiedName(host(last)) || mistypedIP.MatchString(host(last))) {
		return []int{last}
	}
	return nil
}

// nameCell returns the index of the node's name, or -1. The name is the cell before the address, or the only cell after it.
// A cell after the address must also look like a numbered host and be unique, unlike most passwords and user names.
func nameCell(row row, addresses []int, occurrences map[string]int) int {
	if len(addresses) == 0 {
		return -1
	}
	first := slices.IndexFunc(row.cells, func(cell string) bool { return cell != "" && strings.Trim(cell, "#0123456789") != "" })
	at := addresses[0]
	if first >= 0 && first == at-1 && hostName.MatchString(row.cells[first]) {
		return first
	}
	after := row.cell(at + 1)
	oneCase := after == strings.ToLower(after) || after == strings.ToUpper(after)
	if at == 0 && row.filled() == 2 && hostName.MatchString(after) && oneCase && strings.ContainsAny(after, "0123456789-.") && occurrences[after] == 1 {
		return 1
	}
	return -1
}
