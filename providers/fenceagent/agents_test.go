package fenceagent

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/test/peers"
)

// strictOffAgents lists the ClusterLabs agents that report off only for a machine that is off.
var strictOffAgents = strings.Fields(`
	fence_alom fence_amt_ws fence_apc fence_apc_snmp fence_bladecenter fence_cdu fence_cyberpower_ssh fence_docker
	fence_drac fence_drac5 fence_eaton_snmp fence_eaton_ssh fence_emerson fence_eps fence_gce fence_hds_cb
	fence_hetzner_cloud fence_hpblade fence_ibm_powervs fence_ibm_vpc fence_ibmblade fence_idrac fence_ilo fence_ilo2
	fence_ilo3 fence_ilo4 fence_ilo5 fence_ilo_moonshot fence_imm fence_intelmodular fence_ipdu fence_ipmilan
	fence_ipmilanplus fence_ironic fence_ldom fence_lindypdu fence_netio fence_powerman fence_raritan
	fence_raritan_px3 fence_redfish fence_rsa fence_rsb fence_shelly_gen2 fence_tripplite_snmp fence_wti fence_xenapi`)

// TestEveryAgentIsClassified checks that each installed agent is in exactly one list. If a package adds an agent, read
// its source before classifying it.
func TestEveryAgentIsClassified(t *testing.T) {
	countLists := func(agent string) (n int) {
		for _, inList := range []bool{rejectedAgents[agent] != "", looseOffAgents[agent] != "", slices.Contains(strictOffAgents, agent)} {
			if inList {
				n++
			}
		}
		return n
	}
	installed, err := filepath.Glob(filepath.Join(filepath.Dir(peers.Require(t, "fence_apc_snmp")), "fence_*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range installed {
		if agent := filepath.Base(path); countLists(agent) != 1 {
			t.Errorf("%s is in %d lists, want 1", agent, countLists(agent))
		}
	}
}

// TestAgentClassification checks which agents are accepted, which need acceptLooseOff, and which are always rejected.
func TestAgentClassification(t *testing.T) {
	for agent, want := range map[string]string{
		"fence_aws_vpc_net": "cannot prove", "fence_ovh": "cannot prove",
		"fence_virt": "acceptLooseOff", "fence_xvm": "acceptLooseOff", "fence_pve": "acceptLooseOff", "fence_nutanix_ahv": "acceptLooseOff",
		"fence_ovm": "acceptLooseOff", "fence_aws": "acceptLooseOff", "fence_azure_arm": "acceptLooseOff",
		"fence_redfish": "", "fence_scsi": "cannot prove", "fence_of_my_own": "",
	} {
		_, err := parseOptions([]byte(`{"agent": "` + agent + `"}`))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", agent, err, want)
		}
		if _, err := parseOptions([]byte(`{"agent": "` + agent + `", "acceptLooseOff": true}`)); (err != nil) != (want == "cannot prove") {
			t.Errorf("%s with acceptLooseOff: got %v, want an error only if the agent cannot prove a machine off", agent, err)
		}
	}
}

// TestUnknownAgents checks that an unknown agent is rejected if its metadata shows that it does not
// control power.
func TestUnknownAgents(t *testing.T) {
	for actions, want := range map[string]string{
		`<action name="off"/><action name="reboot"/>`:                                                         "lacks the status or off action",
		`<action name="on" automatic="0"/><action name="off"/><action name="status"/>`:                        "leaves it running",
		`<action name="on" automatic="1"/><action name="off"/><action name="status"/><action name="reboot"/>`: "leaves it running",
		`<action name="on" automatic="0"/><action name="off"/><action name="status"/><action name="reboot"/>`: "",
	} {
		m, err := parseMetadata(outcome{stdout: "<resource-agent><actions>" + actions + "</actions></resource-agent>"})
		if err != nil {
			t.Fatal(err)
		}
		if err := m.check(options{Agent: "fence_of_my_own"}); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", actions, err, want)
		}
	}
}
