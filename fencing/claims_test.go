package fencing_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestClaimants: each row of the table is recognised by its sign, and by nothing else.
func TestClaimants(t *testing.T) {
	type node struct{ taints, annotations map[string]string }
	signs := map[string]node{
		"medik8s-remediation":        {taints: map[string]string{"medik8s.io/remediation": "self-node-remediation"}},
		"medik8s-maintenance":        {taints: map[string]string{"medik8s.io/drain": ""}},
		"dell-podmon":                {taints: map[string]string{"vxflexos.podmon.storage.dell.com": "true"}},
		"openshift-two-node-fencing": {annotations: map[string]string{"node.kubernetes.io/out-of-service-applied-by": "pacemaker"}},
		"cluster-autoscaler":         {taints: map[string]string{"ToBeDeletedByClusterAutoscaler": "1700000000"}},
		"karpenter":                  {taints: map[string]string{"karpenter.sh/disrupted": ""}},
		"karpenter-before-v1":        {taints: map[string]string{"karpenter.sh/disruption": "disrupting"}},
	}
	for _, row := range fencing.Claimants {
		if row.Name == "medik8s-lease" {
			claim, ok := fencing.LeaseClaim("medik8s-leases", "node-maintenance", at(0), time.Hour, at(60))
			if !ok || claim.By != row.Name || !claim.Until.Equal(at(3600)) || !strings.Contains(claim.Sign, "node-maintenance") {
				t.Errorf("%s: %+v", row.Name, claim)
			}
			continue
		}
		n, ok := signs[row.Name]
		if !ok {
			t.Errorf("%s has no example", row.Name)
			continue
		}
		claims := fencing.Recognise(n.taints, n.annotations)
		if len(claims) != 1 || claims[0].By != row.Name {
			t.Errorf("%s: %+v", row.Name, claims)
			continue
		}
		for _, part := range []map[string]string{n.taints, n.annotations} {
			for k, v := range part {
				if !strings.Contains(claims[0].Sign, k) || !strings.Contains(claims[0].Sign, v) {
					t.Errorf("%s: the sign %q does not show %s=%s", row.Name, claims[0].Sign, k, v)
				}
			}
		}
	}
	for _, key := range []string{"remediation.medik8s.io/fence-agents-remediation", "remediation.medik8s.io/self-node-remediation"} {
		claims := fencing.Recognise(map[string]string{key: ""}, nil)
		if len(claims) != 1 || claims[0].By != "medik8s-remediation" || !strings.Contains(claims[0].Sign, key) {
			t.Errorf("%s: %+v", key, claims)
		}
	}
	for what, n := range map[string]node{
		"nothing":              {},
		"everyday taints":      {taints: map[string]string{"node.kubernetes.io/unreachable": "", "node.kubernetes.io/unschedulable": "", "": ""}},
		"a candidate only":     {taints: map[string]string{"DeletionCandidateOfClusterAutoscaler": "1"}},
		"another's suffix":     {taints: map[string]string{"podmon.storage.dell.com": ""}},
		"another's value":      {annotations: map[string]string{"node.kubernetes.io/out-of-service-applied-by": "a person", "": "x"}},
		"key as an annotation": {annotations: map[string]string{"karpenter.sh/disrupted": ""}},
	} {
		if claims := fencing.Recognise(n.taints, n.annotations); len(claims) != 0 {
			t.Errorf("%s: %+v", what, claims)
		}
	}
}

func TestLeaseClaimsThatAreNone(t *testing.T) {
	for what, c := range map[string]struct {
		namespace, holder string
		renewed           time.Time
		duration          time.Duration
	}{
		"run out":           {"medik8s-leases", "nhc", at(0), 59 * time.Second},
		"nobody's":          {"medik8s-leases", "", at(0), time.Hour},
		"never renewed":     {"medik8s-leases", "nhc", time.Time{}, time.Hour},
		"without a length":  {"medik8s-leases", "nhc", at(0), 0},
		"another namespace": {"kube-node-lease", "node-1", at(0), time.Hour},
	} {
		if claim, ok := fencing.LeaseClaim(c.namespace, c.holder, c.renewed, c.duration, at(60)); ok {
			t.Errorf("%s: %+v", what, claim)
		}
	}
	if _, ok := fencing.LeaseClaim("medik8s-leases", "nhc", at(600), time.Hour, at(60)); !ok {
		t.Error("a Lease renewed by a clock that is ahead is no claim")
	}
}

