package protocol

import (
	"cmp"
	"crypto/sha256"
	"slices"
)

// The bounds on an agent's peers. With fewer, losing the only API server's machine would reset the
// agent's machine. The maximum, with the agent itself, is three in each of three failure domains.
const (
	MinPeers = 2
	MaxPeers = 8
)

// Peer identifies an agent to other agents.
type Peer struct {
	Node string `json:"node"`
	// Address is the IP address and UDP port. Statement.Peers omits it.
	Address string `json:"address,omitempty"`
	// Key is the base64 Ed25519 key that verifies its responses. A replacement machine with the
	// same name has a different key.
	Key string `json:"key"`
}

// neededToExcuse returns how many peers must excuse an agent: with the agent itself, a majority.
func neededToExcuse(peers int) int { return (peers + 1) / 2 }

// neededToProve returns how many peers must have granted no excuse, so that fewer than neededToExcuse remain.
func neededToProve(peers int) int { return peers - neededToExcuse(peers) + 1 }

func distinct(peers []Peer) bool {
	seen := map[string]bool{}
	for _, p := range peers {
		seen[p.Node] = true
	}
	return len(seen) == len(peers)
}

// Choose picks an agent's peers round-robin from the failure domains, its own last. An isolated
// rack then cannot excuse itself, and a rack without power leaves enough witnesses. Any choice is
// safe; caution describes what else this one risks.
func Choose(node, domain string, others []Statement) (peers []Peer, caution string) {
	rank := func(s Statement) string {
		sum := sha256.Sum256([]byte(node + "/" + s.Self.Node)) // a different order for each agent spreads the load
		return string(sum[:])
	}
	left := slices.SortedFunc(slices.Values(others), func(a, b Statement) int { return cmp.Compare(rank(a), rank(b)) })
	taken := map[string]float64{domain: 0.5} // last in each round, so that neither of two domains depends on the other
	for len(left) > 0 && len(peers) < MaxPeers {
		next := slices.MinFunc(left, func(a, b Statement) int { return cmp.Compare(taken[a.Domain], taken[b.Domain]) })
		peers = append(peers, next.Self)
		taken[next.Domain]++
		left = slices.DeleteFunc(left, func(s Statement) bool { return s.Self.Node == next.Self.Node })
	}
	for name, lost := range taken {
		rest := len(peers) - int(lost)
		if name != domain && rest < neededToExcuse(len(peers)) {
			return peers, "the machine will be reset if the API server and the failure domain of most of its peers fail together" + spreadAdvice
		}
	}
	if len(peers)-int(taken[domain]) < neededToProve(len(peers)) {
		return peers, "the node may not be fenced if its whole failure domain fails" + spreadAdvice
	}
	return peers, ""
}

const spreadAdvice = "; use a --domain-label that has at least three values"

// Ledger records an agent's excuses. It changes before each excuse is sent, and never repeats an
// earlier value.
type Ledger struct {
	// Run is a random ID for this run of the agent, which starts with an empty ledger.
	Run string `json:"run"`
	// Page counts how often Excused was full and has been cleared.
	Page    uint64            `json:"page,omitempty"`
	Excused map[string]uint64 `json:"excused,omitempty"`
}

// pageSize keeps a Lease small. On average, an agent is the peer of MaxPeers others.
const pageSize = 4 * MaxPeers

// Excuse records one excuse.
func (l *Ledger) Excuse(node string) {
	if l.Excused[node] == 0 && len(l.Excused) >= pageSize {
		l.Page++
		l.Excused = nil
	}
	if l.Excused == nil {
		l.Excused = map[string]uint64{}
	}
	l.Excused[node]++
}
