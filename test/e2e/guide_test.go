//go:build integration

package e2e

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
)

// guide runs the commands of a documentation page as they are printed.
type guide struct {
	shell
	cluster *controlplane.Cluster
	// namespace is where nodefence is installed, if not in "nodefence".
	namespace string
	// blocks holds the page's shell blocks, by heading.
	blocks map[string][]string
	// placeholders replaces the values that a user must supply.
	placeholders *strings.Replacer
	// used lists the blocks that the test has used.
	used []string
}

// installationGuide returns a guide for the walkthrough on a driver's page, and the page's text.
func installationGuide(t *testing.T, c *controlplane.Cluster, name string) (*guide, string) {
	t.Helper()
	root, err := controlplane.Root()
	must(t, err)
	laptop := newWorkstation(t, c)
	binary, err := controlplane.BuildNodefence(t.Context(), t.TempDir(), writer{t})
	must(t, err)
	must(t, os.Symlink(binary, filepath.Join(laptop.dir, "bin", "nodefence")))
	page := filepath.Join(root, "docs", "providers", name)
	text, err := os.ReadFile(page)
	must(t, err)
	return &guide{shell: laptop, cluster: c, placeholders: strings.NewReplacer(" --watch", ""), blocks: shellBlocks(t, page)}, string(text)
}

// block returns the i-th block of a step, with its placeholders replaced.
func (g *guide) block(t *testing.T, step string, i int) string {
	t.Helper()
	if i >= len(g.blocks[step]) {
		t.Fatalf("step %q has %d blocks, want at least %d", step, len(g.blocks[step]), i+1)
	}
	g.used = append(g.used, g.blocks[step][i])
	return g.placeholders.Replace(g.blocks[step][i])
}

// step runs blocks of a step.
func (g *guide) step(ctx context.Context, t *testing.T, step string, blocks ...int) {
	t.Helper()
	for _, i := range blocks {
		script := filepath.Join(t.TempDir(), "script")
		must(t, os.WriteFile(script, []byte(g.block(t, step, i)), 0o600))
		out, err := g.command(ctx, "bash -eo pipefail "+script).CombinedOutput()
		t.Logf("%s\n%s\n%s", step, g.blocks[step][i], out)
		if err != nil {
			t.Fatalf("%s: %v", step, err)
		}
	}
}

// until repeats a command until its output contains all the wanted strings.
func (g *guide) until(ctx context.Context, t *testing.T, command string, wanted ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	for {
		out, err := g.command(ctx, command).CombinedOutput()
		missing := 0
		for _, w := range wanted {
			if !strings.Contains(string(out), w) {
				missing++
			}
		}
		if missing == 0 {
			t.Logf("$ %s\n%s", command, out)
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("%s did not print %q (%v):\n%s", command, wanted, err, out)
		case <-time.After(time.Second):
		}
	}
}

// mount writes the installed ConfigMap to a file, as a kubelet would, and returns its path.
func (g *guide) mount(ctx context.Context, t *testing.T) string {
	t.Helper()
	installed, err := g.cluster.Admin.CoreV1().ConfigMaps(cmp.Or(g.namespace, "nodefence")).Get(ctx, "nodefence", metav1.GetOptions{})
	must(t, err)
	path := filepath.Join(g.dir, "mounted.yaml")
	must(t, os.WriteFile(path+".new", []byte(installed.Data["config.yaml"]), 0o600))
	must(t, os.Rename(path+".new", path))
	return path
}

// controller runs the controller with the installed configuration and permissions, until stop is called.
func (g *guide) controller(ctx context.Context, t *testing.T) (stop func()) {
	t.Helper()
	return g.pod().background(ctx, t, "bin/nodefence controller --listen="+g.podFlags(ctx, t))
}

// pod returns a guide whose commands have the network of the controller's pod.
func (g *guide) pod() *guide { return &guide{shell: shell{dir: g.dir, env: g.env}} }

// podFlags returns the flags that give a command the pod's configuration, account and namespace.
func (g *guide) podFlags(ctx context.Context, t *testing.T) string {
	t.Helper()
	namespace := cmp.Or(g.namespace, "nodefence")
	cfg, err := g.cluster.ServiceAccountConfig(ctx, namespace, "nodefence")
	must(t, err)
	kubeconfig := filepath.Join(g.dir, "pod.kubeconfig")
	must(t, controlplane.WriteKubeconfig(cfg, kubeconfig))
	return " --config " + g.mount(ctx, t) + " --kubeconfig " + kubeconfig + " --namespace " + namespace
}

// background runs a command until stop is called.
func (g *guide) background(ctx context.Context, t *testing.T, line string) (stop func()) {
	t.Helper()
	cmd, out := g.command(ctx, "exec "+line), &sharedBuffer{}
	cmd.Stdout, cmd.Stderr = out, out
	must(t, cmd.Start())
	return func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) // It may have exited already.
		_ = cmd.Wait()
		t.Logf("$ %s\n%s", line, out)
	}
}

// shellBlocks returns a page's sh code blocks, by the nearest heading of the second or third level.
func shellBlocks(t *testing.T, page string) map[string][]string {
	t.Helper()
	body, err := os.ReadFile(page)
	must(t, err)
	blocks := map[string][]string{}
	for _, section := range regexp.MustCompile(`\n###? `).Split(strings.TrimPrefix(string(body), "# "), -1) {
		heading, text, _ := strings.Cut(section, "\n")
		for _, rest := range strings.Split(text, "\n```sh\n")[1:] {
			block, _, _ := strings.Cut(rest, "\n```")
			blocks[heading] = append(blocks[heading], block)
		}
	}
	return blocks
}

// write creates a file in the directory where the commands run.
func (g *guide) write(t *testing.T, name, text string) {
	t.Helper()
	path := filepath.Join(g.dir, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

// unwrapped joins the lines of a command's output.
func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }
