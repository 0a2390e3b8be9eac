package promises

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// binary is the path of the built nodefence binary.
var binary string

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "promises-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	binary = filepath.Join(dir, "nodefence")
	out, err := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", binary, "../../cmd/nodefence").CombinedOutput()
	if err != nil {
		fmt.Fprintf(os.Stderr, "build nodefence: %v\n%s", err, out)
		return 1
	}
	return m.Run()
}

// nodefence runs the binary in a clean environment.
func nodefence(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"HOME=" + cmd.Dir, "TMPDIR=" + cmd.Dir, "NO_COLOR=1", "AWS_EC2_METADATA_DISABLED=true"}
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return ended.ExitCode(), out.String(), errs.String()
	} else if err != nil {
		t.Fatal(err)
	}
	return 0, out.String(), errs.String()
}

// lines returns the lines of a file.
func lines(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// files returns the files that match pattern in testdata and in the directory of each later baseline.
func files(t *testing.T, pattern string) (all []string) {
	t.Helper()
	for _, dir := range []string{"testdata", "testdata/*"} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, found...)
	}
	if len(all) == 0 {
		t.Fatalf("no files match %s", pattern)
	}
	return all
}

// stillPresent checks that now contains every line of the files that match the pattern name.
func stillPresent(t *testing.T, name string, now []string) {
	t.Helper()
	slices.Sort(now)
	for _, file := range files(t, name) {
		for _, line := range lines(t, file) {
			if _, found := slices.BinarySearch(now, line); !found {
				t.Errorf("%s: %s is gone", file, line)
			}
		}
	}
}
