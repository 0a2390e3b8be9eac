package repo

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestReleaseNotes checks that `make release-notes` prints only the requested version's section.
func TestReleaseNotes(t *testing.T) {
	changelog := filepath.Join(t.TempDir(), "CHANGELOG.md")
	text := `# Changelog

## [Unreleased]

## [1.2.0] - 2030-02-01

### Fixed

- One \thing & another.

## [1.2.0-rc.1] - 2030-01-01

- A try.

[1.2.0]: https://example.com/1.2.0
`
	if err := os.WriteFile(changelog, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for version, want := range map[string]string{
		"v1.2.0":      "### Fixed\n\n- One \\thing & another.\n",
		"v1.2.0-rc.1": "- A try.\n",
		"v1.2":        "",
		"v2.0.0":      "",
	} {
		out, err := exec.CommandContext(t.Context(), "make", "--silent", "release-notes", "CHANGELOG="+changelog, "VERSION="+version).Output()
		if string(out) != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q and error %v, want %q", version, out, err, want)
		}
	}
}
