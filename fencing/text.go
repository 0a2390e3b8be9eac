package fencing

import (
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

// clock formats a time of day with its zone, because readers may be anywhere.
func clock(t time.Time) string { return t.UTC().Format("15:04:05 MST") }
