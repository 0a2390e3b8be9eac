package drill

import (
	"fmt"
	"slices"
	"strings"
)

// milestone is a step of a case that a drill can expect and observe.
type milestone int

const (
	readOff milestone = iota
	poweredOff
	proved
	held
	paged
	tainted
	moved
	nodeReady
	untainted
)

// milestones has each one's wording before and after it is observed.
var milestones = [...]struct{ expected, observed string }{
	readOff:    {"the machine reads as off", "the machine read as off"},
	poweredOff: {"nodefence powers the machine off", "nodefence powered the machine off"},
	proved:     {"nodefence proves that the machine has stopped", "nodefence proved that the machine had stopped"},
	held:       {"nodefence holds (blocks) the case", "nodefence held the case as"},
	paged:      {"a paging channel accepts the page", "the page was accepted by channel"},
	tainted:    {"nodefence taints the node", "nodefence tainted the node"},
	moved:      {"the canary starts on another node", "the canary failed over to"},
	nodeReady:  {"the node returns", "the node returned"},
	untainted:  {"the taint is removed", "the taint was removed"},
}

// failover is what follows a proof or an operator's request.
var failover = []milestone{tainted, moved, nodeReady, untainted}

// sighting is the first observation of a milestone.
type sighting struct {
	// seconds counts from the last heartbeat.
	seconds int
	// detail completes the milestone's wording, or is empty.
	detail string
}

// sightings has the milestones that a drill has observed.
type sightings map[milestone]sighting

func (s sightings) has(m milestone) bool {
	_, seen := s[m]
	return seen
}

// describe words those of the milestones that were observed.
func (s sightings) describe(expected []milestone) string {
	var parts []string
	for _, m := range expected {
		if s.has(m) {
			parts = append(parts, strings.TrimSpace(milestones[m].observed+" "+s[m].detail))
		}
	}
	return strings.Join(parts, "; ")
}

// verdict is the only source of a pass: every expected milestone must have been observed, in order.
func (s sightings) verdict(expected []milestone) *conclusion {
	observed := s.describe(expected)
	for _, m := range expected {
		if !s.has(m) {
			return &conclusion{Verdict: inconclusive, Cause: "NotObserved", Message: fmt.Sprintf("the drill did not observe the step %q, but only these: %s", milestones[m].expected, observed)}
		}
	}
	// The controller reports a delivery late, and the failover does not wait for it.
	ordered := slices.DeleteFunc(slices.Clone(expected), func(m milestone) bool { return m == paged })
	for i, next := range ordered[1:] {
		first := ordered[i]
		// Steps that were seen together are in order if one causes the other. Only the node's return is independent.
		gap := s[next].seconds - s[first].seconds
		if gap > 0 || gap == 0 && next != nodeReady {
			continue
		}
		c := &conclusion{Verdict: inconclusive, Cause: "OutOfOrder", Message: fmt.Sprintf("the drill did not observe %q before %q", milestones[first].expected, milestones[next].expected)}
		if first == moved {
			c.Remedy = "The canary may have needed its old node, for example for the only copy of its volume. Run the drill with --fault power-loss, and leave the machine off until it tells you."
		}
		return c
	}
	return &conclusion{Verdict: passed, Message: observed}
}

// times returns the sightings as the result has them.
func (s sightings) times() times {
	at := func(m milestone) *int {
		if !s.has(m) {
			return nil
		}
		return new(s[m].seconds)
	}
	return times{
		PowerOff: at(poweredOff), Proof: at(proved), Hold: at(held), Page: at(paged), Taint: at(tainted),
		PodRunning: at(moved), NodeReady: at(nodeReady), TaintRemoved: at(untainted),
	}
}
