package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// A scan that finds nothing must name its cause, stay short, and advise no flag that init rejects with --addresses.
func TestFruitlessScanNamesTheNextStep(t *testing.T) {
	r := newRoom(t)
	r.node("one")
	for _, c := range []struct {
		account        []string
		want, unwanted string
	}{
		{nil, "--account", "certificate"},
		{[]string{"--account", r.account("bmc")}, "--inventory", "--account"},
		{[]string{"--account", r.account("bmc")}, "no proxy", "--account"},
	} {
		_, errs, err := r.init(append(c.account, "--addresses", "127.0.0.64/26")...)
		misleads := strings.Contains(errs, c.unwanted) || strings.Contains(errs, "--unverified")
		if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(errs, c.want) || misleads || strings.Count(errs, "\n") > 25 {
			t.Errorf("got %v, want status 2 and at most 25 lines with %q, but without %q or --unverified:\n%s", err, c.want, c.unwanted, errs)
		}
	}
}

// A list stands in for a range, which would need port 443.
func TestAdviceAfterAForeignBMCWorks(t *testing.T) {
	r := newRoom(t)
	m := lab.New(lab.Config{Name: "backup", Running: true})
	t.Cleanup(m.Close)
	foreign, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}, Accounts: []redfishbmc.Account{{Name: "other", Password: "otherpass"}}})
	r.must(err)
	t.Cleanup(func() { _ = foreign.Close() })
	first := r.redfish(r.node("node-1"))
	last := r.redfish(r.node("node-2"))
	file := filepath.Join(t.TempDir(), "nodefence.yaml")
	scan := func(rows ...string) (string, error) {
		_, errs, err := r.init("--inventory", clitest.File(t, "list", strings.Join(rows, "\n")), "--account", r.account("bmc"), "--out", file)
		return strings.Join(strings.Fields(errs), " "), err
	}
	for _, name := range []string{"", " backup"} {
		got, _ := scan(first.Addr(), foreign.Addr()+name, last.Addr())
		if !strings.Contains(got, "remove it from the inventory") || !strings.Contains(got, "delete "+file) || last.SessionsOpened() > 0 {
			t.Errorf("got %s, want no further login, and advice to leave out the address and delete the file", got)
		}
		if _, err := scan(first.Addr(), last.Addr()); err == nil || !strings.Contains(err.Error(), "delete it") {
			t.Errorf("got error %v, want advice to delete the file", err)
		}
		r.must(os.Remove(file))
	}
	_, err = scan(first.Addr(), last.Addr())
	r.must(err)
}
