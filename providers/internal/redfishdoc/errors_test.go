package redfishdoc

import (
	"net/http"
	"strings"
	"testing"
)

// TestErrorKeepsTheExplanation covers sushy-tools, whose extended information has an ID without a text.
func TestErrorKeepsTheExplanation(t *testing.T) {
	for extended, want := range map[string]string{
		`[{"MessageId": "First"}]`:                                            "HTTP 500 (First: the outer text)",
		`{"MessageId": "First", "Message": ""}`:                               "HTTP 500 (First: the outer text)",
		`[{"MessageId": "First"}, {"MessageId": "Second", "Message": "why"}]`: "HTTP 500 (First: why)",
		`[{"MessageId": "First", "Message": "why"}]`:                          "HTTP 500 (First: why)",
		`[]`: "HTTP 500 (Outer: the outer text)",
	} {
		body := `{"error": {"code": "Outer", "message": "the outer text", "@Message.ExtendedInfo": ` + extended + `}}`
		if _, got := ParseError(http.StatusInternalServerError, []byte(body), strings.TrimSpace); got != want {
			t.Errorf("%s: got %q, want %q", extended, got, want)
		}
	}
}
