package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/test/internal/programs"
)

// TestFlagsStayWithTheTests runs make in a shell that has the test flags. Make must remove them for a
// release or a benchmark, pass them once to tests and local builds, and keep the user's own flags.
func TestFlagsStayWithTheTests(t *testing.T) {
	flags, err := programs.GoFlags()
	if err != nil {
		t.Fatal(err)
	}
	ours := strings.Join(flags, " ")
	for target, want := range map[string]string{
		"build OPTIMIZE=1": "-p=1", "release": "-p=1", "bench": "-trimpath -p=1", "build": ours + " -p=1", "test": ours + " -p=1",
	} {
		cmd := exec.CommandContext(t.Context(), "make", "--silent", "-C", "../..", "GO=printenv GOFLAGS; true")
		cmd.Args = append(cmd.Args, strings.Fields(target)...)
		cmd.Env = append(os.Environ(), "MAKEFLAGS=", "OPTIMIZE=", "GOFLAGS="+ours+" -p=1")
		out, err := cmd.Output()
		if got, _, _ := strings.Cut(string(out), "\n"); err != nil || got != want {
			t.Errorf("make %s: GOFLAGS is %q (%v), not %q", target, got, err, want)
		}
	}
}

// TestStartsWithoutLargeDependencies checks that the first run reports its progress within seconds.
func TestStartsWithoutLargeDependencies(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}").Output()
	if got := strings.TrimSpace(string(out)); err != nil || got != "" {
		t.Errorf("runtests depends on these modules (%v):\n%s", err, got)
	}
}
