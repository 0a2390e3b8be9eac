package fencing

import "testing"

// libvirt and KubeVirt report a machine that has migrated out of sight as NotFound, together with its identity.
func TestMigratedMachineIsNotTerminated(t *testing.T) {
	for id, want := range map[Identity]bool{{}: true, {UUID: "7c9e6679-7425-40de-944b-e07fc1f90ae7"}: false} {
		e := &Evidence{Reading: Reading{Identity: id, Failure: Failure{Kind: NotFound}}}
		d := decider{c: Case{Verdict: Verdict{Reason: ReasonNotFound, Provider: "kvm"}, Histories: []PathHistory{{Provider: "kvm", Readings: []*Evidence{e}}}}}
		if got := d.terminated(true); got != want {
			t.Errorf("with the identity %+v: terminated() = %t, want %t", id, got, want)
		}
	}
}
