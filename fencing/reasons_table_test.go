package fencing

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestReasonColumns checks that every row sets every column, and that its columns agree. TestReasons checks that every
// constant has a row, and checks the wording.
func TestReasonColumns(t *testing.T) {
	page, err := os.ReadFile("../docs/safety.md")
	if err != nil {
		t.Fatal(err)
	}
	for r, row := range reasonTable {
		if row.severity < neverHolds || row.severity > critical || row.grouping < perCase || row.grouping > perStorm || row.alert == "" {
			t.Errorf("%s: severity %d, grouping %d or alert %q is unset or invalid", r, row.severity, row.grouping, row.alert)
		}
		for _, rule := range []safetyRule{row.holdRule, row.doubtRule} {
			if rule != noRule && (rule == "" || !strings.Contains(string(page), "# "+string(rule))) {
				t.Errorf("%s: %q is neither noRule nor a heading in docs/safety.md", r, rule)
			}
		}
		if holds := row.severity != neverHolds; holds != (row.alert != noAlert) || !holds && row.grouping != perCase {
			t.Errorf("%s: a reason has an alert if and only if it can hold a case, and only a hold can be grouped", r)
		}
		if row.answer < noAnswer || row.answer > declinesLate || (row.answer == noAnswer) != (row.severity == neverHolds) {
			t.Errorf("%s: a reason has an answer for detectors if and only if it can hold a case", r)
		}
		// Entry.InOutageAlert recognises a shared hold in a timeline by its lowered severity.
		if row.grouping == perOutage && row.severity != warning {
			t.Errorf("%s: only a warning can be grouped per outage", r)
		}
	}
}

// TestReasonsInUseHaveTheirColumns checks the table against the code: a reason that is passed to hold or holdAfter is
// declared as a hold, and the reason of an inconclusive verdict has a rule and can hold a case.
func TestReasonsInUseHaveTheirColumns(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]Reason{}
	var holds, doubts []string
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ValueSpec:
				if nameOf(n.Type) == "Reason" && len(n.Values) == 1 {
					values[n.Names[0].Name] = Reason(strings.Trim(n.Values[0].(*ast.BasicLit).Value, `"`))
				}
			case *ast.CallExpr:
				if callee := nameOf(n.Fun); callee == "hold" || callee == "holdAfter" {
					holds = append(holds, nameOf(n.Args[len(n.Args)-2]))
				}
			case *ast.CompositeLit:
				if kind := fieldOf(n, "Kind"); kind == "Unverifiable" || kind == "Rebooting" {
					doubts = append(doubts, fieldOf(n, "Reason"))
				}
			}
			return true
		})
	}
	if len(holds) < 20 || len(doubts) < 15 {
		t.Fatalf("found only %d holds and %d inconclusive verdicts", len(holds), len(doubts))
	}
	for _, name := range append(holds, doubts...) {
		if r, constant := values[name]; constant && reasonTable[r].severity == neverHolds {
			t.Errorf("%s can hold a case, but its row says neverHolds", name)
		}
	}
	for _, name := range doubts {
		if r, constant := values[name]; constant && reasonTable[r].doubtRule == noRule {
			t.Errorf("%s is the reason of an inconclusive verdict, but its row has no doubtRule", name)
		}
	}
}

// nameOf returns the name of an identifier or a selector, or "".
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// fieldOf returns the name that a literal assigns to a field, or "".
func fieldOf(literal *ast.CompositeLit, field string) string {
	for _, e := range literal.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok && nameOf(pair.Key) == field {
			return nameOf(pair.Value)
		}
	}
	return ""
}
