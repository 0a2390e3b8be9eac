package protocol

import (
	"fmt"
	"strings"
	"time"
)

// Renewal is an agent's stored statement and the time of that renewal, by its machine's clock.
type Renewal struct {
	Statement *Statement
	At        time.Time
}

// WhyTooFewPeers explains why a proof would fail for lack of peers if the agent stopped now, or returns "". A peer can witness
// only while it renews its own Lease with the key that the agent knows. renewals has the last renewal of each agent, by
// node name.
//
// The result is a forecast that compares the clocks of different machines. It must never be part of a proof.
func (r Renewal) WhyTooFewPeers(renewals map[string]Renewal) string {
	peers := r.Statement.Peers
	var absent []string
	for _, p := range peers {
		last, found := renewals[p.Node]
		if !found || last.Statement.Self.Key != p.Key || r.At.Sub(last.At) > r.Statement.Bound() {
			absent = append(absent, p.Node)
		}
	}
	if len(peers)-len(absent) >= neededToProve(len(peers)) {
		return ""
	}
	return fmt.Sprintf("a proof needs %d of its %d peers, but these are not renewing their Leases, or their clocks are behind: %s",
		neededToProve(len(peers)), len(peers), strings.Join(absent, ", "))
}
