package e2e

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
)

// guide is a page whose commands somebody types as they are printed.
type guide struct {
	shell
	cluster *controlplane.Cluster
	// namespace is where nodefence is installed, if not in "nodefence".
	namespace string
	// blocks are the page's, by the heading above them.
	blocks map[string][]string
	// placeholders replaces what the page says is the reader's own.
	placeholders *strings.Replacer
	// typed is what the reader types when a command asks.
	typed string
	// used are the blocks that the reader has come to.
	used []string
}

// block gives a block of a step, as the reader types it.
func (g *guide) block(t *testing.T, step string, i int) string {
	t.Helper()
	if i >= len(g.blocks[step]) {
		t.Fatalf("step %q has %d blocks", step, len(g.blocks[step]))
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
		cmd := g.command(ctx, "bash -eo pipefail "+script)
		cmd.Stdin = strings.NewReader(g.typed)
		out, err := cmd.CombinedOutput()
		t.Logf("%s\n%s\n%s", step, g.blocks[step][i], out)
		if err != nil {
			t.Fatalf("%s: %v", step, err)
		}
	}
}

// until repeats a command until it says all of what is wanted.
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
			t.Fatalf("%s does not say %q (%v):\n%s", command, wanted, err, out)
		case <-time.After(time.Second):
		}
	}
}

// mount does what kubelets do with the installed configuration.
func (g *guide) mount(ctx context.Context, t *testing.T) string {
	t.Helper()
	installed, err := g.cluster.Admin.CoreV1().ConfigMaps(cmp.Or(g.namespace, "nodefence")).Get(ctx, "nodefence", metav1.GetOptions{})
	must(t, err)
	path := filepath.Join(g.dir, "mounted.yaml")
	must(t, os.WriteFile(path+".new", []byte(installed.Data["config.yaml"]), 0o600))
	must(t, os.Rename(path+".new", path))
	return path
}

// controller runs what the installed pods would run, with the installed configuration and
// permissions, and gives what ends it.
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

// background starts a command, and gives what ends it.
func (g *guide) background(ctx context.Context, t *testing.T, line string) (stop func()) {
	t.Helper()
	free := lockDefaultPort(line)
	cmd, out := g.command(ctx, "exec "+line), &sharedBuffer{}
	cmd.Stdout, cmd.Stderr = out, out
	must(t, cmd.Start())
	return func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) // it may have ended
		_ = cmd.Wait()
		free()
		t.Logf("$ %s\n%s", line, out)
	}
}

// shellBlocks gives the blocks of a page that are marked as sh, by the heading above them.
func shellBlocks(t *testing.T, page string) map[string][]string {
	t.Helper()
	body, err := os.ReadFile(page)
	must(t, err)
	blocks := map[string][]string{}
	for _, section := range strings.Split(strings.TrimPrefix(string(body), "# "), "\n## ") {
		heading, text, _ := strings.Cut(section, "\n")
		for _, rest := range strings.Split(text, "\n```sh\n")[1:] {
			block, _, _ := strings.Cut(rest, "\n```")
			blocks[heading] = append(blocks[heading], block)
		}
	}
	return blocks
}
