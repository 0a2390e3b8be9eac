package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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

// Cluster holds the clients for one API server.
type Cluster struct {
	API     APIGroups
	Dynamic dynamic.Interface
	Server  *apiversion.Info
	Config  *rest.Config
}

// APIGroups holds the typed clients that nodefence uses. It implements controller.API.
type APIGroups struct {
	core         *typedcorev1.CoreV1Client
	coordination *typedcoordinationv1.CoordinationV1Client
	storage      *typedstoragev1.StorageV1Client
	policy       *typedpolicyv1.PolicyV1Client
}

// CoreV1 returns the client for Nodes, Pods, Secrets, Events and PersistentVolumes.
func (g APIGroups) CoreV1() typedcorev1.CoreV1Interface { return g.core }

// CoordinationV1 returns the client for Leases.
func (g APIGroups) CoordinationV1() typedcoordinationv1.CoordinationV1Interface {
	return g.coordination
}

// StorageV1 returns the client for VolumeAttachments.
func (g APIGroups) StorageV1() typedstoragev1.StorageV1Interface { return g.storage }

// PolicyV1 returns the client for PodDisruptionBudgets.
func (g APIGroups) PolicyV1() typedpolicyv1.PolicyV1Interface { return g.policy }

// ErrNoVersion means that the API server did not report its version.
var ErrNoVersion = errors.New("query the version of the API server")

// Connect logs in, creates the clients and queries the API server's version. It has its own time limits, so start a
// deadline for other requests only afterwards.
func Connect(ctx context.Context, a *Access) (*Cluster, error) {
	cfg, err := RESTConfig(a)
	if err != nil {
		return nil, err
	}
	if err := LogIn(ctx, cfg); err != nil {
		return nil, err
	}
	return ConnectWith(ctx, cfg)
}

// ConnectWith is Connect for a client configuration.
func ConnectWith(ctx context.Context, cfg *rest.Config) (*Cluster, error) {
	c, err := NewCluster(cfg)
	if err != nil {
		return nil, err
	}
	if err := c.ReadVersion(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// NewCluster creates the clients. It sends no request, so Server is nil.
func NewCluster(cfg *rest.Config) (*Cluster, error) {
	client, err := httpClientFor(cfg)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	// Protobuf is smaller than JSON and cheaper to decode. Custom resources do not support it.
	typed := rest.CopyConfig(cfg)
	typed.ContentType = runtime.ContentTypeProtobuf
	typed.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	c := &Cluster{Config: cfg}
	var errs [5]error
	c.API.core, errs[0] = typedcorev1.NewForConfigAndClient(typed, client)
	c.API.coordination, errs[1] = typedcoordinationv1.NewForConfigAndClient(typed, client)
	c.API.storage, errs[2] = typedstoragev1.NewForConfigAndClient(typed, client)
	c.API.policy, errs[3] = typedpolicyv1.NewForConfigAndClient(typed, client)
	c.Dynamic, errs[4] = dynamic.NewForConfigAndClient(cfg, client)
	if err := cmp.Or(errs[:]...); err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return c, nil
}

// ReadVersion sets Server.
func (c *Cluster) ReadVersion(ctx context.Context) (err error) {
	c.Server, err = serverVersion(ctx, c.API.core)
	if err != nil {
		return fmt.Errorf("%w at %s: %w", ErrNoVersion, c.Config.Host, err)
	}
	return nil
}

func serverVersion(ctx context.Context, core *typedcorev1.CoreV1Client) (*apiversion.Info, error) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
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

// RESTConfig returns the client configuration with nodefence's user agent and rate limit.
func RESTConfig(a *Access) (*rest.Config, error) {
	cfg, err := a.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("find the cluster (use --kubeconfig, or run in a pod): %w", err)
	}
	cfg.UserAgent = "nodefence/" + Build.Version
	cfg.RateLimiter = kube.NewRateLimiter(a.rateLimit())
	cfg.DisableCompression = a.DisableCompression
	return cfg, nil
}

// ExplainNotInstalled adds installation advice to a NotFound error for one of nodefence's
// resources.
func ExplainNotInstalled(err error) error {
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("nodefence is not installed in this cluster (nodefence manifests --all prints the installation): %w", err)
	}
	return err
}

// ReadTimeout bounds all reads of one command, because the API server itself may be unhealthy.
const ReadTimeout = time.Minute

// RequestTimeout bounds one request to the API server.
const RequestTimeout = 15 * time.Second

// WhoAmI returns the caller's user name, from a SelfSubjectReview (Kubernetes 1.28 or later).
func (c *Cluster) WhoAmI(ctx context.Context) (string, error) {
	body, err := c.API.CoreV1().RESTClient().Post().AbsPath("/apis/authentication.k8s.io/v1/selfsubjectreviews").
		SetHeader("Content-Type", runtime.ContentTypeJSON).SetHeader("Accept", runtime.ContentTypeJSON).
		Body([]byte(`{"apiVersion":"authentication.k8s.io/v1","kind":"SelfSubjectReview"}`)).Do(ctx).Raw()
	if err != nil {
		return "", err
	}
	var review authenticationv1.SelfSubjectReview
	if err := json.Unmarshal(body, &review); err != nil {
		return "", fmt.Errorf("the response is not a SelfSubjectReview: %w", err)
	}
	if review.Status.UserInfo.Username == "" {
		return "", fmt.Errorf("the response has no user name")
	}
	return review.Status.UserInfo.Username, nil
}
