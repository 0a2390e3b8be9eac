package config

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/nodefence/nodefence/fencing"
)

// Problem is one error in a configuration file.
type Problem struct {
	// Path locates the field, such as groups[0].proof.readings. It is empty for the whole file.
	Path string
	// Line starts at 1. It is 0 for the whole file.
	Line int
	// Message describes the error and the fix. It quotes no value that could be a secret.
	Message string
}

// String returns the line, path and message.
func (p Problem) String() string {
	var b strings.Builder
	if p.Line > 0 {
		fmt.Fprintf(&b, "line %d: ", p.Line)
	}
	if p.Path != "" {
		b.WriteString(p.Path + ": ")
	}
	b.WriteString(p.Message)
	return b.String()
}

// Error lists all problems of a configuration file, in line order.
type Error struct {
	Problems []Problem
}

// maxShown is the most problems that Error prints.
const maxShown = 50

// Error returns one line per problem.
func (e *Error) Error() string {
	lines := make([]string, 0, len(e.Problems))
	for i, p := range e.Problems {
		if i == maxShown {
			lines = append(lines, fmt.Sprintf("and %d more", len(e.Problems)-i))
			break
		}
		lines = append(lines, p.String())
	}
	return strings.Join(lines, "\n")
}

// problems collects errors, and maps each path to its line.
type problems struct {
	lines map[string]int
	found []Problem
	seen  map[Problem]bool
	// broken are the paths that failed to decode, and brokenBelow their ancestors.
	broken, brokenBelow map[string]bool
}

func newProblems() *problems {
	return &problems{lines: map[string]int{}, seen: map[Problem]bool{}}
}

// finishDecoding suppresses further problems at the paths that failed to decode, because they have
// no value to validate.
func (p *problems) finishDecoding() {
	p.broken, p.brokenBelow = map[string]bool{}, map[string]bool{}
	for _, problem := range p.found {
		p.broken[problem.Path] = true
		for at := range ancestors(problem.Path) {
			if at != problem.Path {
				p.brokenBelow[at] = true
			}
		}
	}
}

// brokenWithin reports whether anything below path failed to decode. If so, it is unknown which
// fields are missing.
func (p *problems) brokenWithin(path string) bool { return p.brokenBelow[path] }

// at returns the line of path or, if the file omits it, of its nearest ancestor.
func (p *problems) at(path string) int {
	for around := range ancestors(path) {
		if line, ok := p.lines[around]; ok {
			return line
		}
	}
	return p.lines[""]
}

// ancestors yields path and its ancestors, except the root.
func ancestors(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for path != "" && yield(path) {
			path = path[:max(0, strings.LastIndexAny(path, ".["))]
		}
	}
}

func (p *problems) add(path, format string, args ...any) {
	p.addLine(path, p.at(path), format, args...)
}

func (p *problems) addLine(path string, line int, format string, args ...any) {
	for around := range ancestors(path) {
		if p.broken[around] {
			return
		}
	}
	problem := Problem{Path: path, Line: line, Message: shorten(fmt.Sprintf(format, args...))}
	// Report a problem only once, even if several checks find it.
	if !p.seen[problem] {
		p.seen[problem] = true
		p.found = append(p.found, problem)
	}
}

// maxMessage bounds a problem's message, in bytes. Libraries quote whole values in their errors.
const maxMessage = 1200

// shorten removes the middle of a long message, because the cause may come before or after the quoted value.
func shorten(message string) string {
	if len(message) <= maxMessage {
		return message
	}
	return fencing.Truncate(message, maxMessage/2) + strings.ToValidUTF8(message[len(message)-maxMessage/2:], "")
}

// err returns the problems as an *Error, or nil.
func (p *problems) err() error {
	if len(p.found) == 0 {
		return nil
	}
	// Some checks iterate over maps, so sort by path and message too.
	slices.SortFunc(p.found, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Path, b.Path), cmp.Compare(a.Message, b.Message))
	})
	return &Error{Problems: p.found}
}

// join appends a field name to a path. It quotes and truncates anything that is not a plain name.
func join(path, field string) string {
	for _, r := range field {
		if r >= utf8.RuneSelf || r != '-' && r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return key(path, field)
		}
	}
	if field == "" || len(field) > maxKey {
		return key(path, field)
	}
	if path == "" {
		return field
	}
	return path + "." + field
}

const maxKey = 80

// index appends a list's index to a path.
func index(path string, i int) string { return fmt.Sprintf("%s[%d]", path, i) }

// key appends a map's key to a path.
func key(path, k string) string {
	if len(k) > maxKey {
		return fmt.Sprintf("%s[%q…]", path, clip(k))
	}
	return fmt.Sprintf("%s[%q]", path, k)
}
