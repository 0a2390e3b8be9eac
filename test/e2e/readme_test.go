//go:build integration

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// TestReadme runs the README's commands that install the tool and the controller, with its configuration for three servers.
func TestReadme(t *testing.T) {
	ctx, w := worldFor(t, 20*time.Minute, story.Options{Timing: story.Shortened(), Uninstalled: true,
		Nodes: map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish}})
	root, err := controlplane.Root()
	must(t, err)
	readme := filepath.Join(root, "README.md")
	g := guide{cluster: w.Cluster, shell: newWorkstation(t, w.Cluster)}
	checkout := shell{dir: root, env: append(g.env, "GOBIN="+filepath.Join(g.dir, "bin"))}
	checkout.run(ctx, t, strings.Join(documentedCommands(t, readme, "## Install"), " && "))

	page, err := os.ReadFile(readme)
	must(t, err)
	_, values, _ := strings.Cut(string(page), "```yaml\n")
	values, _, _ = strings.Cut(values, "```")
	values = regexp.MustCompile(`node-\d: .*`).ReplaceAllStringFunc(values, func(line string) string {
		node, _, _ := strings.Cut(line, ":")
		return node + ": " + w.Nodes[node].BMC.Address()
	})
	must(t, os.WriteFile(filepath.Join(g.dir, "values.yaml"), []byte(values), 0o600))
	placeholders := strings.NewReplacer("=NAME", "=admin", "=PASSWORD", "=adminpass")
	for _, command := range documentedCommands(t, readme, "## Try it on your cluster") {
		if strings.HasPrefix(command, "kubectl wait") {
			g.mount(ctx, t) // The kubelet delivers the upgraded configuration.
		}
		if strings.HasSuffix(command, "--watch") {
			t.Cleanup(g.controller(ctx, t))
			g.until(ctx, t, machineReasons, "node-1=Untrusted node-2=Untrusted node-3=Untrusted")
			continue
		}
		g.runInTerminal(ctx, t, placeholders.Replace(command), "yes\n")
	}
	g.until(ctx, t, machineReasons, "node-1=Ready node-2=Ready node-3=Ready")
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
