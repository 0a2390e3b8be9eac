package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestGodebugSurvivesGoInstall checks that main.go repeats every godebug setting of go.mod. go install MODULE@VERSION
// has no main module, so only the directives in the source apply.
func TestGodebugSurvivesGoInstall(t *testing.T) {
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(source), "\npackage main\n")
	settings := regexp.MustCompile(`(?m)^(?:godebug |\t)(\w+=\S+)`).FindAllSubmatch(mod, -1)
	if len(settings) == 0 {
		t.Fatal("go.mod has no godebug setting")
	}
	for _, s := range settings {
		if directive := "\n//go:debug " + string(s[1]) + "\n"; !strings.Contains(head, directive) {
			t.Errorf("main.go lacks %q before its package clause", directive)
		}
	}
}
