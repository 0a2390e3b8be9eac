package fencing

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Bounds of what a case keeps, so that its object stays small however long it
// lasts.
const (
	// MaxReadings is how many of the newest readings of a provider are kept, the one
	// that began the streak among them.
	MaxReadings = 20
	// MaxTimeline is how many of the newest timeline entries are kept, beside
	// the first one.
	MaxTimeline = 60
)

// CaseState is where a case stands.
type CaseState uint8

// The states, in the order of a whole life. The zero value is no case.
const (
	NoCase CaseState = iota
	// Suspected: the node is silent; evidence is gathered; nothing is intended.
	Suspected
	// PoweringOffMachine: a power-off is intended or sent; its proof is awaited.
	PoweringOffMachine
	// Tainting: off is proved and the taint is intended.
	Tainting
	// Tainted: the taint is on the Node; workloads are leaving or have left.
	Tainted
	// Recovering: the machine or the node is back; the taint waits until nothing
	// needs it any more.
	Recovering
	// Untainting: the removal of the taint is intended.
	Untainting
	// Distrusted: the evidence contradicted itself (S11). The taint is withdrawn
	// and nothing more is done until a person says that the provider may be believed again.
	Distrusted
	// Closed: the end.
	Closed
)

var stateNames = [...]string{"", "Suspected", "PoweringOff", "Tainting", "Tainted", "Recovering", "Untainting", "Distrusted", "Closed"}

// String gives the state's name.
func (s CaseState) String() string { return enumName(stateNames[:], uint8(s), "CaseState") }

// MarshalText gives the state's name.
func (s CaseState) MarshalText() ([]byte, error) {
	return enumMarshal(stateNames[:], uint8(s), "case state")
}

// UnmarshalText takes exactly the names above.
func (s *CaseState) UnmarshalText(text []byte) error {
	v, err := enumParse(stateNames[:], string(text), "case state")
	*s = CaseState(v)
	return err
}

// Case is one incident of one node, from the first doubt to the close. It holds
// everything that a decision needs from the past, so that a controller that
// starts anew goes on where the last one was (S9).
type Case struct {
	Name    string
	Node    string
	NodeUID string
	// BootID is the boot ID that the node had when it fell silent. A node that
	// returns with it never went off (S11).
	BootID string
	Group  string

	State CaseState
	// Early is set while the node is still heard of: the power watch has seen its machine
	// go off.
	Early    bool
	OpenedAt time.Time
	ClosedAt time.Time
	// LeaseRenewedAt is the Lease's renewal time when the case was opened.
	LeaseRenewedAt time.Time
	// NotReadySince is our own clock of continuous not-Ready; zero while Ready.
	NotReadySince time.Time
	// ReadySince is our own clock of continuous Ready; zero while not.
	ReadySince time.Time
	// SpeaksSince is our own clock of a kubelet that renews its Lease from a new boot, whatever it says
	// of its node; zero while it does not.
	SpeaksSince time.Time
	// ShutdownAt is when the kubelet was seen to announce a graceful shutdown;
	// zero when it was not.
	ShutdownAt time.Time
	// RestartedAt is when the machine was last seen to have restarted since the node fell silent; zero
	// when it was not. The readings that told of it may be gone.
	RestartedAt time.Time

	Verdict Verdict
	Hold    Hold
	// Witnesses are what each provider has said, in the order in which they were
	// first asked.
	Witnesses []Witness
	PowerOff  PowerOffRecord
	PowerOn   PowerOnRecord
	Taint     TaintRecord
	// Requests are the newest that persons were granted, oldest first; at most
	// MaxRequests.
	Requests []Granted
	// DeletionIntendedAt is when the deletion of the Node was first decided and
	// stored (S15); zero when it was not.
	DeletionIntendedAt time.Time
	// Detach is when Kubernetes will detach volumes by itself (S16).
	Detach Detach
	// Disruption is what the loss of the node hits.
	Disruption Disruption
	Timeline   []Entry
}

// Evidence is a reading and how its identity compares with the Node's.
type Evidence struct {
	Reading
	Match       IdentityMatch
	MatchReason string
}

