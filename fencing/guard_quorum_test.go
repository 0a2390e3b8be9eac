package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestQuorum checks that a control plane machine is powered off only if etcd keeps its quorum, another API server
// remains, and no other control plane node is missing. Check must agree with Decide (S7).
func TestQuorum(t *testing.T) {
	for _, k := range []struct {
		name  string
		facts fencing.QuorumFacts
		why   string
	}{
		{"nothing known", fencing.QuorumFacts{}, "members are unknown"},
		{"one member", fencing.QuorumFacts{Members: 1}, "only API server"},
		{"two members", fencing.QuorumFacts{Members: 2, HealthyMembers: 1, APIServers: 1}, "1 of 2"},
		{"three members", fencing.QuorumFacts{Members: 3, HealthyMembers: 2, APIServers: 2}, ""},
		{"three members, one unhealthy on a healthy node", fencing.QuorumFacts{Members: 3, HealthyMembers: 1, APIServers: 2}, "1 of 3"},
		{"three members, another node missing", fencing.QuorumFacts{Members: 3, HealthyMembers: 1, APIServers: 1, Busy: "cp-2"}, "cp-2"},
		{"four members, two unhealthy", fencing.QuorumFacts{Members: 4, HealthyMembers: 2, APIServers: 3}, "2 of 4"},
		{"five members", fencing.QuorumFacts{Members: 5, HealthyMembers: 4, APIServers: 4}, ""},
		{"five members, one unhealthy", fencing.QuorumFacts{Members: 5, HealthyMembers: 3, APIServers: 4}, ""},
		{"five members, another node missing", fencing.QuorumFacts{Members: 5, HealthyMembers: 3, APIServers: 3, Busy: "cp-2"}, "cp-2"},
		{"five members, two unhealthy", fencing.QuorumFacts{Members: 5, HealthyMembers: 2, APIServers: 4}, "2 of 5"},
		{"etcd elsewhere, the only API server here", fencing.QuorumFacts{Members: 4, HealthyMembers: 3}, "only API server"},
	} {
		t.Run(k.name, func(t *testing.T) {
			p := policy()
			p.Mode = fencing.Fence
			c := decide(p, feed(p, fencing.Case{}, reading(15, fencing.On)), 50, nil).Case
			r := reading(110, fencing.On)
			d := decide(p, c, 110.2, func(o *fencing.Observation) {
				o.Sources[0].Reading, o.Node.ControlPlane, o.Quorum = &r, true, k.facts
			})
			held := d.Case.Hold.Reason == fencing.ReasonQuorum
			if held != (k.why != "") || has(d, fencing.ActionPowerOff) == held || !strings.Contains(d.Case.Hold.Message, k.why) {
				t.Errorf("held for %q: %q; want a quorum hold with %q, or a power-off if that is empty", d.Case.Hold.Reason, d.Case.Hold.Message, k.why)
			}
			p, c, o := poweringOff(t)
			o.Node.ControlPlane, o.Quorum = true, k.facts
			got := fencing.Check(p, c, o, fencing.ActionPowerOff)
			if (len(got) > 0) != held || held && got[0].Rule != "S7" {
				t.Errorf("Check = %v, want a violation of S7: %t", got, held)
			}
		})
	}
}
