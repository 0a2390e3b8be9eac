package survey

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/internal/subject"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
)

// A wrong setting, account or CA, or a failed management network, affects many machines of a provider, and is fixed in one place.
// So machines with the same problem share one alert.

// maxNamed is how many of the nodes a provider's alert names.
const maxNamed = 3

// providerAlert is the state of a problem that at least one of a provider's machines has.
type providerAlert struct {
	// nodes have the problem, and former nodes have had it.
	nodes, former map[string]bool
	// open is set while the provider's alert is open, and paged if it is a warning. alerted is when this leader last sent it.
	open, paged bool
	alerted     time.Time
}

func newProviderAlert() *providerAlert {
	return &providerAlert{nodes: map[string]bool{}, former: map[string]bool{}}
}

// problem returns the result as a problem of its provider, or the zero value if the machines cannot share it. A result that no
// single path explains belongs to the first.
func (f findings) problem(a fleet.Assignment) subject.Problem {
	uncovered := f.result.Reason == fencing.ReasonNotCovered // A provider's message about that is only Info.
	if len(a.Paths) == 0 || f.result.Reason == "" || uncovered {
		return subject.Problem{}
	}
	i := slices.IndexFunc(a.Paths, func(path fleet.ManagementPath) bool {
		own := f.byProvider[path.Provider].result
		return own.Reason == f.result.Reason && strings.HasPrefix(f.result.Message, own.Message)
	})
	return subject.Problem{Provider: a.Paths[max(0, i)].Provider, Reason: f.result.Reason}
}

// join records the problem that a check has found, or that it found none. It returns the problem whose alert may cover the machine.
// The caller holds mu.
func (s *Survey) join(node string, k *surveyed, p subject.Problem, unconfirmed bool) subject.Problem {
	if k.obstructed {
		return s.joinObstacle(node, k, p, unconfirmed)
	}
	if unavailable(p.Reason) {
		// A BMC that was already dead has another cause than a later outage, and must not keep that alert open.
		alreadyDead := k.hasOwnAlert() && !k.alertedObstacle && (k.alertedFor == "" || unavailable(k.alertedFor))
		if alreadyDead {
			p = subject.Problem{}
		}
		s.setProblem(node, &k.outage, p)
		return p
	}
	// A passing fault must not end the alert about a problem that the machine probably still has.
	if !unconfirmed {
		s.setProblem(node, &k.outage, subject.Problem{})
	}
	if !unconfirmed || k.problem == (subject.Problem{}) {
		s.setProblem(node, &k.problem, p)
	}
	if !unconfirmed {
		s.setProblem(node, &k.obstacle, subject.Problem{})
	}
	return k.problem
}

// joinObstacle is join for an obstacle. It shows that the machine has no worse problem, but a warning may continue.
func (s *Survey) joinObstacle(node string, k *surveyed, p subject.Problem, unconfirmed bool) subject.Problem {
	if !unconfirmed || k.obstacle == (subject.Problem{}) {
		s.setProblem(node, &k.obstacle, p)
	}
	s.setProblem(node, &k.outage, subject.Problem{})
	if !forecast(k.problem.Reason) {
		s.setProblem(node, &k.problem, subject.Problem{})
	}
	return k.obstacle
}

// has reports whether the machine counts towards the problem.
func (s *surveyed) has(p subject.Problem) bool {
	return p == s.problem || p == s.outage || p == s.obstacle
}

// leaveProblems removes a node that is no longer checked from its providers' alerts. The caller holds mu.
func (s *Survey) leaveProblems(node string, k *surveyed) {
	s.setProblem(node, &k.problem, subject.Problem{})
	s.setProblem(node, &k.outage, subject.Problem{})
	s.setProblem(node, &k.obstacle, subject.Problem{})
}

// setProblem replaces a node's current problem. It resolves the alert that the node was the last to need. The caller holds mu.
func (s *Survey) setProblem(node string, current *subject.Problem, p subject.Problem) {
	former := *current
	if former == p {
		return
	}
	*current = p
	if a := s.problems[former]; a != nil && !s.nodes[node].has(former) { // An obstacle can have the reason of another problem.
		delete(a.nodes, node)
		a.former[node] = true
		s.resolveIfUnused(former)
	}
	if p == (subject.Problem{}) {
		return
	}
	if s.problems[p] == nil {
		s.problems[p] = newProviderAlert()
	}
	s.problems[p].nodes[node] = true
}

func (s *Survey) resolveIfUnused(p subject.Problem) {
	a := s.problems[p]
	if len(a.nodes) > 0 {
		return
	}
	delete(s.problems, p)
	if !a.open {
		return
	}
	resolution := p.Resolution(s.prober.Clock.Now())
	if nodes := s.unrepaired(p, a); len(nodes) > 0 {
		resolution.Entry.Message = "these nodes may still have the problem: " + nameNodes(nodes)
	}
	s.reporter.Notifier.Notify(resolution)
}

