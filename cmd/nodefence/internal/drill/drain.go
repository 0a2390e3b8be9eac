package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/kube"
)

// prepare returns the situation from which the drill starts. With --drain, it evicts the node's pods once the node has passed
// every other check. It then reads the situation again, because a drain takes time and may evict the leader.
func (d *drill) prepare(ctx context.Context) (*situation, error) {
	s, err := d.awaitController(ctx)
	if err != nil || !d.drain || s.unfenceable() != nil {
		return s, err
	}
	if err := d.drainNode(ctx, s); err != nil {
		return nil, err
	}
	err = poll(ctx, controllerLag, func(ctx context.Context) (bool, error) {
		return d.checkLeader(ctx, &situation{now: time.Now()}) == nil, nil
	})
	if err != nil && !errors.Is(err, errTimeout) { // The next step explains a missing leader.
		return nil, err
	}
	if s, err = d.awaitController(ctx); err != nil {
		return nil, err
	}
	return s, d.checkEmpty(ctx)
}

// drainNode evicts the node's pods, unless one of them would be lost or is bound to the node, or no other node could take them.
func (d *drill) drainNode(ctx context.Context, s *situation) error {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	if _, err := d.destinations(ctx, tolerations(s)); err != nil {
		return err
	}
	k := kube.NewCluster(d.api, nil, clock.New(time.Now), zap.NewNop(), zap.NewNop())
	pods, err := k.MovablePods(ctx, d.node)
	if err != nil {
		return err
	}
	if unmanaged := slices.DeleteFunc(pods, func(p corev1.Pod) bool { return cli.Reschedulable(&p) }); len(unmanaged) > 0 {
		return fmt.Errorf("--drain: no controller would replace these pods, so delete them yourself, or choose another node: %s", cli.PodNames(unmanaged))
	}
	if err := cli.RefuseBoundPods(ctx, k, d.node, "nodefence drill "+d.node+d.otherFlags); err != nil {
		return err
	}
	if err := d.cordon(ctx); err != nil {
		return err
	}
	return cli.Drain(ctx, k, d.node, d.progress)
}
