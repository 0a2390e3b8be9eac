package fencing

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

// These limits keep a stored case small, however long it lasts.
const (
	// MaxReadings is how many readings are kept per provider: the newest, and those that began the
	// streak.
	MaxReadings = 20
	// MaxTimeline is how many timeline entries are kept: the first and the newest.
	MaxTimeline = 60
)

// CaseState is the stage that a case has reached.
type CaseState uint8

// The states, in their usual order. The zero value means that there is no case.
const (
	NoCase CaseState = iota
	// Suspected means that the node is unresponsive and evidence is being gathered. No action is
	// intended.
	Suspected
	// PoweringOffMachine means that a power-off is intended or sent, and the machine is not proved
	// off yet.
	PoweringOffMachine
	// Tainting means that the machine is proved off and the taint is intended.
	Tainting
	// Tainted means that the taint was applied, and the workloads are leaving or have left.
	Tainted
	// Recovering means that the machine or the node is back. The taint stays until nothing needs
	// it.
	Recovering
	// Untainting means that the removal of the taint is intended.
	Untainting
	// Distrusted means that the evidence was contradicted (S11). The taint is removed, and nothing
	// else is done until trust is restored.
	Distrusted
	// Closed is final.
	Closed
)

var stateNames = [...]string{"", "Suspected", "PoweringOff", "Tainting", "Tainted", "Recovering", "Untainting", "Distrusted", "Closed"}

// String returns the state's name.
func (s CaseState) String() string { return enumName(stateNames[:], uint8(s), "CaseState") }

// MarshalText returns the state's name.
func (s CaseState) MarshalText() ([]byte, error) {
	return enumMarshal(stateNames[:], uint8(s), "case state")
}

// UnmarshalText accepts exactly the names that String returns.
func (s *CaseState) UnmarshalText(text []byte) error {
	v, err := enumParse(stateNames[:], string(text), "case state")
	*s = CaseState(v)
	return err
}

