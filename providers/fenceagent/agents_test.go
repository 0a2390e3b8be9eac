package fenceagent

import (
	"strings"
	"testing"
)

// TestAgentClassification checks which agents are accepted, which need acceptLooseOff, and which are always rejected.
func TestAgentClassification(t *testing.T) {
	for agent, want := range map[string]string{
		"fence_aws_vpc_net": "cannot prove", "fence_ovh": "cannot prove",
		"fence_virt": "acceptLooseOff", "fence_xvm": "acceptLooseOff", "fence_pve": "acceptLooseOff", "fence_nutanix_ahv": "acceptLooseOff",
		"fence_ovm": "acceptLooseOff", "fence_aws": "acceptLooseOff", "fence_azure_arm": "acceptLooseOff", "fence_ironic": "acceptLooseOff",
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
