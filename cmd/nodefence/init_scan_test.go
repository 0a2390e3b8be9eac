package main

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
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
	} {
		_, errs, err := r.init(append(c.account, "--addresses", "127.0.0.64/26")...)
		misleads := strings.Contains(errs, c.unwanted) || strings.Contains(errs, "--unverified")
		if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(errs, c.want) || misleads || strings.Count(errs, "\n") > 25 {
			t.Errorf("got %v, want status 2 and at most 25 lines with %q, but without %q or --unverified:\n%s", err, c.want, c.unwanted, errs)
		}
	}
}
