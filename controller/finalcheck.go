package controller

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/tasks/requests"
	"github.com/nodefence/nodefence/fencing"
)

// errForbidden means that the final safety check rejected an action.
var errForbidden = errors.New("blocked by the final safety check")

// errAlreadyDone means that the Node already has the change, but the cache is behind.
var errAlreadyDone = errors.New("the Node has already been changed")

// maxFinalChecks bounds the retries when the Node changes after the check. Kubernetes writes to a
// newly NotReady node several times within milliseconds.
const maxFinalChecks = 5

// withFinalCheck performs an irreversible action within the leader's lease, if the final safety check
// allows it (S4, S8).
func (c *Controller) withFinalCheck(ctx context.Context, kase fencing.Case, action fencing.ActionKind, do func(context.Context, *corev1.Node) error) error {
	deadline := c.actionDeadline(kase.Node)
	if err := c.election.MayAct(deadline); err != nil {
		return fmt.Errorf("%s of node %s: %w", action, kase.Node, err)
	}
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	if deadline > kube.PatchDeadline {
		var stop func()
		ctx, stop = c.whilePermitted(ctx, kase, action)
		defer stop()
	}
	var changed error
	for range maxFinalChecks {
		n, err := c.finalCheck(ctx, kase, action)
		if errors.Is(err, errAlreadyDone) {
			return nil
		}
		if errors.Is(err, errForbidden) {
			// Often a cache is behind, or a reading has expired. The case is decided again.
			c.latency.Forbidden(kase.Node)
			c.retryLog.Warn("action not performed", zap.String("node", kase.Node), zap.String("case", kase.Name), zap.Stringer("action", action), zap.Error(err))
			return nil
		}
		if err != nil {
			return err
		}
		changed = c.timeWrite(ctx, kase.Node, func(ctx context.Context) error { return do(ctx, n) })
		if !errors.Is(changed, kube.ErrChanged) {
			return changed
		}
	}
	return fmt.Errorf("%s failed %d times in a row: %w", action, maxFinalChecks, changed)
}

// liveState is a node's state as read from the API server, bypassing the caches.
type liveState struct {
	node             *corev1.Node
	lease            fencing.LeaseFacts
	claims           []fencing.Claim
	workloads        fencing.Workloads
	stopping         []fencing.StoppingPod
	granted          []fencing.Request
	detectorRequests []fencing.DetectorRequest
	pauses           []*v1alpha1.FencingRequest
}

// readLive reads everything that an action depends on. It reads concurrently, because on a slow API
// server the first response would be stale before the last arrived.
func (c *Controller) readLive(ctx context.Context, kase fencing.Case, action fencing.ActionKind) (l liveState, err error) {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		l.node, err = c.kube.Client.CoreV1().Nodes().Get(ctx, kase.Node, metav1.GetOptions{})
		if err != nil {
			return fmt.Errorf("read node %s: %w", kase.Node, err)
		}
		return nil
	})
	g.Go(func() error { return c.guard.Confirm(ctx) })
	g.Go(func() (err error) { l.lease, err = c.liveLease(ctx, kase.Node); return err })
	g.Go(func() (err error) { l.granted, err = c.requests.Granted(ctx, kase); return err })
	g.Go(func() (err error) { l.pauses, err = c.requests.LivePauses(ctx); return err })
	g.Go(func() error { l.detectorRequests = c.detectors.Live(ctx, kase.Node); return nil })
	if action != fencing.ActionUntaint {
		g.Go(func() (err error) { l.claims, err = c.kube.LiveClaims(ctx, kase.Node); return err })
	}
	if action == fencing.ActionUntaint || action == fencing.ActionPowerOn || action == fencing.ActionDeleteNode {
		g.Go(func() (err error) {
			l.workloads, err = c.kube.LiveWorkloads(ctx, kase.Node, kase.Taint.Effect)
			return err
		})
	}
	if action == fencing.ActionPowerOff && kase.Live && !kase.BrokenPowerOffAt.IsZero() {
		g.Go(func() (err error) {
			l.stopping, err = c.kube.LiveStoppingPods(ctx, kase.Node, c.kubelets.UpSince(kase.Node, c.clock.Now()))
			return err
		})
	}
	err = g.Wait()
	return l, err
}

