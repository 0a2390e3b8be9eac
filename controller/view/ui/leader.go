package ui

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// leaderlessAfter exceeds the time that a change of leader takes, and is less than the time until the alert NoLeader.
const leaderlessAfter = time.Minute

// leaderReport is what the leader's Lease says. A standby serves the pages too, so they cannot take it from their own process.
type leaderReport struct {
	// Problems lists what the leader reports about itself, or else that there has long been no leader.
	Problems []message.View
	Alerts   kube.OpenAlerts
	// UnpagedGroups names the groups for which no channel would page.
	UnpagedGroups []string
	// Outdated is set if no leader has renewed the Lease recently, so that alerts may be missing.
	Outdated bool
}

func newLeaderReport(l *coordinationv1.Lease, now time.Time) leaderReport {
	renewed := ptr.Deref(l.Spec.RenewTime, metav1.MicroTime{}).Time
	if !renewed.IsZero() && now.Sub(renewed) >= leaderlessAfter {
		gone := message.OfController(fencing.ReasonNoLeader, "no replica has renewed the leader's Lease", renewed)
		return leaderReport{Problems: []message.View{gone.View("")}, Outdated: true}
	}
	return leaderReport{
		Problems: kube.LeaderProblems(l), Alerts: kube.LeaderAlerts(l), UnpagedGroups: kube.UnpagedGroups(l),
		Outdated: ptr.Deref(l.Spec.HolderIdentity, "") == "" || now.Sub(renewed) > staleAfter,
	}
}
