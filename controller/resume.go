package controller

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// loadCases lists all cases from the API server and resumes the open ones.
func (c *Controller) loadCases(ctx context.Context) error {
	all, err := c.caseSource.load(ctx)
	if err != nil {
		return err
	}
	open := map[string]*memory.OpenCase{}
	known := map[string]bool{}
	for _, u := range all.unreadable {
		known[u.GetName()] = true
		c.recallPowerOffs(u)
		if state, _ := u.Text("status", "state"); state != fencing.Closed.String() { // A closed case needs no action.
			c.blockUnreadable(u)
		}
	}
	for _, fc := range all.readable {
		known[fc.Name] = true
		if at := fc.Status.BrokenPowerOffAt; at != nil {
			c.kubelets.BrokenPowerOffs.Add(fc.Name, at.UTC(), c.clock.Now())
		}
		if at := fc.Status.SilentPowerOffAt; at != nil {
			c.kubelets.AutoPowerOffs.Add(fc.Name, at.UTC(), c.clock.Now())
		}
		kase, err := readCase(fc)
		if err != nil && fc.Status.State == fencing.Closed.String() {
			continue // A closed case needs no action, even if a later version wrote it.
		}
		if err != nil {
			// An unreadable case blocks only its own node.
			c.block(fc, err)
			continue
		}
		c.reporter.Resumed(kase)
		if !kase.Open() {
			c.reopenWorkloads(kase, fc)
			c.kubelets.CountFailures(&kase)
		}
		if !kase.Open() || c.memory.Cases.IsBlocked(kase.Node) {
			continue
		}
		// The newest case wins, but one without a status may be a delayed create.
		if other := open[kase.Node]; other != nil && (fc.Status.State == "" || other.Stored.Status.State != "" && other.Case.OpenedAt.After(kase.OpenedAt)) {
			continue
		}
		open[kase.Node] = memory.NewOpenCase(kase.TakenOver(), fc)
		if kase.State == fencing.Tainting || !kase.Taint.WithdrawnAt.IsZero() {
			c.pendingTaints.Store(kase.Node, true)
		}
		c.queue.Add(kase.Node)
	}
	c.reporter.Settle(func(caseName string) bool { return known[caseName] }, c.kube.Exists)
	c.memory.Machines.MarkFailed(c.reporter.WarnedMachines())
	c.memory.Cases.Reset(open)
	for _, kase := range c.memory.Cases.Open() {
		c.log.Info("case resumed", zap.String("node", kase.Node), zap.String("case", kase.Name), zap.Stringer("state", kase.State))
		c.repeatAlert(kase)
	}
	return nil
}

// countResumed adds what the resumed cases have established to the counts of nodes. Otherwise a new leader would count
// the nodes of machines that are proved off towards a storm (S6).
func (c *Controller) countResumed() {
	for _, kase := range c.memory.Cases.Open() {
		if n, ok := c.kube.Node(kase.Node); ok && string(n.UID) == kase.NodeUID {
			c.memory.Nodes.Judge(&fencing.Observation{Node: kube.NodeFacts(n), LeaderSince: c.termBegan}, kase)
			c.memory.Nodes.CheckDrain(n.Name, c.kube.Empty)
		}
	}
}

// reopenWorkloads resumes tracking a closed case. No case records attachments that outlived their Node, so if they went
// while there was no leader, their alert is ended here.
func (c *Controller) reopenWorkloads(kase fencing.Case, fc *v1alpha1.FencingCase) {
	c.workloads.Reopen(fc)
	if o := fc.Status.Outcome; o == nil || o.Reason != string(fencing.ReasonClosedNodeDeleted) || fc.Status.SummarizedAt != nil {
		return
	}
	losses := slices.DeleteFunc(c.workloads.Losses(), func(l message.Loss) bool { return l.Case.Name != kase.Name })
	if n, _ := message.OfStuck(kase, losses, c.clock.Now()); n.Over {
		n.Quiet = true
		c.reporter.Notifier.Notify(n)
	}
}

// readCase converts a stored case. A case without a status was created by a leader that then
// stopped. It is resumed as Suspected, so that it is eventually closed.
func readCase(fc *v1alpha1.FencingCase) (fencing.Case, error) {
	kase, err := fc.ToCase()
	if err != nil || kase.State != fencing.NoCase {
		return kase, err
	}
	if !reflect.DeepEqual(fc.Status, v1alpha1.FencingCaseStatus{}) {
		return fencing.Case{}, fmt.Errorf("fencing case %s: status.state is empty, but other status fields are set", fc.Name)
	}
	kase.State, kase.OpenedAt = fencing.Suspected, fc.CreationTimestamp.UTC()
	return kase, nil
}

// block stops all action on a node whose case is unreadable, because it is unknown what the case
// has already done.
func (c *Controller) block(fc *v1alpha1.FencingCase, err error) {
	c.memory.Cases.Block(fc.Spec.NodeName, string(fc.UID))
	c.log.Error("case is unusable; its node will not be fenced until the case is deleted",
		zap.String("node", fc.Spec.NodeName), zap.String("case", fc.Name), zap.Error(err))
	ref := &corev1.ObjectReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: "FencingCase", Name: fc.Name, UID: fc.UID}
	c.reporter.Event(ref, corev1.EventTypeWarning, "CaseUnusable", "nodefence will not act on node "+fc.Spec.NodeName+" until you delete this unusable case: "+err.Error())
}

// blockUnreadable calls block for an object that does not decode as a FencingCase.
func (c *Controller) blockUnreadable(u kube.Unreadable) {
	fc := &v1alpha1.FencingCase{ObjectMeta: metav1.ObjectMeta{Name: u.GetName(), UID: u.GetUID()}}
	fc.Spec.NodeName, _ = u.Text("spec", "nodeName")
	c.block(fc, u.Err)
}