// unrepaired returns the nodes that the end of a provider's alert must not declare repaired. A node also leaves that alert if it
// fails or its group changes, and one with an alert of its own may never have joined. The caller holds mu.
func (s *Survey) unrepaired(p subject.Problem, a *providerAlert) (nodes []string) {
	for _, node := range s.prober.Kube.Nodes.GetStore().ListKeys() {
		providers := s.providers[node]
		related := a.former[node] || slices.Contains(providers, p.Provider) || slices.Contains(providers, "")
		if !related {
			continue
		}
		noLongerChecked := a.former[node] && (len(providers) == 0 || s.reporting(node) == nil)
		if noLongerChecked || s.lastReason(node) == p.Reason {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// lastReason returns the reason of a machine's latest check, which an earlier leader may have made. The caller holds mu.
func (s *Survey) lastReason(node string) fencing.Reason {
	if k := s.nodes[node]; k != nil && !k.checked.IsZero() {
		return k.last
	}
	known, _ := s.prober.Memory.Machines.Get(node)
	if c := apimeta.FindStatusCondition(known.Conditions, memory.Fenceable); c != nil {
		return fencing.Reason(c.Reason)
	}
	return ""
}

// share reports whether the provider's alert covers a confirmed problem, and sends that alert if it is due. The caller holds mu.
func (s *Survey) share(node string, k *surveyed, p subject.Problem, result fencing.Fenceability, urgent bool, now time.Time) bool {
	a := s.problems[p]
	if a == nil {
		return false
	}
	// A lost host can block more machines at any time, and any obstacle would be a page if it replaced one.
	neverAlone := p.Reason == fencing.ReasonHostUnreachable || k.ownPageFor != ""
	common := len(a.nodes) >= 2 || result.Obstructed && neverAlone
	if !a.open && (!common || k.announced) { // The previous leader may have reported the nodes one by one.
		return false
	}
	notice := s.graded(p.Notice("", now), urgent || a.paged)
	pages := notice.Entry.Severity > fencing.Info
	if a.alerted.IsZero() || pages && !a.paged || now.Sub(a.alerted) >= remindEvery {
		if !a.open && !result.Fenceable() { // The operator needs the whole list, for example to pin every certificate at once.
			s.checkPeers(p, len(s.nodes), now)
		}
		a.open = true
		a.alerted = now
		a.paged = pages
		notice.Entry.Message = a.describe(node, result)
		notice.Remedy = result.Remedy("")
		s.reporter.Notifier.Notify(notice)
	}
	return true
}

// samplePeers is how many other machines are checked to see whether a problem has a common cause.
const samplePeers = 3

// sampleSize grows to a majority once the first sample has the problem too, so that its alert can start as a page. The caller holds mu.
func (s *Survey) sampleSize(p subject.Problem, result fencing.Fenceability) int {
	if a := s.problems[p]; a != nil && len(a.nodes) > samplePeers && losesProtection(result) {
		return len(s.providers) / 2
	}
	return samplePeers
}

// suggestsCommonCause reports whether to check other machines before this result is confirmed. Their own checks may be a whole
// period away, so the first machine would otherwise raise an alert of its own.
func (a *alertState) suggestsCommonCause(result fencing.Fenceability) bool {
	switch {
	case result.Reason == fencing.ReasonOffWhileReady, result.Reason == fencing.ReasonSetting: // The machine may just have stopped.
		return false
	case unavailable(result.Reason):
		return a.failures == 2
	}
	return a.failures == 1
}

// checkPeers brings forward the checks of the provider's other machines. Those with the problem count towards the limit.
// The caller holds mu.
func (s *Survey) checkPeers(p subject.Problem, limit int, now time.Time) {
	a := s.problems[p]
	if a == nil || a.open {
		return
	}
	var peers []string
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		if len(peers)+len(a.nodes) > limit {
			break
		}
		n := s.reporting(name)
		if k := s.nodes[name]; n == nil || k.inFlight || k.last == p.Reason {
			continue
		}
		if _, uses := s.prober.Fleet.Assign(n).Path(p.Provider); uses {
			peers = append(peers, name)
		}
	}
	s.checkSoon(peers, now)
}

// describe names the nodes, and quotes the result of one.
func (a *providerAlert) describe(node string, result fencing.Fenceability) string {
	nodes := nameNodes(slices.Collect(maps.Keys(a.nodes)))
	if result.Obstructed { // The host, lock or copy needs the repair, not the nodes.
		return fmt.Sprintf("%s. That applies to %s. Nodes so far: %s", result.Message, node, nodes)
	}
	return fmt.Sprintf("Nodes so far: %s. For %s: %s", nodes, node, result.Message)
}

// nameNodes sorts the nodes in place, names the first few, and counts the rest.
func nameNodes(nodes []string) string {
	slices.Sort(nodes)
	names := strings.Join(nodes[:min(len(nodes), maxNamed)], ", ")
	if len(nodes) > maxNamed {
		names += fmt.Sprintf(" and %d more", len(nodes)-maxNamed)
	}
	return names
}

// inheritProblem takes over a provider's alert for the nodes whose FencingMachines may show its problem. The caller holds mu.
func (s *Survey) inheritProblem(p subject.Problem) {
	if p.Reason == fencing.ReasonNotCovered {
		s.inheritCoverage(p.Provider)
		return
	}
	if s.problems[p] != nil {
		return // Several channels have the alert.
	}
	s.problems[p] = newProviderAlert()
	s.problems[p].open = true
	for name, k := range s.nodes {
		n, there := s.prober.Kube.Node(name)
		current := &k.problem
		if unavailable(p.Reason) {
			current = &k.outage
		}
		if !there || s.lastReason(name) != p.Reason || *current != (subject.Problem{}) {
			continue
		}
		if _, uses := s.prober.Fleet.Assign(n).Path(p.Provider); uses {
			s.setProblem(name, current, p)
			k.best = faultless // A reported problem is never muted.
		}
	}
	s.resolveIfUnused(p)
}
