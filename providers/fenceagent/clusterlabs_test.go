//go:build integration

package fenceagent_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/fenceagent"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/ipmisim"
	"github.com/nodefence/nodefence/test/peers"
)

// agentTimeout is long enough to run a Python agent on a busy host.
const agentTimeout = time.Minute

// clusterLabs returns a driver for an installed ClusterLabs agent.
func clusterLabs(t *testing.T, agent, more string) providers.Driver {
	t.Helper()
	path := peers.Require(t, agent)
	return newDriver(t, fmt.Sprintf(`{"agent": %q, "directory": %q%s}`, agent, filepath.Dir(path), more))
}

// cycle powers a machine off and on, and checks both the reading and the real state after each step.
func cycle(t *testing.T, d providers.Driver, m providers.Machine, truth func() fencing.PowerState) {
	t.Helper()
	want := func(p fencing.PowerState) {
		t.Helper()
		if r := read(t, d, m, agentTimeout); r.Power != p || truth() != p {
			t.Errorf("got reading %v and real state %v, want %v; failure %v: %s", r.Power, truth(), p, r.Failure.Kind, r.Failure.Message)
		}
	}
	want(fencing.On)
	for _, step := range []struct {
		name string
		do   func(context.Context, providers.Machine) error
		then fencing.PowerState
	}{{"off", d.PowerOff, fencing.Off}, {"off again", d.PowerOff, fencing.Off}, {"on", d.PowerOn, fencing.On}} {
		ctx, cancel := context.WithTimeout(t.Context(), agentTimeout)
		if err := step.do(ctx, m); err != nil {
			t.Errorf("power %s: %v", step.name, err)
		}
		cancel()
		want(step.then)
	}
}

