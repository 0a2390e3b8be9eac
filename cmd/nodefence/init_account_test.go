package main

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// TestPasswordBeforeAComment checks that a YAML comment after a password is accepted, and that each command warns that
// the comment may be the rest of the password.
func TestPasswordBeforeAComment(t *testing.T) {
	const cause = "line 2: the password may be cut off at a #"
	r := newRoom(t)
	list := clitest.File(t, "list", "node-1 "+r.redfish(r.node("node-1")).Addr()+"\n")
	written, _, err := r.init("--inventory", list, "--account", "bmc="+clitest.File(t, "bmc.yaml", "username: admin\npassword: adminpass # of May\n"))
	r.must(err)
	cut := clitest.File(t, "bmc.yaml", "username: admin\npassword: Xq7begin # Xq7end\n")
	names := func(who, text string) {
		t.Helper()
		if !strings.Contains(strings.Join(strings.Fields(text), " "), cause) || strings.Contains(text, "Xq7") {
			t.Errorf("%s: got the output below, want %q and no password\n%s", who, cause, text)
		}
	}
	_, errs, _ := r.init("--inventory", list, "--account", "bmc="+cut)
	names("init", errs)
	bySecret := clitest.File(t, "nodefence.yaml", written)
	byFile := clitest.File(t, "nodefence.yaml", strings.Replace(written, "secret: {namespace: nodefence, name: bmc}", "file: "+cut, 1))
	for _, args := range [][]string{
		{"check", "--file-only", "--config", byFile},
		{"check", "--kubeconfig", r.kubeconfig, "--config", bySecret, "--account", "bmc=" + cut},
		{"manifests", "--all", "--config", bySecret, "--account", "bmc=" + cut},
	} {
		_, errs, _ = run(t, args...)
		names(strings.Join(args, " "), errs)
	}
	reading, _, _ := run(t, "check", "--kubeconfig", r.kubeconfig, "--config", byFile, "-o", "json")
	names("the rejected login", reading)
}

// TestInitHintsAtCommonMistakes checks that arguments in the style of other tools either work or produce a hint.
func TestInitHintsAtCommonMistakes(t *testing.T) {
	t.Chdir(t.TempDir())
	r := newRoom(t)
	r.cloudNode("node-1", "hcloud://42")
	for args, want := range map[string]string{"--account root:Xq7": "NAME=FILE", "--out cluster/nodefence.yaml": "directory first", "racks.csv": "--inventory"} {
		_, _, err := r.init(strings.Fields(args)...)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "Xq7") {
			t.Errorf("%s: got error %v, want %q and no password", args, err, want)
		}
	}
	out, _, err := r.init("--out", "-")
	r.must(err)
	r.parsed(out)
}
