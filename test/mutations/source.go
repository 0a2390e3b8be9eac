package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Compiling each mutation by itself would take hours. Instead, each mutated function body is inserted into the original
// function, behind a switch that an environment variable selects. This technique is known as mutant schemata.

// switchVariable is the environment variable that holds the number of the active mutation.
const switchVariable = "NODEFENCE_MUTATION"

// sources maps the paths of Go files to their contents.
type sources map[string]string

// edited returns the files in dir that the edits change.
func edited(dir string, edits []edit) (sources, error) {
	files := sources{}
	for _, e := range edits {
		path := filepath.Join(dir, e.file)
		if files[path] == "" {
			body, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			files[path] = string(body)
		}
		if n := strings.Count(files[path], e.old); n != 1 {
			return nil, fmt.Errorf("%s has %d matches for %q: update the mutation table to match the code", e.file, n, e.old)
		}
		files[path] = strings.Replace(files[path], e.old, e.new, 1)
	}
	return files, nil
}

// splitFile is a Go file, divided into its function bodies and the text around them.
type splitFile struct {
	pkg       string
	functions []function
	// around has the text before each function's body, and then the end of the file.
	around []string
}

type function struct {
	results, body string
	// switches are the statements that run a mutated body instead.
	switches string
}

func split(path, text string) (*splitFile, error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	between := func(from, to token.Pos) string { return text[from-parsed.FileStart : to-parsed.FileStart] }
	f, done := &splitFile{pkg: parsed.Name.Name}, parsed.FileStart
	for _, d := range parsed.Decls {
		if d, ok := d.(*ast.FuncDecl); ok && d.Body != nil {
			f.around = append(f.around, between(done, d.Body.Lbrace+1))
			f.functions = append(f.functions, function{results: between(d.Type.Params.End(), d.Type.End()), body: between(d.Body.Lbrace+1, d.Body.Rbrace)})
			done = d.Body.Rbrace
		}
	}
	f.around = append(f.around, between(done, parsed.FileEnd))
	return f, nil
}

// schema holds the files that have switches, by path.
type schema map[string]*splitFile

// add inserts the switches for one mutation. It returns false if that changes more than function bodies. The mutation's
// number must then not be selected.
func (s schema) add(number int, mutated sources) (bool, error) {
	for path, text := range mutated {
		if s[path] == nil {
			original, err := os.ReadFile(path)
			if err != nil {
				return false, err
			}
			if s[path], err = split(path, string(original)); err != nil {
				return false, err
			}
		}
		after, err := split(path, text)
		if err != nil || !slices.Equal(after.around, s[path].around) {
			return false, err
		}
		for i, changed := range after.functions {
			f := &s[path].functions[i]
			switch {
			case changed.body == f.body:
			case f.results == "":
				f.switches += fmt.Sprintf("\nif activeMutation == \"%d\" { func() {%s}(); return }\n", number, changed.body)
			default:
				f.switches += fmt.Sprintf("\nif activeMutation == \"%d\" { return func()%s {%s}() }\n", number, f.results, changed.body)
			}
		}
	}
	return true, nil
}

// sources returns the files with their switches, and for each package a file that reads switchVariable.
func (s schema) sources() sources {
	files := sources{}
	for path, f := range s {
		var text strings.Builder
		for i, fn := range f.functions {
			text.WriteString(f.around[i] + fn.switches + fn.body)
		}
		files[path] = text.String() + f.around[len(f.functions)]
		files[filepath.Join(filepath.Dir(path), "activemutation.go")] = fmt.Sprintf("package %s\nimport \"os\"\nvar activeMutation = os.Getenv(%q)\n", f.pkg, switchVariable)
	}
	return files
}
