package story

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/cert"

	"github.com/nodefence/nodefence/test/controlplane"
)

// owner is a user with access to only one namespace.
type owner struct {
	w          *World
	client     kubernetes.Interface
	kubeconfig string
	namespace  string
	token      string
	// pageURL is the address of nodefence's web server, and pageCA the file with its certificate.
	pageURL, pageCA string
}

// pageFlags returns the flags that point a command to nodefence's web server.
func (o *owner) pageFlags() []string { return []string{"--server", o.pageURL, "--server-ca", o.pageCA} }

// Owner fails over the StatefulSet of a user who has only the edit role in its namespace. With kubectl and nodefence,
// that user must be able to see that the workload is down, when it recovered, and how long each step took.
func Owner(ctx context.Context, w *World, n *Node) error {
	w.Timeline.Title("A workload owner follows a failover", "The owner has access to only one namespace, so the commands query nodefence instead of the API server.")
	const shop = "shop"
	o, err := w.newOwner(ctx, shop)
	if err != nil {
		return err
	}
	stop, err := o.openPage(ctx)
	if err != nil {
		return err
	}
	defer stop()
	if err := w.Cluster.CreateStatefulSet(ctx, shop, "db", n.Name); err != nil {
		return err
	}
	if _, err := w.Cluster.WaitRunning(ctx, shop, "db-0", ""); err != nil {
		return err
	}
	if _, err := o.client.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{}); !apierrors.IsForbidden(err) {
		return failf("get a Node as the owner: got error %v, want Forbidden", err)
	}
	if err := o.expectRefusal(ctx, "without cluster-wide access", "status"); err != nil {
		return err
	}
	if err := o.expectRefusal(ctx, "you are not allowed to list pods in that namespace", append([]string{"status", "-n", "kube-system"}, o.pageFlags()...)...); err != nil {
		return err
	}
	if err := o.expectOutput(ctx, "1 of 1 pod is Ready", "status"); err != nil {
		return err
	}
	w.fail(n, "%s loses power", n.Machine.PowerLoss)
	if err := o.expectOutput(ctx, "statefulset/db  lost pod db-0", "status"); err != nil {
		return err
	}
	on, err := w.Cluster.WaitRunning(ctx, shop, "db-0", n.Name)
	if err != nil {
		return err
	}
	if err := o.expectEvents(ctx, "db", n.Name, on); err != nil {
		return err
	}
	if err := o.expectOutput(ctx, `"started"`, "history", "--workload", "statefulset/db", "-o", "json"); err != nil {
		return err
	}
	return o.expectOutput(ctx, "1 of 1 pod is Ready", "status")
}

func (w *World) newOwner(ctx context.Context, ns string) (*owner, error) {
	api := w.Cluster.Admin
	if _, err := api.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: ns}}, metav1.CreateOptions{}); err != nil {
		return nil, err
	}
	if _, err := api.CoreV1().ServiceAccounts(ns).Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "owner"}}, metav1.CreateOptions{}); err != nil {
		return nil, err
	}
	_, err := api.RbacV1().RoleBindings(ns).Create(ctx, &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "owner"}, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "edit"},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: ns, Name: "owner"}},
	}, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	cfg, err := w.Cluster.ServiceAccountConfig(ctx, ns, "owner")
	if err != nil {
		return nil, err
	}
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return nil, err
	}
	o := &owner{w: w, client: client, kubeconfig: filepath.Join(w.Cluster.Dir, "owner.kubeconfig"), namespace: ns, token: cfg.BearerToken}
	return o, controlplane.WriteKubeconfig(cfg, o.kubeconfig)
}

// openPage starts another replica, which serves pages as in a pod, with a certificate that the owner can verify.
func (o *owner) openPage(ctx context.Context) (stop func(), err error) {
	w := o.w
	crt, key, err := cert.GenerateSelfSignedCertKey("localhost", nil, nil)
	if err != nil {
		return nil, err
	}
	crtFile := filepath.Join(w.Cluster.Dir, "page.crt")
	keyFile := filepath.Join(w.Cluster.Dir, "page.key")
	if err := errors.Join(os.WriteFile(crtFile, crt, 0o600), os.WriteFile(keyFile, key, 0o600)); err != nil {
		return nil, err
	}
	address, err := w.reserveAddress()
	if err != nil {
		return nil, err
	}
	port := strings.TrimPrefix(address, "127.0.0.1")
	p, err := controlplane.StartProcess(w.Cluster.Dir, "page", nil, w.binary, "controller", "--config", w.configFile(), "--kubeconfig", filepath.Join(w.Cluster.Dir, "nodefence.kubeconfig"),
		"--namespace", namespace, "--identity", "page", "--listen", port, "--page", "--tls-cert", crtFile, "--tls-key", keyFile)
	if err != nil {
		return nil, err
	}
	o.pageURL, o.pageCA = "https://localhost"+port, crtFile
	if err := awaitStatus(ctx, "https://"+address+"/readyz", "", 200); err != nil {
		p.Kill()
		return nil, err
	}
	return p.Kill, nil
}

// expectRefusal checks that a nodefence command fails with output that contains why.
func (o *owner) expectRefusal(ctx context.Context, why string, args ...string) error {
	out, err := exec.CommandContext(ctx, o.w.binary, append(args, "--kubeconfig", o.kubeconfig)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), why) {
		return failf("nodefence %v: got error %v, want a failure with %q:\n%s", args, err, why, out)
	}
	return nil
}

// expectOutput repeats a nodefence command against the web server until its output contains want.
func (o *owner) expectOutput(ctx context.Context, want string, args ...string) error {
	typed := "\n$ nodefence " + strings.Join(args, " ") + " -n " + o.namespace + " --server https://…\n"
	args = append(append(args, "-n", o.namespace), o.pageFlags()...)
	last := ""
	err := wait.PollUntilContextTimeout(ctx, 500*time.Millisecond, 2*time.Minute, true, func(ctx context.Context) (bool, error) {
		out, err := output(ctx, o.w.binary, append(args, "--kubeconfig", o.kubeconfig)...)
		last = out
		return strings.Contains(out, want), err
	})
	if err != nil {
		return failf("nodefence %v did not print %q: %v\n%s", args, want, err, last)
	}
	o.w.Timeline.Text(typed + last)
	return nil
}
