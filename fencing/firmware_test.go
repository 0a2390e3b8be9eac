package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing/scenario"
)

// transcriptCheck has scenario commands, and the texts that their transcript must and must not contain. Each is a list separated by
// semicolons.
type transcriptCheck struct{ commands, want, reject string }

func checkTranscripts(t *testing.T, setup string, checks map[string]transcriptCheck) {
	for name, c := range checks {
		t.Run(name, func(t *testing.T) {
			got, err := scenario.New().Exec(strings.ReplaceAll(setup+"; "+c.commands, "; ", "\n") + "\n")
			if err != nil {
				t.Fatal(err)
			}
			for text := range strings.SplitSeq(c.want, "; ") {
				if !strings.Contains(got, text) {
					t.Errorf("got no %q in:\n%s", text, got)
				}
			}
			for text := range strings.SplitSeq(c.reject, "; ") {
				if strings.Contains(got, text) {
					t.Errorf("got an unwanted %q in:\n%s", text, got)
				}
			}
		})
	}
}

func TestMachineIsStartedAgainOrReported(t *testing.T) {
	const command = "machine hangs; run 10m until=PoweringOff; "
	started := func(commands string) transcriptCheck {
		return transcriptCheck{commands + "; run 8m", "→ PowerOn; untainted", "WRONG; SwitchedOffByWhom; PowerOnFailed"}
	}
	reported := func(commands, reason string) transcriptCheck {
		return transcriptCheck{commands + "; run 10m", "node    tainted; Warning " + reason, "WRONG; → PowerOn"}
	}
	unread := func(lasts string) string { return "bmc fails=TimedOut; run " + lasts + "; bmc ok" }
	checkTranscripts(t, "policy mode=Fence recover=PowerOn", map[string]transcriptCheck{
		"the system reads Off before its chassis": started("bmc chassis=truthful; poweroff takes=8s; " + command + "bmc says=Off; run 9s; bmc truthful"),
		"the reset time changes as power drops":   started("bmc last-reset=true; " + command + "run 9s; bmc clock=4s"),
		"unread before the first Off":             started(command + "run 2s; " + unread("170s")),
		"unread after the first Off":              started(command + "run 9s; " + unread("160s")),
		"no leader after the first Off":           started(command + "run 9s; crash back=1m"),
		"long unread before the first Off":        reported(command+"run 2s; "+unread("190s"), "SwitchedOffByWhom"),
		"long unread after the first Off":         reported(command+"run 9s; "+unread("190s"), "SwitchedOffByWhom"),
		"started and stopped":                     reported(command+"run 9s; machine on; run 6s; machine loses-power", "SwitchedOffByWhom"),
		"started and stopped, and then unread":    reported(command+"run 9s; machine on; run 6s; machine loses-power; "+unread("2m"), "SwitchedOffByWhom"),
		"started and stopped while unread":        reported("bmc last-reset=true; "+command+"run 9s; bmc fails=TimedOut; machine on; run 6s; machine loses-power; run 2m; bmc ok", "SwitchedOffByWhom"),
		"power after the retry interval":          reported("bmc chassis=truthful; poweroff ignored=true; "+command+"bmc says=Off; run 45s; machine loses-power", "SwitchedOffByWhom"),
		"the start fails":                         {command + "run 10m until=Tainted; run 5s; bmc says=PoweringOn; run 40s; machine loses-power; bmc truthful; run 10m", "→ PowerOn; Warning PowerOnFailed", "WRONG"},
		"unreadable after the taint":              reported("workloads stuck; "+command+"run 1m; bmc fails=TimedOut; run 20s; workloads leave", "PowerOnFailed"),
	})
}

func TestFailedPowerOffIsNoProof(t *testing.T) {
	const (
		failure  = "machine hangs; run 10m until=PoweringOff; bmc says=Off; run 20s; "
		vanishes = failure + "bmc chassis=missing; "
		page     = "Warning WitnessesDisagree"
	)
	checkTranscripts(t, "policy mode=Fence; poweroff ignored=true; bmc chassis=truthful", map[string]transcriptCheck{
		"the chassis disappears":  {vanishes + "run 20m", page, "node    tainted"},
		"under a new leader":      {vanishes + "crash back=20s; run 20m", page, "node    tainted"},
		"after failed readings":   {vanishes + "bmc fails=TimedOut; run 5m; bmc ok; run 20m", page, "node    tainted"},
		"the chassis agrees":      {vanishes + "run 2m; machine loses-power; bmc chassis=truthful; run 1m", "node    tainted", "WRONG"},
		"an operator confirms it": {vanishes + "machine loses-power; run 2m; ask ConfirmOff force=true; run 1m", "node    tainted", "WRONG"},
	})
}

