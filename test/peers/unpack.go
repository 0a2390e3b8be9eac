package peers

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

const unpackedVariable = "NODEFENCE_TEST_UNPACKED"

// Unpack returns a temporary directory with the files of Debian packages, and of the dependencies that this host lacks, or ends
// the test. It is for packages whose installation would start services. Call it once, before Isolated.
func Unpack(t *testing.T, packages ...string) string {
	t.Helper()
	if os.Getenv(isolatedVariable) == t.Name() {
		return os.Getenv(unpackedVariable)
	}
	root := t.TempDir()
	RequireInstalled(t, packages[0], unpack(t.Context(), t.TempDir(), root, packages))
	t.Setenv(unpackedVariable, root)
	return root
}

func unpack(ctx context.Context, downloads, root string, packages []string) error {
	if err := mayInstall(); err != nil {
		return err
	}
	dir, err := stateDir()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*installTime)
	defer cancel()
	updateLists(ctx, dir)
	// A download to a private directory needs no lock.
	download := []string{"apt-get", "install", "-y", "--download-only", "--reinstall", "--no-install-recommends",
		"-o", "Debug::NoLocking=true", "-o", "Dir::Cache::archives=" + downloads}
	err = run(ctx, append(download, packages...)...)
	if err != nil {
		return err
	}
	archives, err := filepath.Glob(filepath.Join(downloads, "*.deb"))
	if err != nil {
		return err
	}
	for _, archive := range archives {
		err = run(ctx, "dpkg-deb", "--extract", archive, root)
		if err != nil {
			return err
		}
	}
	return nil
}