// Case is one incident on one node. It holds all the history that Decide needs, so that a new
// leader can continue where the last one stopped (S9). Times are by the controller's clock unless
// stated otherwise. case_lifetime.go explains the lifetime tags.
type Case struct {
	// Name, Node and NodeUID never change. A Node with another UID closes the case.
	Name    string `json:"Name" lifetime:"case"`
	Node    string `json:"Node" lifetime:"case"`
	NodeUID string `json:"NodeUID" lifetime:"case"`
	// BootID is the node's boot ID when the case opened. If the node returns with it, the machine
	// was never off (S11). The case of a flapping node follows it to each new boot.
	BootID string `json:"BootID" lifetime:"boot"`
	Group  string `json:"Group" lifetime:"case"`
	// SystemUUID identifies the machine that ran that boot. It is empty if the Node reported none.
	SystemUUID string `json:"SystemUUID,omitzero" lifetime:"boot"`
	// ReplacedAt is since when another machine has had the Node while the case waits for the former one (S18, S19), or zero.
	ReplacedAt time.Time `json:"ReplacedAt,omitzero" lifetime:"failure"`

	State CaseState `json:"State" lifetime:"case"`
	// Early is set from when the power watch opens the case until the node is unresponsive or the
	// case leaves Suspected.
	Early bool `json:"Early" lifetime:"failure"`
	// Live is set while the case stays open although the kubelet sends heartbeats. LiveChangedAt is when those heartbeats
	// last stopped or resumed, or zero.
	Live          bool      `json:"Live,omitzero" lifetime:"case"`
	LiveChangedAt time.Time `json:"LiveChangedAt,omitzero" lifetime:"case"`
	// Failures counts the unplanned failures in a row from which the node returned, including those of earlier cases, up to
	// the number that makes it flapping. It is zero in a closed case that added none.
	Failures int `json:"Failures,omitzero" lifetime:"case"`
	// ClosedAt is set if and only if State is Closed.
	OpenedAt time.Time `json:"OpenedAt" lifetime:"case"`
	ClosedAt time.Time `json:"ClosedAt" lifetime:"case"`
	// LeaseRenewedAt is the Lease's renewal time, by the kubelet's clock, when the case opened. Any
	// other value in the Lease is a new heartbeat.
	LeaseRenewedAt time.Time `json:"LeaseRenewedAt" lifetime:"case"`
	// NotReadySince is when the node's current NotReady period was first seen, or zero.
	NotReadySince time.Time `json:"NotReadySince" lifetime:"boot"`
	// ReadySince is when its current Ready period was first seen, or zero. At most one of the two
	// is set.
	ReadySince time.Time `json:"ReadySince" lifetime:"boot"`
	// PodsStuck is set if the node had a stuck pod when it was last seen Ready. It keeps the case open while a restarted
	// controller times that pod again, and permits no action.
	PodsStuck bool `json:"PodsStuck,omitzero" lifetime:"boot"`
	// MemberDownSince is since when a control plane node has been NotReady without a pause, or zero.
	MemberDownSince time.Time `json:"MemberDownSince,omitzero" lifetime:"case"`
	// SpeaksSince is since when a tainted node has sent heartbeats from a new boot with
	// Ready=False, or zero.
	SpeaksSince time.Time `json:"SpeaksSince" lifetime:"failure"`
	// ShutdownAt is when the kubelet was first seen to announce a graceful shutdown, or zero. It is
	// never cleared.
	ShutdownAt time.Time `json:"ShutdownAt" lifetime:"failure"`
	// RestartedAt is when the machine was last seen to restart, or zero. It outlasts the readings that
	// showed the restart.
	RestartedAt time.Time `json:"RestartedAt" lifetime:"failure"`
	Boot        BootWait  `json:"Boot,omitzero" lifetime:"failure"`
	// ProvedOffAt is when the verdict first was Off, or zero. Any sign of life clears it, but a failed reading does not,
	// so it permits nothing without a current proof.
	ProvedOffAt time.Time `json:"ProvedOffAt" lifetime:"failure"`

	Verdict Verdict `json:"Verdict" lifetime:"case"`
	Hold    Hold    `json:"Hold" lifetime:"case"`
	// Witnesses has at most one reading history per provider, in the order of their first use.
	Witnesses []Witness      `json:"Witnesses" lifetime:"case"`
	PowerOff  PowerOffRecord `json:"PowerOff" lifetime:"failure"`
	PowerOn   PowerOnRecord  `json:"PowerOn" lifetime:"failure"`
	Taint     TaintRecord    `json:"Taint" lifetime:"failure"`
	Storage   StorageRecord  `json:"Storage,omitzero" lifetime:"failure"`
	// BrokenPowerOffAt and SilentPowerOffAt are when the case last intended a power-off under Policy.PowerOffWhenBroken and
	// Policy.PowerOffWhenSilent, or zero. They outlast PowerOff, because they restrict other cases (S5).
	BrokenPowerOffAt time.Time `json:"BrokenPowerOffAt,omitzero" lifetime:"case"`
	SilentPowerOffAt time.Time `json:"SilentPowerOffAt,omitzero" lifetime:"case"`
	// Requests holds the newest granted requests, oldest first, and at most MaxRequests.
	Requests []Granted `json:"Requests" lifetime:"failure"`
	// DeletionIntendedAt is when the deletion of the Node was first decided (S15), or zero.
	DeletionIntendedAt time.Time `json:"DeletionIntendedAt" lifetime:"failure"`
	// DeletionAssessed is set once the case has assessed the risk of a pending deletion of its Node (S15, S18).
	DeletionAssessed bool `json:"DeletionAssessed,omitzero" lifetime:"case"`
	// Detach forecasts when Kubernetes will force-detach volumes (S16). It is zero while the node
	// is Ready or tainted.
	Detach Detach `json:"Detach" lifetime:"failure"`
	// Exposure tracks what may still be running on the machine (S18).
	Exposure Exposure `json:"Exposure" lifetime:"failure"`
	// Disruption records the affected workloads.
	Disruption Disruption `json:"Disruption" lifetime:"case"`
	Progress   Progress   `json:"Progress,omitzero" lifetime:"case"`
	// Timeline is in order of insertion, and has at most MaxTimeline entries.
	Timeline []Entry `json:"Timeline" lifetime:"case"`
}

// Evidence is a reading and the result of comparing its identity with the Node's. The match is
// redone for every decision, and is IdentityUnproved for a failed reading.
type Evidence struct {
	Reading
	Match       IdentityMatch `json:"Match"`
	MatchReason string        `json:"MatchReason"`
}

// Hold says why a case is blocked.
type Hold struct {
	// Reason is empty if the case is not held.
	Reason  Reason `json:"Reason"`
	Message string `json:"Message"`
	// Remedy, if not empty, replaces the reason's general remedy. Read it through Case.Remedy.
	Remedy string `json:"Remedy,omitzero"`
	// Since is when the hold began. Without a Reason, it is when the case began to wait for a
	// stable verdict, or zero.
	Since time.Time `json:"Since"`
	// AlertedAt is when the hold was last announced, or zero.
	AlertedAt time.Time `json:"AlertedAt"`
	// Shared is set if the single alert about an outage, or about several broken nodes, covers the hold.
	Shared bool `json:"Shared"`
	// AloneSince is when the rest of that outage ended, or zero. It is set only with Shared.
	AloneSince time.Time `json:"AloneSince"`
}

