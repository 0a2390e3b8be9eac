package fencing

import "time"

// Source is one provider's way to a node's machine, as the configuration has it,
// and what came by it since the last decision.
type Source struct {
	// Provider is the provider's name in the configuration; unique among the
	// sources of a node.
	Provider string
	// Path identifies the management path by driver and address, so that its record survives a change of Provider.
	Path string
	// Host is the BMC that answers at that address. It is empty for other kinds of source.
	Host string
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
	// Watched, WrongSince and AwayAt come from the path's PathRecord. Watched paces the power watch, and is zero without it.
	Watched    Watched
	WrongSince time.Time
	AwayAt     time.Time
	// Neighbours are the others that are reached the same way.
	Neighbours Neighbours
	// Starts is what is known of the machine's earlier restarts.
	Starts Starts
	// ChassisOn: the machine's chassis was seen to say On although the machine was certainly off, so that it
	// is no witness against an Off.
	ChassisOn bool
}

// answers gives all readings since the last decision, oldest first.
func (s Source) newReadings() []*Reading {
	if s.Reading == nil {
		return s.Earlier
	}
	return append(s.Earlier[:len(s.Earlier):len(s.Earlier)], s.Reading)
}

// accepts tells whether a machine with that match may be judged at all (S3).
func (s Source) accepts(p Policy, m IdentityMatch) bool {
	return m == IdentityProved || m == IdentityUnproved && !s.Shared && (p.AllowUnproved || s.AllowUnproved)
}

// reportsPower reports whether a reading says that a machine has power that may be the node's. The identity need not be
// proved, because a doubt needs no proof. An outlet that is on says nothing about the machine.
func (s Source) reportsPower(e Evidence) bool {
	says := e.Power != Off && e.Power != Unknown || e.Hints.Conflict != ""
	return says && !e.Failed() && !s.Supply && e.Match != IdentityMismatch
}

// provesPower reports whether a reading shows that the node's own machine has power.
func (s Source) provesPower(p Policy, e Evidence) bool {
	return s.reportsPower(e) && e.Power != Off && e.Power != Unknown && s.accepts(p, e.Match)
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
