//go:build integration

package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
)

// TestInstall checks that an empty cluster accepts config/deploy under the restricted Pod Security Standard, and
// schedules the two replicas on different nodes. The simulated nodes run no containers. The test then uninstalls as
// docs/deployment.md describes.
func TestInstall(t *testing.T) {
	t.Parallel()
	ctx, c := bareCluster(t, 10*time.Minute, controlplane.Options{})
	want := controlplane.KubernetesVersion
	switch {
	case os.Getenv(controlplane.Older) != "":
		want = controlplane.OlderVersion
	case c.Binaries().ReadyMade != "":
		want = c.Binaries().Version
	}
	if v, err := c.Admin.Discovery().ServerVersion(); err != nil || v.GitVersion != want {
		t.Fatalf("got Kubernetes %v (error: %v), want %s", v, err, want)
	}
	for _, name := range []string{"node-1", "node-2"} {
		_, err := c.StartNode(ctx, controlplane.NodeOptions{Name: name, BootID: "boot-of-" + name})
		must(t, err)
	}
	root, err := controlplane.Root()
	must(t, err)
	operator := shell{dir: root, env: append(os.Environ(), "KUBECONFIG="+c.Kubeconfig(), "PATH="+c.Binaries().Dir+":"+os.Getenv("PATH"))}

	operator.run(ctx, t, "kubectl apply -f config/rbac/namespace.yaml")
	operator.run(ctx, t, "kubectl label namespace nodefence pod-security.kubernetes.io/enforce=restricted pod-security.kubernetes.io/warn=restricted")
	out := operator.run(ctx, t, "kubectl apply --validate=strict -k config/deploy")
	if strings.Contains(out, "Warning") || !strings.Contains(out, "deployment.apps/nodefence created") {
		t.Errorf("kubectl apply printed a warning or did not create the Deployment")
	}
	if out := operator.run(ctx, t, "kubectl apply -k config/deploy"); !strings.Contains(out, "deployment.apps/nodefence unchanged") {
		t.Errorf("a second kubectl apply changed the Deployment, want it unchanged")
	}
	operator.apply(ctx, t, thirdPartyObjects)
	operator.run(ctx, t, "kubectl apply --validate=strict --dry-run=server -k test/deploy/testdata/everything")
	expectReplicasApart(ctx, t, c)

	// Run the documented uninstall commands while a node has nodefence's taint annotation.
	operator.run(ctx, t, "kubectl annotate node node-2 nodefence.io/out-of-service-case=node-2-1")
	tainted := shellBlocks(t, filepath.Join(root, "docs", "manual", "6-upgrade.md"))["Uninstall"]
	commands := documentedCommands(t, filepath.Join(root, "docs", "deployment.md"), "## Upgrade and uninstall")
	if len(tainted) == 0 || len(commands) != 2 {
		t.Fatalf("got listing commands %q and uninstall commands %q from the docs, want at least 1 and exactly 2", tainted, commands)
	}
	if out := operator.run(ctx, t, tainted[0]); out != "node-2\n" {
		t.Errorf("got tainted nodes %q, want node-2", out)
	}
	for _, command := range commands {
		operator.run(ctx, t, command)
	}
}

// run runs a command that must succeed, and returns its output.
func (r shell) run(ctx context.Context, t *testing.T, line string) string {
	t.Helper()
	began := time.Now()
	out, err := r.command(ctx, line).CombinedOutput()
	t.Logf("$ %s\n%s", line, out)
	if err != nil {
		t.Fatalf("%s: %v after %s", line, err, time.Since(began).Round(time.Second))
	}
	return string(out)
}

// expectReplicasApart waits until both replicas are scheduled, and checks their nodes and priority.
func expectReplicasApart(ctx context.Context, t *testing.T, c *controlplane.Cluster) {
	t.Helper()
	var pods *corev1.PodList
	waitFor(t, 2*time.Minute, "two pods to be placed", func() bool {
		var err error
		pods, err = c.Admin.CoreV1().Pods("nodefence").List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=nodefence"})
		must(t, err)
		return len(pods.Items) == 2 && pods.Items[0].Spec.NodeName != "" && pods.Items[1].Spec.NodeName != ""
	})
	if pods.Items[0].Spec.NodeName == pods.Items[1].Spec.NodeName {
		t.Errorf("both replicas are on %s", pods.Items[0].Spec.NodeName)
	}
	if p := pods.Items[0].Spec.Priority; p == nil {
		t.Error("the pod has no priority")
	} else if *p < 2_000_000_000 {
		t.Errorf("got pod priority %d, want at least 2000000000", *p)
	}
}
