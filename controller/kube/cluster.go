// Package kube reads nodes, pods, volumes and PDBs from caches or the API server, and makes
// nodefence's changes to them. It makes no decisions.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package kube

import (
	"context"
	"errors"
	"sync"

	"go.uber.org/zap"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/leader/health"
)

// Cluster provides cached reads for observation, and live reads for the final safety check (S4).
type Cluster struct {
	clock                    clock.Clock
	Client                   API
	Dynamic                  dynamic.Interface
	log                      *zap.Logger
	retryLog                 *zap.Logger // logs retried failures
	Nodes, Pods, Attachments cache.SharedIndexInformer
	claims                   *claimWatch
	deletions                deletions
	volumeClaims             pvcCache
	PDBs                     *PDBCache
	// Watches records which caches are not being updated.
	Watches health.Watches
}

// NewCluster returns a Cluster whose caches are empty until Run is called.
func NewCluster(client API, d dynamic.Interface, now clock.Clock, log, retry *zap.Logger) *Cluster {
	k := &Cluster{clock: now, Client: client, Dynamic: d, log: log, retryLog: retry, PDBs: newPDBCache()}
	k.Nodes = NewInformer(client, sourceOf(k, "Nodes", client.CoreV1().Nodes(), trimNode), &corev1.Node{}, cache.Indexers{roleIndex: nodeRoles})
	k.Pods = NewInformer(client, sourceOf(k, "Pods", client.CoreV1().Pods(metav1.NamespaceAll), trimPod), &corev1.Pod{}, cache.Indexers{
		NodeIndex: podNode, roleIndex: podRoles, claimIndex: podClaims, replacedIndex: podReplaced, unsettledIndex: podUnsettled,
	})
	k.Attachments = NewInformer(client, sourceOf(k, "VolumeAttachments", client.StorageV1().VolumeAttachments(), trimAttachment), &storagev1.VolumeAttachment{}, cache.Indexers{NodeIndex: attachmentNode})
	k.claims = &claimWatch{SharedIndexInformer: NewInformer(client, client.CoordinationV1().Leases(ClaimNamespace), &coordinationv1.Lease{}, nil)}
	return k
}

// sourceOf returns the source of a large cache. It trims its lists, and reports its failures to k.Watches.
func sourceOf[L pagedList](k *Cluster, kind string, of collection[L], trim cache.TransformFunc) collection[runtime.Object] {
	return trimmedCollection[L]{health.Track[L](&k.Watches, kind, of), kind, trim}
}

// Trim makes the caches drop unused fields, because they dominate memory use. Call it before Run.
func (k *Cluster) Trim() error {
	return errors.Join(k.Nodes.SetTransform(trimNode), k.Pods.SetTransform(trimPod), k.Attachments.SetTransform(trimAttachment),
		k.claims.SetTransform(trimClaim), k.claims.SetWatchErrorHandlerWithContext(k.claimsFailed))
}

// HasSynced reports whether the caches are filled.
func (k *Cluster) HasSynced() bool {
	return k.Nodes.HasSynced() && k.Pods.HasSynced() && k.Attachments.HasSynced() && k.claims.settled()
}

// Run fills the caches, and keeps them up to date until ctx ends.
func (k *Cluster) Run(ctx context.Context) {
	var running sync.WaitGroup
	for _, i := range []cache.SharedIndexInformer{k.Nodes, k.Pods, k.Attachments} {
		running.Go(func() { i.RunWithContext(ctx) })
	}
	running.Go(func() { k.watchClaims(ctx) })
	running.Wait()
}

// Node returns a cached Node.
func (k *Cluster) Node(name string) (*corev1.Node, bool) {
	return Lookup[*corev1.Node](k.Nodes.GetStore(), name)
}

// Exists reports whether the Node is in the cache.
func (k *Cluster) Exists(node string) bool {
	_, there := k.Node(node)
	return there
}

// UID returns a cached Node's UID.
func (k *Cluster) UID(node string) (uid string, there bool) {
	n, there := k.Node(node)
	if !there {
		return "", false
	}
	return string(n.UID), true
}

// PodsOn returns a node's cached pods.
func (k *Cluster) PodsOn(node string) ([]*corev1.Pod, error) {
	cached, err := ByNode[*cachedPod](k.Pods.GetIndexer(), node)
	pods := make([]*corev1.Pod, len(cached))
	for i, c := range cached {
		pods[i] = c.pod()
	}
	return pods, err
}

// OnPod registers changed to be called with the node of each added, updated or deleted pod. The
// name is empty for an unscheduled pod.
func (k *Cluster) OnPod(changed func(node string)) error {
	notify := func(p *cachedPod) { changed(p.node) }
	return Handle(k.Pods, notify, notify)
}

// AttachmentsOn returns a node's cached VolumeAttachments.
func (k *Cluster) AttachmentsOn(node string) ([]*storagev1.VolumeAttachment, error) {
	return ByNode[*storagev1.VolumeAttachment](k.Attachments.GetIndexer(), node)
}
