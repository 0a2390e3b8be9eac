package fencing_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// caseHold matches a case's hold and its fields, but not the proof window Policy.Hold.
var caseHold = regexp.MustCompile(`(^|\.)[^p.]\w*\.Hold(\.\w+)?$`)

// holdWrites returns the assignments to a hold in a file, and the pointers through which one could be changed.
func holdWrites(file *ast.File) (found []ast.Expr) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return n.Name.Name != "dropFutureTimes"
		case *ast.AssignStmt:
			found = append(found, n.Lhs...)
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				found = append(found, n.X)
			}
		}
		return true
	})
	return slices.DeleteFunc(found, func(e ast.Expr) bool { return !caseHold.MatchString(types.ExprString(e)) })
}

func TestOneFileWritesHolds(t *testing.T) {
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	files := token.NewFileSet()
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		writes := holdWrites(file)
		if name == "decide_hold.go" {
			if len(writes) == 0 {
				t.Error("found no write in decide_hold.go, so this test would miss others too")
			}
			continue
		}
		for _, e := range writes {
			t.Errorf("%s writes %s; call a method of decide_hold.go instead", files.Position(e.Pos()), types.ExprString(e))
		}
	}
}
