package ansible

import (
	"fmt"
	"slices"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

// IsDocument reports whether root has the structure of a YAML inventory, or of the JSON that ansible-inventory --list
// and inventory scripts print.
func IsDocument(root document.Node) bool {
	return root.Get("_meta.hostvars").Kind == document.Map || root.Kind == document.Map && slices.ContainsFunc(root.Items, func(g document.Node) bool {
		return g.Get("hosts").Kind == document.Map || g.Get("children").Kind == document.Map
	})
}

// ParseDocument reads an inventory for which IsDocument is true.
func ParseDocument(root document.Node) (*Inventory, error) {
	inv := newInventory()
	// _meta comes first, so that a host's line is that of its variables.
	if err := inv.readHosts(inv.group("all"), root.Get("_meta.hostvars")); err != nil {
		return nil, err
	}
	fromScript := root.Get("_meta").Kind == document.Map
	for _, g := range inv.members(root) {
		var err error
		switch {
		case g.Key == "_meta":
		case g.Kind == document.List && fromScript: // a group that has only hosts
			err = inv.readHosts(inv.group(g.Key), g)
		default:
			err = inv.readGroup(inv.group(g.Key), g)
		}
		if err != nil {
			return nil, err
		}
	}
	return inv, nil
}

func (inv *Inventory) readGroup(g *group, body document.Node) error {
	if body.Kind == document.List || body.Kind == document.Scalar {
		inv.Invalid = append(inv.Invalid, Invalid{int(body.Line), "is not a group with hosts, vars or children"})
		return nil
	}
	for _, section := range inv.members(body) {
		switch section.Key {
		case "vars":
			for _, v := range section.Items {
				g.set(v)
			}
		case "hosts":
			if err := inv.readHosts(g, section); err != nil {
				return err
			}
		case "children":
			for _, n := range inv.members(section) {
				child := inv.group(n.Key)
				child.parents = append(child.parents, g)
				if err := inv.readGroup(child, n); err != nil {
					return err
				}
			}
		default:
			inv.Invalid = append(inv.Invalid, Invalid{int(section.Line), "is not under the hosts, vars or children of a group"})
		}
	}
	return nil
}

func (inv *Inventory) readHosts(g *group, hosts document.Node) error {
	for _, h := range inv.members(hosts) {
		if err := inv.addHosts(g, h.Key, int(h.Line), h.Items); err != nil {
			return err
		}
	}
	return nil
}

// members returns the members of a map, of which the last with each key counts. A name, or a list of names, stands for
// a map with those keys.
func (inv *Inventory) members(n document.Node) []document.Node {
	var members []document.Node
	switch n.Kind {
	case document.Scalar:
		members = append(members, document.Node{Key: n.Text, Line: n.Line})
	case document.List:
		for _, item := range n.Items {
			members = append(members, document.Node{Key: item.Text, Line: item.Line})
		}
	case document.Map:
		index := map[string]int{}
		for _, item := range n.Items {
			if at, repeated := index[item.Key]; repeated {
				inv.Invalid = append(inv.Invalid, Invalid{int(members[at].Line), fmt.Sprintf("is replaced by the same key on line %d", item.Line)})
				members[at] = item
				continue
			}
			index[item.Key] = len(members)
			members = append(members, item)
		}
	case document.Null:
	}
	return members
}
