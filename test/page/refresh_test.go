package page

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/peers"
)

// smallPhone is what a phone's browser leaves of its screen.
var smallPhone = screen{name: "phone", width: 390, height: 720, touch: true}

func openPhone(t *testing.T) browser {
	t.Helper()
	return open(t.Context(), t, peers.Require(t, "chromium"), smallPhone)
}

// until waits, without navigating, until an expression is true. An error is retried, because the page may be loading.
func (b browser) until(t *testing.T, expression string) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if done, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](expression)); err == nil && done {
			return
		}
	}
	t.Fatalf("never true: %s\n%s", expression, evaluate[string](t, b, `document.body.innerText`))
}

func shows(text string) string {
	return fmt.Sprintf(`document.body.innerText.toLowerCase().includes(%q)`, strings.ToLower(text))
}

// checkEqualsReload checks that the refreshes have produced the elements, links and commands of a freshly loaded page.
func (b browser) checkEqualsReload(t *testing.T) {
	t.Helper()
	const outline = `[...document.querySelectorAll("body *:not(svg *)")].map(e => e.localName + " " + e.className + " " + (e.getAttribute("href") || "") + (e.matches(".command, h1, h3") ? e.textContent : "")).join("\n")`
	got := evaluate[string](t, b, outline)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(evaluate[string](t, b, `location.href`))))
	if want := evaluate[string](t, b, outline); got != want {
		t.Errorf("got this page after a refresh:\n%s\nwant:\n%s", got, want)
	}
}

func TestRefreshKeepsFocusAndSelection(t *testing.T) {
	const command, link = "nodefence confirm-off node-2 --reason WHY", `a[href^="/fleet/cases/node-2"]`
	first, second, third := heldCase(t, "node-1", pulledPlug), heldCase(t, "node-2", pulledPlug), heldCase(t, "node-3", hang)
	s, b := newFakeSite(t, second), openPhone(t)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	evaluate[bool](t, b, `document.querySelector('`+link+`').focus(); getSelection().selectAllChildren(document.querySelector(".command")); true`)
	for _, step := range []struct {
		title string
		cases []*v1alpha1.FencingCase
	}{
		{"2 nodes need", []*v1alpha1.FencingCase{third, second}},                              // Another card appears.
		{"3 nodes need", []*v1alpha1.FencingCase{heldCase(t, "node-4", hang), second, third}}, // The cards change places.
	} {
		s.set(step.cases...)
		b.until(t, shows(step.title))
		if got := evaluate[string](t, b, `getSelection().toString().trim()`); got != command {
			t.Errorf("%s: got the selection %q, want %q", step.title, got, command)
		}
		if !evaluate[bool](t, b, `document.activeElement.matches('`+link+`')`) {
			t.Errorf("%s: the link has lost the focus", step.title)
		}
	}
	s.set(first)
	b.until(t, shows("1 node needs"))
	if got := evaluate[string](t, b, `getSelection().toString().trim()`); got != "" {
		t.Errorf("got the selection %q after its node recovered, want none", got)
	}
	b.checkEqualsReload(t)
}

// Cards with more nodes come first, so the focused card moves down by more than a screen.
func TestRefreshKeepsTheFocusOnTheScreen(t *testing.T) {
	own := heldCase(t, "node-9", hang)
	s, b := newFakeSite(t, own), openPhone(t)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	b.until(t, shows("node-9"))
	evaluate[bool](t, b, `document.querySelector("h3 a").focus(); true`)
	const paused = "node paused=maintenance\n" + hang
	s.set(own, heldCase(t, "node-1", pulledPlug), heldCase(t, "node-2", pulledPlug), heldCase(t, "node-3", paused), heldCase(t, "node-4", paused))
	b.until(t, shows("5 nodes need"))
	const position = `(({top, bottom}) => [top, bottom, innerHeight, scrollY])(document.activeElement.getBoundingClientRect())`
	got := evaluate[[]float64](t, b, position)
	if top, bottom, screen, scrolled := got[0], got[1], got[2], got[3]; top < 0 || bottom > screen || bottom+scrolled <= screen {
		t.Errorf("got the focus at %.0f to %.0f px of %.0f after scrolling by %.0f, want it below the first screen, and visible", top, bottom, screen, scrolled)
	}
	b.screenshot(t, "focus")
}

// selectText selects the text of the first element for a selector.
func (b browser) selectText(t *testing.T, selector string) (text string) {
	t.Helper()
	return evaluate[string](t, b, fmt.Sprintf(`getSelection().selectAllChildren(document.querySelector(%q)); getSelection().toString()`, selector))
}

