package fencing

import "time"

// ClusterFacts is the state of the cluster that the budget depends on (S6).
type ClusterFacts struct {
	// Counts covers all nodes. Nodes is 0 if their number is unknown.
	Counts
	Domain DomainFacts `json:"Domain"`
	// Waiting lists the other cases that are waiting only for the budget.
	Waiting []BudgetWaiter `json:"Waiting"`
	// StormSeenAt is when too many nodes were last unresponsive in the cluster or the domain, or
	// zero.
	StormSeenAt time.Time `json:"StormSeenAt"`
	// RegainedAt is when the connection to the API server was last restored, or zero if it was
	// never lost.
	RegainedAt time.Time `json:"RegainedAt"`
	// ReconnectedAt is when this replica last saw heartbeats begin, or zero: at its own start, or when a node returned that had
	// been unresponsive for no known reason. Either may be the end of an outage that other nodes have yet to recover from (S5).
	ReconnectedAt time.Time `json:"ReconnectedAt,omitzero"`
}

// DomainFacts is the state of the node's failure domain.
type DomainFacts struct {
	// Name is the value of the domain's label, or empty for a node in no domain.
	Name string `json:"Name"`
	Counts
}

// Counts holds numbers of nodes by state.
type Counts struct {
	Nodes int `json:"Nodes"`
	// NotReady includes the case's own node.
	NotReady int `json:"NotReady"`
	// Late counts the Ready nodes that have not renewed their Lease for UnresponsiveAfter.
	Late int `json:"Late"`
	// Fenced counts the Ready nodes that still have an out-of-service taint.
	Fenced int `json:"Fenced"`
	// InAction counts the other cases that are in action (Case.InAction).
	InAction int `json:"InAction"`
	// Explained is how many of NotReady and Late do not suggest a network failure (Case.Explained),
	// or send heartbeats.
	Explained int `json:"Explained"`
	// PoweredOff is how many of Explained nodefence has powered off itself (Case.PoweredOff).
	PoweredOff int `json:"PoweredOff"`
	// RecentlyFailed is how many of the unexplained nodes failed within the last NetworkSuspectedFor.
	RecentlyFailed int `json:"Lately"`
	// Unnoticed is how many of Late are unexplained: the control plane has not noticed yet, or its
	// view or ours is stale.
	Unnoticed int `json:"Unnoticed"`
	// Proving is how many of NotReady are unexplained, but may be proved off soon or are booting after a failover (Case.Proving).
	// An unproved Off may be false, so they count against the budget.
	Proving int `json:"Proving,omitzero"`
}

// BudgetWaiter is a case in the queue for the budget (S6), with the impact that ranks it. The zero value
// is not queued.
type BudgetWaiter struct {
	Node string `json:"Node"`
	// Since is when the case opened.
	Since time.Time `json:"Since"`
	// SplitBrain is set if the node's workloads may be running twice (S18).
	SplitBrain bool `json:"SplitBrain"`
	// These count the node's stuck pods, StatefulSets, volumes and exhausted PodDisruptionBudgets.
	Terminating   int `json:"Terminating"`
	StatefulSets  int `json:"StatefulSets"`
	Volumes       int `json:"Volumes"`
	ExhaustedPDBs int `json:"FullBudgets"`
	// Domain is the node's failure domain. While DomainFull is set, the case does not block cases
	// in other domains.
	Domain     string `json:"Domain"`
	DomainFull bool   `json:"DomainFull"`
}

// Claim is a sign that another controller is fencing, draining or deleting a node. Two controllers
// would undo each other's work, so nodefence leaves a claimed node alone.
type Claim struct {
	// By is the claimant's name in Claimants.
	By string `json:"By"`
	// Sign describes the taint, annotation or Lease.
	Sign string `json:"Sign"`
	// Until is when the claim expires, or zero.
	Until time.Time `json:"Until"`
	// Holder and Since are the claiming Lease's holder and acquisition time, if known.
	Holder string    `json:"Holder"`
	Since  time.Time `json:"Since"`
}

// Claimant is a controller that may claim a node.
type Claimant struct {
	// Name identifies it in the configuration and in cases.
	Name string
	// Who describes it in messages.
	Who string
	// TaintKey is the key of a taint that makes a claim, whatever its value and effect.
	TaintKey string
	// TaintPrefix and TaintSuffix match such a key by its start and end.
	TaintPrefix, TaintSuffix string
	// Annotation and Value are an annotation that makes a claim. An empty Value matches any.
	Annotation, Value string
	// Condition is the type of a node condition that makes a claim while it is True.
	Condition string
	// LeaseNamespace is the namespace in which a valid Lease named node-NAME makes a claim.
	LeaseNamespace string
	// Source is the public repository or document that defines these signs.
	Source string
	// drains is set if the claim announces planned work rather than a reaction to a failure.
	drains bool
	// deletes is set if the claim only announces a deletion. Such a claimant never restarts the machine or moves its volumes.
	deletes bool
}

