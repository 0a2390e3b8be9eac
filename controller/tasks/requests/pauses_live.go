package requests

import (
	"context"
	"fmt"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// LivePauses reads the pauses from the API server. Concurrent final safety checks share a call that began after they did,
// because the node may have just been paused (S4). The result must not be modified.
func (c *Cache) LivePauses(ctx context.Context) ([]*v1alpha1.FencingRequest, error) {
	pauses, err := c.pauses.Read(ctx, func(ctx context.Context) ([]*v1alpha1.FencingRequest, error) { return Pauses(ctx, c.Kube.Dynamic) })
	if err != nil {
		return nil, fmt.Errorf("read the pauses: %w", err)
	}
	return pauses, nil
}
