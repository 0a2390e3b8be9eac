package fencing

import "time"

// Observation is everything that is known at one moment: what the API server
// says, what the machine said last, and the time. Whoever calls Decide gathers
// it; a fact that could not be gathered is left at its zero value, which never
// permits anything.
type Observation struct {
	// Now is the controller's clock.
	Now time.Time
	// Node is the Node object.
	Node NodeFacts
	// Lease is the node's Lease in kube-node-lease.
	Lease LeaseFacts
	// Workloads are what still holds on to the node.
	Workloads Workloads
	// Inquiry is what was found out about the pods that have to leave, or nil.
	Inquiry *Inquiry
	// AllowedNow is how many disruptions each PodDisruptionBudget of the case's record
	// allows now, as far as it is known.
	AllowedNow map[string]int
	// Drains are the other nodes that are cordoned while one of those budgets that allows
	// none covers pods there.
	Drains []Drain
	// TaintGateMayBeOff: in this version of Kubernetes the feature gate can be off without which
	// nothing leaves a tainted node.
	TaintGateMayBeOff bool
	// Cluster is what the budget needs.
	Cluster ClusterFacts
	// Quorum is the rest of the control plane, for a node that is part of it.
	Quorum QuorumFacts
	// Sources are the ways to the machine, in the order of the configuration.
	Sources []Source
	// Unaddressed, when not empty, says why the machine cannot be asked at all: no
	// group, or two.
	Unaddressed string
	// PowerOff is how the power-off that the case intends ended, or nil.
	PowerOff *PowerOffResult
	// Requests are what persons have asked about the node and have no answer to
	// yet, oldest first.
	Requests []Request
	// Orders are what detectors ask about the node at this moment.
	Orders []Order
	// Withdrawn are the IDs of granted requests that somebody has deleted.
	Withdrawn []string
	// Asked is what the API server itself has of the requests that the case was granted
	// (Case.Words). Only Check reads it.
	Asked []Request
	// PowerOn is how the power-on that the case intends ended, or nil.
	PowerOn *PowerOnResult
}

// NodeFacts are what the Node object says.
type NodeFacts struct {
	Name   string
	Exists bool
	UID    string
	// Ready is the status of the Ready condition.
	Ready ReadyStatus
	// NotReadySeenAt is when this controller, by its own clock, first saw the node not
	// Ready; zero while it is Ready. The case's own time may be another one's (S5).
	NotReadySeenAt time.Time
	// Host: the controller that decides runs on the node. Its machine is on, whatever is said
	// of it, and nobody would finish what it begins there (S8).
	Host bool
	// BootID and SystemUUID are those of status.nodeInfo.
	BootID, SystemUUID string
	// ControlPlane is set for nodes that run the control plane.
	ControlPlane bool
	// Taint is the out-of-service taint.
	Taint TaintFacts
	// Paused, when not empty, says who or what asked to leave the node alone.
	Paused string
	// PausedUntil is when that ends by itself; zero when it does not.
	PausedUntil time.Time
	// Claims are others that deal with the node by themselves.
	Claims []Claim
	// Cordoned is set while no new pods may be scheduled on the node.
	Cordoned bool
	// ShuttingDown is set while the kubelet says that it shuts the node down.
	ShuttingDown bool
	// DumpSeenAt is when, by our clock, the machine last said that its kernel writes a
	// crash dump. Anybody may say so: it delays a power-off, and proves nothing.
	DumpSeenAt time.Time
}

// TaintFacts are what the Node says of the out-of-service taint.
type TaintFacts struct {
	Present bool
	// Case is the name of the case that put it there, from our own mark on the
	// Node; empty for a taint that is not ours (S10).
	Case string
	// BootID is the boot ID that the node had when we put the taint there.
	BootID string
	// Effect is the effect of our taint.
	Effect TaintEffect
	// Since is when ours was intended, to the second.
	Since time.Time
	// Removed is the name of the case whose marks are on the Node although no
	// such taint is: somebody else removed it.
	Removed string
	// RemovedSince is when that taint was intended, to the second.
	RemovedSince time.Time
}

// ReadyStatus is the status of a Node's Ready condition.
type ReadyStatus uint8

// The statuses. The zero value is a Node that has no such condition.
const (
	ReadyMissing ReadyStatus = iota
	// ReadyTrue: the kubelet says that all is well.
	ReadyTrue
	// ReadyFalse: the kubelet said that something is wrong.
	ReadyFalse
	// ReadyUnknown: the control plane says that the kubelet is silent.
	ReadyUnknown
)

var readyNames = [...]string{"missing", "True", "False", "Unknown"}

// String gives the condition's status as the API has it.
func (r ReadyStatus) String() string { return enumName(readyNames[:], uint8(r), "ReadyStatus") }

// MarshalText gives the condition's status.
func (r ReadyStatus) MarshalText() ([]byte, error) {
	return enumMarshal(readyNames[:], uint8(r), "status of the Ready condition")
}