func TestRefreshKeepsASelectionThatMoves(t *testing.T) {
	held := heldCase(t, "node-1", pulledPlug)
	rewritten := held.DeepCopy()
	for i := range rewritten.Status.Witnesses[0].Readings {
		at := &rewritten.Status.Witnesses[0].Readings[i].AskedAt
		at.Time = at.Add(time.Minute)
	}
	rewritten.Status.Hold.Message = "the readings have changed"
	for name, tt := range map[string]struct {
		path, selector, shows string
		next                  []*v1alpha1.FencingCase
	}{
		"a workload to another section": {"/fleet", ".workloads a", "In progress", []*v1alpha1.FencingCase{heldCase(t, "node-1", pulledPlug+"\nbmc ok\nrun 32s")}},
		"a node into a fold":            {"/fleet", "h3 a", "2 nodes need", []*v1alpha1.FencingCase{held, heldCase(t, "node-2", pulledPlug)}},
		"a reading to another row":      {"/fleet/cases/" + held.Name, "#evidence ~ table td:last-child", "have changed", []*v1alpha1.FencingCase{rewritten}},
	} {
		t.Run(name, func(t *testing.T) {
			s, b := newFakeSite(t, held), openPhone(t)
			must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+tt.path)))
			b.until(t, shows("node-1"))
			want := b.selectText(t, tt.selector)
			s.set(tt.next...)
			b.until(t, shows(tt.shows))
			if got := evaluate[string](t, b, `getSelection().toString()`); got != want || want == "" {
				t.Errorf("got the selection %q, want %q", got, want)
			}
		})
	}
}

func TestRefreshKeepsAFoldOpen(t *testing.T) {
	first, second := heldCase(t, "node-1", pulledPlug), heldCase(t, "node-2", pulledPlug)
	s, b := newFakeSite(t, first), openPhone(t)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet"), chromedp.Click(chromedp.CSS("summary"))))
	s.set(first, second, heldCase(t, "node-3", hang))
	b.until(t, shows("3 nodes need"))
	if got := evaluate[[]string](t, b, `[...document.querySelectorAll("details[open] summary")].map((s) => s.textContent)`); len(got) != 1 || !strings.Contains(got[0], "2 nodes") {
		t.Errorf("got the open folds %q, want only that of the two nodes", got)
	}
}

// A failover's steps move the card between the sections, and the second node regroups it.
func TestFoldStaysOpenThroughAFailover(t *testing.T) {
	const state = `(() => { const fold = document.activeElement.closest("details"); return document.activeElement.localName + " " + fold?.open + " " + !!fold?.querySelector('[href^="/fleet/cases/node-2"]'); })()`
	const waits, off = "policy mode=Fence\nkubelet stops\nrun 4m", "policy mode=Fence\nkubelet stops\nrun until=PoweringOff"
	at := func(node, scenario string, workloads ...string) *v1alpha1.FencingCase {
		fc := caseOf(t, node, scenario, time.Minute, workloads...)
		fc.Name = node + "-case"
		return fc
	}
	const db = "StatefulSet shop/db"
	s, b := newFakeSite(t, at("node-2", waits, db)), openPhone(t)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	b.until(t, shows("1 node needs attention"))
	evaluate[bool](t, b, `document.querySelector("summary").focus(); true`)
	must(t, chromedp.Do(b.ctx, chromedp.KeyEvent(kb.Enter)))
	const step = `document.querySelector(".steps [aria-current]")?.textContent === `
	for _, next := range []struct {
		until string
		cases []*v1alpha1.FencingCase
	}{
		{step + `"Powering off"`, []*v1alpha1.FencingCase{at("node-2", off, db)}},
		{step + `"Evacuating"`, []*v1alpha1.FencingCase{at("node-2", off+"\nrun until=Tainted", db)}},
		{shows("2 nodes are failing over"), []*v1alpha1.FencingCase{at("node-1", off+"\nrun until=Tainted", db), at("node-2", off+"\nrun until=Tainted", db)}},
		{step + `"Workloads run"`, []*v1alpha1.FencingCase{at("node-2", "machine loses-power\nrun 2m", db)}},
		{shows("Can wait until"), []*v1alpha1.FencingCase{at("node-2", "machine loses-power\nrun 2m")}},
	} {
		s.set(next.cases...)
		b.until(t, next.until)
		if got, want := evaluate[string](t, b, state), "summary true true"; got != want {
			t.Fatalf("at %s: got the focused element, its fold's state and whether that has the node as %q, want %q", next.until, got, want)
		}
	}
}

