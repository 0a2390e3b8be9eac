package controller

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/fencing"
)

// retireCheckTimeout is short, because the node's next decision waits for the check.
const retireCheckTimeout = 3 * time.Second

// retireForbidden reports whether a request retires the node, and the API server forbids a dry run of the deletion. The dry run
// names a UID that no Node has. It therefore cannot delete anything, and ends before the policy that protects untainted Nodes.
func (c *Controller) retireForbidden(ctx context.Context, node string, requests []fencing.Request) bool {
	retires := func(r fencing.Request) bool { return r.Kind == fencing.RequestRetire }
	if !slices.ContainsFunc(requests, retires) || term.Check(ctx) != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(kube.WithoutRateLimit(ctx), retireCheckTimeout)
	defer cancel()
	dryRun := metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}, Preconditions: metav1.NewUIDPreconditions("dry-run")}
	err := c.kube.Client.CoreV1().Nodes().Delete(ctx, node, dryRun)
	return apierrors.IsForbidden(err) && !deniedByOwnPolicy(err)
}
