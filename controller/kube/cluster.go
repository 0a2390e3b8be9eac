// Package kube is the API server: what it knows of nodes, pods, volumes and budgets, read from caches and anew, and the
// changes that nodefence makes there. It judges nothing.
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
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/controller/clock"
)

// Cluster is what the API server knows of nodes and of what runs on them: as the caches have it, which is good for
// watching, and as it says itself when it is asked, which an action hangs on (S4).
type Cluster struct {
	clock                    clock.Clock
	Client                   API
	Dynamic                  dynamic.Interface
	log                      *zap.Logger
	retryLog                 *zap.Logger // for what is tried again
	Nodes, Pods, Attachments cache.SharedIndexInformer
	claims                   *claimWatch
	Budgets                  *BudgetList
}

// NewCluster gives one whose caches are empty until it runs.
func NewCluster(client API, d dynamic.Interface, now clock.Clock, log, retry *zap.Logger) *Cluster {
	k := &Cluster{clock: now, Client: client, Dynamic: d, log: log, retryLog: retry, Budgets: newBudgetList()}
	k.Nodes = NewInformer(client, client.CoreV1().Nodes(), &corev1.Node{}, cache.Indexers{roleIndex: nodeRoles})
	k.Pods = NewInformer(client, client.CoreV1().Pods(metav1.NamespaceAll), &corev1.Pod{}, cache.Indexers{NodeIndex: podNode, roleIndex: podRoles})
	k.Attachments = NewInformer(client, client.StorageV1().VolumeAttachments(), &storagev1.VolumeAttachment{}, cache.Indexers{NodeIndex: attachmentNode})
	k.claims = &claimWatch{SharedIndexInformer: NewInformer(client, client.CoordinationV1().Leases(ClaimNamespace), &coordinationv1.Lease{}, nil)}
	return k
}

// Trim has the caches keep only what is used: the memory of a controller is that of its caches.
func (k *Cluster) Trim() error {
	return errors.Join(k.Nodes.SetTransform(trimNode), k.Pods.SetTransform(trimPod), k.Attachments.SetTransform(trimAttachment),
		k.claims.SetTransform(trimClaim), k.claims.SetWatchErrorHandlerWithContext(k.claimsFailed))
}

// HasSynced tells whether the caches are filled.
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

// Node gives a Node as the cache has it.
func (k *Cluster) Node(name string) (*corev1.Node, bool) {
	return Lookup[*corev1.Node](k.Nodes.GetStore(), name)
}

// Exists tells whether the cache has a Node of that name.
func (k *Cluster) Exists(node string) bool {
	_, there := k.Node(node)
	return there
}

// UID gives that of the Node of a name, if there is one.
func (k *Cluster) UID(node string) (uid string, there bool) {
	n, there := k.Node(node)
	if !there {
		return "", false
	}
	return string(n.UID), true
}

// PodsOn gives the pods of a node as the cache has them.
func (k *Cluster) PodsOn(node string) ([]*corev1.Pod, error) {
	cached, err := ByNode[*cachedPod](k.Pods.GetIndexer(), node)
	pods := make([]*corev1.Pod, len(cached))
	for i, c := range cached {
		pods[i] = c.pod()
	}
	return pods, err
}

// OnPod has changed called with the node of a pod that comes, changes or goes; with nothing for one that has none.
func (k *Cluster) OnPod(changed func(node string)) error {
	notify := func(p *cachedPod) { changed(p.node) }
	return Handle(k.Pods, notify, notify)
}

// AttachmentsOn gives the volumes that are attached to a node as the cache has them.
func (k *Cluster) AttachmentsOn(node string) ([]*storagev1.VolumeAttachment, error) {
	return ByNode[*storagev1.VolumeAttachment](k.Attachments.GetIndexer(), node)
}
