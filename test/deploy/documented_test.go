package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

var yamlBlock = regexp.MustCompile("(?s)\n```yaml\n(.*?\n)```\n")

// TestDocumented builds the custom kustomization in docs/deployment.md.
func TestDocumented(t *testing.T) {
	page, err := os.ReadFile("testdata/deployment.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := yamlBlock.FindAllStringSubmatch(string(page), -1)
	if len(blocks) != 4 {
		t.Fatalf("got %d YAML blocks, want 4", len(blocks))
	}

	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "config"), os.DirFS(config)); err != nil {
		t.Fatal(err)
	}
	own := filepath.Join(dir, "cluster")
	if err := os.Mkdir(own, 0o755); err != nil {
		t.Fatal(err)
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(own, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("nodefence.yaml", "# mine\n")
	// Unmodified, the example must grant no optional permission.
	write("kustomization.yaml", blocks[0][1])
	if d := cmp.Diff(kustomized(t, kustomization).names(), kustomized(t, own).names()); d != "" {
		t.Errorf("objects differ (-config/deploy +documented):\n%s", d)
	}
	write("kustomization.yaml", regexp.MustCompile(`(?m)^#(components|patches|- |  )`).ReplaceAllString(blocks[0][1], "$1"))
	all := kustomized(t, own)
	if c := find[corev1.ConfigMap](t, all); c.Name != "nodefence" || c.Data["config.yaml"] != "# mine\n" {
		t.Errorf("got the ConfigMap %s with %q, want nodefence with the custom configuration", c.Name, c.Data)
	}
	d := find[appsv1.Deployment](t, all)
	if c := d.Spec.Template.Spec.Containers[0]; c.Image != "registry.example.com/nodefence:mine" || !strings.Contains(strings.Join(c.Args, " "), "--kdump-listen") {
		t.Errorf("got the image %s and the arguments %q, want the custom image and --kdump-listen", c.Image, c.Args)
	}
	for _, id := range []string{"ClusterRole//nodefence-retire", "ClusterRole//nodefence-fast", "Role/medik8s-leases/nodefence-medik8s", "PrometheusRule/nodefence/nodefence"} {
		if all[id] == nil {
			t.Errorf("%s is missing, although its component is enabled", id)
		}
	}
	role, ok := decode(t, all["Role/nodefence/nodefence"]).(*rbacv1.Role)
	if !ok {
		t.Fatal("the Role nodefence is missing")
	}
	for _, r := range role.Rules {
		if r.Resources[0] == "secrets" && !slices.Equal(r.ResourceNames, []string{"bmc", "pdu"}) || r.Resources[0] != "secrets" && slices.Contains(r.ResourceNames, "pdu") {
			t.Errorf("after the patch the Role permits %v on %v %q", r.Verbs, r.Resources, r.ResourceNames)
		}
	}
}
