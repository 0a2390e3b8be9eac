package message

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/nodefence/nodefence/fencing"
)

// Urgency orders notices: what goes on and is grave before what is over.
func Urgency(v View) int {
	if v.Over {
		return 0
	}
	for i, s := range []fencing.Severity{fencing.Info, fencing.Warning, fencing.Critical} {
		if v.Severity == s.String() {
			return i + 1
		}
	}
	return 1
}

// ByUrgency gives the notices with the most urgent first, and else in their order.
func ByUrgency(views []View) []View {
	views = slices.Clone(views)
	slices.SortStableFunc(views, func(a, b View) int { return Urgency(b) - Urgency(a) })
	return views
}

// roomToAct is what a headline keeps free, in characters, for the beginning of what to do.
const minRemedyLength = 30

// Headline says in one line of so many characters at most what matters on a lock screen: the
// node, what is so, and what to do. What matters least gives way: the node's domain, then the
// cluster, then the end.
func (v View) Headline(limit int) string {
	var cluster, node, short string
	if v.Cluster != "" {
		cluster = "[" + v.Cluster + "] "
	}
	switch {
	case v.Kind == Workload: // the sentence has the node
		node = v.Namespace + ": "
		short = node
	case v.Node != "":
		host, _, _ := strings.Cut(v.Node, ".")
		node = v.Node + ": "
		short = host + ": "
	}
	line := ""
	for _, where := range []string{cluster + node, cluster + short, short} {
		line = where + v.sentence
		if utf8.RuneCountInString(line)+minRemedyLength <= limit {
			break
		}
	}
	switch {
	case v.Over:
	case v.Again:
		line += " (reminder)"
		fallthrough
	default:
		if todo := cmp.Or(v.firstStep, v.Remedy); todo != "" {
			line += " " + todo
		}
	}
	return Cut(line, limit)
}

// Cut shortens a text to so many characters at most, at the end of a word where there is one.
func Cut(text string, limit int) string {
	if utf8.RuneCountInString(text) <= limit {
		return text
	}
	runes := []rune(text)[:max(0, limit-1)]
	for i := len(runes) - 1; i > len(runes)-20 && i > 0; i-- {
		if runes[i] == ' ' || runes[i] == '\n' {
			runes = runes[:i]
			break
		}
	}
	return string(runes) + "…"
}
