package kube

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/fencing"
)

// deletions remembers when this replica first saw each pod waiting for its kubelet to stop it. The deletion timestamp is by the
// API server's clock, so it cannot time a power-off (S5).
type deletions struct {
	mu     sync.Mutex
	byNode map[string]map[types.UID]deletion
}

type deletion struct {
	*cachedPod
	seenAt time.Time
}

func awaitsKubelet(p *corev1.Pod) bool { return lingers(p) && !idle(p) && p.Spec.NodeName != "" }

func stateful(p *corev1.Pod) bool { return hasSharedVolume(p) || ownedByStatefulSet(p) }

// replace records a change in the cache, and reports whether the new pod is stopping. Either pod may be nil.
func (d *deletions) replace(old, p *cachedPod, now time.Time) (stopping bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	stopping = p != nil && p.deleted != nil && awaitsKubelet(p.pod())
	if old != nil && (!stopping || old.uid != p.uid) {
		delete(d.byNode[old.node], old.uid)
		if len(d.byNode[old.node]) == 0 {
			delete(d.byNode, old.node)
		}
	}
	if !stopping {
		return false
	}
	if d.byNode[p.node] == nil {
		d.byNode[p.node] = map[types.UID]deletion{}
	}
	if known, ok := d.byNode[p.node][p.uid]; ok {
		now = known.restartedFor(p, now)
	}
	d.byNode[p.node][p.uid] = deletion{p, now}
	return true
}

// restartedFor returns when the grace period of the pod's new version began. The kubelet counts a shortened period from the change,
// unless the old one ends sooner.
func (d deletion) restartedFor(p *cachedPod, now time.Time) time.Time {
	if d.graceSeconds == nil || p.graceSeconds == nil {
		return d.seenAt
	}
	cut := boundedSeconds(*d.graceSeconds) - boundedSeconds(*p.graceSeconds)
	return d.seenAt.Add(max(0, min(cut, now.Sub(d.seenAt))))
}

func (d *deletions) on(node string) map[types.UID]deletion {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.byNode[node])
}

// graceEnd returns fencing.StoppingPod.GraceEnd for a kubelet that has been running since upSince.
func (d deletion) graceEnd(upSince time.Time) time.Time {
	from := d.seenAt
	if upSince.After(from) {
		from = upSince
	}
	if d.graceSeconds == nil {
		return from.Add(max(0, d.deleted.Sub(d.seenAt)))
	}
	return from.Add(boundedSeconds(*d.graceSeconds))
}

// OnPodStopping starts to time terminating pods, and calls stopping with the node of each stateful one. Call it once, before Run.
func (k *Cluster) OnPodStopping(stopping func(node string)) error {
	k.deletions.byNode = map[string]map[types.UID]deletion{}
	changed := func(before, after any) {
		if missed, ok := before.(cache.DeletedFinalStateUnknown); ok {
			before = missed.Obj
		}
		old, _ := before.(*cachedPod)
		p, _ := after.(*cachedPod)
		if k.deletions.replace(old, p, k.clock.Now()) && stateful(p.pod()) {
			stopping(p.node)
		}
	}
	_, err := k.Pods.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { changed(nil, o) }, UpdateFunc: changed, DeleteFunc: func(o any) { changed(o, nil) },
	})
	return err
}

// StoppingPods returns fencing.HealthFacts.Stopping for a node whose kubelet has been running since upSince.
func (k *Cluster) StoppingPods(node string, upSince time.Time) []fencing.StoppingPod {
	return stoppingPods(k.deletions.on(node), upSince)
}

// LiveStoppingPods returns those of StoppingPods that the API server confirms.
func (k *Cluster) LiveStoppingPods(ctx context.Context, node string, upSince time.Time) ([]fencing.StoppingPod, error) {
	known := k.deletions.on(node)
	if len(known) == 0 {
		return nil, nil
	}
	pods, err := k.listPods(ctx, node, "")
	if err != nil {
		return nil, err
	}
	confirmed := map[types.UID]deletion{}
	for i := range pods {
		if d, ok := known[pods[i].UID]; ok && awaitsKubelet(&pods[i]) {
			confirmed[d.uid] = d
		}
	}
	return stoppingPods(confirmed, upSince), nil
}

func stoppingPods(all map[types.UID]deletion, upSince time.Time) (pods []fencing.StoppingPod) {
	for _, d := range all {
		if stateful(d.pod()) {
			pods = append(pods, fencing.StoppingPod{
				Name: d.namespace + "/" + d.name, GraceEnd: d.graceEnd(upSince), Deadline: d.deleted.UTC(), Unchecked: d.owner.Value() == "ReplicaSet",
			})
		}
	}
	slices.SortFunc(pods, func(a, b fencing.StoppingPod) int { return strings.Compare(a.Name, b.Name) })
	return pods
}

// HasOverduePod reports whether any movable pod on the node is overdue, by this replica's clock or by the API server's.
func (k *Cluster) HasOverduePod(node string, now time.Time) bool {
	for _, d := range k.deletions.on(node) {
		if max(now.Sub(d.graceEnd(time.Time{})), now.Sub(d.deleted.Time)) >= overdueAfter && !abandoned(d.pod(), now) {
			return true
		}
	}
	return false
}
