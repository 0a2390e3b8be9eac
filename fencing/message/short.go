package message

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/nodefence/nodefence/fencing"
)

// Urgency ranks a view: 0 if it is over, and otherwise 1 to 3 by severity.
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

// ByUrgency returns a copy of the views, stably sorted with the most urgent first.
func ByUrgency(views []View) []View {
	views = slices.Clone(views)
	slices.SortStableFunc(views, func(a, b View) int { return Urgency(b) - Urgency(a) })
	return views
}

// Headline returns the node and the event in one line of at most limit characters, for a lock screen. To fit, it drops the
// node's domain, then the words around the cause, then the cluster, then the end of the line. It adds the first step of the remedy
// only if all of it fits, because half an instruction could lack its condition.
func (v View) Headline(limit int) string {
	var cluster, node, short string
	if v.Cluster != "" {
		cluster = "[" + v.Cluster + "] "
	}
	switch {
	case v.Namespace != "": // The sentence already names the node.
		node = v.Namespace + ": "
		short = node
	case v.Node != "":
		separator := cmp.Or(v.separator, ": ")
		host, _, _ := strings.Cut(v.Node, ".")
		node = v.Node + separator
		short = host + separator
	}
	sentence := v.sentence
	if v.Again && !v.Over {
		sentence += " (reminder)"
	}
	fits := func(line string) bool { return utf8.RuneCountInString(line) <= limit }
	brief := strings.Replace(short, isDown, ": ", 1) + cmp.Or(v.brief, v.sentence)
	line := ""
	for _, line = range []string{cluster + node + sentence, cluster + short + sentence, cluster + brief, short + sentence, brief} {
		if fits(line) {
			break
		}
	}
	step := v.Remedy
	if v.firstStep != "" && strings.HasPrefix(v.Remedy, v.firstStep) {
		step = v.firstStep
	}
	if step != "" && !v.Over && fits(line+" "+step) {
		return line + " " + step
	}
	return Cut(line, limit)
}

// Cut shortens text to at most limit characters, at a word boundary if one is near.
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
