package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/controller/internal/fresh"
	"github.com/nodefence/nodefence/fencing"
)

// ClaimNamespace is where Medik8s keeps a Lease for each node that it is handling.
const ClaimNamespace = "medik8s-leases"

// claimLease returns the name of a node's Medik8s Lease.
func claimLease(node string) string { return strings.ToLower("node-" + node) }

// nodeClaims returns the claims in a Node's taints, annotations and conditions.
func nodeClaims(n *corev1.Node) []fencing.Claim {
	taints := make(map[string]string, len(n.Spec.Taints))
	for i := range n.Spec.Taints {
		taints[n.Spec.Taints[i].Key] = n.Spec.Taints[i].Value
	}
	claims := fencing.ClaimsOf(taints, n.Annotations)
	for i := range fencing.Claimants {
		if c := &fencing.Claimants[i]; c.Condition != "" && hasCondition(n, corev1.NodeConditionType(c.Condition)) {
			claims = append(claims, fencing.Claim{By: c.Name, Sign: "condition " + c.Condition})
		}
	}
	return claims
}

// hasCondition reports whether a node condition is True.
func hasCondition(n *corev1.Node, kind corev1.NodeConditionType) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == kind && c.Status == corev1.ConditionTrue })
}

// leaseClaim returns the claim of a valid Lease, or nil.
func (k *Cluster) leaseClaim(l *coordinationv1.Lease, now time.Time) []fencing.Claim {
	if l == nil || l.Spec.RenewTime == nil || l.Spec.LeaseDurationSeconds == nil || l.Spec.HolderIdentity == nil {
		return nil
	}
	duration := time.Duration(*l.Spec.LeaseDurationSeconds) * time.Second
	if claim, valid := fencing.LeaseClaim(ClaimNamespace, *l.Spec.HolderIdentity, k.clock.FromWallTime(l.Spec.RenewTime.Time), duration, now); valid {
		if l.Spec.AcquireTime != nil {
			claim.Since = k.clock.FromWallTime(l.Spec.AcquireTime.Time)
		}
		return []fencing.Claim{claim}
	}
	return nil
}

// claimWatch watches Medik8s' Leases, which few clusters have.
type claimWatch struct {
	cache.SharedIndexInformer
	// absent means that the namespace does not exist. unwatchable and unreadable mean that watching
	// and getting the Leases are forbidden.
	absent, unwatchable, unreadable atomic.Bool
	read                            claimReads
	namespace                       fresh.Shared[bool]
	changed                         func(node string)
}

// settled reports whether the watch has synced, or cannot sync.
func (w *claimWatch) settled() bool { return w.HasSynced() || w.absent.Load() || w.unwatchable.Load() }

// OnClaim registers changed to be called when a node's claim is made, renewed or removed.
func (k *Cluster) OnClaim(changed func(node string)) error {
	k.claims.changed = changed
	notify := func(l *coordinationv1.Lease) {
		if node, ok := strings.CutPrefix(l.Name, "node-"); ok {
			changed(node)
		}
	}
	return Handle(k.claims, notify, notify)
}

const claimsRemedy = "upgrade the Helm release or, without Helm, upgrade all of nodefence's manifests to grant the permission"

// watchClaims watches the Leases once their namespace exists.
func (k *Cluster) watchClaims(ctx context.Context) {
	for {
		there, err := k.claimNamespaceExists(ctx)
		if there {
			k.claims.RunWithContext(ctx)
			return
		}
		retry := time.Minute
		if err != nil {
			retry = time.Second
			k.retryLog.Warn("failed to check whether Medik8s is installed; retrying", zap.Error(err))
		}
		k.claims.absent.Store(err == nil)
		select {
		case <-ctx.Done():
			return
		case <-time.After(retry):
		}
	}
}

func (k *Cluster) claimNamespaceExists(ctx context.Context) (bool, error) {
	_, err := k.Client.CoreV1().Namespaces().Get(ctx, ClaimNamespace, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return false, nil
	case apierrors.IsForbidden(err):
		return true, nil // Reading the Leases will show.
	case err != nil:
		return false, fmt.Errorf("read the namespace %s: %w", ClaimNamespace, err)
	}
	return true, nil
}

// Claims returns the cached Lease claims on a node.
func (k *Cluster) Claims(node string, now time.Time) []fencing.Claim {
	if k.claims.unreadable.Load() && !k.claims.HasSynced() {
		return []fencing.Claim{fencing.HiddenClaim(ClaimNamespace, claimsRemedy)}
	}
	l, _ := Lookup[*coordinationv1.Lease](k.claims.GetStore(), ClaimNamespace+"/"+claimLease(node))
	if claims := k.leaseClaim(l, now); len(claims) > 0 {
		return claims
	}
	return k.claims.read.of(node, now)
}

// LiveClaims reads a node's Lease claims from the API server. A forbidden Lease counts as a claim.
func (k *Cluster) LiveClaims(ctx context.Context, node string) ([]fencing.Claim, error) {
	if k.claims.absent.Load() { // Otherwise skip the extra round trip.
		if there, err := k.claims.namespace.Read(ctx, k.claimNamespaceExists); err != nil || !there {
			return nil, err
		}
	}
	claims, err := k.readClaim(ctx, node)
	if err == nil && k.claims.unwatchable.Load() {
		k.claims.read.set(node, claims, k.clock.Now())
	}
	return claims, err
}

func (k *Cluster) readClaim(ctx context.Context, node string) ([]fencing.Claim, error) {
	l, err := k.Client.CoordinationV1().Leases(ClaimNamespace).Get(ctx, claimLease(node), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if apierrors.IsForbidden(err) {
		if there, err := k.claimNamespaceExists(ctx); err != nil || !there {
			return nil, err
		}
		return []fencing.Claim{fencing.HiddenClaim(ClaimNamespace, claimsRemedy)}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the Lease of node %s in %s: %w", node, ClaimNamespace, err)
	}
	return k.leaseClaim(l, k.clock.Now()), nil
}