// PowerOffRecord describes the case's latest power-off. It is zero until one is intended.
type PowerOffRecord struct {
	// Provider is the provider that sends the command.
	Provider string `json:"Provider"`
	// Attempts counts the attempts through that provider. It restarts at 1 with the next provider.
	Attempts int `json:"Attempts"`
	// IntendedAt is when the attempt was decided. It is stored before the command is sent (S9).
	IntendedAt time.Time `json:"IntendedAt"`
	// EndedAt is when the command ended or its result was declared lost. It is zero while the
	// command is in progress.
	EndedAt time.Time `json:"EndedAt"`
	// Failure is why the command was not accepted. It is set only with EndedAt.
	Failure Failure `json:"Failure"`
	// Doubt, if not empty, says why someone else may have powered the machine off since the command. It outlasts the
	// readings that showed this, and forbids a power-on (S5).
	Doubt string `json:"Doubt,omitzero"`
}

// TaintRecord describes the case's taint. Each time is zero until its event has happened.
type TaintRecord struct {
	// FirstProof and FirstProvider are the proof on which the taint was applied. Read them through Case.TaintProof.
	FirstProof    ProofKind `json:"FirstProof,omitzero"`
	FirstProvider string    `json:"FirstProvider,omitzero"`
	// Provider is the provider that gave the latest proof. It is empty for a manual confirmation or an
	// adopted taint.
	Provider string `json:"Provider"`
	// Proof is the kind of that proof. It is NoProof for an adopted taint, and in cases of earlier versions.
	Proof ProofKind `json:"Proof,omitzero"`
	// BootID replaces Case.BootID if the node rebooted and was proved off again while tainted.
	// Otherwise it is empty.
	BootID string `json:"BootID"`
	// OffSince is the time from which the boot is proved not to have run, and LastReset is the
	// reset time that the provider reported then.
	OffSince  time.Time `json:"OffSince"`
	LastReset time.Time `json:"LastReset"`
	// Unplanned is set if the node was neither drained nor in a drill, so that the failover counts as one of its day.
	Unplanned bool `json:"Unplanned,omitzero"`
	// Effect is fixed when the taint is intended.
	Effect TaintEffect `json:"Effect"`
	// IntendedAt is stored before the Node is patched (S9). It is zero for an adopted or withdrawn
	// taint.
	IntendedAt time.Time `json:"IntendedAt"`
	// WithdrawnAt is when the intent was withdrawn. The patch may still arrive, so the case stays
	// in action for ArrivesWithin, after which the field is cleared.
	WithdrawnAt time.Time `json:"WithdrawnAt"`
	// AppliedAt is when the taint was first seen on the Node.
	AppliedAt time.Time `json:"AppliedAt"`
	// EvacuatedAt is when all pods and volumes that had to leave were first seen gone.
	EvacuatedAt time.Time `json:"EvacuatedAt"`
	// StuckAt is when the evacuation exceeded Policy.MaxWait. From then on the case does not count
	// against the budget.
	StuckAt time.Time `json:"StuckAt"`
	// RecoveringSince is when the machine or the node last came back.
	RecoveringSince time.Time `json:"RecoveringSince"`
	// UntaintIntendedAt is stored before the taint is removed, and is cleared if that intent is
	// withdrawn.
	UntaintIntendedAt time.Time `json:"UntaintIntendedAt"`
	// RemovedAt is when the taint was first seen gone.
	RemovedAt time.Time `json:"RemovedAt"`
}

// boot returns the ID of the boot that the proof is about. If the node returns with it, the machine
// was never off (S11).
func (c Case) boot() string { return cmp.Or(c.Taint.BootID, c.BootID) }

// on reports whether the taint is on the Node, according to the record.
func (t TaintRecord) on() bool { return !t.AppliedAt.IsZero() && t.RemovedAt.IsZero() }

// Entry is one line of a case's timeline.
type Entry struct {
	At       time.Time `json:"At"`
	Severity Severity  `json:"Severity"`
	Reason   Reason    `json:"Reason"`
	Message  string    `json:"Message"`
}

// Held reports whether the case is blocked.
func (c Case) Held() bool { return c.Hold.Reason != "" }

// Open reports whether the case exists and is not closed.
func (c Case) Open() bool { return c.State != NoCase && c.State != Closed }

// provisionalFor exceeds the 50 s after which Kubernetes marks an unresponsive node NotReady by
// default (kube-controller-manager --node-monitor-grace-period).
const provisionalFor = time.Minute

// Provisional reports whether the case need not be stored yet: its node is still Ready, no provider
// reports Off, and the decision only reads. Most cases end there, especially if the API server is
// slow. A change of leader loses the readings. A case that lasts is stored anyway, because the node
// lifecycle controller may be down too.
func (d Decision) Provisional(now time.Time) bool {
	c := &d.Case
	young := now.Sub(c.OpenedAt) < provisionalFor && (c.State == Suspected || c.State == Closed)
	noSignOfFailure := c.NotReadySince.IsZero() && !c.readsOff() && !d.KeepNode
	idle := !c.InAction() && !c.Held() && len(c.Requests)+len(c.Storage.Fences)+len(d.Answers) == 0
	onlyReads := !slices.ContainsFunc(d.Actions, func(a Action) bool { return a.Kind != ActionRead })
	return young && noSignOfFailure && idle && onlyReads
}

