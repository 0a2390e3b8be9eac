package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestCheckFindsWeaknesses: what is weak is told with its remedy and fails nothing.
func TestCheckFindsWeaknesses(t *testing.T) {
	const uuid = "4c4c4544-0039-5910-804a-b9c04f4c3632"
	m := lab.New(lab.Config{Name: "m", UUID: lab.MustUUID(uuid), Running: true})
	t.Cleanup(m.Close)
	account := redfishbmc.DefaultAccounts()[1]
	rf, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = rf.Close() })
	ipmi, err := ipmibmc.Start(m, ipmibmc.Config{CipherSuites: []uint8{0, 3, 17}, Users: []ipmibmc.User{{Name: account.Name, Password: account.Password, Privilege: ipmibmc.ReadOnly}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ipmi.Close() })
	credentials := file(t, "credentials.yaml", "username: "+account.Name+"\npassword: "+account.Password+"\n")
	cfg := file(t, "nodefence.yaml", `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: old, driver: ipmi, credentials: {file: `+credentials+`}}
- {name: new, driver: redfish, credentials: {file: `+credentials+`}, tls: {insecureSkipVerify: true}}
groups:
- name: all
  selector: {}
  provider: new
  machine: {nodes: {node-1: {address: "`+rf.Addr()+`"}}}
  also: [{provider: old, machine: {nodes: {node-1: {address: "`+ipmi.Addr()+`"}}}}]
`)
	kubeconfig := kubeconfigFor(t, oneNode(t, uuid, v1alpha1.MachineProvider{}).URL)
	out, errs, err := run(t, "check", "--config", cfg, "--kubeconfig", kubeconfig, "-o", "json")
	var got []checkResult
	if decodeErr := json.Unmarshal([]byte(out), &got); err != nil || decodeErr != nil || len(got) != 2 {
		t.Fatalf("%v, %v\n%s%s", err, decodeErr, out, errs)
	}
	for i, want := range [][]string{{"Unverified", "MoreThanNeeded"}, {"CipherSuiteZero", "PasswordHash"}} {
		var names []string
		for _, w := range got[i].Weaknesses {
			names = append(names, w.Name)
		}
		if !slices.Equal(names, want) || !got[i].Fenceable || got[i].PowerOff != "" {
			t.Errorf("%v, want %v: %+v", names, want, got[i])
		}
	}
	_, errs, err = run(t, "check", "--config", cfg, "--kubeconfig", kubeconfig)
	_, below, _ := strings.Cut(errs, "is valid\n")
	for line := range strings.SplitSeq(below, "\n") {
		if len([]rune(line)) > 100 {
			t.Errorf("wider than the table: %s", line)
		}
	}
	for _, want := range []string{"warning: Unverified: the certificate", "warning: MoreThanNeeded", "warning: CipherSuiteZero", "note: PasswordHash", "  nodes:  node-1\n", "  remedy: disable cipher suite 0"} {
		if err != nil || !strings.Contains(errs, want) {
			t.Errorf("%v: no %q in\n%s", err, want, errs)
		}
	}
}
