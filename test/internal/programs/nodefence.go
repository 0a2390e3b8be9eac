package programs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
)

// Built is the environment variable in which test/runtests passes the path of the binary that it
// built.
const Built = "NODEFENCE_TEST_BUILT"

// Commit is the commit that the tests' binary reports, because check --wait accepts no unknown build. It is fixed, so that a
// new commit alone does not link the binary again.
const Commit = "7e577e577e577e577e577e577e577e577e577e57"

// BuildNodefence builds nodefence from the current tree into dir, and returns its path.
//
// Linking takes ten seconds and a dozen tests need the binary, so it is built in the cache, where
// go build skips it if it is current. Each caller gets a copy, which a build from another tree
// cannot replace.
func BuildNodefence(ctx context.Context, dir string, progress io.Writer) (string, error) {
	if built := os.Getenv(Built); built != "" {
		return copyInto(ctx, dir, built)
	}
	root, err := Root()
	if err != nil {
		return "", err
	}
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	latest := filepath.Join(cache, "nodefence")
	unlock, err := lock(ctx, latest+".lock", "nodefence", progress)
	if err != nil {
		return "", err
	}
	defer unlock()
	// Build under another name, so that a killed build leaves no truncated binary.
	building := latest + ".building"
	if err := os.RemoveAll(building); err != nil {
		return "", err
	}
	if err := os.Rename(latest, building); err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s -w -X main.commit="+Commit, "-o", building, "./cmd/nodefence")
	cmd.Dir = root
	// An interrupted build leaves its work directory, so put that in the caller's.
	cmd.Env = append(os.Environ(), "GOTMPDIR="+dir)
	OwnGroup(cmd)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build nodefence: %w\n%s", err, out)
	}
	if err := os.Rename(building, latest); err != nil {
		return "", err
	}
	return copyInto(ctx, dir, latest)
}

func copyInto(ctx context.Context, dir, built string) (string, error) {
	binary := filepath.Join(dir, "nodefence")
	// Copy in another process. A child forked during the copy would inherit the open file, and
	// running it would fail with ETXTBSY.
	if out, err := exec.CommandContext(ctx, "cp", built, binary).CombinedOutput(); err != nil {
		return "", fmt.Errorf("copy nodefence: %w\n%s", err, out)
	}
	return binary, nil
}
