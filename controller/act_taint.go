package controller

import (
	"context"
	"fmt"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/failover/podready"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/health"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/fencing"
)

// patchTaint applies or removes the out-of-service taint (S10).
func (c *Controller) patchTaint(ctx context.Context, kase fencing.Case, action fencing.ActionKind, deferred bool) error {
	if action == fencing.ActionTaint && c.memory.Cases.JustTainted(kase.Node, c.clock.Now()) {
		return nil // The cache is behind. Another check would only delay other taints.
	}
	return c.withFinalCheck(ctx, kase, action, func(ctx context.Context, n *corev1.Node) error {
		ops := kube.TaintPatch(n, kase)
		if deferred {
			ops = kube.DeferredTaintPatch(n, kase)
		}
		ok := true
		if action == fencing.ActionUntaint {
			ops, ok = kube.UntaintPatch(n)
		}
		if !ok {
			return nil
		}
		answered := c.latency.TimeAPICall(kase.Node)
		err := c.kube.PatchNode(ctx, kase.Node, ops)
		if deferred && podready.Denied(err) {
			// A site's policy may allow only NoExecute. If the Node has changed instead, this patch fails too.
			err = c.kube.PatchNode(ctx, kase.Node, kube.TaintPatch(n, kase))
		}
		answered()
		if err != nil {
			if action == fencing.ActionTaint && !health.Rejected(err) {
				c.pendingTaints.Store(kase.Node, true)
			}
			return err
		}
		if action == fencing.ActionTaint {
			c.pendingTaints.Delete(kase.Node)
			c.latency.Tainted(kase.Node)
			c.memory.Cases.Tainted(kase.Node, c.clock.Now())
		}
		c.log.Info("node patched", zap.String("node", kase.Node), zap.String("case", kase.Name), zap.Stringer("action", action))
		return nil
	})
}

// withdrawnAnnotation is set on a Node and removed again, only to change the Node's resource version.
const withdrawnAnnotation = "nodefence.io/out-of-service-withdrawn"

// revokeTaint makes sure that a taint's patch cannot arrive after the case has stopped intending it (S4).
//
// The API server may still apply a patch that timed out, or that an earlier leader sent. The patch tests the Node's resource
// version, so any change to the Node makes it fail.
func (c *Controller) revokeTaint(ctx context.Context, seen *observed, kase fencing.Case) error {
	node := seen.Node.Name
	if _, pending := c.pendingTaints.Load(node); !pending || kase.State == fencing.Tainting {
		return nil
	}
	if seen.Node.Exists && !seen.Node.Taint.Present { // Otherwise the Node has changed already.
		if err := term.Check(ctx); err != nil {
			return err
		}
		for _, value := range []string{`"true"`, "null"} {
			patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%s}}}`, withdrawnAnnotation, value)
			ctx, cancel := context.WithTimeout(kube.WithoutRateLimit(ctx), c.actionDeadline(node))
			err := c.timeWrite(ctx, node, func(ctx context.Context) error {
				_, err := c.kube.Client.CoreV1().Nodes().Patch(ctx, node, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "nodefence"})
				return err
			})
			cancel()
			if err != nil && !apierrors.IsNotFound(err) {
				return fmt.Errorf("revoke the withdrawn taint of node %s: %w", node, err)
			}
		}
	}
	c.pendingTaints.Delete(node)
	return nil
}
