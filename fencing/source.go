package fencing

import "time"

// Source is one provider's way to a node's machine, as the configuration has it,
// and what came by it since the last decision.
type Source struct {
	// Provider is the provider's name in the configuration; unique among the
	// sources of a node.
	Provider string
	// Expected is the identity that the machine must have.
	Expected Expectation
	// AllowUnproved accepts a machine whose identity this provider cannot prove,
	// beside what Policy.AllowUnproved says for all of them (S3).
	AllowUnproved bool
	// Shared: another Node names the same machine. Whose it is, only its identity can prove.
	Shared bool
	// Supply is set for a provider that switches the machine's supply, as an outlet
	// of a PDU: what has no supply is off, but what has one is not therefore on.
	Supply bool
	// Watchdog is set for a provider that knows nothing of the power, and proves that a boot has ended (S17).
	Watchdog bool
	// ReadOnly providers are asked, and never told to power off.
	ReadOnly bool
	// Unaddressed, when not empty, says why the machine cannot be asked this way.
	Unaddressed string
	// Reading is the newest reading since the last decision, or nil.
	Reading *Reading
	// Earlier are those before it that no decision has taken in either, oldest first: the API server kept the
	// case waiting, and the machine was read on.
	Earlier []*Reading
	// Watched is the one before it, for the power watch; zero where there is none.
	Watched Watched
	// WrongSince is since when the provider has called the machine off although the node's kubelet went
	// on to speak; zero when it has not, or has called it on since.
	WrongSince time.Time
	// AwayAt is when the provider did not answer, or restarted, while the node was well; zero when it has called
	// the machine on since.
	AwayAt time.Time
	// Neighbours are the others that are reached the same way.
	Neighbours Neighbours
	// Starts is what is known of the machine's earlier restarts.
	Starts Starts
	// ChassisOn: the machine's chassis was seen to say On although the machine was certainly off, so that it
	// is no witness against an Off.
	ChassisOn bool
}

// answers gives all readings since the last decision, oldest first.
func (s Source) answers() []*Reading {
	if s.Reading == nil {
		return s.Earlier
	}
	return append(s.Earlier[:len(s.Earlier):len(s.Earlier)], s.Reading)
}

// accepts tells whether a machine with that match may be judged at all (S3).
func (s Source) accepts(p Policy, m IdentityMatch) bool {
	return m == IdentityProved || m == IdentityUnproved && !s.Shared && (p.AllowUnproved || s.AllowUnproved)
}

// Combine is how the words of several providers of one node become one verdict.
// Whatever it is, providers that disagree prove nothing: none is chosen.
type Combine uint8

// The ways to combine. The zero value is the most careful one. With a single
// provider they are the same.
const (
	// CombineAll: every provider has to prove Off.
	CombineAll Combine = iota
	// CombineAny: one provider that proves Off is enough, while no other one says
	// anything else.
	CombineAny
	// CombineLevels: the first provider that can say something counts; the next one
	// is asked only when those before it cannot.
	CombineLevels
)

var combineNames = [...]string{"All", "Any", "Levels"}

// String gives the name.
func (c Combine) String() string { return enumName(combineNames[:], uint8(c), "Combine") }

// MarshalText gives the name.
func (c Combine) MarshalText() ([]byte, error) {
	return enumMarshal(combineNames[:], uint8(c), "combination")
}

// UnmarshalText takes exactly the names above.
func (c *Combine) UnmarshalText(text []byte) error {
	v, err := enumParse(combineNames[:], string(text), "combination")
	*c = Combine(v)
	return err
}
