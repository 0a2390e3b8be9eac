package inspect

import (
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// whyLongWindow returns a sentence that says why a case's proof needed the long window, or "". It is about the proof that led
// to the taint, or else about the last one.
func whyLongWindow(decisions []journal.Decision) (sentence string) {
	var streakBegan time.Time
	proved := false
	for i := range decisions {
		d := &decisions[i]
		after := d.Decide().Case
		v, h := after.Verdict, after.History(after.Verdict.Provider)
		if d.Case.State == fencing.Tainted {
			break
		}
		if h == nil || v.Reason != fencing.ReasonOffNotProved && v.Reason != fencing.ReasonProvedOff {
			continue
		}
		if !h.Streak.First.Equal(streakBegan) {
			streakBegan, sentence, proved = h.Streak.First, "", false
		}
		if proved {
			continue
		}
		proved = v.Reason == fencing.ReasonProvedOff
		judged := after
		if proved {
			judged = d.Case // The reading that completes the long window also clears its cause.
		}
		if why := fencing.WhyLongWindow(d.Policy, judged, d.Observation, v.Provider); why != "" {
			sentence = fmt.Sprintf("The long proof window applied (proof.holdDomain: %s, instead of proof.hold: %s), because %s.", d.Policy.HoldDomain, d.Policy.Hold, why)
		}
		if proved && h.Streak.Last.Sub(h.Streak.CountedFrom) <= d.Policy.Hold+d.Policy.ReadInterval {
			sentence = "" // The cause ended too soon to delay the proof.
		}
	}
	return sentence
}
