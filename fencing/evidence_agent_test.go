package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// expectTranscript runs a scenario. Its transcript must contain want, and neither unwanted nor a refusal by Check.
func expectTranscript(t *testing.T, commands, want, unwanted string) {
	t.Helper()
	got, err := scenario.New().Exec(strings.ReplaceAll(commands, "; ", "\n"))
	if err != nil || !strings.Contains(got, want) || strings.Contains(got, unwanted) || strings.Contains(got, " refused Taint") {
		t.Errorf("%s: want %q without %q, got error %v and:\n%s", commands, want, unwanted, err, got)
	}
}

func TestLiveAgentVetoesOff(t *testing.T) {
	const running = "watchdog agent-speaks=true; kubelet stops; "
	const unreadable = running + "also watchdog fails=Unreachable; "
	for name, c := range map[string]struct{ commands, want, unwanted string }{
		"a false Off":                {running + "bmc says=Off; run 10m", "watchdog agent has renewed", "→ Taint"},
		"with taint.fast":            {"policy fast=true watch=5s; " + running + "bmc says=Off; run 10m", "alert", "→ NotReady"},
		"the agent is cut off later": {running + "bmc says=Off; run 1m; also watchdog fails=Unreachable; run 10m", "alert", "→ Taint"},
		"the BMC recovers":           {running + "bmc says=Off; run 1m; bmc ok; run 10s; machine loses-power; run 45s", "→ Taint", "Distrusted"},
		"a real power loss":          {"watchdog agent-speaks=true; machine loses-power; run 55s", "→ Taint", "alert"},
		"an unreadable agent":        {unreadable + "machine loses-power; run 55s", "→ Taint", "alert"},
		"a new boot after the taint": {running + "machine loses-power; run 1m; machine on boot=3m; run 6m", "→ Untaint", "Distrusted"},
		"a forced confirmation":      {running + "bmc fails=Unreachable; run 2m; ask ConfirmOff by=jane why=checked force=true; run 1m", "watchdog agent has renewed", "→ Taint"},
		"a correct confirmation":     {running + "bmc fails=Unreachable; run 2m; machine loses-power; run 21s; ask ConfirmOff by=jane why=checked; run 2s", "→ Taint", "Distrusted"},
		"an early confirmation":      {running + "bmc fails=Unreachable; run 16s; ask ConfirmOff by=jane why=checked; run 2m", "alert", "→ Taint"},
		"a refuted proof":            {unreadable + "bmc says=Off; run 1m; also watchdog ok; run 2m", "watchdog agent is still renewing", "Closed"},
		"a refuted confirmation":     {unreadable + "bmc fails=Unreachable; run 1m; ask ConfirmOff by=jane why=checked; run 5s; also watchdog ok; run 2m", "watchdog agent is still renewing", "Closed"},
	} {
		t.Run(name, func(t *testing.T) { expectTranscript(t, c.commands, c.want, c.unwanted) })
	}
}

// Decide and Check each need two renewals in the node's boot, whatever the machine's clock says.
func TestAgentVetoNeedsTwoRenewals(t *testing.T) {
	for proof, intend := range map[string]func(*testing.T) (fencing.Policy, fencing.Case, fencing.Observation){"readings": tainting, "confirmation": confirmedOff} {
		for name, tc := range map[string]struct {
			boot    string
			renewed []float64
			taints  bool
		}{
			"one renewal":      {"boot-1", []float64{9000, 9005, 9005}, true},
			"two renewals":     {"boot-1", []float64{30, 35, 40}, false},
			"a clock set back": {"boot-1", []float64{-900, -905, -910}, false},
			"another boot":     {"boot-2", []float64{30, 35, 40}, true},
		} {
			p, c, o := intend(t)
			agent := fencing.Source{Provider: "agent", Watchdog: true}
			for i, renewed := range tc.renewed {
				r := reading(40+5*float64(i), fencing.Unknown)
				r.Watchdog = fencing.Watchdog{BootID: tc.boot, RenewedAt: at(renewed)}
				agent.Earlier, agent.Reading = append(agent.Earlier, &r), &r
			}
			o.Sources = append(o.Sources, agent)
			decided, violations := has(fencing.Decide(p, c, o), fencing.ActionTaint), fencing.Check(p, c, o, fencing.ActionTaint)
			if decided != tc.taints || (len(violations) == 0) != tc.taints {
				t.Errorf("%s, %s: got taint %t and violations %v, want taint %t", proof, name, decided, violations, tc.taints)
			}
		}
	}
}

// Decide must not rely on the controller to mark each path of an unaddressed node as unusable.
func TestUnaddressedNodeReadsOnlyItsWatchdog(t *testing.T) {
	for _, combine := range []fencing.Combine{fencing.CombineLevels, fencing.CombineAll} {
		p := policy()
		p.Combine = combine
		d := decide(p, fencing.Case{}, 60, func(o *fencing.Observation) {
			o.Unaddressed = "the entry is stale"
			o.Sources = append(o.Sources, fencing.Source{Provider: "pdu", Supply: true}, fencing.Source{Provider: "agent", Watchdog: true})
		})
		var read []string
		for _, a := range d.Actions {
			if a.Kind == fencing.ActionRead || a.Kind == fencing.ActionAskNeighbours {
				read = append(read, a.Provider)
			}
		}
		if got := strings.Join(read, " "); got != "agent" {
			t.Errorf("%s: the case reads %q, want only the agent", combine, got)
		}
	}
}
