package ui

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/view/impact"
)

// TestFragile checks that the overview lists the workloads that would not survive the loss of one node, and omits the
// section if the analysis has not run.
func TestFragile(t *testing.T) {
	api := &apiServer{}
	const title = "would not survive the loss of one node"
	if _, body := newSite(t, api).get(t, Root); strings.Contains(body, title) {
		t.Errorf("the page has the section, although no analysis has run:\n%s", body)
	}
	api.fragile = impact.Fragile{At: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), Total: 3, First: []impact.FragileWorkload{
		{Name: "StatefulSet shop/db", Node: "node-3", Why: "its volume <local-7> is a disk of that node", Remedy: "Keep copies on other nodes"},
	}}
	status, body := newSite(t, api).get(t, Root)
	if status != http.StatusOK {
		t.Fatalf("got status %d, want 200", status)
	}
	for _, want := range []string{title, "3 workloads", `<a href="/fleet/namespaces/shop">shop statefulset/db</a>`, "node-3", "its volume &lt;local-7&gt; is a disk", "Keep copies", "nodefence impact --each"} {
		if !strings.Contains(body, want) {
			t.Errorf("the page lacks %q:\n%s", want, body)
		}
	}
}
