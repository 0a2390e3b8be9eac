package kube

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/fencing"
)

// An ordinary installation may read Medik8s' Leases and not watch them: a right to list and watch in a namespace cannot
// be given before the namespace is there, and one for all namespaces shows more than is needed. So the last look before
// an action reads the node's Lease, and what it finds is remembered here and read again, until the node is free.

// claimReadLasts is how long what was read counts. It is read again well before.
const claimReadValidFor = 3 * time.Minute

// claimReads are the claims that were read one by one. The zero value has none.
type claimReads struct {
	mu      sync.Mutex
	claimed map[string]claimRead // by node
}

type claimRead struct {
	claims []fencing.Claim
	at     time.Time
}

func (r *claimReads) set(node string, claims []fencing.Claim, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(claims) == 0 {
		delete(r.claimed, node)
		return
	}
	if r.claimed == nil {
		r.claimed = map[string]claimRead{}
	}
	r.claimed[node] = claimRead{claims: claims, at: now}
}

// of gives the claims on a node that still count.
func (r *claimReads) of(node string, now time.Time) (valid []fencing.Claim) {
	r.mu.Lock()
	defer r.mu.Unlock()
	read := r.claimed[node]
	if now.Sub(read.at) > claimReadValidFor {
		return nil
	}
	for _, c := range read.claims {
		if c.Until.IsZero() || !c.Until.Before(now) {
			valid = append(valid, c)
		}
	}
	return valid
}

func (r *claimReads) nodes() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.claimed))
}

// claimsFailed hears why the Leases cannot be watched: once at the beginning, and then again within a minute, for as
// long as that is so.
func (k *Cluster) claimsFailed(ctx context.Context, r *cache.Reflector, err error) {
	if !apierrors.IsForbidden(err) {
		cache.DefaultWatchErrorHandler(ctx, r, err)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	// Whether there is a Lease of that name does not matter, only whether it may be asked for.
	_, err = k.Client.CoordinationV1().Leases(ClaimNamespace).Get(ctx, claimLease("any"), metav1.GetOptions{})
	unreadable := apierrors.IsForbidden(err)
	if unreadable {
		k.retryLog.Error("ALERT: Medik8s is installed, but nodefence may not read its node Leases, so every case is held; "+claimsRemedy, zap.Error(err))
	}
	k.claims.unreadable.Store(unreadable)
	k.claims.unwatchable.Store(true)
	for _, node := range k.claims.read.nodes() {
		claims, err := k.readClaim(ctx, node)
		if err != nil {
			k.retryLog.Warn("failed to check whether Medik8s still claims a node; retrying", zap.String("node", node), zap.Error(err))
			continue
		}
		k.claims.read.set(node, claims, k.clock.Now())
		if len(claims) == 0 && k.claims.changed != nil {
			k.claims.changed(node)
		}
	}
}
