package controller

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	apiversion "k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/election"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/controller/people"
	"github.com/nodefence/nodefence/controller/requests"
	"github.com/nodefence/nodefence/fencing"
)

// Names that nodefence writes.
//
// Deprecated: they are in package kube.
const (
	OutOfServiceTaint     = kube.OutOfServiceTaint
	OutOfServiceValue     = kube.OutOfServiceValue
	CaseAnnotation        = kube.CaseAnnotation
	BootIDAnnotation      = kube.BootIDAnnotation
	SinceAnnotation       = kube.SinceAnnotation
	PausedAnnotation      = kube.PausedAnnotation
	PausedUntilAnnotation = kube.PausedUntilAnnotation
	ClaimNamespace        = kube.ClaimNamespace
	StormLease            = kube.StormLease
)

// Clients of the API server.
//
// Deprecated: they are in package kube.
type (
	API           = kube.API
	CaseClient    = kube.CaseClient
	MachineClient = kube.MachineClient
	RequestClient = kube.RequestClient
	RateLimiter   = kube.RateLimiter
	SecretReader  = kube.SecretReader
	SharedSecrets = kube.SharedSecrets

	ResourceClient[T any, P interface {
		*T
		runtime.Object
		metav1.Object
	}] = kube.ResourceClient[T, P]
)

// Parts of a controller.
//
// Deprecated: each is in a package of its own.
type (
	Assignment       = fleet.Assignment
	Way              = fleet.Way
	Fleet            = fleet.Fleet
	ConfiguredFleet  = fleet.Configured
	ElectionSettings = election.Settings
	Leadership       = election.Leadership
	Learned          = machines.Learned
	Dumps            = machines.Dumps
	Metrics          = metrics.Metrics
	Build            = metrics.Build
	Notifier         = people.Notifier
)

// NewCaseClient returns a client for FencingCases.
//
// Deprecated: use kube.NewCaseClient.
func NewCaseClient(d dynamic.Interface) CaseClient { return kube.NewCaseClient(d) }

// NewMachineClient returns a client for FencingMachines.
//
// Deprecated: use kube.NewMachineClient.
func NewMachineClient(d dynamic.Interface) MachineClient { return kube.NewMachineClient(d) }

// NewRequestClient returns a client for FencingRequests.
//
// Deprecated: use kube.NewRequestClient.
func NewRequestClient(d dynamic.Interface) RequestClient { return kube.NewRequestClient(d) }

// NewRateLimiter returns a limiter that lets urgent calls through.
//
// Deprecated: use kube.NewRateLimiter.
func NewRateLimiter(qps float32, burst int) RateLimiter { return kube.NewRateLimiter(qps, burst) }

// Urgent reports whether ctx bypasses rate limiting.
//
// Deprecated: use kube.Urgent.
func Urgent(ctx context.Context) bool { return kube.Urgent(ctx) }

// NewSharedSecrets returns a getter that shares concurrent reads.
//
// Deprecated: use kube.NewSharedSecrets.
func NewSharedSecrets(from config.SecretGetter) *SharedSecrets { return kube.NewSharedSecrets(from) }

// ServerSuffices returns an error if the Kubernetes version does not support maxMode.
//
// Deprecated: use kube.ServerSuffices.
func ServerSuffices(info *apiversion.Info, maxMode fencing.Mode) error {
	return kube.ServerSuffices(info, maxMode, false)
}

// IsReady reports whether the node's Ready condition is True.
//
// Deprecated: use kube.IsReady.
func IsReady(n *corev1.Node) bool { return kube.IsReady(n) }

// View returns the Node fields that the configuration uses.
//
// Deprecated: use fleet.View.
func View(n *corev1.Node) config.NodeView { return fleet.View(n) }

// DefaultElection returns the default election settings.
//
// Deprecated: use election.DefaultSettings.
func DefaultElection() ElectionSettings { return election.DefaultSettings() }

// ReadLearned reads the recorded machine identities.
//
// Deprecated: use machines.ReadLearned.
func ReadLearned(ctx context.Context, d dynamic.Interface) (Learned, error) {
	return machines.ReadLearned(ctx, d)
}

// NewDumps returns an empty Dumps.
//
// Deprecated: use machines.NewDumps.
func NewDumps(m *Metrics, now func() time.Time) *Dumps { return machines.NewDumps(m, now) }

// PausedBy describes the node's pause, if any.
//
// Deprecated: use requests.PausedBy.
func PausedBy(n *corev1.Node, all []*v1alpha1.FencingRequest, group string, now time.Time) string {
	return requests.PausedBy(n, all, group, now)
}

// Pauses lists the pause requests.
//
// Deprecated: use requests.Pauses.
func Pauses(ctx context.Context, d dynamic.Interface) ([]*v1alpha1.FencingRequest, error) {
	return requests.Pauses(ctx, d)
}

// NewMetrics creates and registers the metrics.
//
// Deprecated: use metrics.NewMetrics.
func NewMetrics(r prometheus.Registerer) (*Metrics, error) { return metrics.NewMetrics(r) }

// RegisterBuild registers the build information metric.
//
// Deprecated: use metrics.RegisterBuild.
func RegisterBuild(r prometheus.Registerer, b Build) error { return metrics.RegisterBuild(r, b) }

// RegisterClientMetrics registers the metrics of API calls.
//
// Deprecated: use metrics.RegisterClientMetrics.
func RegisterClientMetrics(r prometheus.Registerer) error { return metrics.RegisterClientMetrics(r) }
