package webhook

import (
	"os"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) { providertest.Page(t, "webhook", options{}) }

// TestDocumentedSignature checks the example signature on the driver's page, which authors of endpoints use as a
// test vector.
func TestDocumentedSignature(t *testing.T) {
	page, err := os.ReadFile("../../docs/providers/webhook.md")
	if err != nil {
		t.Fatal(err)
	}
	find := func(before string) string {
		_, rest, _ := strings.Cut(string(page), before)
		line, _, _ := strings.Cut(rest, "\n")
		return line
	}
	body := `{"version":1,"action":` + find(`    {"version":1,"action":`)
	if want := providers.Sign("key", "question", find("Nodefence-Time: "), find("Nodefence-Nonce: "), []byte(body)); !strings.Contains(string(page), "`"+want+"`") {
		t.Errorf("the page lacks the signature %s of %s", want, body)
	}
}
