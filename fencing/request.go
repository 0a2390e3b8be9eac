package fencing

import (
	"slices"
	"time"
)

// Request is what a person asks about one node. It is heard in the light of the
// evidence, and granted or refused with a reason; what is granted is kept in the
// case with the person's name.
type Request struct {
	// ID tells it from every other one; Name is what people call it.
	ID, Name string
	// Kind is what is asked.
	Kind RequestKind
	// By is who asks, Why is the reason that they gave.
	By, Why string
	// At is when it was asked, by the API server's clock.
	At time.Time
	// NodeUID is the UID of the Node that they saw; empty when they did not say.
	NodeUID string
	// LeaseRenewedAt is the newest renewal of the node's Lease that they saw; zero when
	// they did not say. A later one means that the machine has run since: their word is
	// void (S4).
	LeaseRenewedAt time.Time
	// Provider is whom to trust again; RequestTrust only.
	Provider string
	// Force overrides what protects the cluster (S5, S6, S7) and what a provider
	// says; never what the API server itself knows of the node (S4).
	Force bool
}

// RequestKind is what a person can ask.
type RequestKind uint8

// The kinds. The zero value asks for nothing.
const (
	// RequestNothing is none.
	RequestNothing RequestKind = iota
	// RequestConfirmOff: the person vouches that the machine is off.
	RequestConfirmOff
	// RequestPowerOff: power the machine off now.
	RequestPowerOff
	// RequestRelease: take our taint off the node now.
	RequestRelease
	// RequestTrust: believe a provider again that was wrong (S11).
	RequestTrust
	// RequestRetire: the machine will not come back; delete the Node once that is
	// safe (S15).
	RequestRetire
)

var requestNames = [...]string{"", "ConfirmOff", "PowerOff", "Release", "Trust", "Retire"}

// String gives the kind's name.
func (k RequestKind) String() string { return enumName(requestNames[:], uint8(k), "RequestKind") }

// MarshalText gives the kind's name.
func (k RequestKind) MarshalText() ([]byte, error) {
	return enumMarshal(requestNames[:], uint8(k), "request")
}

// UnmarshalText takes exactly the names above.
func (k *RequestKind) UnmarshalText(text []byte) error {
	v, err := enumParse(requestNames[:], string(text), "request")
	*k = RequestKind(v)
	return err
}

const (
	// RequestLasts is how long a person's word counts: the world changes, and what
	// somebody saw half an hour ago is no evidence of now.
	RequestLasts = 15 * time.Minute
	// MaxRequests is how many of the newest granted requests a case keeps.
	MaxRequests = 10
)

// Granted is a request that the case has taken up.
type Granted struct {
	Request
	// GrantedAt is when, by the controller's clock.
	GrantedAt time.Time
	// Void is set once the world is not any more as the person saw it: a provider says
	// that the machine has power, it has restarted, or somebody has paused the node.
	Void bool
}

// counts tells whether a person's word still counts: it is not refuted, the kubelet has
// not spoken since (S4), and it is not old.
func (g Granted) valid(o Observation) bool {
	return !g.Void && g.LeaseRenewedAt.Equal(o.Lease.RenewedAt) && o.Now.Sub(g.At) <= RequestLasts
}

// bears tells whether an action may rest on it.
func (g Granted) authorizes() bool { return !g.Void && g.Kind != RequestTrust }

// Words gives the granted requests that an action may rest on: those that the last look has
// to find on the API server again (S4).
func (c Case) Words() (words []Request) {
	for _, g := range c.Requests {
		if g.authorizes() {
			words = append(words, g.Request)
		}
	}
	return words
}

// Answer tells a person what became of a request.
type Answer struct {
	// Request is its ID.
	Request string
	// Granted tells whether it was taken up; Message says why not, or what
	// happens now.
	Granted bool
	Message string
}

// granted gives the newest granted request of a kind.
func (c Case) granted(kind RequestKind) (Granted, bool) {
	for i := len(c.Requests) - 1; i >= 0; i-- {
		if c.Requests[i].Kind == kind {
			return c.Requests[i], true
		}
	}
	return Granted{}, false
}

// counted gives the newest granted request of a kind that still counts.
func (c Case) validRequest(kind RequestKind, o Observation) (Granted, bool) {
	for i := len(c.Requests) - 1; i >= 0; i-- {
		if r := c.Requests[i]; r.Kind == kind && r.valid(o) {
			return r, true
		}
	}
	return Granted{}, false
}

// took tells whether the case has granted the request with that ID.
func (c Case) hasGranted(id string) bool {
	return slices.ContainsFunc(c.Requests, func(r Granted) bool { return r.ID == id })
}
