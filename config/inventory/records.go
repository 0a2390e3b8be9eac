package inventory

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

// record is a part of a document that should describe a machine.
type record struct {
	line int32
	entry
}

func (rec record) has(want role) bool {
	return slices.ContainsFunc(rec.fields, func(f field) bool { return f.role == want && f.rank != keyNameRank })
}

// keyNameRank puts the key of a record after all the name fields in it.
const keyNameRank = 1000

// valueTitle selects the values of a map or list in --column, because they have no key of their own.
const valueTitle = "value"

// keyTitle selects the keys of a map of records in --column.
const keyTitle = "key"

// nodeGroup matches keys such as "workers". They hold addresses only in a file where no key names a BMC.
var nodeGroup = regexp.MustCompile(`(?i)^(\w+[_-])?(nodes|hosts|servers|machines|masters|workers|control[_-]?planes?)$`)

// readRecords reads YAML or JSON that follows no known schema: lists or maps of records at any depth, a map from names to
// addresses, or a list of addresses.
func (r *fileReader) readRecords(root document.Node) {
	w := recordWalker{fileReader: r, collectionKey: isBMCTitle, isMachine: func(rec record) bool { return rec.has(roleAddress) }}
	records, found := w.walk(root, position{root: true})
	for _, collectionKey := range []func(string) bool{mentionsBMC, nodeGroup.MatchString} {
		if !found {
			w.collectionKey = collectionKey
			records, found = w.walk(root, position{root: true})
		}
	}
	if !found { // records with unknown keys yield no machine, but show which --column would help
		w.isMachine = func(rec record) bool {
			return slices.ContainsFunc(rec.fields, func(f field) bool { return isIP(f.value) })
		}
		w.skipRoot = true
		records, found = w.walk(root, position{root: true})
	}
	if !found && (!r.hasFlagFor(roleAddress) || r.flagIndex(valueTitle, 0) >= 0) {
		records = append(records, r.pairs(root)...)
	}
	slices.SortStableFunc(records, func(a, b record) int { return cmp.Compare(a.line, b.line) })
	for _, rec := range records {
		rec.place = r.place(int(rec.line))
		r.add(rec.entry)
	}
}

// mentionsBMC reports whether a key such as oob_net_ips names the addresses of BMCs, although it has unknown words.
func mentionsBMC(key string) bool {
	m := classify(key)
	return m.role == roleAddress && m.subject == bmc && m.saysAddress
}

type recordWalker struct {
	*fileReader
	isMachine func(record) bool
	// collectionKey reports whether a key may hold a list or map of addresses.
	collectionKey func(string) bool
	skipRoot      bool
}

type position struct{ root, inList, inMachine bool }

// walk returns the records at and below n, and reports whether one of them is a machine. The siblings of a machine are
// records too, so that they are counted.
func (w recordWalker) walk(n document.Node, at position) (records []record, found bool) {
	if !at.inMachine && !at.root && w.isNameMap(n) {
		switch {
		case w.isAddressCollection(n):
			return w.pairs(n), true
		case w.skipRoot: // One key would select only one machine, so the hint must name the map.
			whole := record{line: n.Line}
			for _, item := range n.Items {
				whole.set(w.key(n.Key), item.Text)
			}
			return []record{whole}, true
		}
		return nil, false
	}
	self := w.record(n)
	own := n.Kind == document.Map && w.isMachine(self)
	if at.root && own { // unless its other keys are host names, as in {vcenter: …, node-1: …}
		own = !w.skipRoot && (self.has(roleNode) || slices.ContainsFunc(self.fields, func(f field) bool { return f.role == roleAddress && (f.exact || f.certain) }) &&
			!slices.ContainsFunc(self.fields, func(f field) bool { return f.role == roleUnknown && isIP(f.value) }))
	}
	if !own && !at.inMachine && w.isAddressCollection(n) {
		return w.pairs(n), true
	}
	var siblings, belowSiblings []record
	isCollection := false
	for _, item := range n.Items {
		var below []record
		var foundBelow bool
		switch isContainer := item.Kind == document.Map || item.Kind == document.List; {
		case !isContainer && n.Kind == document.Map && !isIP(item.Text), own && item.Kind != document.List && (!isContainer || isGroupKey(item.Key)):
			continue
		case isContainer && !isSecretKey(item.Key):
			below, foundBelow = w.walk(item, position{inList: n.Kind == document.List, inMachine: at.inMachine || own && !at.root})
		}
		for i := range below {
			below[i].mark = max(below[i].mark, markOfTitle(item.Key))
		}
		found = found || foundBelow
		isCollection = isCollection || foundBelow && item.Kind == document.Map && below[0].line == item.Line
		if foundBelow || item.Kind == document.List && n.Kind == document.Map {
			records = append(records, below...)
		} else {
			siblings, belowSiblings = append(siblings, w.record(item)), append(belowSiblings, below...)
		}
	}
	switch {
	case own:
		for _, item := range n.Items {
			w.addLists(&self.entry, item.Key, item)
		}
		return append([]record{self}, records...), true
	case !at.root && found && len(records) == 1 && self.has(roleNode) && !records[0].has(roleNode): // {name: …, lights: {bmc_ip: …}}
		self.fields = append(self.fields, records[0].fields...)
		return []record{self}, true
	case !at.root && found && self.has(roleNode) && nameSoleBMC(self, records): // {name: …, addresses: [{network: oob, ip: …}, …]}
		return records, true
	case !found && at.inList && !at.inMachine && self.has(roleNode):
		return []record{self}, false
	case isCollection:
		for _, s := range siblings {
			s.fields = slices.DeleteFunc(s.fields, func(f field) bool { return f.role != roleNode })
			records = append(records, s)
		}
		return records, true
	}
	return append(records, belowSiblings...), found
}

