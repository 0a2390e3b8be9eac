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

// TestDeploymentFits checks that the controller accepts the Deployment's arguments, and that the probes use HTTPS.
// Package test/deploy checks the same for the Helm chart.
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
		t.Fatalf("%q: got the command %s (%v), want controller", c.Args, cmd.Name(), err)
	}
	if err := cmd.ParseFlags(args); err != nil {
		t.Fatalf("parse the flags %q: %v", c.Args, err)
	}
	if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
		t.Errorf("validate the arguments %q: %v", c.Args, err)
	}
	config, _ := cmd.Flags().GetString("config")
	if m := c.VolumeMounts[0].MountPath; config != m+"/config.yaml" {
		t.Errorf("the controller reads %s, but the configuration is mounted at %s", config, m)
	}
	listen, _ := cmd.Flags().GetString("listen")
	host, _, err := net.SplitHostPort(listen)
	if err != nil || host != "" {
		t.Errorf("--listen is %q, want all interfaces so that kubelets and Prometheus can connect", listen)
	}
	for name, probe := range map[string]*corev1.Probe{"liveness": c.LivenessProbe, "readiness": c.ReadinessProbe} {
		if probe.HTTPGet.Scheme != corev1.URISchemeHTTPS {
			t.Errorf("the %s probe uses %q, want HTTPS", name, probe.HTTPGet.Scheme)
		}
	}
	if s := c.SecurityContext; s.ReadOnlyRootFilesystem == nil || !*s.ReadOnlyRootFilesystem || s.AllowPrivilegeEscalation == nil || *s.AllowPrivilegeEscalation || len(s.Capabilities.Drop) != 1 {
		t.Errorf("the container has more privileges than it needs: %+v", s)
	}
}

// TestControllerRejectsInvalidNames checks that the controller fails at startup on a name that the API server would reject in every
// request.
func TestControllerRejectsInvalidNames(t *testing.T) {
	for flag, name := range map[string]string{"--namespace": "My fences", "--node": "node_1"} {
		if _, _, err := run(t, "controller", "--config", "/nowhere", flag, name); err == nil || !strings.HasPrefix(err.Error(), flag+": ") || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got error %v, want one that names the flag and its value", flag, err)
		}
	}
	if err := cli.ValidateNodeName(""); err != nil {
		t.Error(err)
	}
}
