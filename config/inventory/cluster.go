package inventory

import (
	"maps"
	"slices"
	"strings"
)

// OfNode returns the machine whose address is in a Node's annotations or labels, under a key such as
// example.com/bmc-address. It reports false if there is none, or if the keys disagree.
func OfNode(name string, annotated ...map[string]string) (Machine, bool) {
	r := &fileReader{keys: map[string]*column{}, possibleHypervisors: map[string]bool{}}
	var e entry
	for _, values := range annotated {
		for _, key := range slices.Sorted(maps.Keys(values)) {
			title := strings.ReplaceAll(key[strings.LastIndexByte(key, '/')+1:], ".", "-")
			if c := r.key(title); c.role == roleAddress && c.exact {
				e.set(c, values[key])
			}
		}
	}
	r.add(e)
	m, reason, err := r.machine(e, r.bestSubject())
	if reason != "" || err != nil {
		return Machine{}, false
	}
	m.Place, m.Node = "the Node "+name+" itself", name
	return m, true
}

// At returns the machine at an address from a source other than an inventory: a host, or a URL as in Metal3.
func At(place, node, address string) (Machine, error) {
	m := Machine{Place: place, Node: node}
	_, err := m.parseAddress(address)
	return m, err
}
