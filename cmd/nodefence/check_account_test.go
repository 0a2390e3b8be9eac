package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// In Confirm mode, nodefence fence needs an account that can power machines off.
func TestCheckWarnsOfAnAccountThatNothingNeeds(t *testing.T) {
	for mode, want := range map[string]bool{"Observe": true, "Confirm": false, "Fence": false} {
		if got := warnsOfMoreThanNeeded(t, mode); got != want {
			t.Errorf("%s: got a warning: %t, want %t", mode, got, want)
		}
	}
}

// warnsOfMoreThanNeeded reports whether check warns of an account that can power machines off.
func warnsOfMoreThanNeeded(t *testing.T, mode string) bool {
	t.Helper()
	const uuid = "4c4c4544-0039-5910-804a-b9c04f4c3632"
	m := lab.New(lab.Config{Name: "m", UUID: lab.MustUUID(uuid), Running: true})
	t.Cleanup(m.Close)
	bmc, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bmc.Close() })
	account := redfishbmc.DefaultAccounts()[1]
	credentials := clitest.File(t, "credentials.yaml", "username: "+account.Name+"\npassword: "+account.Password+"\n")
	file := clitest.File(t, "nodefence.yaml", fmt.Sprintf(`{apiVersion: nodefence.io/v1alpha1, kind: Configuration,
providers: [{name: p, driver: redfish, credentials: {file: %q}, tls: {insecureSkipVerify: true}}],
groups: [{name: all, selector: {}, provider: p, mode: %s, machine: {nodes: {node-1: %q}}}]}`, credentials, mode, bmc.Addr()))
	_, errs, err := run(t, "check", file, "--kubeconfig", oneNode(t, uuid, v1alpha1.MachineProvider{}))
	if err != nil {
		t.Fatalf("got %v, want success:\n%s", err, errs)
	}
	return strings.Contains(errs, "warning: MoreThanNeeded")
}