// nameSoleBMC gives the name of parent to the only one of its records that is labelled as a BMC, and reports whether it did.
func nameSoleBMC(parent record, records []record) bool {
	labelled := func(rec record) bool { return rec.ownMark() != unmarked }
	at := slices.IndexFunc(records, labelled)
	if at < 0 || slices.ContainsFunc(records[at+1:], labelled) || records[at].has(roleNode) {
		return false
	}
	for _, f := range parent.fields {
		if f.role == roleNode {
			records[at].fields = append(records[at].fields, f)
		}
	}
	return true
}

// record returns the values of n's own keys and of its groups, such as bmc.
func (w recordWalker) record(n document.Node) record {
	rec := record{line: n.Line}
	if n.Kind != document.Map || isSecretKey(n.Key) {
		return rec
	}
	var collect func(n document.Node, prefix string)
	collect = func(n document.Node, prefix string) {
		for _, item := range n.Items {
			switch {
			case item.Kind != document.Map && item.Kind != document.List:
				rec.set(w.key(prefix+item.Key), item.Text)
			case !isGroupKey(item.Key), w.isNameMap(item):
			case item.Kind == document.Map:
				collect(item, prefix+item.Key+".")
			default: // interfaces: [{name: bmc, ip: …}]
				for _, nic := range item.Items {
					for _, label := range []string{nic.Get("type").Text, nic.Get("name").Text} {
						if isBMCTitle(label) && !isBMCTitle(item.Key) {
							nic.Items = slices.DeleteFunc(slices.Clone(nic.Items), func(member document.Node) bool { return !isLiteral(member.Text) })
							collect(nic, prefix+item.Key+"."+label+".")
						}
					}
				}
			}
		}
	}
	collect(n, "")
	if name := n.Get("metadata.name").Text; name != "" && !w.hasFlagFor(roleNode) {
		rec.set(w.schemaKey(roleNode, "metadata.name"), name)
	}
	for _, named := range w.columnFlags {
		switch value := n.Get(named.title); {
		case !strings.Contains(named.title, "."):
		case value.Kind == document.List:
			w.addLists(&rec.entry, named.title, value)
		case value.Text != "":
			rec.set(w.key(named.title), value.Text)
		}
	}
	if isLiteral(n.Key) || isQualifiedName(n.Key) || isBMCHostName(n.Key) {
		w.nameTitle = keyTitle
		if at := w.flagIndex(keyTitle, 0); at >= 0 && w.columnFlags[at].role == roleAddress {
			w.columnFlags[at].found = true
			rec.set(w.schemaKey(roleAddress, keyTitle), n.Key)
			return rec
		}
	}
	name := w.schemaKey(roleNode, "")
	name.rank = keyNameRank
	if n.Key != "" && !isGroupKey(n.Key) {
		rec.set(name, n.Key)
	}
	return rec
}

