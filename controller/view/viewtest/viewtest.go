// Package viewtest is a test fixture: a cluster with the stored cases of several failure scenarios.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package viewtest

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// Now is the time of viewing, after all scenarios have run.
var Now = time.Date(2026, 1, 1, 12, 30, 0, 0, time.UTC)

// withBMC makes a scenario use the defaults for BMCs, because the documentation publishes the views of this fixture.
const withBMC = "driver redfish\n"

// Stories has each node's scenario.
var Stories = map[string]string{
	"node-1": withBMC + "machine loses-power\nrun 3m\nmachine on\nrun until=Closed",
	"node-2": withBMC + "policy mode=Fence\nkubelet stops\nrun 8m",
	"node-3": withBMC + "bmc fails=Unreachable\nmachine loses-power\nrun 5m",
	"node-4": withBMC + "machine reset boot=80s\nrun until=Suspected\nrun until=Closed",
	"node-5": withBMC + "kubelet stops\nrun 70s",
	"node-6": withBMC + "bmc fails=Unreachable\nmachine loses-power\nrun 2m\nask ConfirmOff by=jane why=the_rack_has_no_power\nrun 1m",
	"node-7": withBMC + "policy mode=Observe\nmachine loses-power\nrun 2m",
}

// Play runs a scenario and returns its last case as the controller would store it.
func Play(t testing.TB, node, story string) *v1alpha1.FencingCase {
	t.Helper()
	w := scenario.New()
	fc := &v1alpha1.FencingCase{}
	var written []byte
	w.Watch(func(in journal.Input, d fencing.Decision) {
		fc.Name = d.Case.Name
		fc.Spec, fc.Status = v1alpha1.FromCase(d.Case)
		var err error
		written, err = journal.Append(written, journal.Decision{Input: in, Outcome: journal.OutcomeOf(d)})
		if err != nil {
			t.Fatal(err)
		}
		fc.Status.ZippedJournal = written
	})
	if out, err := w.Exec("node name=" + node + "\n" + story); err != nil || fc.Name == "" {
		t.Fatalf("%s: %v\n%s", node, err, out)
	}
	return fc
}

// Cluster returns the fixture: the nodes of Stories and two healthy nodes.
func Cluster(t testing.TB) inspect.Cluster {
	t.Helper()
	c := inspect.Cluster{Now: Now, Outages: []message.ChannelOutage{{
		Channel: "oncall", Since: Now.Add(-25 * time.Minute), Tried: Now.Add(-time.Minute), Answer: "HTTP status 403 (Forbidden)", Waiting: 3,
		Remedy: "Check the address and the key in the Secret nodefence/pager.",
	}}}
	for _, node := range []string{"node-1", "node-2", "node-3", "node-4", "node-5", "node-6", "node-7"} {
		fc := Play(t, node, Stories[node])
		c.Cases = append(c.Cases, fc)
		ready := "Unknown"
		if fc.Status.State == "Closed" {
			ready = "True"
		}
		c.Nodes = append(c.Nodes, inspect.Node{Name: node, Ready: ready})
	}
	c.Nodes = append(c.Nodes, inspect.Node{Name: "node-8", Ready: "True", Paused: "jane: new memory, until 14:00"}, inspect.Node{Name: "node-9", Ready: "True"})
	for _, n := range c.Nodes[:8] {
		c.Machines = append(c.Machines, machine(n.Name, n.Name != "node-3"))
	}
	return c
}

func machine(node string, fenceable bool) *v1alpha1.FencingMachine {
	c := metav1.Condition{Type: "Fenceable", Status: metav1.ConditionTrue, Reason: "Ready", LastTransitionTime: metav1.NewTime(Now.Add(-26 * time.Hour))}
	if !fenceable {
		why := fencing.ReasonUnreachable
		c.Status, c.Reason, c.Message = metav1.ConditionFalse, string(why), "redfish at https://bmc-3: connection refused. "+why.RemedyWhenHealthy(node)
	}
	return &v1alpha1.FencingMachine{ObjectMeta: metav1.ObjectMeta{Name: node}, Status: v1alpha1.FencingMachineStatus{Group: "workers", Mode: "Confirm", Conditions: []metav1.Condition{c}}}
}

// CaseOf returns a node's case.
func CaseOf(t testing.TB, c inspect.Cluster, node string) *v1alpha1.FencingCase {
	t.Helper()
	for _, fc := range c.Cases {
		if strings.HasPrefix(fc.Name, node+"-") {
			return fc
		}
	}
	t.Fatalf("%s has no case", node)
	return nil
}

// HeldMachine returns the status of a fenceable machine whose node's failover would be held. warning may be empty.
func HeldMachine(node string, hold, warning fencing.Reason) v1alpha1.FencingMachineStatus {
	s := machine(node, true).Status
	c := &s.Conditions[0]
	c.Status, c.Reason, c.Message = metav1.ConditionUnknown, string(hold), "the node's failover would be held: the facts. "+hold.RemedyWhenHealthy(node)
	if warning != "" {
		s.WarningReason, s.WarningMessage = string(warning), "the facts of the warning"
	}
	return s
}