// UnmarshalText takes exactly the names above.
func (r *ReadyStatus) UnmarshalText(text []byte) error {
	v, err := enumParse(readyNames[:], string(text), "status of the Ready condition")
	*r = ReadyStatus(v)
	return err
}

// NotReady tells whether the node has a Ready condition that is not True: the
// precondition of everything that touches it (S4).
func (n NodeFacts) NotReady() bool {
	return n.Exists && (n.Ready == ReadyFalse || n.Ready == ReadyUnknown)
}

// LeaseFacts are what the node's Lease says.
type LeaseFacts struct {
	Exists bool
	// RenewedAt is the renewal time that the kubelet wrote, by its clock. It is never compared with the controller's clock.
	RenewedAt time.Time
	// SeenAt is when the controller first saw this renewal, by its own clock.
	SeenAt time.Time
	// Sent holds the latest times, by the controller's clock, at which the kubelet can have sent its last renewals, newest
	// first. Next maintains it. A leader must clear the times from before its term, because the case has another clock's.
	Sent [keptRenewals]time.Time `json:",omitzero"`
	// Tracked is set by Next. It tells an empty Sent from one that the caller does not maintain.
	Tracked bool `json:",omitzero"`
	// Direct is set if this renewal was read from the API server, and the watch has not delivered it yet.
	Direct bool `json:",omitzero"`
	// Duration is how long the kubelet says that a renewal counts (its setting
	// nodeLeaseDurationSeconds); zero where it does not say so.
	Duration time.Duration
}

// Age is how long ago the last renewal was seen.
func (l LeaseFacts) Age(now time.Time) time.Duration { return now.Sub(l.SeenAt) }

const (
	// usualDuration is a kubelet's default nodeLeaseDurationSeconds. It renews its Lease each
	// quarter of that time (k8s.io/kubernetes v1.37.2, pkg/kubelet, nodeLeaseRenewIntervalFraction).
	defaultLeaseDuration = 40 * time.Second
	// leastDuration and mostDuration are believed: whatever a Lease says, a hiccup of the API
	// server is no silence, and no node is heard of for ever.
	minLeaseDuration, maxLeaseDuration = 8 * time.Second, 10 * defaultLeaseDuration
)

// LateAfter is how long the Lease may go without a renewal: for the time given, but not for less
// than one and a half of this kubelet's renewals. Where the Lease does not say how often that is,
// the time given counts alone, if there is one.
func (l LeaseFacts) LateAfter(least time.Duration) time.Duration {
	if l.Duration <= 0 && least > 0 {
		return least
	}
	duration := defaultLeaseDuration
	if l.Duration > 0 {
		duration = min(max(l.Duration, minLeaseDuration), maxLeaseDuration)
	}
	return max(least, duration*3/8)
}

// LateAt is when the Lease is late, if it is not renewed.
func (l LeaseFacts) LateAt(least time.Duration) time.Time { return l.SeenAt.Add(l.LateAfter(least)) }

// Late tells whether the Lease has not been renewed in time.
func (l LeaseFacts) Late(now time.Time, least time.Duration) bool {
	return l.Age(now) >= l.LateAfter(least)
}

// Workloads are the pods and volumes of a node.
type Workloads struct {
	// Known is set when both lists could be made. Without it nothing counts as
	// gone.
	Known bool
	// Leaving names the pods bound to the node that the taint makes leave: those that
	// are being deleted, and, where its effect is NoExecute, those that do not
	// tolerate it.
	Leaving []string
	// Idle is how many of Leaving gain nothing by leaving: they have finished, or
	// a DaemonSet owns them, which runs them nowhere else.
	Idle int
	// Terminating is how many of Leaving are being deleted already. On a silent node
	// they are stuck.
	Terminating int
	// Lingering is how many of those have a grace period left, which no kubelet ends.
	Lingering int
	// Staying names all others: they stay, and so do their volumes.
	Staying []string
	// Kept names those of them that could run elsewhere, each with the volume that it keeps on the node.
	Kept []string
	// Attachments names the VolumeAttachments that must go: those of the node
	// that no staying pod uses.
	Attachments []string
	// VolumesKnown is set when it was asked which pods use what is attached, and
	// Volumes is everything that is attached.
	VolumesKnown bool
	Volumes      []Volume
}

// Gone tells whether nothing that had to leave is left (S10).
func (w Workloads) Gone() bool { return w.Known && len(w.Leaving) == 0 && len(w.Attachments) == 0 }

// PowerOffResult is how a power-off command ended.
type PowerOffResult struct {
	// Provider and Attempt are of the attempt that this is the result of.
	Provider string
	Attempt  int
	// StartedAt and EndedAt are the controller's clock around the command.
	StartedAt, EndedAt time.Time
	// Failure is why it was not accepted; the zero value means it was.
	Failure Failure
}
