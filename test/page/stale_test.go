package page

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/nodefence/nodefence/controller/view/ui"
	"github.com/nodefence/nodefence/test/peers"
)

const looksStale = `document.title.startsWith("Out of date: ") && document.querySelector("h1").textContent.startsWith("Out of date: ") && ` +
	`getComputedStyle(document.querySelector("h1")).filter.includes("grayscale")`

func TestPageOfAStoppedControllerLooksStale(t *testing.T) {
	s, b := newFakeSite(t), open(t.Context(), t, peers.Require(t, "chromium"), laptop)
	s.addRack("rack-a", "node-%d", 1, 16)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	b.until(t, shows("No action needed now"))

	s.failure.Store(http.StatusAccepted) // A controller that has just started.
	b.until(t, looksStale+" && "+shows("Last known: All 16 nodes are healthy"))
	s.failure.Store(0)
	b.until(t, `document.title.startsWith("No action") && !document.body.hasAttribute("data-stale") && !`+shows("out of date")+" && !"+shows("Last known"))

	s.stop()
	b.until(t, looksStale+" && "+shows("nodefence cannot be reached")+" && !"+shows("No case is open"))
	if title := evaluate[string](t, b, `document.title`); strings.Count(title, "Out of date") != 1 || strings.Contains(title, "No action") {
		t.Errorf("got the title %q, want one mark and no all-clear", title)
	}
	b.checkAccessibility(t, fetchAxe(t))
	b.screenshot(t, "stale")
}

func TestPageWithoutItsScriptPromisesNoRefresh(t *testing.T) {
	s, b := newFakeSite(t), openPhone(t)
	s.noScript.Store(true)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	b.until(t, shows("Auto-refresh has not started")+" && !"+shows("Stop auto-refresh"))
}

func TestOwnerFindsTheirNamespaceFromARefusal(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := ui.Landing(r); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
			return
		}
		ui.Refuse(w, r, http.StatusForbidden, "the token's user does not have permission to view this page")
	}))
	t.Cleanup(server.Close)
	b := openPhone(t)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(server.URL+"/fleet")))
	b.checkWidth(t)
	b.screenshot(t, "refusal")
	evaluate[bool](t, b, `document.querySelector("input").value = "my-shop"; document.querySelector("button").click(); true`)
	b.until(t, `location.pathname === "/namespaces/my-shop"`)
}
