package main

import (
	"net"
	"os"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
)

// TestDeploymentFits: the program takes the arguments with which it is installed, and the probes
// speak to it as it answers. (test/deploy holds the chart to the same.)
func TestDeploymentFits(t *testing.T) {
	body, err := os.ReadFile("../../config/deploy/deployment.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var d appsv1.Deployment
	if err := yaml.UnmarshalStrict(body, &d); err != nil {
		t.Fatal(err)
	}
	c := d.Spec.Template.Spec.Containers[0]
	cmd, args, err := newRootCommand().Find(c.Args)
	if err != nil || cmd.Name() != "controller" {
		t.Fatalf("%q is the command %s: %v", c.Args, cmd.Name(), err)
	}
	if err := cmd.ParseFlags(args); err != nil {
		t.Fatalf("%q: %v", c.Args, err)
	}
	if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
		t.Errorf("%q: %v", c.Args, err)
	}
	config, _ := cmd.Flags().GetString("config")
	if m := c.VolumeMounts[0].MountPath; config != m+"/config.yaml" {
		t.Errorf("it reads %s, and the configuration is mounted at %s", config, m)
	}
	listen, _ := cmd.Flags().GetString("listen")
	host, _, err := net.SplitHostPort(listen)
	if err != nil || host != "" {
		t.Errorf("--listen is %q: kubelets and Prometheus come from other addresses", listen)
	}
	for name, probe := range map[string]*corev1.Probe{"liveness": c.LivenessProbe, "readiness": c.ReadinessProbe} {
		if probe.HTTPGet.Scheme != corev1.URISchemeHTTPS {
			t.Errorf("the %s probe speaks %q, and on this address nodefence speaks HTTPS", name, probe.HTTPGet.Scheme)
		}
	}
	if s := c.SecurityContext; s.ReadOnlyRootFilesystem == nil || !*s.ReadOnlyRootFilesystem || s.AllowPrivilegeEscalation == nil || *s.AllowPrivilegeEscalation || len(s.Capabilities.Drop) != 1 {
		t.Errorf("the container may more than it needs: %+v", s)
	}
}

// TestNamesAtTheStart: what Kubernetes would refuse at each try is refused before anything begins.
func TestNamesAtTheStart(t *testing.T) {
	for flag, name := range map[string]string{"--namespace": "My fences", "--node": "node_1"} {
		if _, _, err := run(t, "controller", "--config", "/nowhere", flag, name); err == nil || !strings.HasPrefix(err.Error(), flag+": ") || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", flag, err)
		}
	}
	if err := cli.ValidateNodeName(""); err != nil {
		t.Error(err)
	}
}
