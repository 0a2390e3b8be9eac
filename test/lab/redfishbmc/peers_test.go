//go:build integration

package redfishbmc_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/peers"
)

// run runs a third-party client and returns its output.
func run(t *testing.T, stdin string, env []string, exe string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, exe, args...)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Env = append(os.Environ(), env...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// caFile writes the lab's CA certificate to a file and returns its path.
func caFile(t *testing.T, b *fixture) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, b.CAPEM(), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestPeerFenceRedfish checks the fake against ClusterLabs' fence agent. Like Pacemaker, it passes the options on
// standard input.
func TestPeerFenceRedfish(t *testing.T) {
	exe := peers.Require(t, "fence_redfish")
	b := start(t)
	host, port, _ := strings.Cut(b.Addr(), ":")
	agent := func(action string) (string, error) {
		return run(t, strings.Join([]string{
			"action=" + action, "ip=" + host, "ipport=" + port, "username=admin", "password=adminpass",
			"ssl_insecure=1", "systems_uri=" + b.SystemURI("1"), "power_wait=0", "",
		}, "\n"), nil, exe)
	}
	if out, err := agent("status"); err != nil || !strings.Contains(out, "Status: ON") {
		t.Errorf("status: got error %v and output %s, want ON", err, out)
	}
	if out, err := agent("off"); err != nil || b.m.Power() != lab.Off {
		t.Errorf("off: got error %v, output %s and power %s, want Off", err, out, b.m.Power())
	}
	// The agent exits with status 2 if the machine is off.
	if out, err := agent("status"); err == nil || !strings.Contains(out, "Status: OFF") {
		t.Errorf("status when off: got error %v and output %s, want OFF and a nonzero exit status", err, out)
	}
	if out, err := agent("on"); err != nil || b.m.Power() != lab.On {
		t.Errorf("on: got error %v and output %s, want the machine on", err, out)
	}
}

// TestPeerRedfishtool checks the fake against DMTF's redfishtool, with session authentication.
func TestPeerRedfishtool(t *testing.T) {
	exe := peers.Require(t, "redfishtool")
	b := start(t)
	tool := func(args ...string) (string, error) {
		return run(t, "", nil, exe, append([]string{"-r", b.Addr(), "-S", "Always", "-A", "Session", "-u", "admin", "-p", "adminpass"}, args...)...)
	}
	out, err := tool("Systems", "-I", "1")
	if err != nil || !strings.Contains(out, `"PowerState": "On"`) || !strings.Contains(out, b.m.UUID().String()) {
		t.Errorf("Systems: got error %v and output %s, want PowerState On and the machine's UUID", err, out)
	}
	if out, err := tool("Systems", "-I", "1", "reset", "ForceOff"); err != nil || b.m.Power() != lab.Off {
		t.Errorf("reset ForceOff: got error %v and output %s, want the machine off", err, out)
	}
	if b.SessionsOpened() == 0 || b.OpenSessions() != 0 {
		t.Errorf("%d sessions were opened and %d left open, want at least 1 and 0", b.SessionsOpened(), b.OpenSessions())
	}
	if out, err := tool("Chassis", "-1"); err != nil || !strings.Contains(out, `"ChassisType"`) {
		t.Errorf("Chassis: got error %v and output %s, want a ChassisType", err, out)
	}
	if out, err := tool("Managers", "-1"); err != nil || !strings.Contains(out, `"ManagerType"`) {
		t.Errorf("Managers: got error %v and output %s, want a ManagerType", err, out)
	}
}

const sushyScript = `
import os, sushy
from sushy import auth
s = sushy.Sushy(os.environ["URL"] + "/redfish/v1/", verify=os.environ["CA"],
                auth=auth.SessionAuth("admin", "adminpass"))
system = s.get_system("/redfish/v1/Systems/1")
print(system.uuid, system.power_state.value, s.get_system_collection().members_identities)
system.reset_system(sushy.ResetType.FORCE_OFF)
system.refresh()
print(system.power_state.value, s.get_manager("/redfish/v1/Managers/1").manager_type.value)
s.get_session_service().close_session(s._conn._auth.get_session_resource_id())
`

// TestPeerSushy checks the fake against OpenStack's sushy, which Ironic and Metal3 use. This client verifies the
// certificate.
func TestPeerSushy(t *testing.T) {
	python := peers.RequirePython(t, "sushy")
	b := start(t)
	ca := caFile(t, b)
	// In sushy's HTTP client, the environment overrides the arguments, so set the CA there too. Requests to loopback
	// must not use a proxy.
	env := []string{"URL=" + b.URL(), "CA=" + ca, "REQUESTS_CA_BUNDLE=" + ca, "NO_PROXY=127.0.0.1", "no_proxy=127.0.0.1"}
	out, err := run(t, sushyScript, env, python, "-")
	want := b.m.UUID().String() + " On ('/redfish/v1/Systems/1',)\nOff BMC\n"
	if err != nil || out != want {
		t.Errorf("got error %v and output\n%s\nwant\n%s", err, out, want)
	}
	if b.m.Power() != lab.Off || b.OpenSessions() != 0 {
		t.Errorf("got power %s and %d open sessions, want Off and 0", b.m.Power(), b.OpenSessions())
	}
}
