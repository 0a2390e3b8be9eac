package inspect

import (
	"cmp"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// Alert is an open page about a case, apart from that of its hold. Its JSON form is stable.
type Alert struct {
	Reason   fencing.Reason `json:"reason"`
	Critical bool           `json:"critical,omitempty"`
	Since    time.Time      `json:"since"`
	Message  string         `json:"message"`

	// sentence says what has happened.
	sentence string
	remedy   Remedy
}

// Text returns the alert as sentences.
func (a Alert) Text() string {
	return cmdline.JoinSentences(a.sentence, Capitalize(cmdline.EndSentence(a.Message)))
}

const (
	notRecovered   = "Workloads or volumes of a failed node have not recovered."
	checkTheData   = "Check the data of the workloads that ran on the node. The cause has ended, but the alert stays open until the case closes."
	downSinceStorm = "The node paged before a storm, and is still down."
	awaitNextHold  = "Check the machine. nodefence is giving the node time to reconnect after the storm, and then either fails it over or says what to do."
	releaseVolumes = "Fix what keeps the volumes from detaching. Do not break a storage lock unless you know that the old machine is off or has restarted. " +
		"For details, run:"
)

// AlertsOf returns a case's open pages, apart from that of its hold, the most severe first. Each ends when its alert does.
func AlertsOf(fc *v1alpha1.FencingCase, now time.Time) []Alert {
	s := &fc.Status
	all := eventAlerts(fc, now)
	if due := timeOf(cmp.Or(evacuatedAt(s), s.ClosedAt)).Add(message.StuckAfter); s.VolumesWaitFor != "" && !now.Before(due) {
		all = append(all, Alert{
			Reason: fencing.ReasonWorkloadsStuck, Since: due, Message: "a workload is waiting for " + s.VolumesWaitFor,
			sentence: notRecovered, remedy: Remedy{Before: releaseVolumes, Command: "kubectl get volumeattachments"},
		})
	}
	return all
}

// inheritedAlert returns the page about a workload of a node that has returned, if the pods that it still lacks are among a case's
// outages. The operator must then attend to this case's node, and not to the one that the page names.
func inheritedAlert(down []Outage, paged map[workloadKey]Outage) []Alert {
	for _, own := range down {
		if o, found := paged[own.key()]; found && own.holdsPods() {
			return []Alert{{
				Reason: fencing.ReasonWorkloadsStuck, Since: o.freeAt().Add(message.StuckAfter), sentence: notRecovered, remedy: strandedRemedy([]Outage{o}),
				Message: "the page names " + o.Node + ", but the missing pods were on " + own.Node + ": " + o.withWait(),
			}}
		}
	}
	return nil
}

// eventAlerts returns the open pages about the entries of a case's timeline.
func eventAlerts(fc *v1alpha1.FencingCase, now time.Time) (all []Alert) {
	if !slices.ContainsFunc(fc.Status.Timeline, func(e v1alpha1.TimelineEntry) bool { return e.Severity != fencing.Info.String() }) {
		return nil
	}
	relevant := *fc
	relevant.Status.Witnesses = nil
	kase, err := relevant.ToCase()
	if err != nil { // A later version has stored it, so this one sends no alert about it either.
		return nil
	}
	for _, e := range message.OpenAlerts(&kase, now) {
		text, _ := e.Reason.Text()
		a := Alert{Reason: e.Reason, Critical: e.Severity == fencing.Critical, Since: e.At, Message: e.Details(), sentence: cmp.Or(text.Sentence, string(e.Reason))}
		a.remedy = remedyIn(&kase, e.Reason)
		blockedTheCase := e.Reason.HoldAlert() != "" || e.Reason == fencing.ReasonWordRefuted
		switch {
		case a.Critical && blockedTheCase: // Otherwise the case would still be held or distrusted.
			a.remedy = Remedy{Before: checkTheData}
		case message.IsHold(e): // Only a storm leaves the warning of an earlier hold open.
			a.sentence = downSinceStorm
			a.remedy = Remedy{Before: awaitNextHold}
		}
		all = append(all, a)
	}
	return all
}

// IsCurrent reports whether a case is open, or has closed while a workload is still down or a page is still open.
func IsCurrent(fc *v1alpha1.FencingCase, now time.Time) bool {
	return !closed(fc) || fc.Status.VolumesWaitFor != "" || len(DownOf(fc, now)) > 0 || len(AlertsOf(fc, now)) > 0
}

// StormNotice describes an open Storm alert that no case stands for.
type StormNotice struct {
	Title, Text string
}

// StormNotice returns the notice for a Storm alert that has been open since the given time. It returns nil if that time is zero, or if
// the summary shows the cases that the alert is about.
func (s Summary) StormNotice(since, now time.Time) *StormNotice {
	shown := slices.ContainsFunc(s.Groups, func(g CaseGroup) bool {
		return g.Urgency == NeedsAttention && slices.ContainsFunc(g.Cases, func(c GroupedCase) bool { return c.inStormAlert })
	})
	if since.IsZero() || shown {
		return nil
	}
	return &StormNotice{
		Title: "The Storm alert is open",
		Text: "Several nodes became unresponsive together at " + Clock(since, now) + " UTC. Find out why, because the cause may return. " +
			"The alert ends once the outage is over and budget.cooldown has passed. Until then, nodefence may not power off a machine that hangs.",
	}
}
