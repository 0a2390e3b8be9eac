package controller

import (
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// keepDeletedFor is as long as the case of a deleted Node can alert.
const keepDeletedFor = time.Hour

// deletedNodes keeps the Nodes that were deleted while NotReady. A Node holds the address of its machine, which must still
// be read to tell a split brain from a terminated instance (S18).
type deletedNodes struct {
	mu    sync.Mutex
	byUID map[string]deletedNode
}

type deletedNode struct {
	node *corev1.Node
	// at is zero until the informer reports the deletion.
	at time.Time
}

// track keeps a NotReady Node ahead of its deletion. The informer removes a Node from its cache before it calls the event
// handler, so a reconcile can need the Node before add has run.
func (d *deletedNodes) track(n *corev1.Node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.set(deletedNode{node: n})
}

func (d *deletedNodes) add(n *corev1.Node, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.byUID, func(_ string, old deletedNode) bool { return !old.at.IsZero() && now.Sub(old.at) > keepDeletedFor })
	d.set(deletedNode{n, now})
}

// set stores the entry, or removes it if its Node is Ready. The caller holds the lock.
func (d *deletedNodes) set(entry deletedNode) {
	uid := string(entry.node.UID)
	if kube.IsReady(entry.node) {
		delete(d.byUID, uid)
		return
	}
	if d.byUID == nil {
		d.byUID = map[string]deletedNode{}
	}
	d.byUID[uid] = entry
}

// neededBy returns the deleted Node of a case whose workloads may still be running, or whose machine nodefence has powered
// off. Otherwise it returns nil. A case with a storage fence waits for an operator instead.
func (d *deletedNodes) neededBy(kase *fencing.Case) *corev1.Node {
	exposed := len(kase.Exposure.Running)+len(kase.Exposure.Released) > 0
	if (!exposed && !kase.PoweredOff()) || kase.Storage.MayBeInEffect() {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.byUID[kase.NodeUID].node
}
