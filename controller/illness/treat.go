package illness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/requests"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// evictAtOnce is how many evictions are under way: one that takes long must not keep the others.
	maxEvictions = 8
	// quietFor is how long a reason is not told again, so that a sign that comes and goes floods nobody; remindEvery is
	// when it is told although nothing has changed (S14).
	quietFor, remindEvery = 15 * time.Minute, 24 * time.Hour
)

// visit judges a node by the caches. The API server is asked only where something is to be done, or the cordon is ours.
func (d *Drainer) reconcile(ctx context.Context, n *corev1.Node, census *fencing.Census) fencing.Care {
	rules := d.Rules(n)
	p := d.observe(n, rules)
	p.Node.Claims = append(p.Node.Claims, d.Kube.Claims(n.Name, census.Now)...)
	d.Requests.SetPause(&p.Node, n, d.Requests.Pause(n.Name, rules.Group))
	care := rules.Treat(p, *census)
	if care.Do == fencing.NoTreatment && p.Cordon != fencing.OurCordon {
		return care
	}
	done, err := d.act(ctx, n, rules, census)
	if err == nil {
		return done
	}
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("permission denied; apply config/rbac/drain: %w", err)
	}
	d.People.Again.Warn("failed to handle a degraded node; retrying", zap.String("node", n.Name), zap.Error(err))
	return fencing.Care{Reason: fencing.ReasonIll, Message: "nodefence failed to handle the degraded node, and is retrying: " + err.Error()}
}

// treat judges anew by what the API server itself has, and acts within the leader's lease (S4, S8).
func (d *Drainer) act(ctx context.Context, cached *corev1.Node, rules fencing.Illness, census *fencing.Census) (fencing.Care, error) {
	if err := d.Election.MayAct(kube.PatchDeadline); err != nil {
		return fencing.Care{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	n, err := d.Kube.Client.CoreV1().Nodes().Get(ctx, cached.Name, metav1.GetOptions{})
	if err != nil {
		return fencing.Care{}, fmt.Errorf("read node %s: %w", cached.Name, err)
	}
	if n.ResourceVersion != cached.ResourceVersion {
		return fencing.Care{}, nil // the cache is behind, and the census with it
	}
	pauses, err := d.Requests.LivePauses(ctx)
	if err != nil {
		return fencing.Care{}, err
	}
	claims, err := d.Kube.LiveClaims(ctx, n.Name)
	if err != nil {
		return fencing.Care{}, err
	}
	p := d.observe(n, rules)
	p.Node.Claims = append(p.Node.Claims, claims...)
	d.Requests.SetPause(&p.Node, n, requests.Longest(pauses, n.Name, rules.Group, d.Clock.Now(), d.Clock.Ours))
	care := rules.Treat(p, *census)
	if care.Do == fencing.NoTreatment {
		return care, nil
	}
	if err := d.Election.Confirm(ctx); err != nil {
		return fencing.Care{}, err
	}
	switch care.Do {
	case fencing.EvictPods:
		return d.evict(ctx, n, care)
	case fencing.SetCordon: // it takes its place whatever the answer is
		d.records[n.Name].sentFor = n.ResourceVersion
		census.Cordons(n.Name)
	}
	return care, d.Kube.PatchNode(kube.Urgently(ctx), n.Name, kube.CordonPatch(n, care.Do, d.Clock.Now()))
}

func (d *Drainer) evict(ctx context.Context, n *corev1.Node, care fencing.Care) (fencing.Care, error) {
	pods, err := d.Kube.Residents(ctx, n.Name)
	if err != nil {
		return care, err
	}
	_, cordonedAt := kube.CordonOf(n)
	var evictions errgroup.Group
	evictions.SetLimit(maxEvictions)
	left := make([]string, len(pods))
	for i := range pods {
		pod := &pods[i]
		left[i] = pod.Namespace + "/" + pod.Name
		r := fencing.Resident{CreatedAt: d.Clock.Ours(pod.CreationTimestamp.Time), Owned: metav1.GetControllerOfNoCopy(pod) != nil, Leaving: pod.DeletionTimestamp != nil}
		if r.Evicted(cordonedAt) {
			evictions.Go(func() error { return d.Kube.Evict(ctx, pod) })
		}
	}
	slices.Sort(left)
	return care.Left(left, d.Clock.Now().Sub(cordonedAt)), evictions.Wait()
}

// tell has people told what is new, and closes the chart of a node that is well.
func (d *Drainer) report(node string, care fencing.Care) {
	c := d.records[node]
	e := fencing.Entry{At: d.Clock.Now(), Severity: fencing.Warning, Reason: care.Reason, Message: care.Message}
	wait := quietFor
	switch {
	case care.Reason == "":
		return
	case care.Reason == fencing.ReasonWell:
		delete(d.records, node)
		e.Severity = fencing.Info
		if c.reported.Reason == "" {
			return
		}
	case care.Reason == c.reported.Reason && care.Message == c.reported.Message:
		wait = remindEvery
	}
	if e.At.Sub(c.reportedAt[e.Reason]) >= wait {
		c.reported = e
		c.reportedAt[e.Reason] = e.At
		d.People.Illness(node, c.uid, c.group, e)
	}
}
