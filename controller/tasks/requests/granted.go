package requests

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// Withdrawn returns the IDs of the case's granted requests that have been deleted.
func (c *Cache) Withdrawn(kase fencing.Case) (ids []string) {
	for _, w := range kase.Authorizations() {
		if r, found := kube.Lookup[*v1alpha1.FencingRequest](c.GetStore(), w.Name); !found || string(r.UID) != w.ID {
			ids = append(ids, w.ID)
		}
	}
	return ids
}

// Granted reads the case's granted requests from the API server (S4). The case alone is no
// evidence: nodefence's token can write its status, but a user can make a request only in their own
// name.
func (c *Cache) Granted(ctx context.Context, kase fencing.Case) (requests []fencing.Request, err error) {
	for _, w := range kase.Authorizations() {
		r, err := kube.NewRequestClient(c.Kube.Dynamic).Get(ctx, w.Name)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read request %s of %s about node %s: %w", w.Name, w.By, kase.Node, err)
		}
		if q, err := r.ToRequest(); err == nil && r.Spec.NodeName == kase.Node {
			q.At = c.Clock.FromWallTime(q.At)
			requests = append(requests, q)
		}
	}
	return requests, nil
}