// Hold says why a case may not go on.
type Hold struct {
	// Reason is empty when the case is not held.
	Reason  Reason
	Message string
	// Since is when the hold began. Without a Reason it is since when the case
	// has waited for a verdict that lasts, or zero.
	Since time.Time
	// AlertedAt is when people were last told.
	AlertedAt time.Time
	// Shared is set when that was by the one alert of an outage, and not by one of the case's own.
	Shared bool
	// AloneSince is since when the others of that outage are back; zero while they are not.
	AloneSince time.Time
}

// PowerOffRecord is what a case knows of its own power-offs.
type PowerOffRecord struct {
	// Provider is by which provider the latest goes.
	Provider string
	// Attempts is how many were intended by that provider.
	Attempts int
	// IntendedAt is when the latest was stored, before it was sent (S9).
	IntendedAt time.Time
	// EndedAt is when the latest command ended, or was given up for lost with
	// the controller that had sent it; zero while it is under way.
	EndedAt time.Time
	// Failure is why the latest was not accepted.
	Failure Failure
}

// TaintRecord is what a case knows of its taint.
type TaintRecord struct {
	// Provider is whose readings proved Off.
	Provider string
	// Proof is the kind of proof. It is NoProof for an adopted taint, and in cases of earlier versions.
	Proof ProofKind `json:",omitzero"`
	// BootID is the boot ID of a node that fell silent again while its taint was on;
	// empty for one that did not.
	BootID string
	// OffSince is when the first reading of the proof was answered, and
	// LastReset what the provider then gave as the last reset time.
	OffSince, LastReset time.Time
	// Effect is the taint's effect.
	Effect TaintEffect
	// IntendedAt is when the taint was decided and stored, before it was set.
	IntendedAt time.Time
	// WithdrawnAt is when the intent was last given up before the taint was seen. Its patch
	// may arrive yet: the case counts as in action for ArrivesWithin.
	WithdrawnAt time.Time
	// AppliedAt is when it was first seen on the Node.
	AppliedAt time.Time
	// EvacuatedAt is when everything that had to leave had left.
	EvacuatedAt time.Time
	// StuckAt is when something had not left for too long. From then on the case keeps no place in
	// the budget.
	StuckAt time.Time
	// RecoveringSince is when the machine or the node was last found to be back.
	RecoveringSince time.Time
	// UntaintIntendedAt is when its removal was decided and stored.
	UntaintIntendedAt time.Time
	// RemovedAt is when it was first seen to be gone.
	RemovedAt time.Time
}

// boot is the boot ID with which the node was heard of last before its machine was called
// off. A node that returns with it never went off (S11).
func (c Case) boot() string { return cmp.Or(c.Taint.BootID, c.BootID) }

// on tells whether the taint is on the Node, as far as the case knows.
func (t TaintRecord) on() bool { return !t.AppliedAt.IsZero() && t.RemovedAt.IsZero() }

// Entry is one line of a case's timeline.
type Entry struct {
	At       time.Time
	Severity Severity
	Reason   Reason
	Message  string
}

// Held tells whether the case may not go on.
func (c Case) Held() bool { return c.Hold.Reason != "" }

// Open tells whether there is a case that is not closed.
func (c Case) Open() bool { return c.State != NoCase && c.State != Closed }

// provisionalFor is longer than it takes until a silent node is called not Ready: 50 s since its last
// renewal, unless kube-controller-manager --node-monitor-grace-period says otherwise.
const provisionalFor = time.Minute

// Provisional tells whether nothing hangs on the decision's case yet: its node is silent but Ready,
// nobody says that its machine is off, and nobody is to be told anything. Nearly all silences end
// there, above all when it is the API server that is slow. One that lasts is an incident all the same:
// the node lifecycle controller, which would call the node not Ready, may be silent, too. Such a case is not
// stored: a leader that ends takes its readings with it.
func (d Decision) Provisional(now time.Time) bool {
	c := &d.Case
	return now.Sub(c.OpenedAt) < provisionalFor && (c.State == Suspected || c.State == Closed) && c.NotReadySince.IsZero() && !c.readsOff() && !c.InAction() && !c.Held() &&
		len(c.Requests)+len(d.Answers) == 0 && !slices.ContainsFunc(d.Actions, func(a Action) bool { return a.Kind != ActionRead })
}

