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

const showsCount = `/\d+ of \d+ (node|pod)|no case is open/i.test(document.body.innerText)`

func TestPageOfAStoppedControllerLooksStale(t *testing.T) {
	s, b := newFakeSite(t), open(t.Context(), t, peers.Require(t, "chromium"), laptop)
	s.addRack("rack-a", "node-%d", 1, 16)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	b.until(t, shows("16 of 16 nodes are Ready, and no case is open")+" && "+shows("144 of 144 pods are Ready"))

	s.failure.Store(http.StatusAccepted) // A controller that has just started.
	b.until(t, looksStale+" && "+shows("Last known state of the nodes")+" && !"+showsCount)
	s.failure.Store(0)
	b.until(t, `document.title.startsWith("16 of 16") && !document.body.hasAttribute("data-stale") && !`+shows("out of date")+" && !"+shows("Last known"))

	s.stop()
	b.until(t, looksStale+" && "+shows("nodefence cannot be reached")+" && !"+showsCount)
	if title := evaluate[string](t, b, `document.title`); strings.Count(title, "Out of date") != 1 || strings.Contains(title, "Ready") {
		t.Errorf("got the title %q, want one mark and no count", title)
	}
	b.checkAccessibility(t, fetchAxe(t))
	b.screenshot(t, "stale")
}

func TestStaleNamespaceShowsNoCount(t *testing.T) {
	s, b := newFakeSite(t), openPhone(t)
	s.addRack("rack-a", "node-%d", 1, 2)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/namespaces/shop")))
	b.until(t, shows("shop: 18 of 18 pods are Ready"))
	b.screenshot(t, "calm-namespace")
	s.stop()
	b.until(t, looksStale+" && !"+showsCount)
	b.screenshot(t, "stale-namespace")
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
