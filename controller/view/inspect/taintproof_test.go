package inspect_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
)

// The BMC is unreachable, so the taint rests on a manual confirmation. Later, power returns and fails again during the
// boot. That second proof must not replace the first in the post-mortem report.
func TestReportKeepsTheProofOnWhichTheTaintWasApplied(t *testing.T) {
	const tainted = "bmc fails=Unreachable\nmachine loses-power\nrun 2m\nask ConfirmOff by=jane why=checked\nrun 5m\n"
	const relapse = "bmc ok\nmachine on boot=5m\nrun until=Recovering\nmachine loses-power\nrun 4m"
	for name, scenario := range map[string]string{"before the relapse": tainted, "after the relapse": tainted + relapse} {
		got := ""
		for _, action := range inspect.ReportOf(viewtest.Play(t, "node-1", scenario)).Actions {
			if action.What == "tainted the node" {
				got = action.Why
			}
		}
		if want := "proof by manual confirmation"; got != want {
			t.Errorf("%s: the report explains the taint with %q, want %q", name, got, want)
		}
	}
}

// A case that adopts a taint has no record of its proof. Nobody ran confirm-off.
func TestAdoptedTaintIsNotReportedAsConfirmed(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "workloads stuck\nmachine loses-power\nrun 2m\ncase deleted\nrun 2m")
	fc.Status.Workloads = []v1alpha1.WorkloadOutage{{Kind: "StatefulSet", Namespace: "shop", Name: "db"}}
	if got := inspect.OutagesOf(fc)[0].Proof; got == "confirmed off" {
		t.Errorf("the outage's proof is %q, but the case has %d requests", got, len(fc.Status.Requests))
	}
}

// Every kind of proof is named in the report and in the outage, whatever proof came later.
func TestEveryKindOfProofIsNamed(t *testing.T) {
	texts := map[fencing.ProofKind]struct{ provider, value, label, by string }{
		fencing.NoProof:            {"", "unrecorded", "declared out of service", "evidence that this case did not record"},
		fencing.ProofMachineOff:    {"bmc", "proved off", "proved off", "bmc"},
		fencing.ProofBootEnded:     {"agent", "proved ended", "stopped by its watchdog", "agent"},
		fencing.ProofManual:        {"", "confirmed off", "manually confirmed off", "manual confirmation"},
		fencing.ProofStorageFenced: {"bmc", "storage fenced", "cut off from its storage", "a storage fence"},
	}
	style := document.Style{Width: 200}
	for kind := fencing.NoProof; ; kind++ {
		name, err := kind.MarshalText()
		if err != nil {
			break
		}
		want, fc := texts[kind], taintedCase()
		taint := fc.Status.Taint
		taint.FirstProof, taint.FirstProvider = string(name), want.provider
		taint.Proof, taint.Provider, taint.BootID = "MachineOff", "later", "boot-2"
		outages := inspect.OutagesOf(fc)
		if got := outages[0].Proof; got != want.value || got == "" {
			t.Errorf("%q: got the proof %q, want %q", name, got, want.value)
		}
		got := inspect.ReportOf(fc).Document().Text(style) + inspect.OutagesIn("shop", lastHeartbeat.Add(time.Hour), outages).ReportDocument().Text(style)
		for _, phrase := range []string{"the machine was " + want.label, "proof by " + want.by, "node-1 was " + want.label} {
			if !strings.Contains(got, phrase) {
				t.Errorf("%q: want %q, got:\n%s", name, phrase, got)
			}
		}
	}
}
