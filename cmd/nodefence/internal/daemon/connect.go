package daemon

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/daemon/apiconn"
	"github.com/nodefence/nodefence/controller/notify"
)

// connectInterval is the time between attempts to reach the API server at startup.
const connectInterval = 2 * time.Second

// newCluster returns the cluster's clients, which share a monitored connection. It sends no request.
func newCluster(a *cli.Access) (*cli.Cluster, error) {
	cfg, err := cli.RESTConfig(a)
	if err != nil {
		return nil, err
	}
	if err := apiconn.Monitor(cfg); err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return cli.NewCluster(cfg)
}

// awaitServer reads the API server's version. In a pod, it waits for an unavailable API server, and warns the channels if that
// takes long (S14). If it exited instead, the kubelet's restart back-off would keep the replica down for up to 5 minutes after
// an outage.
func awaitServer(ctx context.Context, cl *cli.Cluster, notifier *notify.Notifier, replica string, log *zap.Logger) error {
	if !cli.RunsInPod() {
		if err := cli.LogIn(ctx, cl.Config); err != nil {
			return err
		}
		return cl.ReadVersion(ctx)
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(notify.ErrWatchContinues)
	probe := *cl // Both goroutines set Server.
	watching.Go(func() { notifier.WatchLeader(ctx, replica, func() time.Time { return time.Time{} }, probe.ReadVersion) })
	for {
		err := cl.ReadVersion(ctx)
		if err == nil {
			return nil
		}
		log.Warn("waiting for the API server", zap.Error(err))
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(connectInterval):
		}
	}
}
