package fencing

import (
	"fmt"
	"strings"
)

func enumName(names []string, v uint8, kind string) string {
	if int(v) < len(names) {
		return names[v]
	}
	return fmt.Sprintf("%s(%d)", kind, v)
}

// listing returns "what: " and at most five of the names.
func listing[S ~string](what string, names []S) string { return listingOf(what, names, len(names)) }

// listingOf is listing for the first few of total names.
func listingOf[S ~string](what string, names []S, total int) string {
	const limit = 5
	if total == 0 {
		return what + ": none"
	}
	shown := make([]string, min(len(names), limit))
	for i := range shown {
		shown[i] = string(names[i])
	}
	text := what + ": " + strings.Join(shown, ", ")
	if total > len(shown) {
		text += fmt.Sprintf(" and %d more", total-len(shown))
	}
	return text
}
