package scenario

import (
	"fmt"
	"strings"

	"github.com/nodefence/nodefence/fencing"
)

// report prints one line with what a decision changed, without the readings.
func (w *World) report(old fencing.Case, d fencing.Decision) {
	var parts []string
	add := func(format string, args ...any) { parts = append(parts, fmt.Sprintf(format, args...)) }
	c := d.Case
	if c.State != old.State {
		add("%s", c.State)
	}
	if (!w.quiet && c.Verdict.Kind != old.Verdict.Kind) || (!w.quiet && c.Verdict.Reason != old.Verdict.Reason) {
		add("verdict %s (%s)", c.Verdict.Kind, c.Verdict.Reason)
	}
	switch {
	case c.State == fencing.Closed && len(d.Entries) > 0:
		add("%s", d.Entries[len(d.Entries)-1].Message)
	case c.Hold.Reason != old.Hold.Reason && c.Held():
		add("held for %s", c.Hold.Reason)
	case c.Hold.Reason != old.Hold.Reason:
		add("no longer held for %s", old.Hold.Reason)
	}
	for _, e := range d.Entries {
		if notableReasons[e.Reason] {
			add("%s", e.Reason)
		}
	}
	for _, a := range d.Actions {
		if !passiveActions[a.Kind] && ((a.Kind != fencing.ActionTaint && a.Kind != fencing.ActionUntaint) || c.State != old.State) {
			add("→ %s", a.Kind)
		}
	}
	if len(parts) > 0 {
		w.printf("case    %s", strings.Join(parts, "; "))
	}
}

// passiveActions change neither the node nor the machine.
var passiveActions = map[fencing.ActionKind]bool{fencing.ActionRead: true, fencing.ActionAlert: true, fencing.ActionAskNeighbours: true}

// notableReasons are the timeline entries that the change of state does not already imply.
var notableReasons = map[fencing.Reason]bool{
	fencing.ReasonTaintAdopted: true, fencing.ReasonPowerOffAccepted: true, fencing.ReasonPowerOffRefused: true,
	fencing.ReasonPowerOffLost: true, fencing.ReasonTaintWithdrawn: true, fencing.ReasonEvacuated: true,
	fencing.ReasonRelapsed: true, fencing.ReasonUntaintOverdue: true, fencing.ReasonUntaintWithdrawn: true,
	fencing.ReasonTaintGone: true, fencing.ReasonMachineOn: true, fencing.ReasonPowerOnAccepted: true, fencing.ReasonPowerOnRefused: true,
	fencing.ReasonPowerOnLost:      true,
	fencing.ReasonDeletionIntended: true, fencing.ReasonStorageLifted: true,
}

// show prints the case in full.
func (w *World) show() {
	c := w.ctl.stored
	if !c.Open() {
		w.printf("show    no open case; taint %t, machine %s", w.node.Taint.Present, w.machine.power)
		return
	}
	w.printf("show    %s; %s: %s", c.State, c.Verdict.Kind, cut(c.Verdict.Message))
	if c.Held() {
		w.printf("show    held for %s: %s", c.Hold.Reason, cut(c.Hold.Message))
	}
	if c.Detach.Message != "" && !c.Detach.AlertedAt.IsZero() {
		w.printf("show    %s", cut(c.Detach.Message))
	}
	histories := c.Histories
	if len(histories) == 0 {
		histories = []fencing.PathHistory{{}}
	}
	for _, v := range histories {
		by := ""
		if len(w.providers) > 1 {
			by = " by " + v.Provider
		}
		w.printf("show    %d readings, streak %d%s, power-offs %d, taint %t, machine %s", len(v.Readings), v.Streak.Count, by, c.PowerOff.Attempts, w.node.Taint.Present, w.machine.power)
	}
}

// cut keeps 100 bytes of a message. The ellipsis is extra, because saved transcripts have it so.
func cut(s string) string {
	const maxBytes = 100
	if len(s) <= maxBytes {
		return s
	}
	return fencing.Truncate(s+"…", maxBytes+len("…"))
}
