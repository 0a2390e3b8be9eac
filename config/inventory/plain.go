package inventory

import (
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/xlsx"
)

const plainList = "plain list"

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
		for i, cell := range row.cells {
			if couldBeName(cell, i) && !slices.Contains(addresses, i) && r.namedAt("", i+1) < 0 {
				e.set(columnAt(roleNode, i), cell)
				break
			}
		}
		r.add(e)
	}
}

// isAddressList reports whether the addresses of rows can be used without --column. They cannot if the text only mentions
// some addresses, or if rows of the same shape have them in different columns, which may then be for different devices.
// Short names such as x-ilo-1 could be passwords, so they alone identify the column only if every row has one.
func isAddressList(rows []row) bool {
	content, withAddress, onlyShort := 0, 0, true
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
		onlyShort = onlyShort && !row.hasLiteral() && !isQualifiedName(row.cell(addresses[0]))
		if at, seen := firstAddress[len(row.cells)]; seen && at != addresses[0] && len(row.cells) > 2 {
			return false
		}
		firstAddress[len(row.cells)] = addresses[0]
	}
	return withAddress == content || !onlyShort && 4*withAddress >= content
}

// defaultUsers are the factory accounts of BMCs. The word after one is more likely a password than a host name.
var defaultUsers = []string{"root", "admin", "administrator", "userid"}

// addressCells returns the indexes of the cells that could be the BMC's address.
func addressCells(row row) (found []int) {
	hasLiteral := row.hasLiteral()
	if !hasLiteral && (isLoginLabel(row.cell(0)) || slices.Contains(defaultUsers, strings.ToLower(row.cell(0)))) {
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

// couldBeName excludes row numbers and addresses, and the BMC's own names after its address in a hosts file.
func couldBeName(cell string, index int) bool {
	return hostName.MatchString(cell) && isNodeName(cell) && !isLiteral(cell) && (index == 0 || !namesBMC(cell))
}