// isAddressCollection reports whether n is a list or map of addresses, under a key such as bmc_addresses or one that --column
// names, or with keys that name BMCs.
func (w recordWalker) isAddressCollection(n document.Node) bool {
	switch {
	case !slices.ContainsFunc(n.Items, func(item document.Node) bool { return isLiteral(item.Text) || isQualifiedName(item.Text) }):
		return false
	case w.flagSelectsAddress(n.Key):
		return true
	case w.hasFlagFor(roleAddress) && !w.flagSelectsAddress(valueTitle):
		return false
	}
	return w.collectionKey(n.Key) || w.isNameMap(n) && slices.ContainsFunc(n.Items, func(item document.Node) bool { return hasBMCWord(item.Key) })
}

// flagSelectsAddress reports whether --column names title as the address.
func (r *fileReader) flagSelectsAddress(title string) bool {
	at := r.flagIndex(title, 0)
	return at >= 0 && r.columnFlags[at].role == roleAddress
}

var (
	// numberedHost matches the names of machines, unlike the keys of one machine's record.
	numberedHost = regexp.MustCompile(`^[A-Za-z][A-Za-z.-]*\d[A-Za-z0-9.-]*$`)
	nicName      = regexp.MustCompile(`(?i)^(eth|en[ops]|bond|nic|vlan|net|ip|ipv|addr|address|dns|ntp|port)-?\d`)
)

// isNumberedBMC reports whether a key is a name such as ilo1 or node_1_bmc, unlike the title bmc_ipv4.
func isNumberedBMC(key string) bool {
	return strings.ContainsAny(key, "0123456789") && hasBMCWord(key) && classify(key).role == roleAddress && !classify(key).saysAddress
}

// isNameMap reports whether n maps several host names to addresses, and --column names none of them.
func (w recordWalker) isNameMap(n document.Node) bool {
	if n.Kind != document.Map || n.Key == "" {
		return false
	}
	names := 0
	for _, item := range n.Items {
		if item.Kind == document.Map || item.Kind == document.List || w.flagSelectsAddress(item.Key) {
			return false
		}
		switch title := classify(item.Key); {
		case title.role.isField() && title.exact && !isNumberedBMC(item.Key):
			return false
		case !isLiteral(item.Text) && !isQualifiedName(item.Text), title.role == roleOther:
		case isNumberedBMC(item.Key), isBMCHostName(item.Key), numberedHost.MatchString(item.Key) && !nicName.MatchString(item.Key):
			names++
		default:
			return false
		}
	}
	return names > 1 && !isSecretKey(n.Key)
}

// pairs returns a record for each scalar of a list of addresses, or of a map from host names to addresses. A key that is a
// known title, such as password or gateway, is not a host name.
func (r *fileReader) pairs(n document.Node) (records []record) {
	address := r.schemaKey(roleAddress, "")
	address.meaning, address.certain, address.untitled = meaning{role: roleAddress, subject: bmc}, false, true
	address.anyHost = true
	for _, title := range []string{valueTitle, n.Key} {
		if r.flagSelectsAddress(title) {
			r.columnFlags[r.flagIndex(title, 0)].found, address.certain = true, true
		}
	}
	for _, item := range n.Items {
		rec := record{line: item.Line}
		if isBMCTitle(n.Key) || mentionsBMC(n.Key) {
			rec.mark = bmcMark
		}
		title := classify(item.Key)
		isSetting := title.role == roleSecret || (title.exact && title.role != roleUnknown || strings.Contains(item.Key, "_")) && !isNumberedBMC(item.Key)
		if n.Kind == document.List || hostName.MatchString(item.Key) && !isSetting {
			rec.set(address, item.Text)
			if address.certain || isLiteral(item.Text) || isQualifiedName(item.Text) || isBMCHostName(item.Text) || isPlaceholder(item.Text) {
				rec.set(r.schemaKey(roleNode, ""), item.Key)
			} else if hostName.MatchString(item.Text) && !r.hasFlagFor(roleAddress) {
				rec.noAddressReason = "has a value that could be a password; if all values are BMC addresses, add --column address=" + valueTitle
			}
		} else {
			rec.skipReason = "is a setting, not a machine"
		}
		records = append(records, rec)
	}
	return records
}
