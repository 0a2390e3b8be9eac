package degraded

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
	"github.com/nodefence/nodefence/controller/tasks/requests"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// maxEvictions bounds concurrent evictions. Running several keeps a slow one from blocking the
	// rest.
	maxEvictions = 8
	// quietFor suppresses a repeated reason, so that a flapping condition does not flood operators.
	// remindEvery is when an unchanged report is repeated (S14).
	quietFor, remindEvery = 15 * time.Minute, 24 * time.Hour
)

// reconcile decides from the caches. It calls the API server only if there is something to do, or
// the cordon is nodefence's.
func (d *Drainer) reconcile(ctx context.Context, n *corev1.Node, counts *fencing.HealthCounts) fencing.DrainDecision {
	rules := d.Rules(n)
	d.records[n.Name].unattended = rules.PowerOff
	p := d.observe(n, rules)
	p.Node.Claims = append(p.Node.Claims, d.Kube.Claims(n.Name, counts.Now)...)
	d.Requests.SetPause(&p.Node, n, d.Requests.Pause(n.Name, rules.Group))
	decision := rules.Decide(p, *counts)
	if decision.Do == fencing.NoDrainAction && p.Cordon != fencing.OurCordon {
		return decision
	}
	done, err := d.act(ctx, n, rules, counts)
	if err == nil {
		return done
	}
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("permission denied; set the Helm value drain or, without Helm, run `nodefence manifests rbac/drain/drain.yaml | kubectl apply -f -`: %w", err)
	}
	d.Reporter.RetryLog.Warn("failed to handle a degraded node; retrying", zap.String("node", n.Name), zap.Error(err))
	return fencing.DrainDecision{Reason: fencing.ReasonIll, Message: "nodefence failed to handle the degraded node, and is retrying: " + err.Error()}
}

// act decides again from the API server's state, and acts within the leader's lease (S4, S8).
func (d *Drainer) act(ctx context.Context, cached *corev1.Node, rules fencing.DegradedPolicy, counts *fencing.HealthCounts) (fencing.DrainDecision, error) {
	if err := d.Election.MayAct(kube.PatchDeadline); err != nil {
		return fencing.DrainDecision{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	n, err := d.Kube.Client.CoreV1().Nodes().Get(ctx, cached.Name, metav1.GetOptions{})
	if err != nil {
		return fencing.DrainDecision{}, fmt.Errorf("read node %s: %w", cached.Name, err)
	}
	if n.ResourceVersion != cached.ResourceVersion {
		return fencing.DrainDecision{}, nil // The cache, and therefore the counts, are stale.
	}
	pauses, err := d.Requests.LivePauses(ctx)
	if err != nil {
		return fencing.DrainDecision{}, err
	}
	claims, err := d.Kube.LiveClaims(ctx, n.Name)
	if err != nil {
		return fencing.DrainDecision{}, err
	}
	p := d.observe(n, rules)
	p.Node.Claims = append(p.Node.Claims, claims...)
	d.Requests.SetPause(&p.Node, n, requests.Longest(pauses, n.Name, rules.Group, d.Clock.Now(), d.Clock.FromWallTime))
	decision := rules.Decide(p, *counts)
	if decision.Do == fencing.NoDrainAction {
		return decision, nil
	}
	if err := d.Election.Confirm(ctx); err != nil {
		return fencing.DrainDecision{}, err
	}
	switch decision.Do {
	case fencing.EvictPods:
		return d.evict(ctx, n, decision)
	case fencing.SetCordon: // It counts against the budget even if the patch fails.
		d.records[n.Name].sentFor = n.ResourceVersion
		counts.AddCordon(n.Name)
	}
	return decision, d.Kube.PatchNode(kube.WithoutRateLimit(ctx), n.Name, kube.CordonPatch(n, decision.Do, d.Clock.Now()))
}

func (d *Drainer) evict(ctx context.Context, n *corev1.Node, decision fencing.DrainDecision) (fencing.DrainDecision, error) {
	pods, err := d.Kube.MovablePods(ctx, n.Name)
	if err != nil {
		return decision, err
	}
	_, cordonedAt := kube.CordonOf(n)
	var evictions errgroup.Group
	evictions.SetLimit(maxEvictions)
	left := make([]string, len(pods))
	for i := range pods {
		pod := &pods[i]
		left[i] = pod.Namespace + "/" + pod.Name
		r := fencing.MovablePod{CreatedAt: d.Clock.FromWallTime(pod.CreationTimestamp.Time), Owned: metav1.GetControllerOfNoCopy(pod) != nil, Leaving: pod.DeletionTimestamp != nil}
		if r.Evicted(cordonedAt) {
			evictions.Go(func() error { return d.Kube.Evict(ctx, pod) })
		}
	}
	slices.Sort(left)
	return decision.WithRemainingPods(left, d.Clock.Now().Sub(cordonedAt)), evictions.Wait()
}

// report sends a new or overdue report, and drops the record of a recovered node.
func (d *Drainer) report(node string, decision fencing.DrainDecision) {
	c := d.records[node]
	e := fencing.Entry{At: d.Clock.Now(), Severity: fencing.Warning, Reason: decision.Reason, Message: decision.Message}
	if c.unattended && decision.Reason == fencing.ReasonIllCordoned {
		e.Severity = fencing.Info
	}
	wait := quietFor
	switch {
	case decision.Reason == "":
		return
	case decision.Reason == fencing.ReasonWell:
		delete(d.records, node)
		e.Severity = fencing.Info
		if c.reported.Reason == "" {
			return
		}
	case decision.Reason == c.reported.Reason && decision.Message == c.reported.Message:
		wait = remindEvery
	}
	if e.At.Sub(c.reportedAt[e.Reason]) >= wait {
		c.reported = e
		c.reportedAt[e.Reason] = e.At
		d.Reporter.Degraded(node, c.uid, c.group, e)
	}
}
