package fencing

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Claim is another controller's word that it deals with a node by itself: fences it,
// drains it, or is about to delete it. Two hands on one machine undo each other's
// work, so a claimed node is left to the one that claims it.
type Claim struct {
	// By is the claimant's name in the table Claimants: what a policy may ignore.
	By string
	// Sign is what was seen, in words.
	Sign string
	// Until is when the claim ends by itself; zero for one that somebody has to
	// take back.
	Until time.Time
	// Holder and Since are who holds the Lease that claims, and since when; empty where that is not said.
	Holder string
	Since  time.Time
}

// Claimant is a row of the table of those that may claim a node.
type Claimant struct {
	// Name is how the configuration and the cases call it.
	Name string
	// Who is the program, for people.
	Who string
	// TaintKey is the key of a taint that claims, whatever its value and effect.
	TaintKey string
	// TaintPrefix and TaintSuffix are the beginning and the end of such a key.
	TaintPrefix, TaintSuffix string
	// Annotation and Value are an annotation that claims; an empty Value stands
	// for any.
	Annotation, Value string
	// LeaseNamespace is where a valid Lease named node-NAME claims.
	LeaseNamespace string
	// Source is the public repository or document that this was read in.
	Source string
}

// Claimants is the table of those that claim nodes, and of how they are recognised.
// docs/claims.md is made from it.
var Claimants = []Claimant{
	{Name: "medik8s-lease", Who: "Medik8s (node maintenance or node health check)", LeaseNamespace: "medik8s-leases",
		Source: "medik8s/common, pkg/lease"},
	{Name: "medik8s-remediation", Who: "Medik8s (self-node-remediation or fence-agents-remediation)", TaintKey: "medik8s.io/remediation", TaintPrefix: "remediation.medik8s.io/",
		Source: "medik8s/self-node-remediation and medik8s/fence-agents-remediation (older versions share one taint; newer versions have one each)"},
	{Name: "medik8s-maintenance", Who: "Medik8s (node maintenance operator)", TaintKey: "medik8s.io/drain",
		Source: "medik8s/node-maintenance-operator, controllers/taint.go"},
	{Name: "dell-podmon", Who: "Dell Container Storage Modules for Resiliency (podmon)", TaintSuffix: ".podmon.storage.dell.com",
		Source: "dell/karavi-resiliency, internal/monitor"},
	{Name: "openshift-two-node-fencing", Who: "OpenShift two-node fencing (Pacemaker)",
		Annotation: "node.kubernetes.io/out-of-service-applied-by", Value: "pacemaker",
		Source: "openshift/machine-config-operator, pull request 6092"},
	{Name: "cluster-autoscaler", Who: "the cluster autoscaler (which deletes the node)", TaintKey: "ToBeDeletedByClusterAutoscaler",
		Source: "kubernetes/autoscaler, cluster-autoscaler/utils/taints"},
	{Name: "karpenter", Who: "Karpenter (which replaces or deletes the node)", TaintKey: "karpenter.sh/disrupted",
		Source: "Karpenter's documentation, concepts/disruption"},
	{Name: "karpenter-before-v1", Who: "Karpenter before version 1 (which replaces or deletes the node)", TaintKey: "karpenter.sh/disruption",
		Source: "Karpenter's documentation of v0.32, concepts/disruption"},
}

// Recognise gives the claims that a Node's taints (by key, with their values) and
// annotations make, in the order of the table.
func Recognise(taints, annotations map[string]string) []Claim {
	var claims []Claim
	for i := range Claimants {
		if sign := Claimants[i].sign(taints, annotations); sign != "" {
			claims = append(claims, Claim{By: Claimants[i].Name, Sign: sign})
		}
	}
	return claims
}

func (c *Claimant) sign(taints, annotations map[string]string) string {
	if value, there := taints[c.TaintKey]; there && c.TaintKey != "" {
		return taintSign(c.TaintKey, value)
	}
	if value, there := annotations[c.Annotation]; there && c.Annotation != "" && (c.Value == "" || c.Value == value) {
		return fmt.Sprintf("annotation %s: %s", c.Annotation, value)
	}
	if c.TaintPrefix == "" && c.TaintSuffix == "" {
		return ""
	}
	var keys []string
	for key := range taints {
		if strings.HasPrefix(key, c.TaintPrefix) && strings.HasSuffix(key, c.TaintSuffix) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return ""
	}
	first := slices.Min(keys) // the same sign for the same Node
	return taintSign(first, taints[first])
}

func taintSign(key, value string) string {
	if value == "" {
		return "taint " + key
	}
	return fmt.Sprintf("taint %s=%s", key, value)
}

// LeaseClaim gives the claim that a Lease of one of the table's namespaces makes, if
// it is valid: it has a holder, and its time has not run out. A renewal in the
// future is another clock's, and no reason to call the claim void.
func LeaseClaim(namespace, holder string, renewed time.Time, duration time.Duration, now time.Time) (Claim, bool) {
	until := renewed.Add(duration)
	if holder == "" || renewed.IsZero() || duration <= 0 || until.Before(now) {
		return Claim{}, false
	}
	by, known := leaseClaimant(namespace)
	return Claim{By: by, Sign: fmt.Sprintf("Lease in %s, held by %s", namespace, cut(holder)), Until: until, Holder: holder}, known
}

// HiddenClaim stands for the Lease that may be in one of the table's namespaces and cannot be
// read there (S8).
func HiddenClaim(namespace, remedy string) Claim {
	by, _ := leaseClaimant(namespace)
	return Claim{By: by, Sign: fmt.Sprintf("possibly, through a Lease in %s that nodefence is not allowed to read: %s", namespace, remedy)}
}

func leaseClaimant(namespace string) (name string, known bool) {
	i := slices.IndexFunc(Claimants, func(c Claimant) bool { return c.LeaseNamespace != "" && c.LeaseNamespace == namespace })
	if i < 0 {
		return "", false
	}
	return Claimants[i].Name, true
}

// claimant gives the row of that name.
func claimant(name string) (Claimant, bool) {
	for i := range Claimants {
		if Claimants[i].Name == name {
			return Claimants[i], true
		}
	}
	return Claimant{}, false
}

func claimantNames() []string {
	var names []string
	for i := range Claimants {
		names = append(names, Claimants[i].Name)
	}
	return names
}

// claimSettles is how long people are not told of a Lease that somebody has only just taken: a detector takes it first,
// and asks nodefence then.
const claimSettles = 5 * time.Second

// claimTold is when people may be told of the claims.
func (d *decider) claimsSettledAt() (at time.Time) {
	for _, c := range d.o.Node.Claims {
		if !c.Since.After(d.o.Now) { // another clock's
			at = latest(at, c.Since.Add(claimSettles))
		}
	}
	return at
}

// claimedBy says in words who claims the node, leaving out those that the policy
// ignores, or nothing. until is when the claim ends by itself, or zero.
func (d *decider) claimedBy() (who string, until time.Time) {
	for _, c := range d.o.Node.Claims {
		if slices.Contains(d.p.IgnoreClaims, c.By) {
			continue
		}
		if !d.o.foreign(c) {
			continue
		}
		who := c.By
		if row, known := claimant(c.By); known {
			who = row.Who
		}
		message := fmt.Sprintf("%s claims the node: %s", who, c.Sign)
		if !c.Until.IsZero() {
			message += ", until " + c.Until.UTC().Format(time.RFC3339)
		}
		return message + fmt.Sprintf(" (to ignore this claim, set leaveAlone.ignoreClaims: [%s])", c.By), c.Until
	}
	return "", time.Time{}
}
