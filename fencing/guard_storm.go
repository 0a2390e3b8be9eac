package fencing

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// LateAfter is how long a Lease may go without a renewal before its node counts
	// as silent although it is Ready still: a kubelet has then missed three. When
	// our own connection to the API server was lost, what is still late after that
	// time is late indeed.
	LateAfter = 30 * time.Second
	// stormAlertEvery is how often people are told again of a storm.
	stormAlertEvery = 5 * time.Minute
)

// Storm is a time in which so many nodes were silent that the network or the
// control plane is to be suspected, until the cooldown after it has passed (S6). The
// zero value is none.
type Storm struct {
	// Since is when it began.
	Since time.Time
	// Seen is when too many nodes were silent for the last time: in the whole
	// cluster, whose name is empty, and in each failure domain.
	Seen map[string]time.Time
	// Height is what was seen when the most nodes were silent.
	Height Counts
	// ToldAt is when people were last told.
	ToldAt time.Time
	// Mild: too few are silent for a storm, and what people are told of is an outage whose cases wait
	// for them.
	Mild bool
	// Asked is set once people were told that cases wait for them.
	Asked bool
}

// ClusterView is what is seen of the whole cluster: the nodes, and how far we can see.
type ClusterView struct {
	Now time.Time
	// Nodes are the counts of the whole cluster, Domains those of its domains.
	Nodes   Counts
	Domains map[string]Counts
	// RegainedAt is ClusterFacts.RegainedAt.
	RegainedAt time.Time
	// Holding is how many cases are held for a storm, and Why what one of them says.
	Holding int
	Why     string
	// Waiting are the nodes whose cases wait for something else, of which people are told here, too
	// (Hold.Shared), and WaitingFor what one of them says.
	Waiting    []string
	WaitingFor string
}

// Sky is ClusterView under its first name.
//
// Deprecated: use ClusterView.
type Sky = ClusterView

// ResumeStorm is what a controller that takes over makes of a storm that was not over:
// it has not seen when that was seen last, and so waits as if it were now.
func ResumeStorm(since, now time.Time) Storm {
	return Storm{Since: earliest(since, now), Seen: map[string]time.Time{"": now}}
}

// On tells whether there is a storm, or the cooldown after one.
func (s Storm) On() bool { return !s.Since.IsZero() && !s.Mild }

// SeenFor gives when too many nodes were silent for the last time for a node of the
// domain; zero for never.
func (s Storm) SeenFor(domain string) time.Time { return latest(s.Seen[""], s.Seen[domain]) }

// Next says what becomes of the storm with what is seen now, and what people are told:
// once when it begins, again while it lasts, and when it is over. It is the one alert
// of all cases that are held for it (S14).
func (s Storm) Next(b Budget, seen ClusterView) (Storm, []Entry) {
	next := Storm{Since: s.Since, Seen: map[string]time.Time{}, Height: s.Height, ToldAt: s.ToldAt, Asked: s.Asked}
	for name, at := range s.Seen {
		at = earliest(at, seen.Now)
		if seen.Now.Before(at.Add(b.Cooldown)) {
			next.Seen[name] = at
		}
	}
	if seen.Nodes.unhealthy() > b.Limit(seen.Nodes.Nodes) {
		next.Seen[""] = seen.Now
	}
	for name, c := range seen.Domains {
		if c.unhealthy() > b.PerDomain.Limit(c.Nodes) {
			next.Seen[name] = seen.Now
		}
	}
	// What holds nobody is no news.
	next.Mild = len(next.Seen) == 0 && seen.Holding == 0
	if next.Mild && len(seen.Waiting) == 0 {
		return Storm{}, s.over(seen.Now)
	}
	if next.Since.IsZero() {
		next.Since = seen.Now
	}
	if seen.Nodes.unhealthy() > next.Height.unhealthy() {
		next.Height = seen.Nodes
	}
	asks := len(seen.Waiting) > 0 && !next.Asked
	if !asks && !next.ToldAt.IsZero() && !next.ToldAt.After(seen.Now) && seen.Now.Before(next.ToldAt.Add(stormAlertEvery)) {
		return next, nil
	}
	next.ToldAt, next.Asked = seen.Now, len(seen.Waiting) > 0
	return next, []Entry{{At: seen.Now, Severity: Warning, Reason: ReasonStorm, Message: next.describe(b, seen)}}
}

func (s Storm) over(now time.Time) []Entry {
	if s.Since.IsZero() {
		return nil
	}
	return []Entry{{At: now, Severity: Info, Reason: ReasonStormOver, Message: fmt.Sprintf(
		"the outage began at %s; at its peak, %d of %d nodes were unresponsive", clock(s.Since), s.Height.unhealthy(), s.Height.Nodes)}}
}