func TestChassisConflictBindsOtherPaths(t *testing.T) {
	const failure = "poweroff ignored=true; bmc chassis=truthful; also second; machine hangs; run 1m; bmc says=Off; run 20s; bmc fails=TimedOut; "
	checks := map[string]transcriptCheck{}
	for _, combine := range []string{"Any", "Levels"} {
		setup := "policy combine=" + combine + "; " + failure
		checks[combine+", a second false Off"] = transcriptCheck{setup + "also second says=Off; run 10m", "the chassis has not confirmed", "node    tainted; refused"}
		checks[combine+", the chassis agrees"] = transcriptCheck{setup + "machine loses-power; run 3m; bmc ok; run 3m", "node    tainted", "WRONG; refused"}
		checks[combine+", an outlet is off"] = transcriptCheck{setup + "also second supply=true says=Off; machine loses-power; run 3m", "node    tainted", "WRONG; refused"}
		checks[combine+", an outlet comes third"] = transcriptCheck{setup + "also third supply=true says=Off; machine loses-power; run 3m", "node    tainted", "WRONG; refused"}
		checks[combine+", the wrong outlet"] = transcriptCheck{setup + "also second supply=true says=Off; run 3m; bmc ok; bmc says=Off; run 3m", "may still be running its workloads", "untainted"}
	}
	checkTranscripts(t, "policy mode=Confirm", checks)
}

func TestChassisContradictsACompletedProof(t *testing.T) {
	const page = "Warning WitnessesDisagree"
	checkTranscripts(t, "policy mode=Fence recover=PowerOn", map[string]transcriptCheck{
		"for longer than the proof window": {"machine loses-power; run 3m; bmc chassis=On; run 95s", page, "untainted"},
		"between failed readings":          {"machine loses-power; run 3m; bmc chassis=On flap=true; run 3m", page, "untainted"},
		"briefly":                          {"machine loses-power; run 3m; bmc chassis=On; run 29s; bmc chassis=truthful; run 3m", "node    tainted", page},
		"during a start":                   {"bmc chassis=truthful; machine hangs; run 10m until=Tainted; bmc says=Off; run 55s; bmc truthful; run 5m", "→ PowerOn; untainted", page},
	})
}

// A long false Off displaces the failed readings before it from the case's history.
func TestFalseOffAfterABMCRestartIsNoReboot(t *testing.T) {
	checks := map[string]transcriptCheck{}
	for _, lasts := range []string{"20s", "60s", "100s", "115s"} {
		checks[lasts] = transcriptCheck{"bmc restarts away=40s wakes=" + lasts + "; run 8m", "Info DetachAhead", "WRONG"}
	}
	checkTranscripts(t, "node cordoned=true; workloads stopped; run 15s; kubelet stops; run 1m", checks)
}

// The option clock moves the reset time, as OpenBMC does without restarting its host.
func TestResetTimeAloneSilencesNoAlert(t *testing.T) {
	const (
		forced  = "workloads force-deleted; run 5s; kubelet stops; run 1m; "
		drained = "node cordoned=true; workloads stopped; run 15s; kubelet stops; run 1m; "
		restart = "bmc restarts away=60s wakes=0s; bmc clock=24h3m; "
	)
	checkTranscripts(t, "bmc last-reset=true awake=true; run 1m", map[string]transcriptCheck{
		"a BMC restart":                           {forced + restart + "run 8m", "Critical DetachAhead", "WRONG"},
		"an ignored restart request":              {forced + "bmc clock=24h3m; run 8m", "Critical DetachAhead", "WRONG"},
		"a BMC restart after a drain":             {drained + restart + "run 8m", "Info DetachAhead", "WRONG"},
		"the same, under a new leader":            {drained + restart + "run 80s; crash back=5s; run 8m", "Info DetachAhead", "WRONG"},
		"a reboot after a drain":                  {drained + "machine reset boot=7m; run 10m", "Closed", "WRONG; Warning; Critical"},
		"one failed reading after a drain":        {drained + "bmc fails=TimedOut; run 5s; bmc ok clock=24h3m; run 8m", "Info DetachAhead", "WRONG"},
		"a confirmation after an ignored request": {"kubelet stops; run 1m; bmc clock=24h3m; run 1m; bmc fails=TimedOut; run 65s; ask ConfirmOff; run 10s; bmc ok; run 10m", "Critical WordDoubted", "untainted"},
		"a confirmation during a drained reboot": {
			drained + "machine reset boot=20m; run 1m; bmc fails=TimedOut; run 65s; ask ConfirmOff; run 10s; bmc ok; run 10m", "node    tainted", "WordDoubted",
		},
		"a wrong confirmation":        {"kubelet stops; bmc restarts away=4m wakes=0s; run 90s; ask ConfirmOff; bmc clock=24h3m; run 10m", "Critical WordDoubted", "untainted"},
		"a boot after a confirmation": {"machine loses-power; bmc restarts away=4m wakes=0s; run 90s; ask ConfirmOff; run 140s; machine on boot=3m; run 10m", "untainted", "WRONG; Critical"},
	})
}
