package survey

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/internal/coverage"
	"github.com/nodefence/nodefence/controller/internal/subject"
	"github.com/nodefence/nodefence/fencing"
)

// A machine that its fallback watchdog does not cover can still be fenced, so it raises no warning. Instead, the watchdog's
// provider sends one Info message for all such machines, and at most one in remindEvery.

// uncoveredFor is how long coverage must be missing before that is reported. An agent may start later than its kubelet.
const uncoveredFor = 2 * time.Minute

// watchdogState is what the checks of one machine have found about its fallback watchdog.
type watchdogState struct {
	// provider is empty if there is none. status is as in a FencingMachine.
	provider, status string
	// since is when coverage was first found missing, or zero.
	since time.Time
	// confirmed is set once it has been missing for uncoveredFor, and reported once a message has included the machine.
	confirmed, reported bool
}

// coverageAlert is the state of a provider's message.
type coverageAlert struct {
	open bool
	sent time.Time
}

// noteCoverage records the watchdog's part of a check, and reports whether missing coverage must still be confirmed. The caller
// holds mu.
func (s *Survey) noteCoverage(k *surveyed, a fleet.Assignment, found findings, now time.Time) (unconfirmed bool) {
	i := slices.IndexFunc(a.Paths, func(path fleet.ManagementPath) bool {
		return path.Watchdog && a.Spare(path, fencing.ReasonNotCovered, nil)
	})
	if i < 0 {
		k.watchdog = watchdogState{}
		return false
	}
	provider, state := a.Paths[i].Provider, &k.watchdog
	own := found.byProvider[provider]
	if own.result.Fenceable() || state.provider != provider {
		*state = watchdogState{provider: provider}
	}
	state.status = watchdogCoverage(own)
	if own.result.Reason != fencing.ReasonNotCovered {
		return false // Any other problem raises a warning.
	}
	if state.since.IsZero() {
		state.since = now
	}
	if s.coverage[provider] == nil {
		s.coverage[provider] = &coverageAlert{}
	}
	state.confirmed = state.confirmed || now.Sub(state.since) >= uncoveredFor
	return !state.confirmed
}

// reportCoverage sends and resolves the providers' messages.
func (s *Survey) reportCoverage() {
	now := s.prober.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, provider := range slices.Sorted(maps.Keys(s.coverage)) {
		var count coverage.Count
		var missing []string
		unreported := false
		for name, k := range s.nodes {
			if w := &k.watchdog; w.provider == provider {
				count.Add(w.status)
				unreported = unreported || w.confirmed && !w.reported
				if !w.since.IsZero() {
					missing = append(missing, name)
				}
			}
		}
		problem := subject.Problem{Provider: provider, Reason: fencing.ReasonNotCovered}
		switch alert := s.coverage[provider]; {
		case len(missing) == 0 && alert.open:
			alert.open = false
			resolution := problem.Resolution(now)
			resolution.Quiet = true // Otherwise it would reach channels that do not accept Info.
			s.reporter.Notifier.Notify(resolution)
		case now.Sub(alert.sent) < remindEvery:
		case len(missing) == 0:
			delete(s.coverage, provider)
		case unreported:
			*alert = coverageAlert{open: true, sent: now}
			for _, name := range missing {
				s.nodes[name].watchdog.reported = true
			}
			first := slices.Min(missing)
			s.reporter.Notifier.Notify(problem.Notice(fmt.Sprintf("%s %s is %s", count, first, s.nodes[first].watchdog.status), now))
		}
	}
}

// inheritCoverage takes over a provider's message for the nodes whose FencingMachines show no coverage. The caller holds mu.
func (s *Survey) inheritCoverage(provider string) {
	s.coverage[provider] = &coverageAlert{open: true}
	for name, k := range s.nodes {
		n, there := s.prober.Kube.Node(name)
		known, _ := s.prober.Memory.Machines.Get(name)
		if !there || !strings.HasPrefix(known.Watchdog, coverage.Missing) {
			continue
		}
		if _, uses := s.prober.Fleet.Assign(n).Path(provider); uses {
			k.watchdog = watchdogState{provider: provider, status: known.Watchdog, since: s.prober.Clock.Now(), confirmed: true, reported: true}
		}
	}
}
