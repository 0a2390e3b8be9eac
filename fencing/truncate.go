package fencing

import "strings"

// Truncate returns s if it has at most maxBytes bytes. Otherwise it returns the beginning of s and
// an ellipsis, in at most maxBytes bytes of valid UTF-8. It bounds text from devices, users and
// the cluster before that text is stored or shown.
func Truncate(s string, maxBytes int) string {
	const ellipsis = "…"
	switch {
	case len(s) <= maxBytes:
		return s
	case maxBytes < len(ellipsis):
		return ""
	}
	return strings.ToValidUTF8(s[:maxBytes-len(ellipsis)], "") + ellipsis
}
