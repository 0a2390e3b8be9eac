package agent

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

const (
	// discoverEvery is how often the machine is inspected and the peers are greeted.
	discoverEvery = 10 * time.Second
	// The longest intervals between choices of peers: maxChooseInterval while all respond, and
	// maxChooseIntervalFewPeers while there are too few. The first intervals are shorter, because
	// other agents are still starting.
	maxChooseInterval         = 15 * time.Minute
	maxChooseIntervalFewPeers = time.Minute
	// A sample needs enoughCandidates in three failure domains, or else manyCandidates. Each lot is
	// four times the previous one.
	enoughCandidates = 2 * protocol.MaxPeers
	manyCandidates   = 40
	maxCandidates    = 256
)

// lots returns labels shared by 1/256 of all agents, 1/64, and so on up to all. They let an agent
// list a small sample of a cluster of any size.
func lots(node string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		lot := int(sha256.Sum256([]byte(node))[0])
		for of := 256; of > 0; of /= 4 {
			if !yield("nodefence.io/lot-"+strconv.Itoa(of), strconv.Itoa(lot%of)) {
				return
			}
		}
	}
}

// discover periodically refreshes the machine's facts and the peers.
func (a *Agent) discover(ctx context.Context) {
	var peers []protocol.Peer
	var due, wait time.Duration
	failed := false
	for more := true; more; more = pause(ctx, discoverEvery) {
		facts := a.Machine.Inspect()
		a.locked(func() { a.facts = facts })
		if len(a.greet(ctx, peers)) < len(peers) {
			due, wait = 0, 0
		}
		if a.Machine.Uptime() < due {
			continue
		}
		chosen, caution, err := a.choose(ctx)
		if err != nil {
			if !failed {
				a.Log.Warn("cannot choose peers; retrying", "error", err)
			}
			failed = true
			continue
		}
		failed = false
		err = a.discoverFallbacks(ctx)
		if err != nil {
			a.Log.Warn("cannot read the API servers' own addresses, so the fallback addresses are missing or out of date", "error", err)
		}
		peers = chosen
		a.locked(func() { a.peers, a.caution, a.peersChosen = chosen, caution, true })
		due = a.Machine.Uptime() + wait
		wait = min(wait*3/2+discoverEvery, maxChooseInterval)
		if len(peers) < protocol.MinPeers {
			wait = min(wait, maxChooseIntervalFewPeers)
		}
	}
}

// greet returns the peers that respond within two attempts.
func (a *Agent) greet(ctx context.Context, peers []protocol.Peer) (there []protocol.Peer) {
	for try := 0; try < 2 && len(there) < len(peers); try++ {
		missing := slices.DeleteFunc(slices.Clone(peers), func(p protocol.Peer) bool { return slices.Contains(there, p) })
		there = append(there, a.ask(ctx, greeting, missing)...)
	}
	return there
}

// choose picks peers among the agents that respond, so that a firewall is noticed before an outage.
func (a *Agent) choose(ctx context.Context) (peers []protocol.Peer, caution string, _ error) {
	node, err := a.readNode(ctx)
	if err != nil {
		return nil, "", err
	}
	a.locked(func() { a.node = node })
	others, err := a.candidates(ctx)
	if err != nil {
		return nil, "", err
	}
	all := make([]protocol.Peer, len(others))
	for i := range others {
		all[i] = others[i].Self
	}
	there := a.greet(ctx, all)
	others = slices.DeleteFunc(others, func(s protocol.Statement) bool { return !slices.Contains(there, s.Self) })
	peers, caution = protocol.Choose(a.Node, node.Labels[a.DomainLabel], others)
	return peers, caution, nil
}

func (a *Agent) readNode(ctx context.Context) (metadata, error) {
	var node struct{ Metadata metadata }
	err := a.call(ctx, http.MethodGet, "/api/v1/nodes/"+a.Node, nil, &node)
	return node.Metadata, err
}

// candidates returns a sample of the other agents: the smallest lot that has enough of them.
func (a *Agent) candidates(ctx context.Context) (others []protocol.Statement, err error) {
	for label, lot := range lots(a.Node) {
		var list struct{ Items []lease }
		// Use the API server's cache, because etcd would have to return all Leases.
		path := fmt.Sprintf("%s?resourceVersion=0&labelSelector=%s", leases, url.QueryEscape(label+"="+lot))
		if err := a.call(ctx, http.MethodGet, path, nil, &list); err != nil {
			return nil, err
		}
		others = others[:0]
		domains := map[string]bool{}
		for i := range list.Items[:min(len(list.Items), maxCandidates)] {
			m := &list.Items[i].Metadata
			s, err := protocol.Parse(m.Annotations[protocol.StatementKey])
			if err == nil && s.Self.Node == m.Name && m.Name != a.Node {
				others = append(others, protocol.Statement{Self: s.Self, Domain: s.Domain, Sequence: s.Sequence, Armed: s.Armed})
				domains[s.Domain] = true
			}
		}
		if len(others) >= enoughCandidates && len(domains) >= 3 || len(others) >= manyCandidates {
			break
		}
	}
	return others, nil
}
