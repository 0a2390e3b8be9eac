package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/check"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestCapture follows a bug report: capture writes an anonymized file, check reads it instead of the machine, and adding
// the expected result turns the file into a test.
func TestCapture(t *testing.T) {
	const uuid, serial = "4c4c4544-0039-5910-804a-b9c04f4c3632", "ABC1234"
	m := lab.New(lab.Config{Name: "m", UUID: lab.MustUUID(uuid), Serial: serial})
	t.Cleanup(m.Close)
	bmc, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bmc.Close() })
	reader := redfishbmc.DefaultAccounts()[2]
	cfg := clitest.File(t, "nodefence.yaml", `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- name: bmcs
  driver: redfish
  credentials: {file: `+clitest.File(t, "credentials.yaml", "username: "+reader.Name+"\npassword: "+reader.Password+"\n")+`}
  tls: {fingerprint: `+bmc.Fingerprint()+`}
  options: {keepSession: 5s}
groups:
- {name: all, selector: {}, provider: bmcs, machine: {nodes: {node-1: {address: "`+bmc.Addr()+`"}}}}
`)
	kubeconfig := oneNode(t, uuid, v1alpha1.MachineProvider{})
	name := filepath.Join(t.TempDir(), "capture.json")
	take := func(more ...string) (string, string, error) {
		return run(t, append([]string{"capture", "node-1", "--config", cfg, "--kubeconfig", kubeconfig, "--file", name}, more...)...)
	}
	if out, errs, err := take(); err != nil || !strings.Contains(out, "power Off, identity Proved") {
		t.Fatalf("got error %v, want a proved machine that is off\n%s%s", err, out, errs)
	}
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for _, own := range []string{uuid, serial, reader.Name, reader.Password, "node-1", "127.0.0.1"} {
		if strings.Contains(string(text), own) {
			t.Errorf("the capture contains the private value %s:\n%s", own, text)
		}
	}
	if _, _, err := take(); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "--file") {
		t.Errorf("existing file: got error %v, want a failure that names --file", err)
	}
	if _, _, err := take("--provider", "pdu"); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "pdu") {
		t.Errorf("unknown provider: got error %v, want a failure that names it", err)
	}
	for right, want := range map[string]struct {
		status  int
		message string
	}{
		"": {0, "add the expected result to the file"},
		`"right":{"power":"Off","identity":"Proved"},`:   {0, "as expected"},
		`"right":{"power":"On","identity":"Proved"},`:    {cli.ExitFindings, "WRONG: the power state is Off"},
		`"right":{"power":"Offline","identity":"None"},`: {cli.ExitFailure, ""},
	} {
		captureFile := clitest.File(t, "played.json", strings.Replace(string(text), "{", "{"+right, 1))
		if out, _, err := run(t, "check", "--capture", captureFile); clitest.ExitStatus(err) != want.status || !strings.Contains(out, want.message) {
			t.Errorf("%s: got error %v, want status %d and %q\n%s", right, err, want.status, want.message, out)
		}
	}
}

// TestCaptureAsJSON checks that check --capture reads "-" as standard input and prints its result as JSON.
func TestCaptureAsJSON(t *testing.T) {
	captureFile, err := os.Open("../../providers/redfish/testdata/captures/ordinary.json")
	if err != nil {
		t.Fatal(err)
	}
	defer captureFile.Close()
	stdin := os.Stdin
	os.Stdin = captureFile
	defer func() { os.Stdin = stdin }()
	out, errs, err := run(t, "check", "--capture", "-", "-o", "json")
	var got check.CaptureResult
	if err != nil || json.Unmarshal([]byte(out), &got) != nil || got.Power != "Off" || got.Identity != "Proved" || got.Wrong == nil {
		t.Errorf("got error %v, want JSON for a proved machine that is off\n%s%s", err, out, errs)
	}
}

func TestCaptureWatch(t *testing.T) {
	r := newRoom(t)
	m := r.node("worker-7")
	b := r.redfish(m)
	r.nodes[0].TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}
	r.api.Set("/api/v1/nodes/worker-7", clitest.JSON(r.nodes[0].DeepCopy()))
	r.api.Set("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-7", clitest.JSON(&coordinationv1.Lease{}))
	cfg, _, err := r.init("--inventory", clitest.File(t, "list", b.Addr()+"\n"), "--account", r.account("bmc"))
	r.must(err)
	name := filepath.Join(t.TempDir(), "capture.json")
	watch := func(file, limit string) (string, string, error) {
		return run(t, "capture", "worker-7", "--config", clitest.File(t, "nodefence.yaml", cfg), "--account", r.account("bmc"), "--kubeconfig", r.kubeconfig, "--file", file, "--watch", limit)
	}
	out, errs, err := watch(name, "1s")
	if clitest.ExitStatus(err) != cli.ExitFindings || strings.Count(out, "not measured") != 3 || strings.Contains(errs, "warning") {
		t.Fatalf("got %v, want three settings that were not measured\n%s%s", err, out, errs)
	}
	text, err := os.ReadFile(name)
	if err != nil || !strings.Contains(string(text), "proof.holdDomain") || strings.Contains(string(text), "worker-7") {
		t.Errorf("got %v, want an anonymized report\n%s", err, text)
	}
	_, _, err = run(t, "check", "--capture", name)
	r.must(err)

	if out, errs, _ := watch("-", "1ms"); !json.Valid([]byte(out)) || !strings.Contains(errs, "not measured") {
		t.Errorf("want only the capture on standard output, and the results on standard error\n%s%s", out, errs)
	}

	r.must(m.ForceOff("test"))
	for want, args := range map[string][2]string{"--file": {name, "1h"}, "must be between": {name + "2", "-1s"}, "reports Off": {name + "2", "1h"}} {
		if _, _, err := watch(args[0], args[1]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
