//go:build integration

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/nodefence/nodefence/test/controlplane"
)

// trial is the heading of the README's section for a first try on real servers.
const trial = "Try it on your servers"

// TestReadme runs the README's command that installs the command-line tool.
func TestReadme(t *testing.T) {
	root, err := controlplane.Root()
	must(t, err)
	commands := documentedCommands(t, filepath.Join(root, "README.md"), "## "+trial)
	if len(commands) == 0 {
		t.Fatal("got no commands, want the one that installs nodefence")
	}
	bin := t.TempDir()
	checkout := shell{dir: root, env: append(os.Environ(), "GOBIN="+bin, "PATH="+bin+":"+os.Getenv("PATH"))}
	checkout.run(t.Context(), t, strings.Join(commands, " && ")+" && nodefence version")
}

// shell runs command lines in a user's directory and environment.
type shell struct {
	dir string
	env []string
	// network is the path of the network namespace in which commands run, or empty.
	network string
}

func (r shell) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	if r.network != "" {
		cmd = exec.CommandContext(ctx, "nsenter", "--net="+r.network, "sh", "-c", line)
	}
	cmd.Dir, cmd.Env = r.dir, r.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// documentedCommands returns the indented command lines in a section of a page, without their comments.
func documentedCommands(t *testing.T, page, heading string) []string {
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
		for _, name := range []string{"make ", "go ", "helm ", "nodefence ", "bin/nodefence ", "kubectl "} {
			if ok && strings.HasPrefix(command, name) {
				commands = append(commands, strings.TrimSpace(command))
			}
		}
	}
	return commands
}
