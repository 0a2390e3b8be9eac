package fencing_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// source is the package's code, without its tests.
type source struct {
	positions *token.FileSet
	files     map[string]*ast.File
}

func parseSource(t *testing.T) source {
	t.Helper()
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	s := source{token.NewFileSet(), map[string]*ast.File{}}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		s.files[name], err = parser.ParseFile(s.positions, name, nil, parser.SkipObjectResolution|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// functions returns the functions and methods of a file.
func functions(file *ast.File) (all []*ast.FuncDecl) {
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok {
			all = append(all, f)
		}
	}
	return all
}

// maxTerms is the most terms that a reader can audit in one condition.
const maxTerms = 5

// logical returns n if it is a conjunction or a disjunction.
func logical(n ast.Node) (*ast.BinaryExpr, bool) {
	b, ok := n.(*ast.BinaryExpr)
	return b, ok && (b.Op == token.LAND || b.Op == token.LOR)
}

func countTerms(e ast.Expr) int {
	e = ast.Unparen(e)
	if not, ok := e.(*ast.UnaryExpr); ok {
		return countTerms(not.X)
	}
	if b, ok := logical(e); ok {
		return countTerms(b.X) + countTerms(b.Y)
	}
	return 1
}

// conditionProblem says what makes a condition hard to read, or returns "".
func conditionProblem(n ast.Node) string {
	b, ok := logical(n)
	if !ok {
		return ""
	}
	for _, operand := range []ast.Expr{b.X, b.Y} {
		if inner, ok := logical(operand); ok && inner.Op != b.Op {
			return "the condition mixes && and || without parentheses"
		}
	}
	if countTerms(b) > maxTerms {
		return "the condition has too many terms; use guard clauses or named variables"
	}
	return ""
}

func TestConditionsAreReadable(t *testing.T) {
	s := parseSource(t)
	for _, file := range s.files {
		ast.Inspect(file, func(n ast.Node) bool {
			if problem := conditionProblem(n); problem != "" {
				t.Errorf("%s: %s", s.positions.Position(n.Pos()), problem)
			}
			return true
		})
	}
}

func TestUnreadableConditionsAreFound(t *testing.T) {
	for condition, readable := range map[string]bool{
		"a && b || c":                     false,
		"a || b && c":                     false,
		"(a && b) || c":                   true,
		"a && b && c && d && e":           true,
		"a && b && c && !(d || e || f())": false,
	} {
		e, err := parser.ParseExpr(condition)
		if err != nil {
			t.Fatal(err)
		}
		if problem := conditionProblem(e); (problem == "") != readable {
			t.Errorf("%s: got the problem %q, want readable = %t", condition, problem, readable)
		}
	}
}
