package kube

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// fewWorkloads fit into a case whatever their names.
const fewWorkloads = 64

// CaseClient is the client for FencingCases.
type CaseClient struct {
	ResourceClient[v1alpha1.FencingCase, *v1alpha1.FencingCase]
}

// NewCaseClient returns a client for FencingCases.
func NewCaseClient(d dynamic.Interface) CaseClient {
	return CaseClient{ResourceClient[v1alpha1.FencingCase, *v1alpha1.FencingCase]{d.Resource(v1alpha1.FencingCases), "FencingCase"}}
}

// UpdateStatus writes the status, and returns the case as stored. If a long list of workloads may be why the write is refused, it stores
// only the first fewWorkloads. That list is a report, but shares its write with the decision to taint, which it must never block.
func (c CaseClient) UpdateStatus(ctx context.Context, fc *v1alpha1.FencingCase) (*v1alpha1.FencingCase, error) {
	stored, err := c.ResourceClient.UpdateStatus(ctx, fc)
	if err == nil || len(fc.Status.Workloads) <= fewWorkloads || !exceedsLimit(err) {
		return stored, err
	}
	shorter := *fc
	shorter.Status.Workloads = fc.Status.Workloads[:fewWorkloads]
	return c.ResourceClient.UpdateStatus(ctx, &shorter)
}

// exceedsLimit reports whether a write may have exceeded a limit of the CRD, the API server or etcd. In each case nothing was written.
func exceedsLimit(err error) bool {
	// The API server passes on the errors of etcd and of its gRPC client with the status 500, so only their text shows the cause.
	forEtcd := strings.Contains(err.Error(), "request is too large") || strings.Contains(err.Error(), "message larger than max")
	return forEtcd || apierrors.IsInvalid(err) || apierrors.IsRequestEntityTooLargeError(err)
}
