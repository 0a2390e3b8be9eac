package inventory

import (
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

// addLists adds the addresses in the lists at or below n, which is the value of a machine's key at path. Such a list, as
// in ipmi: {ipaddrs: […]}, may hold any device's addresses, so errors offer it but only --column selects it.
func (r *fileReader) addLists(e *entry, path string, n document.Node) {
	if n.Kind != document.Map && n.Kind != document.List || isSecretKey(n.Key) {
		return
	}
	if n.Kind == document.Map {
		for _, item := range n.Items {
			r.addLists(e, path+"."+item.Key, item)
		}
		return
	}
	c := r.listKey(path)
	if c == nil {
		return
	}
	for _, item := range n.Items[:min(len(n.Items), 2)] { // A second address shows that the list is ambiguous.
		e.set(c, item.Text)
		if item.Kind == document.Scalar || strings.Contains(path, ".") { // The records of a list such as ipmi: […] are entries.
			item.Scalars("", func(_, text string) { r.listsBMCs = r.listsBMCs || c.subject == bmc && isLiteral(text) })
		}
	}
}

// listKey returns the column for the list at a dotted path of keys, or nil if the list is known to hold something else.
func (r *fileReader) listKey(path string) *column {
	id := "[" + path
	c, known := r.keys[id]
	if known {
		return c
	}
	keys := strings.Split(path, ".")
	last := keys[len(keys)-1]
	words, _ := splitTitle(last)
	isOther := slices.ContainsFunc(words, func(word string) bool { return vocabulary[word] == otherWord || word == "dns" })
	if !isOther || r.flagIndex(path, 0) >= 0 {
		m := meaning{role: roleOther}
		if slices.ContainsFunc(keys, isBMCTitle) || mentionsBMC(last) {
			m.subject = bmc
		}
		c = r.newColumn(path, 0, m)
	}
	r.keys[id] = c
	return c
}