// medik8sRemediation is the claimant that NodeHealthCheck may run before or after nodefence.
const medik8sRemediation = "medik8s-remediation"

// Claimants lists the known claimants. The table in docs/detectors.md is generated from it.
var Claimants = []Claimant{
	{Name: "medik8s-lease", Who: "Medik8s (node maintenance or node health check)", LeaseNamespace: "medik8s-leases",
		Source: "medik8s/common, pkg/lease"},
	{Name: medik8sRemediation, Who: "Medik8s (self-node-remediation or fence-agents-remediation)", TaintKey: "medik8s.io/remediation", TaintPrefix: "remediation.medik8s.io/",
		Source: "medik8s/self-node-remediation and medik8s/fence-agents-remediation (older versions share one taint; newer versions have one each)"},
	{Name: "medik8s-maintenance", Who: "Medik8s (node maintenance operator)", TaintKey: "medik8s.io/drain", drains: true,
		Source: "medik8s/node-maintenance-operator, controllers/taint.go"},
	{Name: "dell-podmon", Who: "Dell Container Storage Modules for Resiliency (podmon)", TaintSuffix: ".podmon.storage.dell.com",
		Source: "dell/karavi-resiliency, internal/monitor"},
	{Name: "openshift-two-node-fencing", Who: "OpenShift two-node fencing (Pacemaker)",
		Annotation: "node.kubernetes.io/out-of-service-applied-by", Value: "pacemaker",
		Source: "openshift/machine-config-operator, pull request 6092"},
	{Name: "cluster-autoscaler", Who: "the cluster autoscaler (which deletes the node)", TaintKey: "ToBeDeletedByClusterAutoscaler", drains: true, deletes: true,
		Source: "kubernetes/autoscaler, cluster-autoscaler/utils/taints"},
	{Name: "karpenter", Who: "Karpenter (which replaces or deletes the node)", TaintKey: "karpenter.sh/disrupted", drains: true, deletes: true,
		Source: "Karpenter's documentation, concepts/disruption"},
	{Name: "karpenter-before-v1", Who: "Karpenter before version 1 (which replaces or deletes the node)", TaintKey: "karpenter.sh/disruption", drains: true, deletes: true,
		Source: "Karpenter's documentation of v0.32, concepts/disruption"},
	{Name: "node-maintenance", Who: "an administrator or tool that is maintaining the node", Condition: "MaintenanceInProgress", drains: true,
		Source: "k8s.io/api v0.37, core/v1"},
	{Name: "node-drain", Who: "an administrator or tool that is draining the node", Condition: "DrainInProgress", drains: true,
		Source: "k8s.io/api v0.37, core/v1"},
}

func claimant(name string) (Claimant, bool) {
	for i := range Claimants {
		if Claimants[i].Name == name {
			return Claimants[i], true
		}
	}
	return Claimant{}, false
}

// QuorumFacts describes the rest of the control plane (S7). The zero value forbids powering off a
// control plane node.
type QuorumFacts struct {
	// Members counts the etcd members, including this node's.
	Members int `json:"Members"`
	// HealthyMembers counts the other members whose nodes are Ready and are not being fenced or otherwise
	// handled.
	HealthyMembers int `json:"Sound"`
	// APIServers counts the other healthy nodes that run an API server.
	APIServers int `json:"APIServers"`
	// Busy names another control plane node that is unhealthy or whose case is in action, or is
	// empty.
	Busy string `json:"Busy"`
	// Announced counts the members in HealthyMembers that may go down soon, because they are claimed, paused, shutting down or recently
	// cordoned. AnnouncedOn names one of them.
	Announced   int    `json:"Announced,omitzero"`
	AnnouncedOn string `json:"AnnouncedOn,omitzero"`
	// WithoutEtcd is set if only other nodes are labelled as etcd members. It affects only alerts, so Members still counts the node.
	WithoutEtcd bool `json:"WithoutEtcd,omitzero"`
}

// DetectorRequest is an external detector's request to remediate a node, and lasts until the detector
// withdraws it. It proves nothing and does not override the group's mode. It waives powerOff.after,
// because the detector has already waited (S5), and the detector's own Lease does not count as a
// claim (S8).
type DetectorRequest struct {
	// By names the detector, for messages.
	By string `json:"By"`
	// Holder is the detector's holder identity in the node's remediation Lease, or empty.
	Holder string `json:"Holder"`
	// At is when the request was made, by the controller's clock.
	At time.Time `json:"At"`
	// CurrentStep is set if the detector runs Medik8s' remediators one at a time, and is known to be
	// waiting for nodefence. Their taints are then left from earlier steps, and claim nothing (S8).
	CurrentStep bool `json:"CurrentStep,omitzero"`
}
