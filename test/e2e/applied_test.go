//go:build integration

package e2e

import (
	"bytes"
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/internal/programs"
	"github.com/nodefence/nodefence/test/peers"
)

// TestCheckOfAHelmInstallation checks that the README's verification passes exactly when a real controller runs the file. It also
// repeats the upgrade, and the README's installation after a password rotation.
func TestCheckOfAHelmInstallation(t *testing.T) {
	t.Parallel()
	peers.Require(t, "ip")
	ctx, c := bareCluster(t, 30*time.Minute, controlplane.Options{})
	n := newReadmeReader(ctx, t, c)
	check, _, _ := strings.Cut(n.block(t, deploying, 2), "\n")
	n.useFileFromInit(ctx, t)
	n.step(ctx, t, deploying, 1)
	n.expectDifference(ctx, t, check, "no controller is the leader")
	stop := n.startController(ctx, t)
	defer func() { stop() }()
	n.run(ctx, t, check)
	observing := n.lastRevision(ctx, t)

	const observed = "Protected nodes: 0 of 3 (3 in Observe mode"
	n.run(ctx, t, setConfirmMode)
	n.expectDifference(ctx, t, check, "differs from the file in groups", observed)
	n.step(ctx, t, changing, 0)
	n.expectDifference(ctx, t, check, "has not loaded the installed configuration", observed)
	n.mount(ctx, t)
	n.run(ctx, t, check)

	n.run(ctx, t, n.rollBackTo(t, observing))
	n.mount(ctx, t)
	n.until(ctx, t, "kubectl get fencingmachines -o jsonpath='{..mode}'", "Observe Observe Observe")
	n.expectDifference(ctx, t, n.block(t, rollingBack, 2), "differs from the file in groups", observed)
	n.enableConfirm(ctx, t)

	replaceLeader := func(binary string) {
		stop()
		n.until(ctx, t, leaderElected, "vacant")
		stop = n.inPod.background(ctx, t, binary+" controller --listen="+n.podFlags(ctx, t))
		n.until(ctx, t, "kubectl -n nodefence get lease nodefence -o jsonpath='{.metadata.annotations}'", n.commitOf(ctx, t, binary))
	}
	replaceLeader(n.buildOfAnotherCommit(t))
	n.expectDifference(ctx, t, n.upgradeTo(t, "1234567"), "the leader runs commit "+n.commitOf(ctx, t, "bin/earlier"))
	replaceLeader("bin/nodefence")
	for _, tag := range []string{"1234567", "v1.2.3"} {
		n.run(ctx, t, n.upgradeTo(t, tag))
		n.until(ctx, t, deployedImage, "nodefence:"+tag)
	}

	n.write(t, "cluster/bmc.yaml", "username: operator\npassword: operatorpass\n")
	n.step(ctx, t, rotating, 0)
	n.step(ctx, t, deploying, 1)
	if got := n.run(ctx, t, "kubectl -n nodefence get secret bmc -o go-template='{{.data.username | base64decode}}'"); got != "operator" {
		t.Errorf("after a rotation and the README's installation: got the user %q, want the new one", got)
	}
	n.run(ctx, t, check)
}

// TestCheckOfInstallationsWithoutHelm installs and changes a plain configuration as docs/deployment.md describes.
func TestCheckOfInstallationsWithoutHelm(t *testing.T) {
	t.Parallel()
	peers.Require(t, "ip")
	const page, file = "../../docs/deployment.md", "cluster/nodefence.yaml"
	text, err := os.ReadFile(page)
	must(t, err)
	for name, install := range map[string]string{
		"manifests": shellBlocks(t, page)["Install with kubectl"][1],
		"kustomize": strings.Join(documentedCommands(t, page, "## Install with kustomize"), " && ") +
			" && nodefence manifests --secrets-only --apply --config " + file + " --account bmc=cluster/bmc.yaml",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, c := bareCluster(t, 20*time.Minute, controlplane.Options{})
			n := newReadmeReader(ctx, t, c)
			maps.Copy(n.blocks, shellBlocks(t, page))
			check := n.block(t, "Verify an installation without Helm", 0)
			kustomization := submatch(t, "(?s)## Install with kustomize.*?```yaml\n(.*?)```", string(text))
			n.write(t, "cluster/kustomization.yaml", strings.NewReplacer("#components:", "components:", "#- ../config/rbac/fast", "- ../config/rbac/fast").Replace(kustomization))
			n.runInTerminal(ctx, t, "nodefence init --addresses 203.0.113.1-203.0.113.3 --account bmc=cluster/bmc.yaml --out "+file, "yes\n")
			n.run(ctx, t, install)
			defer n.startController(ctx, t)()
			n.run(ctx, t, check)

			n.run(ctx, t, "sed -i 's/mode: Observe/mode: Confirm/' "+file)
			n.expectDifference(ctx, t, check, "differs from the file in groups")
			n.run(ctx, t, install)
			n.mount(ctx, t)
			if !strings.HasSuffix(n.run(ctx, t, check), "\nProtected nodes: 3 of 3 (3 in Confirm mode).\n") {
				t.Error("the check does not end with three protected nodes")
			}
		})
	}
}

// expectDifference runs commands that end with a check, but shortens its wait. They must exit with 2, and print the wanted texts.
func (n *newcomer) expectDifference(ctx context.Context, t *testing.T, commands string, wanted ...string) {
	t.Helper()
	impatient := regexp.MustCompile(`--wait \w+`).ReplaceAllString(commands, "--wait 2s")
	out := unwrapped(n.run(ctx, t, impatient+"; test $? = 2"))
	for _, want := range wanted {
		if !strings.Contains(out, want) {
			t.Errorf("the check failed without %q", want)
		}
	}
}

// buildOfAnotherCommit copies the binary, with another commit in it, and returns the copy's path.
func (n *newcomer) buildOfAnotherCommit(t *testing.T) string {
	t.Helper()
	const path = "bin/earlier"
	binary, err := os.ReadFile(filepath.Join(n.dir, "bin", "nodefence"))
	must(t, err)
	binary = bytes.ReplaceAll(binary, []byte(programs.Commit), bytes.Repeat([]byte("0"), len(programs.Commit)))
	must(t, os.WriteFile(filepath.Join(n.dir, path), binary, 0o700))
	return path
}

// commitOf returns the abbreviated commit of a binary.
func (n *newcomer) commitOf(ctx context.Context, t *testing.T, binary string) string {
	t.Helper()
	return submatch(t, `commit (\w{12})`, n.run(ctx, t, binary+" version"))
}
