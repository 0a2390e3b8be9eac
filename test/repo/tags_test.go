package repo

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestOnlyIntegrationTestsInstallPrograms checks that go test ./... needs only Go.
func TestOnlyIntegrationTestsInstallPrograms(t *testing.T) {
	t.Chdir(root)
	installs := regexp.MustCompile(`\b(peers\.(Require|RequirePython|Isolated)|controlplane\.(EnsureBinaries|BuildNodefence)|story\.New)\(`)
	err := filepath.WalkDir(".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if _, err := os.Stat(filepath.Join(name, "go.mod")); err == nil {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		source, err := os.ReadFile(name)
		if call := installs.FindSubmatch(source); call != nil && !bytes.HasPrefix(source, []byte("//go:build integration\n")) {
			t.Errorf("%s calls %s, so it needs the build tag integration", name, call[1])
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
