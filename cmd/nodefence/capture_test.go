package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestCapture goes the way of a report: the file is written, read in the machine's place, and becomes
// a test by a line that says what is right.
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
	cfg := file(t, "nodefence.yaml", `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- name: bmcs
  driver: redfish
  credentials: {file: `+file(t, "credentials.yaml", "username: "+reader.Name+"\npassword: "+reader.Password+"\n")+`}
  tls: {fingerprint: `+bmc.Fingerprint()+`}
  options: {keepSession: 5s}
groups:
- {name: all, selector: {}, provider: bmcs, machine: {nodes: {node-1: {address: "`+bmc.Addr()+`"}}}}
`)
	kubeconfig := kubeconfigFor(t, oneNode(t, uuid, v1alpha1.MachineProvider{}).URL)
	name := filepath.Join(t.TempDir(), "capture.json")
	take := func(more ...string) (string, string, error) {
		return run(t, append([]string{"capture", "node-1", "--config", cfg, "--kubeconfig", kubeconfig, "--file", name}, more...)...)
	}
	if out, errs, err := take(); err != nil || !strings.Contains(out, "power Off, identity Proved") {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for _, own := range []string{uuid, serial, reader.Name, reader.Password, "node-1", "127.0.0.1"} {
		if strings.Contains(string(text), own) {
			t.Errorf("%s is in\n%s", own, text)
		}
	}
	if _, _, err := take(); status(err) != exitFailure || !strings.Contains(err.Error(), "--file") {
		t.Errorf("a file that is there: %v", err)
	}
	if _, _, err := take("--provider", "pdu"); status(err) != exitFailure || !strings.Contains(err.Error(), "pdu") {
		t.Errorf("a provider that does not ask it: %v", err)
	}
	for right, want := range map[string]struct {
		status int
		says   string
	}{
		"": {0, "add the expected result to the file"},
		`"right":{"power":"Off","identity":"Proved"},`:   {0, "as expected"},
		`"right":{"power":"On","identity":"Proved"},`:    {exitFindings, "WRONG: the power state is Off"},
		`"right":{"power":"Offline","identity":"None"},`: {exitFailure, ""},
	} {
		played := file(t, "played.json", strings.Replace(string(text), "{", "{"+right, 1))
		if out, _, err := run(t, "check", "--capture", played); status(err) != want.status || !strings.Contains(out, want.says) {
			t.Errorf("%s: %v\n%s", right, err, out)
		}
	}
}

// TestCaptureForPrograms: what is concluded from a capture has a JSON form, and - is the standard input.
func TestCaptureForPrograms(t *testing.T) {
	played, err := os.Open("../../providers/redfish/testdata/captures/ordinary.json")
	if err != nil {
		t.Fatal(err)
	}
	defer played.Close()
	stdin := os.Stdin
	os.Stdin = played
	defer func() { os.Stdin = stdin }()
	out, errs, err := run(t, "check", "--capture", "-", "-o", "json")
	var got captured
	if err != nil || json.Unmarshal([]byte(out), &got) != nil || got.Power != "Off" || got.Identity != "Proved" || got.Wrong == nil {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
}

// TestCapturable: what cannot be written down is said before the machine is asked.
func TestCapturable(t *testing.T) {
	cfg := &config.Configuration{Providers: []config.Provider{{Name: "bmcs", DriverName: "ipmi", Options: []byte(`{"port":624}`)}, {Name: "cloud", DriverName: "aws"}}}
	for provider, says := range map[string]string{"bmcs": "", "cloud": "aws", "none": "no provider none"} {
		options, err := capturable(cfg, provider)
		if (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) || err == nil && string(options) != `{"port":624}` {
			t.Errorf("%s: %s, %v", provider, options, err)
		}
	}
}
