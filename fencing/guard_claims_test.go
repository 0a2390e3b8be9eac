package fencing_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/golden"
)

// TestClaimants checks that each claimant is recognised by its own marker, and by nothing else.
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
				t.Errorf("%s: got %+v, want a one-hour claim that names the holder", row.Name, claim)
			}
			continue
		}
		if row.Condition != "" {
			continue // Conditions are read by the controller: see TestClaimDelaysOnlyTheTaintOfAProvedMachine.
		}
		n, ok := signs[row.Name]
		if !ok {
			t.Errorf("%s has no example", row.Name)
			continue
		}
		claims := fencing.ClaimsOf(n.taints, n.annotations)
		if len(claims) != 1 || claims[0].By != row.Name {
			t.Errorf("%s: got %+v, want only its own claim", row.Name, claims)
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
		claims := fencing.ClaimsOf(map[string]string{key: ""}, nil)
		if len(claims) != 1 || claims[0].By != "medik8s-remediation" || !strings.Contains(claims[0].Sign, key) {
			t.Errorf("%s: got %+v, want one medik8s-remediation claim that names the taint", key, claims)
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
		if claims := fencing.ClaimsOf(n.taints, n.annotations); len(claims) != 0 {
			t.Errorf("%s: got %+v, want no claim", what, claims)
		}
	}
}

func TestLeasesThatAreNotClaims(t *testing.T) {
	for what, c := range map[string]struct {
		namespace, holder string
		renewed           time.Time
		duration          time.Duration
	}{
		"expired":           {"medik8s-leases", "nhc", at(0), 59 * time.Second},
		"no holder":         {"medik8s-leases", "", at(0), time.Hour},
		"never renewed":     {"medik8s-leases", "nhc", time.Time{}, time.Hour},
		"no duration":       {"medik8s-leases", "nhc", at(0), 0},
		"another namespace": {"kube-node-lease", "node-1", at(0), time.Hour},
	} {
		if claim, ok := fencing.LeaseClaim(c.namespace, c.holder, c.renewed, c.duration, at(60)); ok {
			t.Errorf("%s: got %+v, want no claim", what, claim)
		}
	}
	if _, ok := fencing.LeaseClaim("medik8s-leases", "nhc", at(600), time.Hour, at(60)); !ok {
		t.Error("got no claim for a Lease renewed by a clock that is ahead, want one")
	}
}

// TestClaimedHold checks that the hold names the claimant and how to ignore it, and that the case is reconciled when
// the Lease expires.
func TestClaimedHold(t *testing.T) {
	p := policy()
	claim, _ := fencing.LeaseClaim("medik8s-leases", "nhc", at(0), 55*time.Second, at(50))
	d := decide(p, almostProved(t, p), 50, func(o *fencing.Observation) { o.Node.Claims = []fencing.Claim{claim} })
	h := d.Case.Hold
	if h.Reason != fencing.ReasonClaimed || !strings.Contains(h.Message, "Medik8s") || !strings.Contains(h.Message, "held by nhc") || !strings.Contains(h.Message, "ignoreClaims: [medik8s-lease]") {
		t.Errorf("got the hold %+v, want a claim that names Medik8s, the holder and ignoreClaims", h)
	}
	if has(d, fencing.ActionTaint) || d.NextAt.IsZero() || d.NextAt.After(at(56)) {
		t.Errorf("got the actions %+v and NextAt %s, want no taint and NextAt by second 56", d.Actions, d.NextAt)
	}
}

// TestClaimsPage compares docs/detectors.md with the table; -update writes it.
func TestClaimsPage(t *testing.T) {
	const (
		page  = "../docs/detectors.md"
		begin = "<!-- Generated from fencing/guard_claims.go. Regenerate with: go test ./fencing -run ClaimsPage -update -->\n"
		end   = "<!-- end of claims -->\n"
	)
	var b strings.Builder
	b.WriteString("| Name | Controller | Recognized by | Source |\n|---|---|---|---|\n")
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
		case c.Condition != "":
			how = fmt.Sprintf("node condition `%s=True`", c.Condition)
		case c.LeaseNamespace != "":
			how = fmt.Sprintf("a valid Lease `node-NAME` in the namespace `%s`", c.LeaseNamespace)
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", c.Name, c.Who, how, c.Source)
	}
	golden.Section(t, page, begin, end, b.String())
}

// TestLongHolder checks that a Lease's holder is truncated, because it can have any length and is stored in the case.
func TestLongHolder(t *testing.T) {
	claim, ok := fencing.LeaseClaim("medik8s-leases", "operator "+strings.Repeat("é", 20_000), at(0), time.Hour, at(60))
	if !ok || len(claim.Sign) > 1000 || !strings.Contains(claim.Sign, "operator é") {
		t.Errorf("got %d bytes: %.100s; want the start of the holder in at most 1000 bytes", len(claim.Sign), claim.Sign)
	}
}
