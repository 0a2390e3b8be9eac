package drill

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/controller/reporting"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// observeTimeout is short, because the API server that a request went to may be the one that has failed.
const observeTimeout = 10 * time.Second

// observation is the state of the cluster at one time.
type observation struct {
	// now is by the local clock. The other times are by other clocks, so they are only compared with themselves.
	now time.Time
	// node is zero if the Node was deleted.
	node fencing.NodeFacts
	// renewedAt is the renewal time in the node's Lease.
	renewedAt time.Time
	// kase is the node's latest case since the drill began, or zero.
	kase   fencing.Case
	canary canaryState
	// canaryDetail is the node of a moved canary, or the problem of one that has left.
	canaryDetail string
	// pagedBy is a paging channel that has accepted a page about the case, or empty. outages are the failing channels.
	pagedBy string
	outages []message.ChannelOutage
}

type canaryState int

const (
	// canaryRunning means that the original pod is in the phase Running, which does not change when its machine fails.
	canaryRunning canaryState = iota
	// canaryStopping means that the original pod is being deleted or has ended.
	canaryStopping
	// canaryLeft means that the original pod is gone, and its replacement is not running.
	canaryLeft
	// canaryMoved means that the replacement is running.
	canaryMoved
)

// observer makes the observations of one drill.
type observer struct {
	*drill
	canary   canary
	lastCase fencing.Case
	// readsPages is set if the drill expects a page.
	readsPages bool
}

// observe reads effects before their causes: the pod, then the Node, then the case. An effect is therefore never seen
// without its cause.
func (ob *observer) observe(ctx context.Context) (o observation, err error) {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	pod, err := ob.pod(ctx, ob.canary.pod)
	if err != nil {
		return o, err
	}
	o.canary, o.canaryDetail = ob.stateOf(ctx, pod)
	if err := ob.readNode(ctx, &o); err != nil {
		return o, err
	}
	if err := ob.readCase(ctx); err != nil {
		return o, err
	}
	o.now, o.kase = time.Now(), ob.lastCase
	if ob.readsPages {
		err = ob.readPages(ctx, &o)
	}
	return o, err
}

func (ob *observer) readNode(ctx context.Context, o *observation) error {
	n, err := ob.api.CoreV1().Nodes().Get(ctx, ob.node, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	lease, err := ob.nodeLease(ctx)
	o.node, o.renewedAt = kube.NodeFacts(n), lease.RenewedAt
	return err
}

// readPages reads the leader's record of its deliveries.
func (ob *observer) readPages(ctx context.Context, o *observation) error {
	lease, err := ob.api.CoordinationV1().Leases(ob.namespace).Get(ctx, kube.StormLease, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	record := []byte(lease.Annotations[reporting.SentAnnotation])
	o.pagedBy = notify.PagedBy(record, o.kase.Name)
	o.outages = notify.ChannelOutages(record)
	return nil
}

func (ob *observer) stateOf(ctx context.Context, pod *corev1.Pod) (canaryState, string) {
	original := pod != nil && pod.UID == ob.canary.uid
	switch {
	case original && isRunning(pod):
		return canaryRunning, ""
	case original:
		return canaryStopping, ""
	case isRunning(pod):
		return canaryMoved, pod.Spec.NodeName
	}
	return canaryLeft, ob.whyNotRunning(ctx, pod)
}

// readCase follows an open case until it has closed, and otherwise looks for a new one.
func (ob *observer) readCase(ctx context.Context) error {
	if ob.lastCase.Open() {
		stored, err := kube.NewCaseClient(ob.dynamic).Get(ctx, ob.lastCase.Name)
		if apierrors.IsNotFound(err) {
			ob.lastCase = fencing.Case{}
			return nil
		}
		if err != nil {
			return err
		}
		c, err := stored.ToCase()
		if err == nil {
			ob.lastCase = c
		}
		return err
	}
	cases, err := ob.listCases(ctx, openCases)
	for i := range cases {
		if c := &cases[i]; c.Node == ob.node && c.Open() {
			ob.lastCase = *c
		}
	}
	return err
}
