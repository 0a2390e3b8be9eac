package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/test/controlplane"
)

// TestFlagsStayWithTheTests: in a shell that has the tests' flags, make gives them to no release and to no benchmark, and
// to tests once. A person's own are kept.
func TestFlagsStayWithTheTests(t *testing.T) {
	ours := strings.Join(controlplane.GoFlags(), " ")
	for target, want := range map[string]string{"build": "-p=1", "release": "-p=1", "bench": "-trimpath -p=1", "test": ours + " -p=1"} {
		cmd := exec.CommandContext(t.Context(), "make", "--silent", "-C", "../..", target, "GO=printenv GOFLAGS; true")
		cmd.Env = append(os.Environ(), "MAKEFLAGS=", "GOFLAGS="+ours+" -p=1")
		out, err := cmd.Output()
		if got, _, _ := strings.Cut(string(out), "\n"); err != nil || got != want {
			t.Errorf("make %s: GOFLAGS is %q (%v), not %q", target, got, err, want)
		}
	}
}
