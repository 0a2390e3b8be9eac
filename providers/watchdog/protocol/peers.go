package protocol

import (
	"cmp"
	"crypto/sha256"
	"slices"
)

// An agent has so many peers. With fewer, the loss of the one machine that runs the API server would reset it; with
// itself, the most are three in each of three failure domains.
const (
	LeastPeers = 2
	MostPeers  = 8
)

// Peer is an agent as others know it.
type Peer struct {
	Node string `json:"node"`
	// Address is its IP address and UDP port. Statement.Peers go without.
	Address string `json:"address,omitempty"`
	// Key is the Ed25519 key, in base64, that its answers are signed with. Another machine of the same name has another.
	Key string `json:"key"`
}

// ToExcuse is how many of its peers an agent needs to live on without the API server: with itself, a majority.
func ToExcuse(peers int) int { return (peers + 1) / 2 }

// ToProve is how many of them must have excused nothing: so many that too few are left.
func ToProve(peers int) int { return peers - ToExcuse(peers) + 1 }

func distinct(peers []Peer) bool {
	seen := map[string]bool{}
	for _, p := range peers {
		seen[p.Node] = true
	}
	return len(seen) == len(peers)
}

// Choose picks an agent's peers among others, from each failure domain in turn and from its own last: so a rack that is
// cut off cannot excuse itself, and one without power leaves enough to bear witness. Safety holds with any choice;
// caution says what else does not with this one.
func Choose(node, domain string, others []Statement) (peers []Peer, caution string) {
	rank := func(s Statement) string {
		sum := sha256.Sum256([]byte(node + "/" + s.Self.Node)) // each agent another order, which spreads the load
		return string(sum[:])
	}
	left := slices.SortedFunc(slices.Values(others), func(a, b Statement) int { return cmp.Compare(rank(a), rank(b)) })
	taken := map[string]float64{domain: 0.5} // last in each round: of two domains, neither needs the other to live on
	for len(left) > 0 && len(peers) < MostPeers {
		next := slices.MinFunc(left, func(a, b Statement) int { return cmp.Compare(taken[a.Domain], taken[b.Domain]) })
		peers = append(peers, next.Self)
		taken[next.Domain]++
		left = slices.DeleteFunc(left, func(s Statement) bool { return s.Self.Node == next.Self.Node })
	}
	for name, lost := range taken {
		rest := len(peers) - int(lost)
		if name != domain && rest < ToExcuse(len(peers)) {
			return peers, "the machine will be reset if the API server and the failure domain of most of its peers fail together" + spread
		}
	}
	if len(peers)-int(taken[domain]) < ToProve(len(peers)) {
		return peers, "the node may not be fenced if its whole failure domain fails" + spread
	}
	return peers, ""
}

const spread = "; use a --domain-label that has at least three values"

// Ledger is whom an agent has excused. Each excuse changes it before it is given, and it never looks the same again.
type Ledger struct {
	// Run is drawn when the agent starts, which forgets all.
	Run string `json:"run"`
	// Page counts how often Excused was full.
	Page    uint64            `json:"page,omitempty"`
	Excused map[string]uint64 `json:"excused,omitempty"`
}

// pageSize keeps a Lease small. An agent is the peer of MostPeers others on average.
const pageSize = 4 * MostPeers

// Excuse writes one excuse down.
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