// InAction tells whether the case counts against the budget (S6): from the intent to power the machine
// off until its workloads have left, or until what was given up cannot happen any more. The release of a
// machine that was off without our doing takes nothing from the cluster, and no place.
func (c Case) InAction() bool {
	switch c.State {
	case Suspected:
		return !c.Taint.WithdrawnAt.IsZero()
	case PoweringOffMachine:
		return true
	}
	return c.PowerOff.Attempts > 0 && c.Moving()
}

// Moving tells whether workloads wait for what the case does: from the intent until they have left. A taint
// that somebody else has removed makes nothing leave any more, and what is stuck may be so for days.
func (c Case) Moving() bool {
	switch c.State {
	case PoweringOffMachine, Tainting:
		return true
	case Tainted, Recovering, Untainting:
		return c.Taint.EvacuatedAt.IsZero() && c.Taint.RemovedAt.IsZero() && c.Taint.StuckAt.IsZero()
	}
	return false
}

// CalledOff tells whether somebody says that the machine is off, proved or not.
func (c Case) CalledOff() bool { return c.Open() && (c.readsOff() || c.Taint.on()) }

// Explained tells whether the node's silence is no sign of a broken network: its machine is proved off, or
// it was emptied before, and cordoned or shut down (S6).
func (c Case) Explained(n NodeFacts) bool {
	parked := c.Hold.Reason == ReasonNothingToMove && (n.Cordoned || !c.ShutdownAt.IsZero())
	return c.Open() && (c.Verdict.Kind == VerdictOff || c.Taint.on() && !c.Verdict.Kind.alive() || parked)
}

// PoweredOff reports whether nodefence may have powered the machine off in this case. Such a machine counts against
// Budget.MaxUnhealthy until its node is back or deleted (S6). So does one with an adopted taint, whose history is lost.
func (c Case) PoweredOff() bool {
	return c.Open() && (c.PowerOff.Attempts > 0 || c.Taint.on() && c.Taint.IntendedAt.IsZero())
}

// Clone copies the case so that nothing is shared: what is done to the copy leaves
// the original as it was.
func (c Case) Clone() Case {
	c = c.shallowClone()
	for i := range c.Witnesses {
		for k, e := range c.Witnesses[i].Readings {
			own := *e
			c.Witnesses[i].Readings[k] = &own
		}
	}
	return c
}

// next copies the case for a decision. Its readings are shared, because they are most of a
// case, and nobody changes them.
func (c Case) shallowClone() Case {
	c.Witnesses = slices.Clone(c.Witnesses)
	for i := range c.Witnesses {
		if old := c.Witnesses[i].Readings; old != nil {
			// With a place for the reading that is taken in next.
			own := append(make([]*Evidence, 0, len(old)+1), old...)
			// A journal that somebody has edited may have an empty place.
			c.Witnesses[i].Readings = slices.DeleteFunc(own, func(e *Evidence) bool { return e == nil })
		}
	}
	c.Requests = slices.Clone(c.Requests)
	c.Disruption = c.Disruption.clone()
	c.Timeline = slices.Clone(c.Timeline)
	return c
}

// TakenOver is a stored case as another controller goes on with it: a run of Off goes on, too, but
// what it has still to prove is measured by the new one's clock alone (S1).
func (c Case) TakenOver() Case {
	c = c.shallowClone()
	for i := range c.Witnesses {
		w := &c.Witnesses[i]
		w.Streak.CountedFrom = time.Time{}
		w.AwakeSince = time.Time{}
		w.ChassisOnSince = time.Time{}
	}
	return c
}

// CaseName is the name of the case of one incident: the same for every
// controller that sees the same node fall silent after the same renewal, so that
// two of them cannot open two cases (S8). A paused process or a partition may leave two alive despite the leader's lease:
// the second one's create fails, and it takes the case that is there.
func CaseName(node NodeFacts, lease LeaseFacts) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s/%d", node.UID, node.BootID, lease.RenewedAt.UnixMicro()))
	name := node.Name
	// An object's name has at most 253 characters (RFC 1123 subdomain).
	if len(name) > 240 {
		name = strings.TrimRight(name[:240], "-.")
	}
	return fmt.Sprintf("%s-%x", name, sum[:5])
}