// finalCheck is the final safety check (S4): it runs fencing.Check on the live state. It returns the
// Node as read, whose resource version is the precondition of the action.
func (c *Controller) finalCheck(ctx context.Context, kase fencing.Case, action fencing.ActionKind) (*corev1.Node, error) {
	answered := c.latency.TimeAPICall(kase.Node)
	var l liveState
	storage, err := c.storage.Live(ctx, &kase, action) // It is slow, so it precedes the read of the Node and its Lease.
	if err == nil {
		l, err = c.readLive(ctx, kase, action)
	}
	answered()
	if err != nil {
		return nil, fmt.Errorf("final safety check before %s: %w", action, err)
	}
	n := l.node
	if action == fencing.ActionTaint && kase.Name != "" && kube.NodeFacts(n).Taint.Case == kase.Name {
		return nil, errAlreadyDone
	}
	if action == fencing.ActionCompleteTaint && !kube.NodeFacts(n).Taint.Deferred {
		return nil, errAlreadyDone
	}
	if action == fencing.ActionNotReady && kube.ReadyStatus(n) == fencing.ReadyUnknown {
		return nil, errAlreadyDone
	}
	o := fencing.Observation{Node: kube.NodeFacts(n), Workloads: l.workloads, RereadRequests: l.granted, DetectorRequests: l.detectorRequests, Storage: storage}
	o.Node.DumpSeenAt = c.clock.At(c.dumps.SeenFrom(n))
	o.Node.HostsController = kase.Node == c.ownNode
	o.Node.Claims = append(o.Node.Claims, l.claims...)
	a := c.prober.Assign(n, kase)
	o.Sources = a.Sources()
	o.Unaddressed = a.Problem
	o.Port = c.prober.Ports.Facts(&kase)
	o.Cluster = c.clusterFacts(kase.Node)
	o.Lease = c.memory.Renewals.Get(kase.Node) // Only the history of renewals shows whether they contradict a path.
	c.prober.AddTo(&o)
	o.Lease = l.lease
	if action == fencing.ActionPowerOff {
		if !kase.Live {
			o.Successor = c.successor(n)
		}
		if err := c.addLiveQuorum(ctx, &o); err != nil {
			return nil, fmt.Errorf("final safety check before %s: %w", action, err)
		}
		c.countInAction(&o, c.memory.Cases.InAction(kase.Node, c.clock.Now()))
		if kase.Live && a.Policy.PowerOffWhenBroken {
			o.Workloads = c.kube.Workloads(ctx, kase.Node, a.Policy.TaintEffect)
		}
		o.Health = c.healthFacts(&o.Node, &kase, &a)
		o.Health.Stopping = l.stopping
		if seen := c.memory.Renewals.Get(kase.Node).SeenAt; seen.After(o.Lease.SeenAt) {
			o.Lease.SeenAt = seen // A heartbeat arrived while the other reads were in flight.
		}
	}
	if action == fencing.ActionRenewTaint {
		o.Workloads = c.kube.Workloads(ctx, kase.Node, kase.Taint.Effect)
	}
	c.memory.Mailbox.Peek(kase.Node, &o) // Readings that arrived since the decision count too.
	o.Now, o.LeaderSince = c.clock.Now(), c.termBegan
	c.requests.SetPause(&o.Node, n, requests.Longest(l.pauses, kase.Node, a.Policy.Group, o.Now, c.clock.FromWallTime))
	o.Node.NotReadySeenAt = c.memory.Nodes.NotReadySince(kase.Node)
	violations := fencing.Check(a.Policy, kase, o, action)
	if len(violations) == 0 {
		return n, nil
	}
	errs := make([]error, 0, len(violations)+1)
	errs = append(errs, fmt.Errorf("%s of node %s: %w", action, kase.Node, errForbidden))
	for _, v := range violations {
		c.metrics.Refused.WithLabelValues(action.String(), v.Rule).Inc()
		errs = append(errs, v)
	}
	return nil, errors.Join(errs...)
}

// stillIntended returns an error if the case or the node's boot has changed since the power command
// was intended. That may happen during the final safety check, and a power command has no resource
// version to reject it (S5).
func (c *Controller) stillIntended(kase fencing.Case) error {
	n, exists := c.kube.Node(kase.Node)
	rebooted := exists && n.Status.NodeInfo.BootID != kase.BootID
	if rebooted && !kase.Live && kase.State == fencing.PoweringOffMachine { // Such a case stays open, in case the command was sent.
		return fmt.Errorf("power command for node %s: %w: the node has rebooted", kase.Node, errForbidden)
	}
	now, _ := c.memory.Cases.Get(kase.Node)
	// On a slow API server, the case may already have recorded the attempt as lost.
	if !now.PowerOff.EndedAt.Equal(kase.PowerOff.EndedAt) || !now.PowerOn.EndedAt.Equal(kase.PowerOn.EndedAt) {
		return fmt.Errorf("power command for node %s: %w: the attempt has timed out", kase.Node, errForbidden)
	}
	if now.Name != kase.Name || now.State != kase.State || !now.PowerOff.IntendedAt.Equal(kase.PowerOff.IntendedAt) ||
		!now.PowerOn.IntendedAt.Equal(kase.PowerOn.IntendedAt) || !reflect.DeepEqual(now.Requests, kase.Requests) {
		return fmt.Errorf("power command for node %s: %w: its case has changed", kase.Node, errForbidden)
	}
	return nil
}

func (c *Controller) liveLease(ctx context.Context, node string) (fencing.LeaseFacts, error) {
	l, err := c.kube.Client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return fencing.LeaseFacts{}, nil
	}
	if err != nil {
		return fencing.LeaseFacts{}, fmt.Errorf("read the Lease of node %s: %w", node, err)
	}
	f := kube.LeaseFacts(l)
	if f.Exists {
		f.Direct = true
		f.SeenAt = c.memory.Renewals.Observe(node, f, c.clock.Now())
		known := c.memory.Renewals.Get(node)
		f.Inherited, f.Unwatched, f.WentOff = known.Inherited, known.Unwatched, known.WentOff
	}
	return f, nil
}
