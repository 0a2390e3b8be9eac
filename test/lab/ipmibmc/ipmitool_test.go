//go:build integration

package ipmibmc_test

import (
	"context"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/peers"
)

func TestIPMITool(t *testing.T) {
	exe := peers.Require(t, "ipmitool")
	m, b := start(t, ipmibmc.Config{})
	for _, suite := range []string{"3", "17"} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		run := func(args ...string) string {
			t.Helper()
			cmd := exec.CommandContext(ctx, exe, append([]string{"-I", "lanplus", "-H", b.Host(), "-p",
				strconv.Itoa(b.Port()), "-U", "admin", "-E", "-C", suite, "-N", "1", "-R", "1"}, args...)...)
			cmd.Env = append(cmd.Environ(), "IPMI_PASSWORD=adminpass")
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("suite %s: ipmitool %v failed: %v: %s", suite, args, err, out)
			}
			return string(out)
		}
		if got := run("power", "status"); !strings.Contains(got, "Chassis Power is on") {
			t.Errorf("suite %s: want power on, got: %s", suite, got)
		}
		if got := run("mc", "guid", "smbios"); !strings.Contains(got, m.UUID().String()) {
			t.Errorf("suite %s: want the machine's UUID, got: %s", suite, got)
		}
		if got := run("chassis", "status"); !strings.Contains(got, "Power Restore Policy : previous") {
			t.Errorf("suite %s: want the restore policy previous, got: %s", suite, got)
		}
		run("power", "off")
		if m.Power() != lab.Off {
			t.Errorf("suite %s: power off had no effect", suite)
		}
		run("power", "on")
		if m.Power() != lab.On {
			t.Errorf("suite %s: power on had no effect", suite)
		}
	}
}
