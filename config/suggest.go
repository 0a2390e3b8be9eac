package config

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode"

	"github.com/nodefence/nodefence/fencing"
)

var modeNames = []string{fencing.Observe.String(), fencing.Confirm.String(), fencing.Fence.String()}

// suggestField returns a hint for an unknown field: a similar name, the same name one level deeper,
// or else the valid names.
func suggestField(t reflect.Type, name string) string {
	known := fieldNames(t)
	if s := suggest(name, known); s != "" {
		return s
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Type.Kind() == reflect.Struct && f.IsExported() && f.Type != durationType {
			if _, ok := fieldByName(f.Type, name); ok {
				return "; did you mean " + strconv.Quote(fieldName(f)+"."+name) + "?"
			}
		}
	}
	return "; valid fields are " + quoteAll(known)
}

// suggest returns "; did you mean …?" with the known name closest to got, or "" if none is close.
// It skips very long names and the end of a long list, which could take minutes to compare.
func suggest(got string, known []string) string {
	const maxNames = 200
	best := ""
	bestDistance := 0
	// Text copied from a web page may include typographic spaces and quotes.
	copied := strings.TrimFunc(got, func(r rune) bool { return r > unicode.MaxASCII && !unicode.IsLetter(r) })
	for _, k := range known[:min(len(known), maxNames)] {
		if len(got) > maxKey || len(k) > maxKey {
			continue
		}
		limit := max(1, len(k)/3)
		d := distance(strings.ToLower(copied), strings.ToLower(k), limit)
		if d <= limit && (best == "" || d < bestDistance) {
			best = k
			bestDistance = d
		}
	}
	if best == "" || best == got {
		return ""
	}
	return "; did you mean " + strconv.Quote(best) + "?"
}

// distance returns the edit distance from a to b, counting a swap of adjacent letters as one edit.
// Above limit, the result is only a lower bound.
func distance(a, b string, limit int) int {
	if len(a)-len(b) > limit || len(b)-len(a) > limit {
		return limit + 1
	}
	before := make([]int, len(b)+1)
	last := make([]int, len(b)+1)
	row := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j-1]+cost, last[j]+1, row[j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}

// quoteAll returns a quoted list of names, truncated if it is long.
func quoteAll(names []string) string {
	const maxNames = 24
	quoted := make([]string, 0, maxNames)
	for i, n := range names {
		if i == maxNames {
			return fmt.Sprintf("%s and %d more", strings.Join(quoted, ", "), len(names)-maxNames)
		}
		quoted = append(quoted, strconv.Quote(clip(n)))
	}
	return strings.Join(quoted, ", ")
}

// clip shortens a value for a message.
func clip(s string) string { return fencing.Truncate(s, maxKey) }
