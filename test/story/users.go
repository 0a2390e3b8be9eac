package story

import (
	"context"
	"path/filepath"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/test/controlplane"
)

// user is a named user of the API server.
type user struct {
	w                *World
	name, kubeconfig string
}

// newUser returns a user who is bound to the ClusterRole.
func (w *World) newUser(ctx context.Context, name, role string) (user, error) {
	_, err := w.Cluster.Admin.RbacV1().ClusterRoleBindings().Create(ctx, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{GenerateName: role + "-"},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: name}},
	}, metav1.CreateOptions{})
	if err != nil {
		return user{}, err
	}
	cfg := w.Cluster.RESTConfig()
	cfg.Impersonate = rest.ImpersonationConfig{UserName: name}
	p := user{w: w, name: name, kubeconfig: filepath.Join(w.Cluster.Dir, name+".kubeconfig")}
	return p, controlplane.WriteKubeconfig(cfg, p.kubeconfig)
}

// run runs a nodefence command as the user.
func (p user) run(ctx context.Context, args ...string) error {
	p.w.Timeline.Add("operator", "%s: nodefence %s", p.name, strings.Join(args, " "))
	out, err := output(ctx, p.w.binary, append(args, "--kubeconfig", p.kubeconfig)...)
	if err != nil {
		return err
	}
	p.w.Timeline.Add("operator", "%s", strings.TrimSpace(out))
	return nil
}

// RequestPermissions checks that the admission policy enforces the identity and permissions of a request's author.
func RequestPermissions(ctx context.Context, w *World, node string) error {
	jane, err := w.newUser(ctx, "jane@example.com", "nodefence-operator")
	if err != nil {
		return err
	}
	otto, err := w.newUser(ctx, "otto@example.com", "nodefence-maintainer")
	if err != nil {
		return err
	}
	for _, permitted := range []struct {
		who  user
		args []string
	}{
		{otto, []string{"pause", node, "--for", "2h", "--reason", "new memory"}},
		{jane, []string{"resume", node}},
		{otto, []string{"pause", node, "--for", "2h", "--reason", "again"}},
		{otto, []string{"resume", node}},
		{jane, []string{"pause", "--all", "--for", "1h", "--reason", "the switches"}},
	} {
		if err := permitted.who.run(ctx, permitted.args...); err != nil {
			return err
		}
	}
	err = otto.run(ctx, "resume", "--all")
	if err == nil || !strings.Contains(err.Error(), "otto@example.com needs the verb resume") {
		return failf("a maintainer ends another user's pause: got error %v, want a refusal that names the verb resume", err)
	}
	err = otto.run(ctx, "pause", "--group", "nobody", "--for", "1h", "--reason", "because")
	if err == nil || !strings.Contains(err.Error(), "no group with that name") {
		return failf("pause an unknown group: got error %v, want a refusal because there is no such group", err)
	}
	err = otto.run(ctx, "confirm-off", node, "--reason", "why not", "--timeout", "1s")
	if err == nil || !strings.Contains(err.Error(), "otto@example.com needs the verb confirm-off") {
		return failf("a maintainer runs confirm-off: got error %v, want a refusal that names the verb confirm-off", err)
	}
	err = jane.forgeRequest(ctx, node, "otto@example.com")
	if err == nil || !strings.Contains(err.Error(), "must be jane@example.com") {
		return failf("create a request in another user's name: got error %v, want a refusal that names the real user", err)
	}
	return nil
}

// forgeRequest tries to create a request in another user's name.
func (p user) forgeRequest(ctx context.Context, node, name string) error {
	body := `{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingRequest","metadata":{"generateName":"forged-"},` +
		`"spec":{"action":"ConfirmOff","nodeName":"` + node + `","reason":"because","requestedBy":"` + name + `"}}`
	_, err := outputOf(ctx, body, p.w.Cluster.Binaries().Kubectl, "--kubeconfig", p.kubeconfig, "create", "-f", "-")
	return err
}
