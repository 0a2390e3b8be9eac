package survey

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// unrecordable reports whether the result would open a warning while the API server is unavailable. The leader may then lose its
// Lease before it can record the warning, and no successor would resolve it.
func (s *Survey) unrecordable(ctx context.Context, node string, result fencing.Fenceability) bool {
	s.mu.Lock()
	k := s.nodes[node]
	opens := result.Reason != "" && k != nil && k.failures > 0 && k.alerted.IsZero()
	s.mu.Unlock()
	if !opens {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, kube.StoreDeadline)
	defer cancel()
	_, err := s.prober.Kube.Client.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
	return err != nil && !apierrors.IsForbidden(err)
}
