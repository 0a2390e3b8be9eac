package reporting

import (
	"strings"
	"testing"
	"unicode/utf8"
)

// TestCut checks that an Event's message fits the API server's limit of 1024 bytes, and that no character is split.
func TestCut(t *testing.T) {
	for _, s := range []string{"", "short", strings.Repeat("a", 1000), strings.Repeat("a", 1001), strings.Repeat("é", 700), "a" + strings.Repeat("é", 700), strings.Repeat("漢", 900)} {
		got := Cut(s)
		if len(got) > 1024 || !utf8.ValidString(got) || len(s) <= 1000 && got != s || len(s) > 1000 && len(got) < 990 {
			t.Errorf("%d bytes became %d (valid UTF-8: %t), want valid text that is unchanged or cut to about 1000 bytes", len(s), len(got), utf8.ValidString(got))
		}
	}
}