// TestClaimedHold: the hold names who claims the node and how to have it ignored, and
// is looked at again when a Lease runs out.
func TestClaimedHold(t *testing.T) {
	p := policy()
	claim, _ := fencing.LeaseClaim("medik8s-leases", "nhc", at(0), 55*time.Second, at(50))
	d := decide(p, proven(t, p), 50, func(o *fencing.Observation) { o.Node.Claims = []fencing.Claim{claim} })
	h := d.Case.Hold
	if h.Reason != fencing.ReasonClaimed || !strings.Contains(h.Message, "Medik8s") || !strings.Contains(h.Message, "held by nhc") || !strings.Contains(h.Message, "ignoreClaims: [medik8s-lease]") {
		t.Errorf("held: %+v", h)
	}
	if has(d, fencing.ActionTaint) || d.NextAt.IsZero() || d.NextAt.After(at(56)) {
		t.Errorf("actions %+v, next look at %s", d.Actions, d.NextAt)
	}
}

// TestClaimsPage compares docs/claims.md with the table; -update writes it.
func TestClaimsPage(t *testing.T) {
	const page = "../docs/claims.md"
	var b strings.Builder
	b.WriteString(claimsIntro)
	for _, c := range fencing.Claimants {
		how := ""
		switch {
		case c.TaintKey != "":
			how = fmt.Sprintf("taint `%s`", c.TaintKey)
			if c.TaintPrefix != "" {
				how += fmt.Sprintf(", or one whose key begins with `%s`", c.TaintPrefix)
			}
		case c.TaintSuffix != "":
			how = fmt.Sprintf("a taint whose key ends with `%s`", c.TaintSuffix)
		case c.Annotation != "":
			how = fmt.Sprintf("annotation `%s: %s`", c.Annotation, c.Value)
		case c.LeaseNamespace != "":
			how = fmt.Sprintf("a valid Lease `node-NAME` in the namespace `%s`", c.LeaseNamespace)
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", c.Name, c.Who, how, c.Source)
	}
	b.WriteString(claimsRest)
	if *update {
		if err := os.WriteFile(page, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	wantEqual(t, string(got), b.String())
}

const claimsIntro = `# Claims of others

Two fencers on one machine undo each other's work. So a node that another controller deals
with is left to it: its machine is still read, but it is neither powered off nor tainted,
and its case is held for [ClaimedByAnother](reasons.md#claimedbyanother) with the name of
the one that claims it. The claim is looked for in the caches at each decision, and on the
API server itself just before each taint and power-off (S8). When it is gone, the case goes on. Of a node on
which nothing has to move nobody is warned: an autoscaler empties it first.

A Lease of Medik8s' claims its node until it runs out; the namespace alone, which stays when Medik8s is removed, claims
nothing. An ordinary installation reads a node's Lease just before it acts. With
[config/rbac/medik8s](install.md#what-people-change) it watches them, and a case says at once who has the node.
The Lease of a [detector that asks nodefence](detectors.md#nodehealthcheck) claims nothing.

This page is made from the table in ` + "`fencing/claims.go`; write it anew with\n`go test ./fencing -run ClaimsPage -update`" + `.

| name | who | how it is recognised | read in |
|---|---|---|---|
`

const claimsRest = `
A group that is to deal with such nodes all the same names the claimant:

` + "```yaml\ngroups:\n- name: workers\n  leaveAlone: {ignoreClaims: [cluster-autoscaler]}\n```" + `

## The out-of-service taint of others

Whoever sets the taint ` + "`node.kubernetes.io/out-of-service`" + ` by other means (a person, Azure's
cloud controller, Metal3's or Medik8s' remediation, Pacemaker on OpenShift) has the node:
the case is held for [ForeignTaint](reasons.md#foreigntaint), whatever is ignored. Whoever
removes ours is not fought: the case is held for [TaintRemoved](reasons.md#taintremoved),
and the taint is not put back, also where it went faster than any watch could show it.

## What is not recognised

* The remediation of Cluster API and Metal3 before it touches the Node: it lies on their
  Machine objects, mostly in another cluster. Its cordon can be respected
  (` + "`leaveAlone.cordoned`" + `), and its taint is. Better: [let it ask nodefence](detectors.md#machinehealthcheck).
* A Medik8s operator that keeps its Leases in another namespace (` + "`LEASE_NAMESPACE`" + `): its taints are
  recognised, its Leases are not.
* A SelfNodeRemediation or FenceAgentsRemediation object before its operator has tainted the Node.
`
