package fencing

import (
	"fmt"
	"strings"
	"time"
)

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

// timeOfDay formats a time in UTC, without the zone.
func timeOfDay(t time.Time) string { return t.UTC().Format("15:04:05") }

func enumName(names []string, v uint8, kind string) string {
	if int(v) < len(names) {
		return names[v]
	}
	return fmt.Sprintf("%s(%d)", kind, v)
}

func enumMarshal(names []string, v uint8, kind string) ([]byte, error) {
	if int(v) < len(names) {
		return []byte(names[v]), nil
	}
	return nil, fmt.Errorf("%d is not a valid %s", v, kind)
}

func enumParse(names []string, text, kind string) (uint8, error) {
	for i, n := range names {
		if n == text {
			return uint8(i), nil
		}
	}
	return 0, fmt.Errorf("%q is not a valid %s; valid values are %q", text, kind, names)
}

// listing returns "what: " and at most five of the names.
func listing(what string, names []string) string { return listingOf(what, names, len(names)) }

// listingOf is listing for the first few of total names.
func listingOf(what string, names []string, total int) string {
	const limit = 5
	if total == 0 {
		return what + ": none"
	}
	shown := names[:min(len(names), limit)]
	text := what + ": " + strings.Join(shown, ", ")
	if total > len(shown) {
		text += fmt.Sprintf(" and %d more", total-len(shown))
	}
	return text
}

// clock formats a time of day with its zone, because readers may be anywhere.
func clock(t time.Time) string { return t.UTC().Format("15:04:05 MST") }
