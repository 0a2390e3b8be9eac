package fencing

// TrueFirst compares two booleans like cmp.Compare, with true before false.
func TrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
