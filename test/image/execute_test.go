package image

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moby/buildkit/solver/pb"
	"github.com/moby/patternmatcher/ignorefile"
	"github.com/tonistiigi/fsutil"
	fscopy "github.com/tonistiigi/fsutil/copy"
)

// buildContext copies the files that .dockerignore does not exclude to a temporary directory, and returns its path.
func buildContext(t *testing.T) string {
	t.Helper()
	f, err := os.Open(root + "/.dockerignore")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	ignored, err := ignorefile.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	err = fsutil.WalkDir(t.Context(), root, &fsutil.FilterOpt{ExcludePatterns: ignored}, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		body, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			return err
		}
		to := filepath.Join(dir, path)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		return os.WriteFile(to, body, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// runSteps executes the steps with dir as the container's root. It creates directories, copies files from the build
// context, and runs commands with the host's tools.
func runSteps(t *testing.T, steps []*pb.Op, from, dir string, env ...string) (output string) {
	t.Helper()
	for _, s := range steps {
		for _, a := range s.GetFile().GetActions() {
			if err := applyFileAction(t.Context(), a, from, dir); err != nil {
				t.Fatal(err)
			}
		}
		if e := s.GetExec(); e != nil {
			out, err := run(t.Context(), e.Meta, dir, env)
			if err != nil {
				t.Fatalf("%s: %v\n%s", strings.Join(e.Meta.Args, " "), err, out)
			}
			output += out
		}
	}
	return output
}

func applyFileAction(ctx context.Context, a *pb.FileAction, from, dir string) error {
	if m := a.GetMkdir(); m != nil {
		return os.MkdirAll(filepath.Join(dir, m.Path), 0o755)
	}
	c := a.GetCopy()
	if c == nil {
		return fmt.Errorf("unsupported file action %v", a)
	}
	return fscopy.Copy(ctx, from, c.Src, dir, c.Dest, func(i *fscopy.CopyInfo) { i.CopyDirContents = c.DirCopyContents })
}

func run(ctx context.Context, m *pb.Meta, dir string, env []string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, m.Args[0], m.Args[1:]...)
	cmd.Dir = filepath.Join(dir, m.Cwd)
	cmd.Env = os.Environ()
	for _, e := range m.Env {
		if !strings.HasPrefix(e, "PATH=") { // Use the host's tools.
			cmd.Env = append(cmd.Env, e)
		}
	}
	cmd.Env = append(cmd.Env, env...)
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}
