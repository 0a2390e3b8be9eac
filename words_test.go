package nodefence

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// mostWords is how many may be written by hand, on all pages together.
const mostWords = 38000

// madePages are written by programs from their first line to their last.
var madePages = []string{"docs/reasons.md", "docs/mutations.md"}

// noProse is what programs write into a page, blocks of code, and where links lead.
var noProse = []*regexp.Regexp{
	regexp.MustCompile(`(?s)<!-- (made from|measured:) .*?<!-- end.*?-->`),
	regexp.MustCompile("(?ms)^ *```.*?^ *```"),
	regexp.MustCompile(`(?m)^\n(^    .*\n)+`),
	regexp.MustCompile(`\]\([^)]*\)`),
}

// words counts what stands between blanks and has a letter or a digit.
func words(page string) (count int) {
	for _, other := range noProse {
		page = other.ReplaceAllString(page, "")
	}
	for word := range strings.FieldsSeq(page) {
		if strings.ContainsFunc(word, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) {
			count++
		}
	}
	return count
}

func TestWords(t *testing.T) {
	for page, want := range map[string]int{
		"# One\n\n| two | `three` |\n|---|---|\n":      3,
		"one [two](a.md), 3":                           3,
		"one\n\n    make test\n    make lint\n\ntwo\n": 2,
		"- one\n  - two\n    three\n":                  3,
		"```yaml\na: b\n```\none\n```\nc\n```\n":       1,
		"<!-- made from x -->\na\n<!-- end -->\none\n<!-- measured: y -->\nb\n<!-- end of y -->\n": 1,
	} {
		if got := words(page); got != want {
			t.Errorf("%d words, want %d, in %q", got, want, page)
		}
	}
}

// TestManualIsShort tells with -v where the words are.
func TestManualIsShort(t *testing.T) {
	all := pages(t)
	sum := 0
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !slices.Contains(madePages, name) {
			count := words(all[name])
			t.Logf("%6d %s", count, name)
			sum += count
		}
	}
	t.Logf("%6d in all", sum)
	if sum > mostWords {
		t.Errorf("%d words are written by hand, and %d may be: say each thing once, or let the code say it", sum, mostWords)
	}
}

// mostToRead is half an hour at 200 words a minute.
const mostToRead = 30 * 200

// TestFirstPagesTakeHalfAnHour counts all that a newcomer reads, commands and what they print, too.
func TestFirstPagesTakeHalfAnHour(t *testing.T) {
	all := pages(t)
	sum := len(strings.Fields(all["README.md"]))
	listed := regexp.MustCompile(`(?m)^\d\. \[.*\]\((docs/manual/.*)\)$`).FindAllStringSubmatch(all["README.md"], -1)
	for _, m := range listed {
		sum += len(strings.Fields(all[m[1]]))
		delete(all, m[1])
	}
	for name := range all {
		if strings.HasPrefix(name, "docs/manual/") {
			t.Errorf("README.md does not list %s", name)
		}
	}
	t.Logf("%d words in README.md and %d pages", sum, len(listed))
	if len(listed) == 0 || sum > mostToRead {
		t.Errorf("a newcomer reads %d words on %d pages, and has time for %d: move to the reference what can be looked up", sum, len(listed), mostToRead)
	}
}
