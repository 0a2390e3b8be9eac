package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/check"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
	"github.com/nodefence/nodefence/providers/capture"
	"github.com/nodefence/nodefence/test/golden"
)

// TestProviders checks that every driver is listed with its capabilities, and has its own documentation page and sample.
func TestProviders(t *testing.T) {
	out, _, err := run(t, "providers", "-o", "json")
	var listed map[string]providers.About
	if err != nil || json.Unmarshal([]byte(out), &listed) != nil {
		t.Fatalf("got error %v, want valid JSON\n%s", err, out)
	}
	names := slices.Sorted(maps.Keys(all.Registry()))
	if got := slices.Sorted(maps.Keys(listed)); !slices.Equal(got, names) {
		t.Errorf("got the drivers %q, want %q", got, names)
	}
	table, _, err := run(t, "providers")
	for _, name := range names {
		a := listed[name]
		if a.Machines == "" || a.Identity == "" || a.ToRead == "" || a.PowerOff != (a.ToPowerOff != "") {
			t.Errorf("%s: got %+v, want a complete description", name, a)
		}
		if err != nil || !strings.Contains(table, "\n"+name+" ") {
			t.Errorf("%v: no line for %s in\n%s", err, name, table)
		}
		for _, file := range []string{"docs/providers/" + name + ".md", "config/samples/" + name + ".yaml"} {
			if _, err := os.Stat(filepath.Join("..", "..", file)); err != nil {
				t.Error(err)
			}
		}
	}
}

// TestProvidersPage checks that the tables in the driver overview match the drivers and the captures.
func TestProvidersPage(t *testing.T) {
	const page = "../../docs/providers/README.md"
	body, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	drivers := "| driver | for | identifies the machine by | can |\n|---|---|---|---|\n"
	about := all.About()
	for _, name := range slices.Sorted(maps.Keys(about)) {
		a := about[name]
		drivers += fmt.Sprintf("| [%s](%s.md) | %s | %s | %s |\n", name, name, a.Machines, a.Identity, strings.Join(check.Abilities(a), ", "))
	}
	seen := "| vendor | model | firmware | driver | what the capture shows |\n|---|---|---|---|---|\n" + strings.Join(capturedHardware(t), "")
	want := replaceSection(t, replaceSection(t, string(body), "drivers", drivers), "seen", seen)
	golden.File(t, page, want)
}

// replaceSection replaces the text between the two HTML comments with the given name.
func replaceSection(t *testing.T, page, name, part string) string {
	t.Helper()
	before, rest, begins := strings.Cut(page, "<!-- "+name+" -->\n")
	_, after, ends := strings.Cut(rest, "<!-- end of "+name+" -->\n")
	if !begins || !ends {
		t.Fatalf("the page has no markers for %q", name)
	}
	return before + "<!-- " + name + " -->\n" + part + "<!-- end of " + name + " -->\n" + after
}

// capturedHardware returns a table row for each capture that identifies its hardware.
func capturedHardware(t *testing.T) (lines []string) {
	t.Helper()
	files, err := filepath.Glob("../../providers/*/testdata/captures/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no captures: %v", err)
	}
	for _, name := range files {
		c, err := capture.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		if s := c.Seen; s != nil {
			lines = append(lines, fmt.Sprintf("| %s | %s | %s | %s | %s |\n", s.Vendor, cli.OrDash(s.Model), cli.OrDash(s.Firmware), c.Driver, c.What))
		}
	}
	slices.Sort(lines)
	return lines
}
