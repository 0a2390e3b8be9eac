package page

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/nodefence/nodefence/test/peers"
)

// axePackage is an automated accessibility checker (https://github.com/dequelabs/axe-core). It is third-party code, so
// the test downloads it instead of vendoring it.
const axePackage = "axe-core@4.14.1"

// fetchAxe downloads axePackage and returns its script.
func fetchAxe(t *testing.T) string {
	t.Helper()
	npm, dir := peers.Require(t, "npm"), t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	install := exec.CommandContext(ctx, npm, "install", "--no-save", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", dir, axePackage)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("fetch %s: %v\n%s", axePackage, err, out)
	}
	program, err := os.ReadFile(filepath.Join(dir, "node_modules", "axe-core", "axe.min.js"))
	must(t, err)
	return string(program)
}

type screen struct {
	name          string
	width, height int64
	dark, touch   bool
}

// browser is a tab with an emulated screen.
type browser struct{ ctx context.Context }

func open(ctx context.Context, t *testing.T, chromium string, s screen) browser {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{chromedp.ExecPath(chromium), chromedp.Headless, chromedp.NoFirstRun}
	for _, name := range []string{"disable-gpu", "disable-quic", "disable-background-networking", "disable-component-update", "disable-sync"} {
		options = append(options, chromedp.Flag(name, true))
	}
	if os.Geteuid() == 0 { // Chromium's sandbox does not start as root.
		options = append(options, chromedp.NoSandbox)
	}
	ctx, end := chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(end)
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	scheme, view := "light", chromedp.EmulateViewport(s.width, s.height)
	if s.dark {
		scheme = "dark"
	}
	if s.touch {
		view = chromedp.EmulateViewport(s.width, s.height, chromedp.EmulateMobile, chromedp.EmulateTouch)
	}
	must(t, chromedp.Do(ctx, view))
	_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	must(t, err)
	return browser{ctx}
}

// visit opens a page without automatic refresh, and returns its text.
func (b browser) visit(t *testing.T, url string) string {
	t.Helper()
	for {
		must(t, chromedp.Do(b.ctx, chromedp.Navigate(withoutRefresh(url))))
		if text := evaluate[string](t, b, `document.querySelector("main").innerText`); !strings.HasPrefix(strings.TrimSpace(text), "Loading") {
			return text
		}
	}
}

// await reloads a page until it contains want.
func (b browser) await(t *testing.T, url, want string) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		text := b.visit(t, url)
		if containsText(text, want) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the page never contained %q:\n%s", want, text)
		}
	}
}

// containsText ignores case, because the style sheet capitalises some headings.
func containsText(text, want string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(want))
}

func evaluate[T any](t *testing.T, b browser, script string) T {
	t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
	must(t, err)
	return v
}

// withoutRefresh returns the address with automatic refresh disabled.
func withoutRefresh(address string) string {
	if strings.Contains(address, "?") {
		return address + "&still"
	}
	return address + "?still"
}

// checkWidth checks that the page needs no horizontal scrolling.
func (b browser) checkWidth(t *testing.T) {
	t.Helper()
	if over := evaluate[int](t, b, `document.scrollingElement.scrollWidth - innerWidth`); over > 0 {
		t.Errorf("the page is %d px wider than the screen", over)
	}
}

// checkTables checks that no table breaks a word or a name that could fit on a line, or squeezes its last column.
func (b browser) checkTables(t *testing.T) {
	t.Helper()
	found := evaluate[[]string](t, b, `[...document.querySelectorAll("tbody :is(th, td)")].flatMap((cell) => {
		const wrong = [], walker = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
		while (walker.nextNode()) {
			const text = walker.currentNode, isName = text.parentElement.closest(".node, .name");
			for (const word of text.data.matchAll(isName ? /\S+/g : /\w+/g)) {
				const range = new Range();
				range.setStart(text, word.index);
				range.setEnd(text, word.index + word[0].length);
				const lines = [...range.getClientRects()], width = lines.reduce((sum, line) => sum + line.width, 0);
				if (new Set(lines.map((line) => line.top)).size > 1 && width < 230) wrong.push("breaks " + word[0]);
			}
		}
		if (!cell.nextElementSibling && cell.offsetWidth > 0 && cell.offsetWidth < 230) wrong.push("has only " + cell.offsetWidth + " px for " + cell.textContent);
		return wrong;
	})`)
	if len(found) > 0 {
		t.Errorf("a table %s", strings.Join(found, "; "))
	}
}

