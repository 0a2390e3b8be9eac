package search

import (
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// clearFaults clears every fault that could block nodefence.
const clearFaults = `
bmc ok
node resumed
node unclaimed
api refuses=false
cluster not-ready=0
neighbours on=-1 lying=0
storage down=false unmet=
`

// The liveness deadlines. They apply from every state, once no further fault occurs.
const (
	// taintedWithin: a machine that is off has its node tainted. The worst case is a new case for a new boot (50 s), the long
	// proof window, a leader crash that was already scheduled (20 s), and that window again.
	taintedWithin = 6 * time.Minute
	// closedWithin: a healthy node has lost the taint, and its case is closed.
	closedWithin = 12 * time.Minute
	// stableFor: the case of a flapping node stays open until the node has been Ready for this long.
	stableFor = 15 * time.Minute
	// withdrawnWithin: a node that sends heartbeats again, and never went off, has lost the taint.
	withdrawnWithin = 2 * time.Minute
)

// checkLiveness returns the violations that follow from this state, for every node. It clears one node's faults at a time.
// The other nodes keep their faults, except for false BMC readings.
func checkLiveness(w *scenario.World) []string {
	var violations []string
	for i, n := range w.Nodes() {
		if len(w.Nodes()) == 1 {
			return checkNodeLiveness(n)
		}
		nodes := w.Copy().Nodes()
		for k, other := range nodes {
			if k != i {
				_, _ = other.Exec("bmc truthful")
			}
		}
		violations = append(violations, checkNodeLiveness(nodes[i])...)
	}
	return violations
}

func checkNodeLiveness(w *scenario.World) []string {
	var violations []string
	if c := w.Facts().Case; c.Held() && c.Hold.AlertedAt.IsZero() {
		violations = append(violations, fmt.Sprintf("S14: held for %s, and no alert was raised", c.Hold.Reason))
	}
	off := runUntil(w, clearFaults+"workloads return\nmachine loses-power", taintedWithin, func(f scenario.Facts) bool {
		return f.Node.Taint.Present && !f.Node.Taint.Deferred
	})
	if off.Node.Taint.Deferred {
		violations = append(violations, "no further fault occurs and the machine is off, but its taint keeps the effect NoSchedule")
	}
	startedAgain := off.Power == fencing.On
	moved := off.Case.Hold.Reason == fencing.ReasonNothingToMove
	if off.Node.Exists && !startedAgain && !moved && !off.Node.Taint.Present && !awaitsOperator(off.Case) {
		violations = append(violations, fmt.Sprintf("no further fault occurs and the machine is off, but after %s its node is not tainted: the case is %s, held for %q; %s: %s",
			taintedWithin, off.Case.State, off.Case.Hold.Reason, off.Case.Verdict.Kind, off.Case.Verdict.Message))
	}
	back, waited := runUntilRecovered(w, closedWithin), closedWithin
	if back.Case.Flapping() && back.Case.Open() && !back.Node.Taint.Present {
		waited += stableFor
		back = runUntilRecovered(w, waited)
	}
	ours := back.Node.Taint.Present && back.Node.Taint.Case != ""
	// nodefence cannot detect a restart that races with its power-off, unless the BMC reports restarts.
	if again := back.Power == fencing.Off && !back.ReportsRestarts; again {
		ours = false
		back.Case = fencing.Case{}
	}
	if ours || back.Case.Open() && !awaitsOperator(back.Case) {
		violations = append(violations, fmt.Sprintf("no further fault occurs and the node is healthy, but after %s the case is %s, held for %q; our taint is present: %t",
			waited, back.Case.State, back.Case.Hold.Reason, ours))
	}
	// A case has one hold, and a contradiction is the more urgent one.
	alerted := alertedFor(back.Case, fencing.ReasonForeignTaint) || alertedFor(back.Case, fencing.ReasonContradiction)
	if t := back.Node.Taint; t.Present && t.Case == "" && back.Power == fencing.On && !alerted {
		violations = append(violations, "S14: the node has long been healthy and has someone else's taint, but no alert was raised")
	}
	if hangs(w.Facts()) {
		runsOn := runUntil(w, clearFaults+"kubelet starts", withdrawnWithin, func(f scenario.Facts) bool { return !f.Node.Taint.Present })
		// A node that is cut off from its storage, or has lost its volumes, keeps the taint instead, and an alert asks operators to restart it.
		lostStorage := isFenced(runsOn) || runsOn.Case.Storage.DriverFences || runsOn.Case.Taint.VolumesTaken
		cutOff := lostStorage && runsOn.Case.Held() && !runsOn.Case.Hold.AlertedAt.IsZero()
		if t := runsOn.Node.Taint; runsOn.Power == fencing.On && t.Present && t.Case != "" && runsOn.Node.BootID == runsOn.Case.BootID && !cutOff {
			violations = append(violations, "S11: no further fault occurs and the kubelet sends heartbeats from its old boot, but the taint is still present after "+withdrawnWithin.String())
		}
	}
	return append(violations, append(off.Violations, back.Violations...)...)
}

// runUntilRecovered resets the machine, and returns the state once its node is Ready and has neither a taint nor a case.
func runUntilRecovered(w *scenario.World, within time.Duration) scenario.Facts {
	return runUntil(w, clearFaults+"workloads leave\nmachine reset boot=60s\nrun 70s", within-70*time.Second, func(f scenario.Facts) bool {
		return f.Node.Ready == fencing.ReadyTrue && !f.Node.Taint.Present && !f.Case.Open()
	})
}

// runUntil runs the commands on a copy of the world, and returns its state once it is as wanted or the time is up.
func runUntil(w *scenario.World, commands string, within time.Duration, wanted func(scenario.Facts) bool) scenario.Facts {
	w = w.Copy()
	if _, err := w.Exec(commands); err != nil {
		return scenario.Facts{Violations: []string{err.Error()}}
	}
	if !wanted(w.Facts()) {
		w.Pass(within, wanted)
	}
	return w.Facts()
}

func alertedFor(c fencing.Case, r fencing.Reason) bool {
	return c.Hold.Reason == r && !c.Hold.AlertedAt.IsZero()
}

// awaitsOperator reports whether the case has alerted about a hold that only an operator can resolve.
func awaitsOperator(c fencing.Case) bool {
	if c.Hold.AlertedAt.IsZero() {
		return false
	}
	switch c.Hold.Reason {
	case fencing.ReasonContradiction, fencing.ReasonOffWhileReady, fencing.ReasonForeignTaint, fencing.ReasonTaintRemoved:
		return true
	}
	return false
}
