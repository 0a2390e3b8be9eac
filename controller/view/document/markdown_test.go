package document_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/controller/view/document"
)

// TestMarkdownEscapesLinks checks that a backslash in the input does not cancel the backslash that escapes a
// link.
func TestMarkdownEscapesLinks(t *testing.T) {
	const wrote = `\[look here](https://example.com)`
	doc := document.Document{{Title: wrote, Text: []string{wrote}, Head: []string{"why"}, Rows: []document.Row{{Cells: []string{wrote}}}}}
	if out := doc.Markdown(); strings.Count(out, `\\\[look here]`) != 3 {
		t.Errorf("want the link escaped 3 times, got:\n%s", out)
	}
}