// checkOnFirstScreen checks that the first element for each selector needs no scrolling.
func (b browser) checkOnFirstScreen(t *testing.T, selectors ...string) {
	t.Helper()
	for _, selector := range selectors {
		if below := evaluate[float64](t, b, fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().bottom + scrollY - innerHeight`, selector)); below > 0 {
			t.Errorf("%s ends %.0f px below the first screen", selector, below)
		}
	}
}

// checkDiagram checks that exactly one diagram is visible if the page has one, and that its labels neither overlap nor
// overflow with this host's fonts.
func (b browser) checkDiagram(t *testing.T, hasDiagram bool) {
	t.Helper()
	found := evaluate[string](t, b, `(() => {
		const shown = [...document.querySelectorAll("svg.picture")].filter(p => p.getBoundingClientRect().width > 0);
		const wrong = [];
		for (const p of shown) {
			const all = [...p.querySelectorAll("text")].map(e => ({says: e.textContent, at: e.getBoundingClientRect()}));
			const room = p.getBoundingClientRect();
			all.forEach((a, i) => {
				if (a.at.left < room.left - 1 || a.at.right > room.right + 1) wrong.push(a.says + " leaves the picture");
				for (const o of all.slice(i + 1))
					if (a.at.left < o.at.right && o.at.left < a.at.right && a.at.top + 4 < o.at.bottom && o.at.top + 4 < a.at.bottom) wrong.push(a.says + " covers " + o.says);
			});
		}
		return JSON.stringify({shown: shown.length, wrong});
	})()`)
	var diagrams struct {
		Shown int
		Wrong []string
	}
	must(t, json.Unmarshal([]byte(found), &diagrams))
	if len(diagrams.Wrong) > 0 || hasDiagram != (diagrams.Shown == 1) || !hasDiagram && diagrams.Shown > 0 {
		t.Errorf("got %d diagrams with layout problems %q, want no problems and a single diagram: %t", diagrams.Shown, diagrams.Wrong, hasDiagram)
	}
}

// checkCopy checks that one click selects exactly the command.
func (b browser) checkCopy(t *testing.T, url, command string) {
	t.Helper()
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(withoutRefresh(url)), chromedp.Click(chromedp.CSS(".command"))))
	if selected := evaluate[string](t, b, `getSelection().toString().trim()`); selected != command {
		t.Errorf("a click selected %q, want %q", selected, command)
	}
}

// checkAccessibility runs axe-core's rules on the current page.
func (b browser) checkAccessibility(t *testing.T, axe string) {
	t.Helper()
	evaluate[bool](t, b, axe+"; true")
	found := evaluate[string](t, b, `axe.run().then(r => JSON.stringify({checked: r.passes.length, violations: r.violations.map(v => ({rule: v.id, help: v.help, where: v.nodes.map(n => n.html + " " + n.failureSummary)}))}))`)
	var result struct {
		Checked    int
		Violations []struct {
			Rule, Help string
			Where      []string
		}
	}
	must(t, json.Unmarshal([]byte(found), &result))
	if result.Checked < 10 {
		t.Errorf("got %d passed rules, want at least 10: %s", result.Checked, found)
	}
	for _, v := range result.Violations {
		t.Errorf("accessibility: %s: %s: %q", v.Rule, v.Help, v.Where)
	}
}

// checkKeyboard checks that a case can be opened from the overview with the keyboard alone.
func (b browser) checkKeyboard(t *testing.T, url string) {
	t.Helper()
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(withoutRefresh(url))))
	for range 20 {
		must(t, chromedp.Do(b.ctx, chromedp.KeyEvent(kb.Tab)))
		if strings.HasPrefix(evaluate[string](t, b, `document.activeElement.getAttribute("href") || ""`), "/fleet/cases/") {
			must(t, chromedp.Do(b.ctx, chromedp.KeyEvent(kb.Enter), chromedp.WaitVisible(chromedp.ID("evidence"))))
			return
		}
	}
	t.Error("no case can be reached by the keyboard")
}

// screenshot saves the whole page if the flag -pictures is set.
func (b browser) screenshot(t *testing.T, name string) {
	t.Helper()
	if *screenshotDir == "" {
		return
	}
	png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	must(t, err)
	write(t, filepath.Join(*screenshotDir, name+".png"), png)
}
