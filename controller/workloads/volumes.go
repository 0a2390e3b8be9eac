package workloads

import (
	"context"
	"errors"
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
	// claims maps a volume to namespace/name, or to "" if that is unknown.
	claims map[string]string
}

func newClaimCache() *claimCache { return &claimCache{nodes: map[string]*boundVolumes{}} }

// get returns the volumes' claims, whether all have been queried, and the volumes that the caller
// must query now.
func (b *claimCache) get(node string, volumes []string, now time.Time) (bound map[string]string, known bool, ask []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.nodes[node]
	if n == nil {
		n = &boundVolumes{claims: map[string]string{}}
		b.nodes[node] = n
	}
	bound = make(map[string]string, len(volumes))
	known = true
	for _, v := range volumes {
		claim, asked := n.claims[v]
		bound[v] = claim
		known = known && asked
		if !asked || claim == "" && now.Sub(n.asked) >= claimRetryAfter {
			ask = append(ask, v)
		}
	}
	if n.inFlight {
		return bound, known, nil
	}
	n.inFlight = len(ask) > 0
	return bound, known, ask
}

func (b *claimCache) put(node string, found map[string]string, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n := b.nodes[node]; n != nil {
		n.inFlight = false
		n.asked = now
		maps.Copy(n.claims, found)
	}
}

func (b *claimCache) forget(node string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.nodes, node)
}

// AddVolumes adds to o the attached volumes, and their users, of a node that has been NotReady for
// a while (S16).
func (a *Inquirer) AddVolumes(o *fencing.Observation, kase fencing.Case) {
	silent := !kase.NotReadySince.IsZero() && o.Now.Sub(kase.NotReadySince) >= fencing.AskVolumesAfter
	if !o.Workloads.Known || !o.Node.NotReady() || !silent {
		return
	}
	node := o.Node.Name
	pods, podsErr := a.Kube.PodsOn(node)
	attachments, err := a.Kube.AttachmentsOn(node)
	if errors.Join(podsErr, err) != nil {
		return
	}
	names := make([]string, 0, len(attachments))
	for _, va := range attachments {
		names = append(names, kube.VolumeName(va))
	}
	slices.Sort(names)
	bound, known, ask := a.volumeClaims.get(node, names, o.Now)
	if len(ask) > 0 {
		a.query(node, func(ctx context.Context) { a.volumeClaims.put(node, a.readClaims(ctx, node, ask), a.Clock.Now()) })
	}
	if known {
		o.Workloads.VolumesKnown, o.Workloads.Volumes = true, kube.VolumesOf(names, bound, pods, kube.SilenceTaint(o.Node.Ready))
	}
}

// readClaims reads the volumes' claims. A failure yields "", and the case reports the volume's
// users as unknown.
func (a *Inquirer) readClaims(ctx context.Context, node string, volumes []string) map[string]string {
	found := map[string]string{}
	for _, v := range volumes {
		claim, err := a.Kube.ClaimOf(ctx, v)
		found[v] = claim
		if err != nil && !apierrors.IsNotFound(err) {
			a.Again.Warn("failed to determine which pods use a volume", zap.String("node", node), zap.Error(err))
		}
	}
	return found
}