func TestIPMILAN(t *testing.T) {
	peers.Require(t, "ipmi_sim")
	peers.Require(t, "ipmitool")
	d := clusterLabs(t, "fence_ipmilan", `, "parameters": {"lanplus": true, "cipher": 3, "power_wait": 0}`)
	machine := lab.New(lab.Config{Name: "one", UUID: lab.MustUUID("7c9e6679-7425-40de-944b-e07fc1f90001"), Running: true})
	t.Cleanup(machine.Close)
	sim, err := ipmisim.Start(t.Context(), machine, ipmisim.Config{Users: []ipmibmc.User{{Name: "fencer", Password: "secr$t'17", Privilege: ipmibmc.Administrator}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sim.Close)
	m := testMachine()
	m.Address, m.Credentials.Password = sim.Addr(), "secr$t'17"
	cycle(t, d, m, func() fencing.PowerState { return labfixture.Power(machine) })
	m.Credentials.Password = "wrong"
	if r := read(t, d, m, agentTimeout); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Failed {
		t.Errorf("with a wrong password: got %v, failure %v (%s); want Unknown, failure Failed", r.Power, r.Failure.Kind, r.Failure.Message)
	}
}

func TestRedfish(t *testing.T) {
	d := clusterLabs(t, "fence_redfish", `, "parameters": {"ssl_insecure": true, "power_wait": 0}`)
	spec := providertest.Spec{
		UUID: "7c9e6679-7425-40de-944b-e07fc1f90002", Serial: "SN2",
		Operator: providers.Credentials{Username: "fencer", Password: password},
	}
	bmc, end := labfixture.Redfish(t, spec, true)
	m := testMachine()
	m.Address = bmc.Addr()
	cycle(t, d, m, end.Get)
	end.Set(fencing.Off)
	end.Play(providertest.NoState)
	if r := read(t, d, m, agentTimeout); r.Power != fencing.Unknown {
		t.Errorf("without a state: got %v, want Unknown", r.Power)
	}
	// The agent verifies certificates unless ssl_insecure is set, which the audit reports.
	found, err := providers.Audit(t.Context(), d, m)
	if err != nil || len(found) != 1 || found[0].Name != "Unverified" {
		t.Errorf("audit: got %v, %v; want only Unverified", found, err)
	}
	end.Play(providertest.Healthy)
	if r := read(t, clusterLabs(t, "fence_redfish", ""), m, agentTimeout); r.Power != fencing.Unknown {
		t.Errorf("untrusted certificate: got %v, want Unknown", r.Power)
	}
}

// TestPDU runs fence_apc_snmp against a PDU. The agent reports a nonexistent outlet as off, but the driver must
// report NotFound.
func TestPDU(t *testing.T) {
	d := clusterLabs(t, "fence_apc_snmp", `, "parameters": {"snmp_version": "2c"}, "passwordAs": ["community"]`)
	pdu := startPDU(t)
	m := testMachine()
	m.Address, m.System, m.Credentials.Password = pdu.addr, "2", pdu.community
	cycle(t, d, m, func() fencing.PowerState { return pdu.state(t, 2) })
	m.System = "outlet-3"
	pdu.set(t, 3, fencing.Off)
	if r := read(t, d, m, agentTimeout); r.Power != fencing.Off {
		t.Errorf("an outlet by its name: got %v (%s), want Off", r.Power, r.Failure.Message)
	}
	m.System = "9"
	if r := read(t, d, m, agentTimeout); r.Power != fencing.Unknown || r.Failure.Kind != fencing.NotFound {
		t.Errorf("an outlet that does not exist: got %v, failure %v (%s); want Unknown, failure NotFound", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	// A machine with two power supplies is off only if both are. The agent alone would check the first one twice.
	m.System = "1,2"
	pdu.set(t, 1, fencing.Off)
	if r := read(t, d, m, agentTimeout); r.Power != fencing.On {
		t.Errorf("with one of two supplies: got %v (%s), want On", r.Power, r.Failure.Message)
	}
	pdu.set(t, 1, fencing.On)
	cycle(t, d, m, func() fencing.PowerState { return pdu.state(t, 1) })
	if got := pdu.state(t, 2); got != fencing.On {
		t.Errorf("the second outlet is %v, want On", got)
	}
}

// TestNoPDU covers a device whose outlet tables are missing, perhaps temporarily. The agent then reports every
// plug as off, and even lists one of them.
func TestNoPDU(t *testing.T) {
	d := clusterLabs(t, "fence_apc_snmp", `, "parameters": {"snmp_version": "2c"}, "passwordAs": ["community"]`)
	pdu := startPDU(t)
	if err := os.WriteFile(filepath.Join(pdu.dir, "outlets"), []byte("exit 0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := testMachine()
	m.Address, m.Credentials.Password = pdu.addr, pdu.community
	for _, plug := range []string{"1", "2", "4"} {
		m.System = plug
		if r := read(t, d, m, agentTimeout); r.Power != fencing.Unknown || r.Failure.Kind != fencing.NotFound {
			t.Errorf("plug %s: got %v, failure %v (%s); want Unknown, failure NotFound", plug, r.Power, r.Failure.Kind, r.Failure.Message)
		}
	}
}

// TestWhyPlugsAreConfirmed shows that the agent alone can wrongly report off. If this test fails, a new version of
// the agent has fixed that.
func TestWhyPlugsAreConfirmed(t *testing.T) {
	agent := peers.Require(t, "fence_apc_snmp")
	pdu := startPDU(t)
	pdu.set(t, 1, fencing.Off)
	host, port, _ := strings.Cut(pdu.addr, ":")
	for plug, why := range map[string]string{"9": "an outlet that does not exist", "1,2": "a machine whose second supply is on"} {
		ctx, cancel := context.WithTimeout(t.Context(), agentTimeout)
		cmd := exec.CommandContext(ctx, agent)
		cmd.Stdin = strings.NewReader(fmt.Sprintf("action=status\nip=%s\nipport=%s\nsnmp_version=2c\ncommunity=%s\nplug=%s\n", host, port, pdu.community, plug))
		out, _ := cmd.Output()
		if cmd.ProcessState.ExitCode() != 2 || string(out) != "Status: OFF\n" {
			t.Errorf("%s is no longer reported as off: exit code %d, %s", why, cmd.ProcessState.ExitCode(), out)
		}
		cancel()
	}
}

// TestInstalledAgents checks that options are validated against the metadata of real agents, and that agents that
// cannot prove a machine off are rejected.
func TestInstalledAgents(t *testing.T) {
	dir := filepath.Dir(peers.Require(t, "fence_apc_snmp"))
	for agent, c := range map[string]struct{ more, refusal string }{
		"fence_apc_snmp":        {`"parameters": {"snmp_vresion": "1"}`, "options.parameters.snmp_vresion: fence_apc_snmp has no such parameter"},
		"fence_ilo5":            {`"parameters": {"privlvl": "boss"}`, "options.parameters.privlvl: must be one of callback, user, operator, administrator"},
		"fence_ipmilan":         {`"parameters": {"lanplus": "maybe"}`, "options.parameters.lanplus: must be true or false"},
		"fence_redfish":         {`"parameters": {"login_timeout": "5s"}`, "options.parameters.login_timeout: must be a whole number"},
		"fence_xenapi":          {``, "options.parameters.session_url: is missing"},
		"fence_pve":             {`"acceptLooseOff": true, "passwordAs": ["token"]`, "options.passwordAs[0]: fence_pve has no such parameter"},
		"fence_cisco_ucs":       {`"acceptLooseOff": true`, ""},
		"fence_wti":             {``, ""},
		"fence_scsi":            {``, "leaves it running"},
		"fence_ifmib":           {``, "leaves it running"},
		"fence_heuristics_ping": {``, "does not read a power state"},
		"fence_kdump":           {``, "does not read a power state"},
		"fence_not_there":       {``, ""},
	} {
		t.Run(agent, func(t *testing.T) {
			options := fmt.Sprintf(`{"agent": %q, "directory": %q}`, agent, dir)
			if c.more != "" {
				options = strings.TrimSuffix(options, "}") + ", " + c.more + "}"
			}
			_, err := fenceagent.New(providers.Settings{Name: "x", Options: []byte(options), Now: time.Now})
			if err == nil && c.refusal != "" || err != nil && (c.refusal == "" || !strings.Contains(err.Error(), c.refusal)) {
				t.Errorf("got %v, want %q", err, c.refusal)
			}
		})
	}
}

func freeUDP(t *testing.T) string {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	return c.LocalAddr().String()
}
