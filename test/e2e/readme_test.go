package e2e

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// TestReadme runs the commands of "Try it on your cluster" as they are printed, in
// a copy of the tree and against a real cluster. (The other two commands are this
// test's own caller and the demonstration, which TestInterrupted runs.)
func TestReadme(t *testing.T) {
	ctx, w := quietWorld(t, threeKinds, story.Shortened())
	root, err := controlplane.Root()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := copyTree(dir, root); err != nil {
		t.Fatal(err)
	}
	commands := printed(t, filepath.Join(dir, "README.md"), "## Try it on your cluster")
	if len(commands) < 5 {
		t.Fatalf("only %d commands: %q", len(commands), commands)
	}
	must(t, w.Cluster.Admin.CoreV1().Secrets("nodefence").Delete(ctx, "bmc", metav1.DeleteOptions{}))
	writeSpreadsheet(t, w, filepath.Join(dir, "racks.xlsx"))
	must(t, os.WriteFile(filepath.Join(dir, "bmc.yaml"), []byte(labAccount), 0o600))
	r := reader{dir: dir, env: append(os.Environ(),
		"KUBECONFIG="+w.Cluster.Kubeconfig(), "PATH="+w.Cluster.Binaries().Dir+":"+os.Getenv("PATH"))}
	for _, c := range commands {
		if strings.Contains(c, " init ") {
			r.types(ctx, t, c, "yes\n")
			continue
		}
		r.runs(ctx, t, c)
	}
}

// reader is somebody who types what the README prints.
type reader struct {
	dir string
	env []string
}

func (r reader) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env = r.dir, r.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// defaultPort is for one controller at a time that listens where all do unless told otherwise.
var defaultPort sync.Mutex

// listens waits until the command may have the default port, if it wants it, and gives what
// gives the port back.
func listens(line string) (free func()) {
	if !strings.Contains(line, "nodefence controller") || strings.Contains(line, "--listen") {
		return func() {}
	}
	defaultPort.Lock()
	return defaultPort.Unlock
}

// printed gives the commands of a section: its indented lines that begin with a
// command, without their comments.
func printed(t *testing.T, page, heading string) []string {
	t.Helper()
	body, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, section, ok := strings.Cut(string(body), heading+"\n")
	if !ok {
		t.Fatalf("%s has no section %q", page, heading)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var commands []string
	for _, line := range strings.Split(section, "\n") {
		command, ok := strings.CutPrefix(line, "    ")
		command, _, _ = strings.Cut(command, "  #")
		for _, name := range []string{"make ", "bin/nodefence ", "kubectl "} {
			if ok && strings.HasPrefix(command, name) {
				commands = append(commands, strings.TrimSpace(command))
			}
		}
	}
	return commands
}

// copyTree copies the files of the tree, without what git and make put there.
func copyTree(to, from string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, rel)
		switch {
		case d.IsDir() && (rel == ".git" || rel == "bin"):
			return filepath.SkipDir
		case d.IsDir():
			return os.MkdirAll(target, 0o755)
		case !d.Type().IsRegular():
			return nil
		}
		body, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		return os.WriteFile(target, body, info.Mode().Perm())
	})
}
