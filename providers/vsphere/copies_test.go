package vsphere_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/vmware/govmomi/vim25/mo"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

// Each state has a letter for the original and two copies: running, stopped, or - if the search omits the machine. The Node is
// healthy and checked in every state but the last.
func TestOnlyTheMachineThatRanTheNodeCounts(t *testing.T) {
	for states, counts := range map[string]bool{
		"rs- s--":         true,
		"rs- -s-":         false,
		"r-- -s-":         false, // A backup is restored during the failure.
		"r-- -r-":         false, // Someone is recovering the node with it.
		"rrs --s":         false, // Another copy is being tested.
		"rss rrs -s-":     false, // This one is.
		"rss rrs s--":     true,
		"rr- s--":         false, // The first check cannot tell them apart.
		"rr- --s":         false,
		"rr- rs- s--":     true,
		"r-- -rr s--":     false, // The Node runs on one of the copies.
		"rs- r-- -s-":     false, // The search has omitted the copy for a while.
		"rs- -s- -s-":     false, // The kubelet outlives the datastore.
		"rs- ss- s--":     true,  // The check finds a machine that has just failed.
		"r-- -r- -s-":     true,  // A site recovery has moved the Node to a copy.
		"r-- -r- -r-":     true,
		"rs- sr- -s-":     true,
		"rs- sr- s--":     false,
		"rs- sr- rs- s--": true,
	} {
		t.Run(states, func(t *testing.T) {
			s, machines := startVCenter(t, uuid, uuid)
			m := node(s, uuid)
			all := strings.Fields(states)
			for _, state := range all[:len(all)-1] {
				setCopies(t, s, machines, state)
				_, a := providers.Inspect(t.Context(), driverFor(t, s, "0s"), m, false)
				m.Strangers, m.RanOn = a.Strangers, a.RanOn
			}
			setCopies(t, s, machines, all[len(all)-1])
			expectCounts(t, s, m, counts)
		})
	}
}

// An earlier version stored the copies that it had seen, instead of the Node's machine.
func TestStoredStrangersStillApply(t *testing.T) {
	s, machines := startVCenter(t, uuid, uuid)
	m := node(s, uuid)
	check := func(state string) fencing.Access {
		setCopies(t, s, machines, state)
		_, a := providers.Inspect(t.Context(), driverFor(t, s, "0s"), m, false)
		return a
	}
	original, restored := check("r--").RanOn, check("-r-").RanOn
	m.Strangers = restored
	if a := check("rr-"); !slices.Equal(a.RanOn, original) || !slices.Equal(a.Strangers, restored) {
		t.Errorf("beside a running copy: got %+v, want %q as the Node's machine, and the list kept", a, original)
	}
	if a := check("-r-"); !slices.Equal(a.RanOn, restored) || len(a.Strangers) > 0 {
		t.Errorf("after a site recovery: got %+v, want %q as the Node's machine, and no stranger", a, restored)
	}
	setCopies(t, s, machines, "-s-")
	expectCounts(t, s, m, false)
	setCopies(t, s, machines, "s--")
	expectCounts(t, s, m, true)
}

func setCopies(t *testing.T, s *vcenter.Server, machines []*lab.Machine, state string) {
	for i, machine := range machines {
		setPower(t, machine, state[i] == 'r')
		s.Change(machine, func(vm *mo.VirtualMachine) { vm.Config.Uuid = map[bool]string{true: uuid}[state[i] != '-'] })
	}
}

// expectCounts checks whether the only match gets a command and, if it is stopped, reads Off.
func expectCounts(t *testing.T, s *vcenter.Server, m providers.Machine, counts bool) {
	t.Helper()
	d := driverFor(t, s, "0s")
	command, task := d.PowerOn, "PowerOnVM_Task"
	switch r := d.Read(t.Context(), m); {
	case r.Power == fencing.On:
		command, task = d.PowerOff, "PowerOffVM_Task"
	case counts:
		want(t, "the Node's machine", r, fencing.Off, fencing.NoFailure, "")
	default:
		want(t, "the copy", r, fencing.Unknown, fencing.Ambiguous, "is a copy")
	}
	if err := command(t.Context(), m); (err == nil) != counts || (s.Count(task) > 0) != counts {
		t.Errorf("got the error %v and %d calls of %s, want a command: %t", err, s.Count(task), task, counts)
	}
}

func setPower(t *testing.T, m *lab.Machine, on bool) {
	t.Helper()
	change := m.ForceOff
	if on {
		change = m.PowerOn
	}
	if err := change("test"); err != nil {
		t.Fatal(err)
	}
}

func TestSurveyReportsAReplicaThatMayBeRunning(t *testing.T) {
	const original = "500e0000-0000-4000-8000-000000000001"
	for _, c := range []struct {
		running, lost bool
		says          string
	}{{false, false, ""}, {true, false, "power the replica off"}, {false, true, "esxi-dr"}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			s, machines := startVCenter(t, uuid)
			s.Change(machines[0], func(vm *mo.VirtualMachine) { vm.Config.InstanceUuid = original })
			setPower(t, machines[1], c.running)
			s.Place(machines[1], "esxi-dr", false)
			s.LoseHost("esxi-dr", c.lost)
			m := node(s, uuid)
			m.System = original
			r, a := providers.Inspect(t.Context(), driverFor(t, s, "0s"), m, false)
			want(t, "the original", r, fencing.On, fencing.NoFailure, "")
			if got := a.Obstacle.Message; strings.HasPrefix(got, "the replica node-2") != (c.says != "") || !strings.Contains(got, c.says) {
				t.Errorf("got the obstacle %q, want one only with %q", got, c.says)
			}
		})
	}
}