func TestKeyboardCopiesTheCommand(t *testing.T) {
	const command = "nodefence fence node-1 --reason WHY"
	s, b := newFakeSite(t, heldCase(t, "node-1", hang)), openPhone(t)
	s.addRack("rack-a", "node-%d", 1, 100)
	b.visit(t, s.URL+"/fleet")
	evaluate[bool](t, b, `navigator.clipboard.writeText = async (text) => { window.copied = text; }; true`)
	var stops []string
	for !slices.Contains(stops, "List all cases (1)") && len(stops) < 25 {
		must(t, chromedp.Do(b.ctx, chromedp.KeyEvent(kb.Tab)))
		stop := evaluate[string](t, b, `document.activeElement.textContent`)
		stops = append(stops, stop)
		if got := evaluate[string](t, b, `getSelection().toString()`); stop == command && got != command {
			t.Errorf("the focus on the command selected %q", got)
		}
		if stop == "Copy" {
			must(t, chromedp.Do(b.ctx, chromedp.KeyEvent(kb.Enter)))
			b.until(t, fmt.Sprintf(`window.copied === %q`, command))
		}
	}
	if !slices.Contains(stops, command) || !slices.Contains(stops, "Copy") || !slices.Contains(stops, "List all cases (1)") {
		t.Errorf("got the tab stops %q, want the command, its button, and the last link without the tiles before it", stops)
	}
}

func TestRefreshKeepsTheLineBeingRead(t *testing.T) {
	const line = `document.querySelector(".timeline li:nth-last-child(3)")`
	fc := heldCase(t, "node-1", hang)
	s, b := newFakeSite(t, fc), openPhone(t)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet/cases/"+fc.Name)))
	before := evaluate[float64](t, b, line+`.scrollIntoView({block: "center"}); `+line+`.getBoundingClientRect().top`)
	for i := range 15 {
		entry := fc.Status.Timeline[len(fc.Status.Timeline)-1]
		entry.At.Time, entry.Message = entry.At.Add(time.Second), fmt.Sprint("new entry ", i)
		fc.Status.Timeline = append(fc.Status.Timeline, entry)
	}
	s.set(fc)
	b.until(t, shows("new entry 14"))
	if after := evaluate[float64](t, b, line+`.getBoundingClientRect().top`); after < before-2 || after > before+2 {
		t.Errorf("the line has moved from %.0f px to %.0f px", before, after)
	}
	b.checkEqualsReload(t)
}

func TestFailedRefreshIsShown(t *testing.T) {
	s, b := newFakeSite(t), openPhone(t)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	s.failure.Store(http.StatusServiceUnavailable)
	b.until(t, shows("This page is out of date"))
	s.failure.Store(http.StatusUnauthorized)
	b.until(t, shows("sign in with a new token"))
	s.failure.Store(0)
	b.until(t, "!"+shows("This page is out of date"))
}

func TestStoppedRefreshStaysStopped(t *testing.T) {
	s, b := newFakeSite(t, heldCase(t, "node-1", hang)), openPhone(t)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	for _, step := range []struct{ link, shows string }{
		{"#toggle", "Start auto-refresh"}, {`a[href^="/fleet/cases/node-1"]`, "Case of node-1"}, {`a[href^="/fleet/namespaces/shop"]`, "Affected now"},
	} {
		evaluate[bool](t, b, `document.querySelector('`+step.link+`').click(); true`)
		b.until(t, shows(step.shows)+` && document.readyState === "complete"`)
		if evaluate[bool](t, b, `document.body.hasAttribute("data-live")`) {
			t.Errorf("the page refreshes again after %s", step.link)
		}
	}
}

func TestRefreshWorksWithoutScripts(t *testing.T) {
	s, b := newFakeSite(t), openPhone(t)
	_, err := chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	must(t, err)
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
	s.set(heldCase(t, "node-1", hang))
	b.until(t, shows("nodefence fence node-1"))
}

func TestKeyboardReachesACase(t *testing.T) {
	openPhone(t).checkKeyboard(t, newFakeSite(t, heldCase(t, "node-1", hang)).URL+"/fleet")
}

func TestCommandIsOnAPhonesFirstScreen(t *testing.T) {
	b := openPhone(t)
	for name, scenario := range map[string]string{"hang": hang, "hang in mode Fence": hangInFence, "pulled plug": pulledPlug} {
		for _, nodes := range [][]string{{"node-1"}, {"worker-01.prod.example.com"}, {"node-1", "node-2", "node-3"}} {
			var cases []*v1alpha1.FencingCase
			for _, node := range nodes {
				cases = append(cases, heldCase(t, node, scenario))
			}
			s := newFakeSite(t, cases...)
			for view, path := range map[string]string{"overview": "/fleet", "case": "/fleet/cases/" + cases[0].Name} {
				t.Run(strings.Join(append([]string{name, view}, nodes...), ", "), func(t *testing.T) {
					b.visit(t, s.URL+path)
					b.checkOnFirstScreen(t, ".command")
					if view == "overview" {
						b.checkOnFirstScreen(t, ".workloads")
					}
					b.checkWidth(t)
				})
			}
		}
	}
}
