package notify

import (
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// ReportsHolds reports whether the channel accepts the warnings about a group's dead BMCs and hung machines.
func ReportsHolds(ch *config.Channel, group string) bool {
	wants := func(reason fencing.Reason) bool {
		return ch.Wants(message.Notice{Kind: message.Held, Group: group, Entry: fencing.Entry{Severity: fencing.Warning, Reason: reason}})
	}
	return wants(fencing.ReasonUnreachable) && wants(fencing.ReasonPoweredOn)
}

// UnpagedGroups returns the names of the groups in Confirm or Fence mode whose holds none of the paging channels reports.
func UnpagedGroups(groups []config.Group, pagers []*config.Channel) (names []string) {
	for i := range groups {
		g := &groups[i]
		paged := slices.ContainsFunc(pagers, func(ch *config.Channel) bool { return ReportsHolds(ch, g.Name) })
		if g.Policy().Mode != fencing.Observe && !paged {
			names = append(names, g.Name)
		}
	}
	return names
}

// UnpagedGroups is like the function, for the leader's channels. As for CanPage, a channel whose URL has not been read counts as
// a pager, because its own outage reports that.
func (n *Notifier) UnpagedGroups() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.s.Groups == nil {
		return nil
	}
	var pagers []*config.Channel
	for _, w := range n.workers {
		if !w.chat.Load() {
			pagers = append(pagers, &w.ch)
		}
	}
	return UnpagedGroups(n.s.Groups(), pagers)
}

// UnpagedWarning returns the warning about the result of UnpagedGroups.
func UnpagedWarning(groups []string) string {
	return "no channel would page you if a failover needed an operator in these groups: " + strings.Join(groups, ", ") +
		". Chat and email do not page. Unless nodefence's Prometheus rules page you, add a paging service under notifications (docs/notifications.md)"
}
