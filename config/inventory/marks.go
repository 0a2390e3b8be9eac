package inventory

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Some files list hosts and BMCs as separate entries, with their addresses in one column. A name, a label or a group then
// says which entries are BMCs, and only those are read.

// mark is how clearly an entry is marked as a BMC.
type mark uint8

const (
	unmarked mark = iota
	// productMark is a label or group such as "idrac", which may only say what kind of BMC a host has.
	productMark
	bmcMark
)

const notMarked = "is not named, labelled or grouped as a BMC, unlike other entries"

var networkWord = regexp.MustCompile(`(?i)[ _-](net|network|vlan)$`)

// markOfTitle returns the mark that a label or a group gives to its entries.
func markOfTitle(title string) mark {
	const maxLabel = 32
	if len(title) > maxLabel || !hasBMCWord(title) && !strings.EqualFold(withoutPunctuation.Replace(title), "outofband") {
		return unmarked
	}
	switch m := classify(networkWord.ReplaceAllString(title, "")); {
	case m.role != roleAddress:
		return unmarked
	case m.product:
		return productMark
	}
	return bmcMark
}

// hasBMCWord reports whether a name has a word such as "ilo", and none for another device, as in oob-switch.
func hasBMCWord(name string) (found bool) {
	for word := range strings.FieldsFuncSeq(strings.ToLower(name), func(r rune) bool { return !unicode.IsLetter(r) }) {
		switch kind := vocabulary[word]; {
		case kind == secretWord, slices.Contains(otherDevices, word):
			return false
		case kind == bmcWord, kind == productWord:
			found = true
		}
	}
	return found
}

var otherDevices = []string{"switch", "switches", "sw", "gateway", "gw", "router", "pdu", "proxy"}

// hostOfBMC returns node-1 for node-1-bmc or ilo-node-1.example.com. It returns any other name as it is.
func hostOfBMC(name string) string {
	short, _, _ := strings.Cut(name, ".")
	parts := strings.Split(short, "-")
	rest := slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return hasBMCWord(part) && classify(part).exact })
	if host := strings.Join(rest, "-"); len(rest) < len(parts) && strings.ContainsFunc(host, unicode.IsLetter) {
		return host
	}
	return name
}

// ownMark returns the mark from the entry's name and labels.
func (e entry) ownMark() mark {
	found := e.mark
	for _, f := range e.fields {
		switch {
		case f.role == roleNode && !f.untitled && hasBMCWord(f.value):
			return bmcMark
		case f.role == roleProtocol && !f.hasOtherType && driverOf(f, f.column) != "": // An entry without a protocol is a BMC too.
		case f.role == roleProtocol || !f.role.isField():
			if m := markOfTitle(f.value); m > found && classify(networkWord.ReplaceAllString(f.value, "")).exact {
				found = m
			}
		}
	}
	return found
}

// markEntries sets each entry's mark, and records the clearest one. A heading such as "iDRAC" does not count.
func (r *fileReader) markEntries() {
	if !slices.ContainsFunc(r.columns, func(c *column) bool { return c.anyHost && c.role == roleAddress }) && r.bestSubject() == bmc {
		return // A title says where the BMCs are.
	}
	for i := range r.entries {
		e := &r.entries[i]
		given := e.mark
		e.mark = e.ownMark()
		if e.skipReason == "" && (given != unmarked || slices.ContainsFunc(e.fields, func(f field) bool { return isLiteral(f.value) || isDomainName(f.value) })) {
			r.clearestMark, r.hasUnmarked = max(r.clearestMark, e.mark), r.hasUnmarked || e.mark == unmarked
		}
	}
}

// isNonBMCAddress reports whether the marks show that c holds the address of e's operating system, or of another device.
func (r *fileReader) isNonBMCAddress(e entry, c *column) bool {
	return c.anyHost && e.mark == unmarked && (r.clearestMark == bmcMark || r.clearestMark == productMark && c.exact)
}
