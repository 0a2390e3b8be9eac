package repo

import (
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestReleaseGoVersion checks that the workflows can read the Dockerfile's Go version, and that it can build the module.
func TestReleaseGoVersion(t *testing.T) {
	t.Chdir(root)
	out, err := exec.CommandContext(t.Context(), "make", "--silent", "go-version").Output()
	if err != nil {
		t.Fatal(err)
	}
	mod, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	got := "go" + strings.TrimSpace(string(out))
	oldest := "go" + string(regexp.MustCompile(`(?m)^go (\S+)$`).FindSubmatch(mod)[1])
	if version.Compare(got, oldest) < 0 {
		t.Errorf("the Dockerfile has %q, want %s as in go.mod, or a later version", got, oldest)
	}
}

// TestReleaseNotes checks that `make release-notes` prints only the requested version's section, without the steps that lead from a commit.
func TestReleaseNotes(t *testing.T) {
	t.Chdir(root)
	changelog := filepath.Join(t.TempDir(), "CHANGELOG.md")
	text := `# Changelog

## [Unreleased]

## [1.2.0] - 2030-02-01

### Upgrade from commit 0123abcd

#### Roll back

- A step.

### Fixed

- One \thing & another.

### Upgrade from commit 4567cdef

- Another step.

## [1.2.0-rc.1] - 2030-01-01

- A try.

[1.2.0]: https://example.com/1.2.0
`
	if err := os.WriteFile(changelog, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for tag, want := range map[string]string{
		"v1.2.0":      "### Fixed\n\n- One \\thing & another.\n",
		"v1.2.0-rc.1": "- A try.\n",
		"v1.2":        "",
		"v2.0.0":      "",
	} {
		out, err := exec.CommandContext(t.Context(), "make", "--silent", "release-notes", "CHANGELOG="+changelog, "VERSION="+tag).Output()
		if string(out) != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q and error %v, want %q", tag, out, err, want)
		}
	}
}

// Debian's Go has no LICENSE in or near GOROOT. make release needs the target license-texts.
func TestLicenceTextsNeedNoFileInGOROOT(t *testing.T) {
	t.Chdir(root)
	dir := t.TempDir()
	goroot, texts := filepath.Join(dir, "lib", "go-1.26"), filepath.Join(dir, "licenses")
	if err := os.MkdirAll(goroot, 0o755); err != nil {
		t.Fatal(err)
	}
	// This go has another GOROOT, and only pretends to run go-licenses.
	script := "#!/bin/sh\ncase \"$1 $2\" in\n'env GOROOT') echo '" + goroot + "';;\nrun*) mkdir -p '" + texts + "';;\n*) exec go \"$@\";;\nesac\n"
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "make", "license-texts", "GO="+filepath.Join(dir, "go"), "LICENSES="+texts).CombinedOutput(); err != nil {
		t.Fatalf("make license-texts: %v\n%s", err, out)
	}
	if text, err := os.ReadFile(filepath.Join(texts, "go.LICENSE")); err != nil || !strings.Contains(string(text), "The Go Authors") {
		t.Errorf("go.LICENSE is not Go's licence: %q, %v", text, err)
	}
}
