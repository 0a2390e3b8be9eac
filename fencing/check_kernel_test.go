package fencing_test

import (
	"go/ast"
	"go/importer"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// The safety kernel must stay auditable without the rest of the package, and the safety specification must say what it trusts.
func TestKernelIsSelfContained(t *testing.T) {
	s := parseSource(t)
	var kernel []*ast.File
	for name, file := range s.files {
		if strings.HasPrefix(name, "check") || strings.HasPrefix(name, "model") {
			kernel = append(kernel, file)
		}
	}
	config := types.Config{Importer: importer.ForCompiler(s.positions, "gc", exportData(t)), Error: func(err error) { t.Error(err) }}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	pkg, err := config.Check("fencing", s.positions, kernel, info)
	if err != nil {
		t.Fatal("the kernel does not compile alone; move what Check needs to a model file")
	}
	if pkg.Scope().Lookup("Check") == nil || pkg.Scope().Lookup("decider") != nil {
		t.Error("want a kernel with Check and without decider")
	}

	page, err := os.ReadFile("../docs/development/safety-spec.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n### What Check trusts\n")
	section, _, _ = strings.Cut(section, "\n#")
	used := map[types.Object]bool{}
	for _, object := range info.Uses {
		used[object] = true
	}
	for name, prefix := range storedTypes {
		for field := range pkg.Scope().Lookup(name).Type().Underlying().(*types.Struct).Fields() {
			listed := regexp.MustCompile("[`.]" + prefix + field.Name() + "[`.]").MatchString(section)
			if used[field] && !listed {
				t.Errorf("Check uses %s.%s, but docs/development/safety-spec.md does not list it", name, field.Name())
			}
		}
	}
}

// storedTypes maps the parts of a case to the prefix of their fields in the safety specification.
var storedTypes = map[string]string{
	"Case": "", "Verdict": "Verdict.", "BootWait": "Boot.", "Exposure": "Exposure.", "TaintRecord": "Taint.", "PowerOffRecord": "PowerOff.",
	"StorageRecord": "Storage.", "PathHistory": "", "Streak": "Streak.",
}

// exportData finds a compiled standard package. The default lookup needs a GOROOT, which a binary built with -trimpath lacks.
func exportData(t *testing.T) importer.Lookup {
	return func(path string) (io.ReadCloser, error) {
		file, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.Export}}", path).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(file)))
	}
}
