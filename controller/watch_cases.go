package controller

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"time"

	"go.uber.org/zap"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// caseStub is the part of a FencingCase that the watch caches. It is small because many closed
// cases are retained.
type caseStub struct {
	metav1.TypeMeta
	metav1.ObjectMeta
	node       string
	statusless bool
	// closed is zero while the case is open.
	closed time.Time
	// summary is set if the case has been reduced to a summary.
	summary bool
}

// DeepCopyObject implements runtime.Object.
func (s *caseStub) DeepCopyObject() runtime.Object {
	out := *s
	s.DeepCopyInto(&out.ObjectMeta)
	return &out
}

func stubOf(fc *v1alpha1.FencingCase) *caseStub {
	s := &caseStub{
		ObjectMeta: metav1.ObjectMeta{Name: fc.Name, UID: fc.UID, ResourceVersion: fc.ResourceVersion},
		node:       fc.Spec.NodeName, statusless: reflect.ValueOf(fc.Status).IsZero(), summary: fc.Status.SummarizedAt != nil,
	}
	if at := fc.Status.ClosedAt; at != nil && fc.Status.State == fencing.Closed.String() {
		s.closed = at.UTC()
	}
	return s
}

// trimCase is stubOf for a watched case, which may not decode.
func trimCase(o any) (any, error) {
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		return o, nil
	}
	node, _, _ := unstructured.NestedString(u.Object, "spec", "nodeName")
	closed := time.Time{}
	if state, _, _ := unstructured.NestedString(u.Object, "status", "state"); state == fencing.Closed.String() {
		text, _, _ := unstructured.NestedString(u.Object, "status", "closedAt")
		if at, err := time.Parse(time.RFC3339, text); err == nil {
			closed = at
		}
	}
	_, summary, _ := unstructured.NestedFieldNoCopy(u.Object, "status", "summarizedAt")
	return &caseStub{closed: closed, summary: summary, ObjectMeta: metav1.ObjectMeta{Name: u.GetName(), UID: u.GetUID(), ResourceVersion: u.GetResourceVersion()}, node: node, statusless: u.Object["status"] == nil}, nil
}

// statuslessByNode indexes the cases that have no status by node.
func statuslessByNode(o any) ([]string, error) {
	if s, ok := o.(*caseStub); ok && s.statusless {
		return []string{s.node}, nil
	}
	return nil, nil
}

// caseSeen schedules a reconcile for the node of a newly created case.
func (c *Controller) caseSeen(s *caseStub) {
	if s.statusless {
		c.queue.AddAfter(s.node, kube.StoreDeadline)
	}
}

// adoptStatusless loads a case whose creation succeeded although the response was lost. If the node
// has recovered since, nothing else would close that case.
func (c *Controller) adoptStatusless(ctx context.Context, node string) {
	stubs, err := kube.ByNode[*caseStub](c.caseWatch.GetIndexer(), node)
	if err == nil && len(stubs) > 0 {
		c.reload(ctx, node, stubs[0].Name)
	}
}

// caseDeleted forgets a deleted case. Deleting a case also restores trust in the node's providers
// (S11).
func (c *Controller) caseDeleted(s *caseStub) {
	kase, _ := c.memory.Cases.Get(s.node)
	if c.memory.Cases.Forget(s.node, string(s.UID)) {
		c.memory.Paths.ClearContradictions(s.node)
		c.log.Warn("an open case was deleted; re-evaluating the node", zap.String("node", s.node), zap.String("case", s.Name))
		if kase.Name == s.Name {
			c.reporter.Notifier.Notify(message.OfDeleted(kase, c.clock.Now()))
		}
		c.queue.Add(s.node)
	}
}

// watchCases starts the watch of cases. stop waits for it to end after ctx does.
func (c *Controller) watchCases(ctx context.Context) (stop func(), err error) {
	c.caseWatch = cache.NewSharedIndexInformer(c.caseSource.listWatch(), &unstructured.Unstructured{}, 0, cache.Indexers{kube.NodeIndex: statuslessByNode})
	if err := c.caseWatch.SetTransform(trimCase); err != nil {
		return nil, fmt.Errorf("watch cases: %w", err)
	}
	if err := kube.Handle(c.caseWatch, c.caseSeen, c.caseDeleted); err != nil {
		return nil, fmt.Errorf("watch cases: %w", err)
	}
	var done sync.WaitGroup
	done.Go(func() { c.caseWatch.RunWithContext(ctx) })
	return done.Wait, nil
}
