// Package document reads YAML and JSON into one ordered tree.
//
// Scalars keep their spelling, so the serial number 0123 is not an octal number. Errors never quote the input, because
// it may hold passwords.
package document

import (
	"fmt"
	"strings"
)

// Kind is the type of a Node.
type Kind uint8

// The kinds of nodes.
const (
	Null Kind = iota
	Scalar
	List
	Map
)

const (
	// maxValues bounds the values of one input, with aliases expanded.
	maxValues = 2_500_000
	maxDepth  = 64
)

var errTooLarge = fmt.Errorf("has more than %d values or %d levels; export only the names and addresses of this cluster's machines", maxValues, maxDepth)

// Node is a value. The zero Node is Null and has no items, so lookups can be chained.
type Node struct {
	// Key is the node's key in the Map that holds it.
	Key string
	// Text is the value of a Scalar.
	Text string
	// Items are the elements of a List or the members of a Map, in the order of the input. A repeated key appears twice.
	// Aliases share their Items, so callers must not modify them.
	Items []Node
	// Line is the line of the key, or of the value if there is no key. It is 0 if the input is JSON on a single line.
	Line int32
	Kind Kind
}

// Get returns the value at a dotted path of keys. The last of repeated keys counts.
func (n Node) Get(path string) Node {
	for key := range strings.SplitSeq(path, ".") {
		n = n.Member(key)
	}
	return n
}

// Member is like Get for a single key, which may contain dots.
func (n Node) Member(key string) Node {
	if n.Kind == Map {
		for i := len(n.Items) - 1; i >= 0; i-- {
			if n.Items[i].Key == key {
				return n.Items[i]
			}
		}
	}
	return Node{}
}

// Scalars calls visit with the dotted path and the text of each scalar that is reached from n through maps. path is the
// path of n itself.
func (n Node) Scalars(path string, visit func(path, text string)) {
	switch n.Kind {
	case Scalar:
		visit(path, n.Text)
	case Map:
		if path != "" {
			path += "."
		}
		for _, item := range n.Items {
			item.Scalars(path+item.Key, visit)
		}
	case Null, List:
	}
}
