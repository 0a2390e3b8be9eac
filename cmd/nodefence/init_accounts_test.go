package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers/all"
)

// Without its secretName, a pasted entry would send the group's password to the machine's BMC.
func TestChangedEntryKeepsItsSecret(t *testing.T) {
	for _, kind := range []string{"Moved", "Certificate"} {
		t.Run(kind, func(t *testing.T) {
			r := newRoom(t)
			bmc, other := r.redfish(r.node("one", "pool", "a")), r.redfish(r.node("two", "pool", "a"))
			address, fingerprint := bmc.Addr(), strings.Repeat("ab", 32)
			if kind == "Moved" {
				address, fingerprint = other.Addr(), other.Fingerprint()
			}
			text := poolConfig("redfish", "", fmt.Sprintf("one: {address: %q, fingerprint: %q, secretName: own}", address, fingerprint))
			out, errs, _ := r.init("--config", clitest.File(t, "nodefence.yaml", text),
				"--inventory", clitest.File(t, "racks.csv", "name,bmc,account\none,"+bmc.Addr()+",own\n"), "--account", r.account("pve"), "--account", r.account("own"))
			_, entry, _ := strings.Cut(out, "one: {")
			if entry, _, _ = strings.Cut(entry, "}"); !strings.Contains(out, kind) || !strings.Contains(entry, "secretName: own") {
				t.Errorf("got %s%s\nwant the change %s, and an entry with the Secret own", out, errs, kind)
			}
		})
	}
}

// A site adds a server of another generation, whose BMC has another account. init reads it with that account. If its advice does not
// name the account, the controller sends the group's password to that BMC, and the node is not fenceable.
func TestNewMachineNamesTheAccountThatReadIt(t *testing.T) {
	r := newRoom(t)
	old, added := r.redfish(r.node("one", "pool", "a")), r.redfish(r.node("two", "pool", "a"))
	added.SetPassword("admin", "another-password")
	text := poolConfig("redfish", "", fmt.Sprintf("one: {address: %q, fingerprint: %q}", old.Addr(), old.Fingerprint()))
	out, errs, _ := r.init("--config", clitest.File(t, "nodefence.yaml", text),
		"--inventory", clitest.File(t, "racks.csv", "name,bmc,account\ntwo,"+added.Addr()+",generation2\n"), "--account", r.account("pve"),
		"--account", "generation2="+clitest.File(t, "generation2.yaml", "username: admin\npassword: another-password\n"))
	if !strings.Contains(out, added.Addr()) || !strings.Contains(out, "New") {
		t.Fatalf("got %s%s\nwant the new machine", out, errs)
	}
	if !strings.Contains(out, "generation2") {
		t.Errorf("got %s\nwant the entry or the advice to name the account generation2", out)
	}
}

// configWithNewEntry returns a configuration whose provider has these credentials, with the entry that init prints for a new machine.
// Both machines have the same account, which the configuration knows by the name configured, and the operator passes as bmc.
func configWithNewEntry(t *testing.T, credentials, configured string) string {
	t.Helper()
	r := newRoom(t)
	old, added := r.redfish(r.node("one", "pool", "a")), r.redfish(r.node("two", "pool", "a"))
	first := fmt.Sprintf("one: {address: %q, fingerprint: %q}", old.Addr(), old.Fingerprint())
	file := func(entries string) string {
		return strings.Replace(poolConfig("redfish", "", entries), "{secret: {namespace: nodefence, name: pve}}", credentials, 1)
	}
	out, errs, _ := r.init("--config", clitest.File(t, "nodefence.yaml", file(first)),
		"--inventory", clitest.File(t, "racks.csv", "name,bmc\ntwo,"+added.Addr()+"\n"), "--account", r.account("bmc"), "--account", r.account(configured))
	_, entry, found := strings.Cut(out, "two: {")
	if !found {
		t.Fatalf("got %s%s\nwant an entry for the new machine", out, errs)
	}
	entry, _, _ = strings.Cut(entry, "}")
	return file(first + ", two: {" + entry + "}")
}

// The provider reads mounted credentials, so no entry can name a Secret.
func TestNewEntryIsValidWithMountedCredentials(t *testing.T) {
	text := configWithNewEntry(t, "{directory: /etc/bmc}", "bmcs")
	c, err := config.Parse([]byte(text), all.Registry())
	if err != nil {
		t.Fatalf("got the error %v after pasting the entry, want a valid configuration:\n%s", err, text)
	}
	c.Close()
}

// The operator passes the group's own account under another name. The entry must not refer to a Secret that does not exist.
func TestNewEntryKeepsTheGroupsAccount(t *testing.T) {
	if text := configWithNewEntry(t, "{secret: {namespace: nodefence, name: pve}}", "pve"); strings.Contains(text, "secretName: bmc") {
		t.Errorf("got an entry that needs the Secret bmc, although the group's Secret has the same account:\n%s", text)
	}
}
