package controller

import (
	"context"
	"time"

	"go.uber.org/zap"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// caseStub is what the watch of cases keeps of each: enough to see that one was
// deleted, however many are kept as a record.
type caseStub struct {
	metav1.TypeMeta
	metav1.ObjectMeta
	node string
	// begun: it has no status yet.
	statusless bool
	// closed is when it was closed; zero while it is open.
	closed time.Time
	// summary: it was cut to one.
	summary bool
}

// DeepCopyObject copies the stub.
func (s *caseStub) DeepCopyObject() runtime.Object {
	out := *s
	s.DeepCopyInto(&out.ObjectMeta)
	return &out
}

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

// begunOn is the index of the cases without a status by their nodes.
func statuslessByNode(o any) ([]string, error) {
	if s, ok := o.(*caseStub); ok && s.statusless {
		return []string{s.node}, nil
	}
	return nil, nil
}

// caseSeen looks at a node again whose case has just been created.
func (c *Controller) caseSeen(s *caseStub) {
	if s.statusless {
		c.queue.AddAfter(s.node, kube.StoreDeadline)
	}
}

// findBegun takes over a case that was created although the answer to that was lost,
// of a node that came back meanwhile: nobody else would ever close it.
func (c *Controller) adoptStatusless(ctx context.Context, node string) {
	stubs, err := kube.ByNode[*caseStub](c.caseWatch.GetIndexer(), node)
	if err == nil && len(stubs) > 0 {
		c.reload(ctx, node, stubs[0].Name)
	}
}

// caseDeleted forgets a case that somebody deleted: how a person says that a
// provider may be believed again (S11).
func (c *Controller) caseDeleted(s *caseStub) {
	kase, _ := c.memory.Cases.Get(s.node)
	if c.memory.Cases.Forget(s.node, string(s.UID)) {
		c.memory.Statements.Believe(s.node)
		c.log.Warn("an open case was deleted; re-evaluating the node", zap.String("node", s.node), zap.String("case", s.Name))
		if kase.Name == s.Name {
			c.reporter.Notifier.Tell(message.OfDeleted(kase, c.clock.Now()))
		}
		c.queue.Add(s.node)
	}
}
