package main

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab/ec2api"
)

// checkInstanceWithANewUUID checks an EC2 Node whose system UUID differs from the one that was recorded an hour ago.
func checkInstanceWithANewUUID(t *testing.T, launched time.Time) (out string, status int) {
	t.Helper()
	const id, zone = "i-0123456789abcdef0", "eu-west-1a"
	key := ec2api.Key{ID: "AKIDEXAMPLE", Secret: "example-secret"}
	ec2 := ec2api.Start(key)
	t.Cleanup(ec2.Close)
	ec2.Put(ec2api.Instance{ID: id, Zone: zone, State: "running", Launched: launched})

	n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1", UID: "uid-1"}, Spec: corev1.NodeSpec{ProviderID: "aws:///" + zone + "/" + id}}
	n.Status.NodeInfo.SystemUUID = "ec2a1b2c-3d4e-5f60-7182-93a4b5c60002"
	gv := v1alpha1.GroupVersion.String()
	fm := v1alpha1.FencingMachine{TypeMeta: metav1.TypeMeta{APIVersion: gv, Kind: "FencingMachine"}, ObjectMeta: metav1.ObjectMeta{Name: "node-1"}}
	fm.Status = v1alpha1.FencingMachineStatus{NodeUID: "uid-1", Providers: []v1alpha1.MachineProvider{{
		Provider: "ec2", Address: n.Spec.ProviderID, InstanceID: id, UUID: "ec2a1b2c-3d4e-5f60-7182-93a4b5c60001",
		LearnedAt: &metav1.Time{Time: time.Now().Add(-time.Hour)},
	}}}
	api := clitest.NewAPIServer(t, clitest.Routes{
		"/api/v1/nodes/node-1":         clitest.JSON(&n),
		"/api/v1/nodes":                clitest.List("v1", "Node", n),
		fencingAPI + "fencingmachines": clitest.List(gv, "FencingMachine", fm),
		"*":                            clitest.Unexpected(t),
	})
	file := clitest.File(t, "nodefence.yaml", `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- name: ec2
  driver: aws
  credentials: {file: `+clitest.File(t, "credentials.yaml", "username: "+key.ID+"\npassword: "+key.Secret+"\n")+`}
  tls: {caFile: `+clitest.File(t, "ca.pem", string(ec2.CAPEM()))+`}
  options: {endpoint: "`+ec2.URL()+`"}
groups:
- {name: all, selector: {}, provider: ec2, mode: Confirm, machine: {template: "{{ .ProviderID }}"}}
`)
	out, errs, err := run(t, "check", "--config", file, "--kubeconfig", api.Kubeconfig)
	return out + errs, clitest.ExitStatus(err)
}

// The command must agree with the controller. Otherwise on-call takes the page for a mistake, and deletes the record.
func TestCheckNoticesATakeoverOnEC2(t *testing.T) {
	if out, status := checkInstanceWithANewUUID(t, time.Now().Add(-24*time.Hour)); status != cli.ExitFindings {
		t.Errorf("got the exit status %d, want %d:\n%s", status, cli.ExitFindings, out)
	}
}

func TestCheckAcceptsANewUUIDAfterAStart(t *testing.T) {
	if out, status := checkInstanceWithANewUUID(t, time.Now().Add(-10*time.Minute)); status != 0 {
		t.Errorf("got the exit status %d, want 0:\n%s", status, out)
	}
}