// InAction reports whether the case counts against the budget (S6): from the intent to power off
// until the workloads have left, and while a withdrawn taint may still arrive. A machine that went
// off by itself otherwise does not count.
func (c Case) InAction() bool {
	switch c.State {
	case Suspected:
		return !c.Taint.WithdrawnAt.IsZero()
	case PoweringOffMachine:
		return true
	}
	return c.sentPowerOff() && c.Moving()
}

// Moving reports whether a failover is in progress: from the first intent until the workloads have
// left. It also ends if someone removes the taint, or if the workloads are stuck, which may last
// for days.
func (c Case) Moving() bool {
	switch c.State {
	case PoweringOffMachine, Tainting:
		return true
	case Tainted, Recovering, Untainting:
		return c.Taint.EvacuatedAt.IsZero() && c.Taint.RemovedAt.IsZero() && c.Taint.StuckAt.IsZero()
	}
	return false
}

// ReportedOff reports whether the machine reads Off, proved or not, or the case's taint is on the
// Node.
func (c Case) ReportedOff() bool { return c.Open() && (c.readsOff() || c.Taint.on()) }

// Explained reports whether the node's failure does not suggest a network problem: its machine is
// proved off, or it was empty and drained or shut down (S6). A storage fence explains nothing.
func (c Case) Explained(n NodeFacts) bool {
	parked := c.heldEmpty() && (n.Draining() || !c.ShutdownAt.IsZero())
	stillOff := !c.ProvedOffAt.IsZero() && c.Verdict.Reason == ReasonOffNotProved // A new leader repeats the proof.
	taintedAsOff := c.Taint.on() && !c.Verdict.Kind.alive() && !c.Storage.Stands()
	return c.Open() && (c.Verdict.Kind == VerdictOff || stillOff || taintedAsOff || parked)
}

// PoweredOff reports whether nodefence may have powered the machine off in this case. Such a machine counts against
// Budget.MaxUnhealthy until its node is back or deleted (S6). So does one with an adopted taint, whose history is lost.
func (c Case) PoweredOff() bool {
	return c.Open() && (c.sentPowerOff() || (c.Taint.on() && c.Taint.IntendedAt.IsZero()))
}

// Clone returns a deep copy of the case.
func (c Case) Clone() Case {
	c = c.shallowClone()
	x := &c.Exposure
	x.Running, x.Released, x.Suspects = slices.Clone(x.Running), slices.Clone(x.Released), slices.Clone(x.Suspects)
	for i := range c.Witnesses {
		for k, e := range c.Witnesses[i].Readings {
			own := *e
			c.Witnesses[i].Readings[k] = &own
		}
	}
	return c
}

// shallowClone returns a copy that shares only the readings, which are immutable and make up most
// of a case.
func (c Case) shallowClone() Case {
	c.Witnesses = slices.Clone(c.Witnesses)
	for i := range c.Witnesses {
		if old := c.Witnesses[i].Readings; old != nil {
			// Leave room for the next reading.
			own := append(make([]*Evidence, 0, len(old)+1), old...)
			// An edited journal may contain null readings.
			c.Witnesses[i].Readings = slices.DeleteFunc(own, func(e *Evidence) bool { return e == nil })
		}
	}
	c.Requests = slices.Clone(c.Requests)
	c.Storage.Fences = slices.Clone(c.Storage.Fences)
	c.Disruption = c.Disruption.clone()
	c.Timeline = slices.Clone(c.Timeline)
	return c
}

// TakenOver returns the case as a new leader must continue it. Streaks continue, but the proof
// window restarts, because it must be measured on one clock (S1).
func (c Case) TakenOver() Case {
	c = c.shallowClone()
	for i := range c.Witnesses {
		w := &c.Witnesses[i]
		w.Streak.CountedFrom = time.Time{}
		w.Retry.Until = time.Time{}
		w.AwakeSince = time.Time{}
		w.ChassisOnSince = time.Time{}
	}
	return c
}

// CaseName returns the same name to every controller that sees a node fail after the same renewal
// (S8). If a paused process or a partition leaves two leaders, the second fails to create the case
// and uses the existing one.
func CaseName(node NodeFacts, lease LeaseFacts) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s/%d", node.UID, node.BootID, lease.RenewedAt.UnixMicro()))
	name := node.Name
	// An object's name has at most 253 characters (RFC 1123 subdomain).
	if len(name) > 240 {
		name = strings.TrimRight(name[:240], "-.")
	}
	return fmt.Sprintf("%s-%x", name, sum[:5])
}
