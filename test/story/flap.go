package story

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Flap makes the fleet's last count nodes alternately stop and resume their heartbeats, at staggered times, until ctx
// ends. Their machines keep running, and all nodes are Ready when Flap returns.
func (f *Fleet) Flap(ctx context.Context, count int, down, up time.Duration) error {
	var g errgroup.Group
	for i, n := range f.nodes[len(f.nodes)-count:] {
		g.Go(func() error {
			wait := (down + up) * time.Duration(i) / time.Duration(count)
			for pause(ctx, wait) == nil {
				n.dead.Store(true)
				_ = pause(ctx, down) // The node recovers even if ctx has ended.
				if err := f.reportReady(n); err != nil {
					return err
				}
				n.dead.Store(false)
				wait = up
			}
			return nil
		})
	}
	return g.Wait()
}

// reportReady sets the node's Ready condition, as a kubelet does when it reconnects.
func (f *Fleet) reportReady(n *fleetNode) error {
	ctx, cancel := context.WithTimeout(f.w.background, 30*time.Second)
	defer cancel()
	now := time.Now().UTC().Format(time.RFC3339)
	patch := fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":"True","reason":"KubeletReady","lastHeartbeatTime":%q,"lastTransitionTime":%q}]}}`, corev1.NodeReady, now, now)
	if _, err := f.client.CoreV1().Nodes().Patch(ctx, n.name, types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{}, "status"); err != nil {
		return fmt.Errorf("mark node %s Ready: %w", n.name, err)
	}
	return nil
}
