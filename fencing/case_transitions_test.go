package fencing_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/golden"
)

func TestCanBecome(t *testing.T) {
	for _, tt := range []struct {
		from, to fencing.CaseState
		want     bool
	}{
		{fencing.Tainted, fencing.Tainted, true},
		{fencing.Tainted, fencing.Distrusted, true},
		{fencing.NoCase, fencing.Tainting, true},
		{fencing.Suspected, fencing.Untainting, false},
		{fencing.Tainted, fencing.PoweringOffMachine, false},
		{fencing.Distrusted, fencing.Tainting, false},
		{fencing.Closed, fencing.Distrusted, false},
		{fencing.Suspected, fencing.NoCase, false},
	} {
		if got := tt.from.CanBecome(tt.to); got != tt.want {
			t.Errorf("from %q to %q: got %t, want %t", tt.from, tt.to, got, tt.want)
		}
	}
}

// TestArchitecturePage compares the page's state diagram with the transitions; -update writes it.
func TestArchitecturePage(t *testing.T) {
	name := func(s fencing.CaseState) string {
		switch s {
		case fencing.NoCase:
			return "[*]"
		case fencing.AnyOpenState:
			return "Open"
		}
		return s.String()
	}
	var b strings.Builder
	b.WriteString("```mermaid\nstateDiagram-v2\n    state \"Any open state\" as Open\n")
	for _, tr := range fencing.Transitions {
		fmt.Fprintf(&b, "    %s --> %s: %s\n", name(tr.From), name(tr.To), tr.Cause)
	}
	b.WriteString("```\n")
	golden.Section(t, "../docs/development/architecture.md", "<!-- generated: transitions -->\n", "<!-- end of transitions -->\n", b.String())
}
