package workloads

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const claimRetryAfter = time.Minute

// claimCache maps the attached volumes of nodes with an open case to their PersistentVolumeClaims,
// which no informer has. Entries are read once per case, in the background.
type claimCache struct {
	mu    sync.Mutex
	nodes map[string]*boundVolumes
}

// boundVolumes holds one node's entries.
type boundVolumes struct {
	inFlight bool
	asked    time.Time
	// claims has an entry for each volume that was queried.
	claims   map[string]kube.PVInfo
	awaited  awaitedPods
	replaced replacedPods
}

func newClaimCache() *claimCache { return &claimCache{nodes: map[string]*boundVolumes{}} }

func (c *claimCache) of(node string) *boundVolumes {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[node] == nil {
		c.nodes[node] = &boundVolumes{claims: map[string]kube.PVInfo{}}
	}
	return c.nodes[node]
}

// get returns the volumes' claims, whether all have been queried, and the volumes that the caller
// must query now.
func (c *claimCache) get(node string, volumes []string, now time.Time) (bound map[string]kube.PVInfo, known bool, ask []string) {
	n := c.of(node)
	c.mu.Lock()
	defer c.mu.Unlock()
	bound = make(map[string]kube.PVInfo, len(volumes))
	known = true
	for _, v := range volumes {
		claim, asked := n.claims[v]
		bound[v] = claim
		known = known && asked
		if !asked || claim.Claim == "" && now.Sub(n.asked) >= claimRetryAfter {
			ask = append(ask, v)
		}
	}
	if n.inFlight {
		return bound, known, nil
	}
	n.inFlight = len(ask) > 0
	return bound, known, ask
}

func (c *claimCache) put(node string, found map[string]kube.PVInfo, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodes[node]; n != nil {
		n.inFlight = false
		n.asked = now
		maps.Copy(n.claims, found)
	}
}

func (c *claimCache) forget(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.nodes, node)
}

// AddVolumes adds to o the pods of a NotReady node that Kubernetes replaces by itself (S18) and, after a while, its
// attached volumes and their users (S16). On a Ready node, it marks the stopping pods that have been replaced.
func (t *Tracker) AddVolumes(o *fencing.Observation, kase fencing.Case) {
	t.markReplacedPods(o, &kase)
	if !o.Workloads.Known || !o.Node.NotReady() || kase.NotReadySince.IsZero() {
		return
	}
	if o.Now.Sub(kase.NotReadySince) >= fencing.AskVolumesAfter {
		t.Kube.AddVolumeUsers(o, kase.Exposure, t.attachedPVs(o.Node.Name, o.Now))
	} else if len(kase.Exposure.Running) > 0 {
		t.Kube.AddVolumeUsers(o, kase.Exposure, nil)
	}
	t.dropAwaitedPods(o)
}

// attachedPVs returns the node's attached volumes, or nil until all of them have been read.
func (t *Tracker) attachedPVs(node string, now time.Time) map[string]kube.PVInfo {
	attachments, err := t.Kube.AttachmentsOn(node)
	if err != nil {
		return nil
	}
	names := make([]string, 0, len(attachments))
	for _, va := range attachments {
		names = append(names, kube.VolumeName(va))
	}
	slices.Sort(names)
	bound, known, ask := t.volumeClaims.get(node, names, now)
	if len(ask) > 0 {
		t.query(node, func(ctx context.Context) { t.volumeClaims.put(node, t.readClaims(ctx, node, ask), t.Clock.Now()) })
	}
	if !known {
		return nil
	}
	return bound
}

// readClaims reads the volumes' claims. A failure yields no claim, and the case reports the volume's
// users as unknown.
func (t *Tracker) readClaims(ctx context.Context, node string, volumes []string) map[string]kube.PVInfo {
	found := map[string]kube.PVInfo{}
	for _, v := range volumes {
		claim, err := t.Kube.ReadPV(ctx, v)
		found[v] = claim
		if err != nil && !apierrors.IsNotFound(err) {
			t.RetryLog.Warn("failed to determine which pods use a volume", zap.String("node", node), zap.Error(err))
		}
	}
	return found
}
