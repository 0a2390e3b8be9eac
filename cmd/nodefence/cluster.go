package main

import (
	"context"
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	apiversion "k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/dynamic"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	typedpolicyv1 "k8s.io/client-go/kubernetes/typed/policy/v1"
	typedstoragev1 "k8s.io/client-go/kubernetes/typed/storage/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/controller/kube"
)

// cluster is what the commands speak to.
type cluster struct {
	api     groups
	dynamic dynamic.Interface
	server  *apiversion.Info
	config  *rest.Config
}

// groups are the parts of the API that are used; together they are a
// controller.API.
type groups struct {
	core         *typedcorev1.CoreV1Client
	coordination *typedcoordinationv1.CoordinationV1Client
	storage      *typedstoragev1.StorageV1Client
	policy       *typedpolicyv1.PolicyV1Client
}

// CoreV1 gives nodes, pods, Secrets, Events and persistent volumes.
func (g groups) CoreV1() typedcorev1.CoreV1Interface { return g.core }

// CoordinationV1 gives Leases.
func (g groups) CoordinationV1() typedcoordinationv1.CoordinationV1Interface { return g.coordination }

// StorageV1 gives volume attachments.
func (g groups) StorageV1() typedstoragev1.StorageV1Interface { return g.storage }

// PolicyV1 gives pod disruption budgets.
func (g groups) PolicyV1() typedpolicyv1.PolicyV1Interface { return g.policy }

// connectAs finds the cluster and queries its version.
func connectAs(ctx context.Context, a *access) (*cluster, error) {
	cfg, err := restConfig(a)
	if err != nil {
		return nil, err
	}
	client, err := rest.HTTPClientFor(cfg)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	// Smaller than JSON and cheaper to read. Custom resources have no such form,
	// and the dynamic client does not ask for it.
	typed := rest.CopyConfig(cfg)
	typed.ContentType = runtime.ContentTypeProtobuf
	typed.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	c := &cluster{config: cfg}
	for _, build := range []func() error{
		func() (err error) { c.api.core, err = typedcorev1.NewForConfigAndClient(typed, client); return err },
		func() (err error) {
			c.api.coordination, err = typedcoordinationv1.NewForConfigAndClient(typed, client)
			return err
		},
		func() (err error) {
			c.api.storage, err = typedstoragev1.NewForConfigAndClient(typed, client)
			return err
		},
		func() (err error) {
			c.api.policy, err = typedpolicyv1.NewForConfigAndClient(typed, client)
			return err
		},
		func() (err error) { c.dynamic, err = dynamic.NewForConfigAndClient(cfg, client); return err },
	} {
		if err := build(); err != nil {
			return nil, fmt.Errorf("cluster: %w", err)
		}
	}
	c.server, err = askVersion(ctx, c.api.core)
	if err != nil {
		return nil, fmt.Errorf("query the version of the API server at %s: %w", cfg.Host, err)
	}
	return c, nil
}

func askVersion(ctx context.Context, core *typedcorev1.CoreV1Client) (*apiversion.Info, error) {
	body, err := core.RESTClient().Get().AbsPath("/version").SetHeader("Accept", runtime.ContentTypeJSON).Do(ctx).Raw()
	if err != nil {
		return nil, err
	}
	info := &apiversion.Info{}
	if err := json.Unmarshal(body, info); err != nil {
		return nil, fmt.Errorf("the response is not a version: %w", err)
	}
	return info, nil
}

func restConfig(a *access) (*rest.Config, error) {
	cfg, err := a.config()
	if err != nil {
		return nil, fmt.Errorf("find the cluster (use --kubeconfig, or run in a pod): %w", err)
	}
	cfg.UserAgent = "nodefence/" + thisBuild().Version
	cfg.RateLimiter = kube.NewRateLimiter(a.rate())
	cfg.DisableCompression = a.uncompressed
	return cfg, nil
}
