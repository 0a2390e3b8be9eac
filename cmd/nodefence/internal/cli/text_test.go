package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestJoinNames(t *testing.T) {
	names := make([]string, 0, 25)
	for i := range 25 {
		names = append(names, fmt.Sprintf("n%02d", 24-i))
	}
	if got := JoinNames(names[:2]); got != "n23, n24" {
		t.Errorf("got %q, want n23, n24", got)
	}
	if got := JoinNames(names); !strings.HasPrefix(got, "n00, ") || !strings.HasSuffix(got, ", n19 and 5 more") {
		t.Errorf("got %q, want n00 to n19 and 5 more", got)
	}
}

func TestPrintableLines(t *testing.T) {
	if got := PrintableLines("line 1: a\tb\nline 2: \x1b[2J"); got != "line 1: a\\tb\nline 2: \\x1b[2J" {
		t.Errorf("got %q, want every control character escaped except the newline", got)
	}
}
