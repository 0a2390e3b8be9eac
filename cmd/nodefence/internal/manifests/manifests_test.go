package manifests

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers/all"
)

const ownImage = "registry.example.com/nodefence:mine"

func run(stdin string, args ...string) (stdout, stderr string, err error) {
	var out, errs strings.Builder
	cmd := NewCommand()
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetArgs(append(args, "--kubeconfig="+os.DevNull))
	cmd.SetIn(strings.NewReader(stdin))
	cmd.SetOut(&out)
	cmd.SetErr(&errs)
	err = cmd.Execute()
	return out.String(), strings.Join(strings.Fields(errs.String()), " "), err
}

// pinned returns a configuration in which each node has its own fingerprint, which does not compress.
func pinned(nodes int) string {
	var b strings.Builder
	b.WriteString(`apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmc, driver: redfish, credentials: {secret: {namespace: nodefence, name: bmc}}}
groups:
- name: all
  selector: {}
  provider: bmc
  machine:
    nodes:
`)
	for i := range nodes {
		fmt.Fprintf(&b, "      node-%d: {address: \"https://bmc-%d.example.com\", fingerprint: \"%x\"}\n", i, i, sha256.Sum256(fmt.Append(nil, i)))
	}
	return b.String()
}

// printedConfigMap returns the configuration in the output, and the size of the annotation that
// client-side apply would add to its ConfigMap.
func printedConfigMap(t *testing.T, out string) (text string, annotation int) {
	t.Helper()
	for document := range strings.SplitSeq(out, "\n---\n") {
		if !strings.Contains(document, "\nkind: ConfigMap\n") {
			continue
		}
		var m corev1.ConfigMap
		body, err := yaml.YAMLToJSON([]byte(document))
		if err == nil {
			err = yaml.Unmarshal(body, &m)
		}
		if err != nil {
			t.Fatal(err)
		}
		return m.Data["config.yaml"], len(corev1.LastAppliedConfigAnnotation) + len(body)
	}
	t.Fatal("no ConfigMap")
	return "", 0
}

func TestConfigurationSizes(t *testing.T) {
	for name, c := range map[string]struct {
		nodes             int
		comment           string
		plain, serverSide bool
	}{
		"small":                   {nodes: 1500, plain: true},
		"large only when escaped": {nodes: 1, comment: strings.Repeat("<", 50_000)},
		"fits when compressed":    {nodes: 3000},
		"above 1 MiB":             {nodes: 10_000, serverSide: true},
	} {
		t.Run(name, func(t *testing.T) {
			file := pinned(c.nodes) + "# " + c.comment + "\n"
			out, errs, err := run(file, "--config", "-", "--image", ownImage)
			if err != nil {
				t.Fatal(err)
			}
			text, annotation := printedConfigMap(t, out)
			if (text == file) != c.plain || len(text) > corev1.MaxSecretSize {
				t.Errorf("%d bytes became %d, want a size that fits a ConfigMap (uncompressed: %t)", len(file), len(text), c.plain)
			}
			if annotation > apivalidation.TotalAnnotationSizeLimitB != c.serverSide || strings.Contains(errs, "--server-side") != c.serverSide {
				t.Errorf("got an annotation of %d bytes and the advice %q, want server-side apply: %t", annotation, errs, c.serverSide)
			}
			if cfg, err := config.Parse([]byte(text), all.Registry()); err != nil || len(cfg.Groups[0].Addressing.Nodes) != c.nodes {
				t.Fatalf("the controller does not get all nodes: %v", err)
			}
			if again, _, err := run(text, "--config", "-", "--image", ownImage); err != nil || again != out {
				t.Errorf("the copy from the cluster installs something else: %v", err)
			}
		})
	}
}

func TestTooLargePrintsNothing(t *testing.T) {
	for want, file := range map[string]string{
		"a ConfigMap holds at most 1048576":               pinned(22_000),
		fmt.Sprintf("more than %d bytes", config.MaxSize): pinned(1) + strings.Repeat("#", config.MaxSize),
	} {
		if out, _, err := run(file, "--config", "-", "--image", ownImage); err == nil || !strings.Contains(err.Error(), want) || out != "" {
			t.Errorf("%d bytes of output and %v, want %q", len(out), err, want)
		}
	}
}

func TestUnpublishedImageIsReported(t *testing.T) {
	build := cli.Build
	t.Cleanup(func() { cli.Build, pushedImage = build, "" })
	for _, c := range []struct {
		version, pushed string
		published       bool
	}{
		{"dev", "", false}, {"v0.1.0", "", false}, {"v1.0.0-rc.1", "", false},
		{"v1.2.3", "registry.example.com/fork/nodefence:v1.2.3", false}, {"v1.2.4", Image("v1.2.3"), false},
		{"v1.2.3", Image("v1.2.3"), true},
	} {
		version, published := c.version, c.published
		cli.Build.Version, pushedImage = version, c.pushed
		if _, errs, err := run("", "--all"); err != nil || strings.Contains(errs, Image(version)+" is not published") == published {
			t.Errorf("%s: got error %v and %q, want no error (warning: %t)", version, err, errs, !published)
		}
		for _, args := range [][]string{{"--all", "--image", ownImage}, {"rbac/rbac.yaml"}} {
			if _, errs, err := run("", args...); err != nil || errs != "" {
				t.Errorf("%s %q: got error %v and %q, want no error or warning", version, args, err, errs)
			}
		}
	}
}

func TestNoQuotaInKubeSystem(t *testing.T) {
	for namespace, want := range map[string]bool{"fencing": true, "kube-system": false} {
		if out, _, err := run("", "--all", "--namespace", namespace); err != nil || strings.Contains(out, "kind: ResourceQuota") != want {
			t.Errorf("%s: got error %v, want none, and a quota: %t", namespace, err, want)
		}
	}
}

func TestImageFlag(t *testing.T) {
	for image, valid := range map[string]bool{
		"nodefence": true, "nodefence:Mine_1": true, "localhost:5000/a/b:v1.2.3-tools": true,
		"Registry.Example.com/nodefence:mine@sha256:" + strings.Repeat("0a", 32): true,
		"": false, "IMAGE": false, "nodefence:": false, "https://example.com/nodefence": false, "a b": false, "a\nb: c": false,
	} {
		out, _, err := run("", "--all", "--image", image)
		if (err == nil) != valid || !valid && out != "" {
			t.Errorf("%q: got error %v and %d bytes of output, want success: %t", image, err, len(out), valid)
		}
		_, deployment, found := strings.Cut(out, "apiVersion: apps/v1\n")
		if valid && (!found || !strings.Contains(out, image) || yaml.Unmarshal([]byte(deployment), new(any)) != nil) {
			t.Errorf("got no valid Deployment with the image %q", image)
		}
	}
}
