package controller

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// checkCRDs returns an error if cases or requests cannot be listed.
func (c *Controller) checkCRDs(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for _, resource := range []schema.GroupVersionResource{v1alpha1.FencingCases, v1alpha1.FencingRequests} {
		_, err := c.kube.Dynamic.Resource(resource).List(ctx, metav1.ListOptions{Limit: 1})
		if apierrors.IsNotFound(err) {
			return fmt.Errorf("the CRD %s.nodefence.io is not installed; apply config/crd first: %w", resource.Resource, err)
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", resource.Resource, err)
		}
	}
	return nil
}
