// Command machinehealthcheck runs Cluster API's own MachineHealthCheck controller against the management cluster of
// $KUBECONFIG. Cluster API's other controllers would need an infrastructure provider, and its webhooks a network of
// pods.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"k8s.io/apimachinery/pkg/runtime"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/core/reconcilers/machinehealthcheck"
	"sigs.k8s.io/cluster-api/core/setup"
	"sigs.k8s.io/cluster-api/util/index"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

func main() {
	ctrl.SetLogger(klog.Background())
	if err := run(ctrl.SetupSignalHandler()); err != nil {
		fmt.Fprintln(os.Stderr, "machinehealthcheck:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	kubeconfig, err := os.ReadFile(os.Getenv("KUBECONFIG"))
	if err != nil {
		return fmt.Errorf("read $KUBECONFIG: %w", err)
	}
	cfg, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	if err != nil {
		return err
	}
	scheme := runtime.NewScheme()
	if err := errors.Join(clientscheme.AddToScheme(scheme), clusterv1.AddToScheme(scheme)); err != nil {
		return err
	}
	manager, err := ctrl.NewManager(cfg, ctrl.Options{Scheme: scheme, Client: setup.ManagerClientOptions(), Metrics: server.Options{BindAddress: "0"}})
	if err != nil {
		return err
	}
	if err := index.ByMachineNode(ctx, manager); err != nil {
		return err
	}
	clusters, err := clustercache.SetupWithManager(ctx, manager, clustercache.Options{
		SecretClient: manager.GetAPIReader(),
		Cache:        setup.ClusterCacheCacheOptions(),
		Client:       setup.ClusterCacheClientOptions("machinehealthcheck", 20, 30),
	}, controller.Options{})
	if err != nil {
		return err
	}
	checks := &machinehealthcheck.Reconciler{Client: manager.GetClient(), ClusterCache: clusters}
	if err := checks.SetupWithManager(ctx, manager, controller.Options{}); err != nil {
		return err
	}
	return manager.Start(ctx)
}
