package story

import (
	"context"
	"fmt"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// Crashes kills and restarts the controller in each state of a case, and checks that it resumes the case.
func Crashes(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("Controller crash in every case state", "nodefence is killed in each state of a case for "+n.Name+", and resumes the case after each restart.")
	if err := w.inEachState(ctx, n, app, func(unblock func() error) error {
		w.KillNodefence()
		if err := unblock(); err != nil {
			return err
		}
		return w.StartNodefence(ctx)
	}); err != nil {
		return err
	}
	return w.GroundTruth()
}

// inEachState takes one case through every state, and checks that it survives a call to interrupt in each. Realistic
// faults prolong the short-lived states: a BMC that ignores commands, and a missing permission. interrupt must stop
// nodefence, call unblock to clear the fault, and start nodefence again.
func (w *World) inEachState(ctx context.Context, n *Node, app string, interrupt func(unblock func() error) error) error {
	bmc, ok := n.BMC.(*redfishBMC)
	if !ok {
		return failf("the scenario needs a Redfish BMC on %s", n.Name)
	}
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	bmc.Set(redfishbmc.IgnoresReset)
	since := w.fail(n, "%s hangs, and its BMC ignores commands", n.Machine.Hang)
	steps := []struct {
		state  string
		before func() error // lets the case reach the state
		after  func() error // lets the case leave the state
	}{
		{state: "Suspected", after: func() error { return w.SetMode("Fence") }},
		{state: "PoweringOff", after: func() error { bmc.Clear(); return w.allowNodePatches(ctx, false) }},
		{state: "Tainting", after: func() error { return w.allowNodePatches(ctx, true) }},
		{state: "Tainted", after: func() error { return nil }},
		{state: "Recovering", before: func() error {
			if err := w.awaitFailover(ctx, n, app, since); err != nil {
				return err
			}
			w.Timeline.Add("machine", "%s is powered on", n.Name)
			return n.Machine.PowerOn("the story")
		}, after: func() error { return w.allowNodePatches(ctx, false) }},
		{state: "Untainting", after: func() error { return w.allowNodePatches(ctx, true) }},
	}
	for _, s := range steps {
		if s.before != nil {
			if err := s.before(); err != nil {
				return err
			}
		}
		fc, err := w.WaitCase(ctx, n, since, s.state, inState(s.state))
		if err != nil {
			return err
		}
		w.Timeline.Add("scenario", "interrupted in state %s (%s)", s.state, fc.Name)
		if err := interrupt(s.after); err != nil {
			return err
		}
		again, err := w.WaitCase(ctx, n, since, "present after the restart", func(*v1alpha1.FencingCase) bool { return true })
		if err != nil {
			return err
		}
		if again.Name != fc.Name {
			return failf("after a restart in state %s: got case %s, want %s", s.state, again.Name, fc.Name)
		}
	}
	closed, err := w.WaitCase(ctx, n, since, "closed", inState("Closed"))
	if err != nil {
		return err
	}
	if err := w.expectOnce(closed, "TaintApplied", "WorkloadsGone", "TaintGone", "NodeRecovered"); err != nil {
		return err
	}
	if err := w.SetMode("Confirm"); err != nil {
		return err
	}
	return w.WaitReady(ctx, n)
}

// expectOnce checks that each reason appears exactly once in the case's timeline.
func (w *World) expectOnce(fc *v1alpha1.FencingCase, reasons ...string) error {
	for _, r := range reasons {
		count := 0
		for _, e := range fc.Status.Timeline {
			if e.Reason == r {
				count++
			}
		}
		if count != 1 {
			return failf("%s appears %d times in the timeline of %s, want once", r, count, fc.Name)
		}
	}
	return nil
}

// allowNodePatches grants or revokes nodefence's permission to patch nodes.
func (w *World) allowNodePatches(ctx context.Context, may bool) error {
	roles := w.Cluster.Admin.RbacV1().ClusterRoles()
	role, err := roles.Get(ctx, namespace, metav1.GetOptions{})
	if err != nil {
		return err
	}
	verbs := []string{"get", "list", "watch"}
	if may {
		verbs = append(verbs, "patch")
	}
	for i := range role.Rules {
		if isNodes(role.Rules[i]) {
			role.Rules[i].Verbs = verbs
		}
	}
	if _, err := roles.Update(ctx, role, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("permission to patch nodes: %w", err)
	}
	w.Timeline.Add("operator", "permission to patch nodes: %t", may)
	// Wait until the authorizer's cache has the change.
	return w.retry(ctx, "the changed permission", func() error {
		review, err := w.Cluster.Admin.AuthorizationV1().SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{
			Spec: authorizationv1.SubjectAccessReviewSpec{
				User:               "system:serviceaccount:" + namespace + ":nodefence",
				ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "patch", Resource: "nodes"},
			},
		}, metav1.CreateOptions{})
		if err == nil && review.Status.Allowed != may {
			return failf("the API server still reports the permission to patch nodes as %t", !may)
		}
		return err
	})
}

func isNodes(r rbacv1.PolicyRule) bool { return len(r.Resources) == 1 && r.Resources[0] == "nodes" }
