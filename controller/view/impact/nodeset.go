package impact

import (
	"math/bits"
	"slices"
)

// nodeSet is a bit set of node indexes.
type nodeSet []uint64

func newNodeSet(size int) nodeSet { return make(nodeSet, (size+63)/64) }

func (s nodeSet) add(i int32)      { s[i/64] |= 1 << (i % 64) }
func (s nodeSet) has(i int32) bool { return s[i/64]&(1<<(i%64)) != 0 }

// and removes the nodes that are not in o.
func (s nodeSet) and(o nodeSet) {
	for i := range s {
		s[i] &= o[i]
	}
}

// without removes the nodes that are in o.
func (s nodeSet) without(o nodeSet) {
	for i := range s {
		s[i] &^= o[i]
	}
}

func (s nodeSet) empty() bool {
	return !slices.ContainsFunc(s, func(word uint64) bool { return word != 0 })
}

func (s nodeSet) size() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// each calls visit for each node until it returns false. It starts at word from and wraps around.
func (s nodeSet) each(from int, visit func(int32) bool) {
	for k := range s {
		at := (from + k) % len(s)
		for word := s[at]; word != 0; word &= word - 1 {
			if !visit(int32(at*64 + bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

func (s nodeSet) drop(i int32) { s[i/64] &^= 1 << (i % 64) }