// describe says how many nodes are silent and where, and when things go on.
func (s Storm) describe(b Budget, seen ClusterView) string {
	message := seen.Nodes.describe("")
	names := slices.Collect(maps.Keys(seen.Domains))
	names = slices.DeleteFunc(names, func(n string) bool { return seen.Domains[n].unhealthy() == 0 })
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(seen.Domains[b].unhealthy()-seen.Domains[a].unhealthy(), strings.Compare(a, b))
	})
	for i, n := range names {
		names[i] = fmt.Sprintf("%s %d of %d", n, seen.Domains[n].unhealthy(), seen.Domains[n].Nodes)
	}
	if len(names) > 0 {
		message += ", " + listing("by "+b.PerDomain.Label, names)
	}
	newest := time.Time{}
	for _, at := range s.Seen {
		newest = latest(newest, at)
	}
	switch known := seen.RegainedAt.Add(LateAfter); {
	case s.Mild:
	case newest.IsZero() && seen.Now.Before(known):
		message += fmt.Sprintf("; the connection to the API server was down until %s, so nodefence will not start any action before %s", clock(seen.RegainedAt), clock(known))
	case newest.IsZero():
		message += "; " + seen.Why
	case newest.Before(seen.Now):
		message += fmt.Sprintf("; the limit was exceeded until %s, so nodefence will not power off any machine before %s", clock(newest), clock(newest.Add(b.Cooldown)))
	default:
		message += fmt.Sprintf("; power-offs resume %s after the count is back within the limit; nodes whose machines are proved off are still tainted", b.Cooldown)
	}
	if seen.Holding > 0 || len(seen.Waiting) == 0 {
		message += fmt.Sprintf("; cases held: %d", seen.Holding)
	}
	return message + seen.describeWaiting(b, names)
}

// plea says which cases wait for people, and the one command by which somebody can vouch for all of their
// machines.
func (seen ClusterView) describeWaiting(b Budget, byDomain []string) string {
	if len(seen.Waiting) == 0 {
		return ""
	}
	of := strings.Join(seen.Waiting[:min(len(seen.Waiting), 20)], " ")
	for name, c := range seen.Domains {
		if len(byDomain) == 1 && c.Silent() >= len(seen.Waiting) {
			of = "-l " + b.PerDomain.named(name)
		}
	}
	cases := "cases are waiting"
	machines := "these machines are"
	if len(seen.Waiting) == 1 {
		cases = "case is waiting"
		machines = "its machine is"
	}
	return fmt.Sprintf("; %d %s for you: %s. Only if you have verified that %s off, run: nodefence confirm-off %s --reason WHY", len(seen.Waiting), cases, seen.WaitingFor, machines, of)
}

// clock gives a time as people read it, with its zone: they may be anywhere.
func clock(t time.Time) string { return t.UTC().Format("15:04:05 MST") }

// blind says why it cannot be known who is silent (S6), or nothing. Then nothing is begun at all.
func (d *decider) staleView() string {
	b := d.p.Budget
	cl := d.o.Cluster
	if d.c.forced(d.o) {
		return ""
	}
	if cl.Nodes == 0 {
		return "the number of nodes in the cluster is unknown"
	}
	if n := cl.Unnoticed; n > b.Limit(cl.Nodes) {
		return fmt.Sprintf("%d of %d nodes are not renewing their Leases but are still Ready, so the control plane, or nodefence's view of it, is stale", n, cl.Nodes)
	}
	if known := cl.RegainedAt.Add(LateAfter); d.o.Now.Before(known) {
		d.wake(known)
		return "the connection to the API server was down until " + clock(cl.RegainedAt) + "; nodefence will know which nodes are unresponsive at " + clock(known)
	}
	return ""
}

// heldBlind holds the case while it cannot be known who is silent.
func (d *decider) heldByStaleView() bool {
	why := d.staleView()
	if why != "" {
		d.hold(ReasonStorm, why)
	}
	return why != ""
}

// storm says why the network, the control plane or our own view is to be suspected (S6), or nothing. Then
// no machine is powered off; one that is proved off is released all the same.
func (d *decider) storm() (Reason, string) {
	if d.c.forced(d.o) {
		return "", ""
	}
	b := d.p.Budget
	cl := d.o.Cluster
	if why := d.staleView(); why != "" {
		return ReasonStorm, why
	}
	if n, limit := cl.unhealthy(), b.Limit(cl.Nodes); n > limit {
		return ReasonStorm, fmt.Sprintf("%s, and the budget allows %d", cl.describe(""), limit)
	}
	if n, limit := cl.Domain.unhealthy(), b.PerDomain.Limit(cl.Domain.Nodes); cl.Domain.Name != "" && n > limit {
		return ReasonStorm, fmt.Sprintf("%s, and the budget allows %d", cl.Domain.describe(" in "+b.PerDomain.named(cl.Domain.Name)), limit)
	}
	if calm := cl.StormSeenAt.Add(b.Cooldown); d.o.Now.Before(calm) {
		d.wake(calm)
		return ReasonStorm, fmt.Sprintf("too many nodes were unresponsive until %s, so nodefence will not power off any machine before %s", clock(cl.StormSeenAt), clock(calm))
	}
	return "", ""
}

// heldByStorm holds the case in a storm, whatever its machine says: of many that
// fall silent at once people are told once (S14).
func (d *decider) heldByStorm() bool {
	r, why := d.storm()
	switch {
	case r != "":
		d.hold(r, why)
	case d.c.Hold.Reason == ReasonStorm && !d.networkSuspected():
		d.clearHold()
	}
	return r != ""
}
