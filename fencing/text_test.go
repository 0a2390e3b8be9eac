package fencing_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/nodefence/nodefence/fencing"
)

func TestTruncate(t *testing.T) {
	const text = "aé日😀 zé日😀"
	for limit := range len(text) + 2 {
		got := fencing.Truncate(text, limit)
		kept, marked := strings.CutSuffix(got, "…")
		if len(got) > limit || !utf8.ValidString(got) || !strings.HasPrefix(text, kept) {
			t.Errorf("limit %d: got %q, want a valid UTF-8 prefix within the limit", limit, got)
		}
		if fits := limit >= len(text); fits != (got == text) || !fits && got != "" && !marked {
			t.Errorf("limit %d: got %q, want the whole text if it fits and an ellipsis otherwise", limit, got)
		}
		if again := fencing.Truncate(got, limit); again != got {
			t.Errorf("limit %d: truncating %q again produced %q, want no change", limit, got, again)
		}
	}
}
