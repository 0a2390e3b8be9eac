package cli

import (
	"cmp"
	"os"

	"github.com/spf13/pflag"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Access selects a cluster and a user, as kubectl's flags do.
type Access struct {
	Kubeconfig string
	overrides  clientcmd.ConfigOverrides
	// QPS and Burst limit API requests that are not urgent. Zero selects defaults that suit a
	// command.
	QPS   float32
	Burst int
	// DisableCompression requests uncompressed responses. Inside a cluster, that is cheaper for
	// both ends than compressing hundreds of events per second.
	DisableCompression bool
}

func (a *Access) rateLimit() (qps float32, burst int) {
	if a.QPS <= 0 || a.Burst <= 0 {
		return 50, 100
	}
	return a.QPS, a.Burst
}

// AddFlags registers the flags that select the cluster and the user.
func (a *Access) AddFlags(fl *pflag.FlagSet) {
	a.AddClusterFlags(fl)
	fl.StringVar(&a.overrides.AuthInfo.Impersonate, "as", "", "user to impersonate")
	fl.StringArrayVar(&a.overrides.AuthInfo.ImpersonateGroups, "as-group", nil, "group to impersonate; can be repeated")
}

// AddClusterFlags registers only the flags that select the cluster.
func (a *Access) AddClusterFlags(fl *pflag.FlagSet) {
	fl.StringVar(&a.Kubeconfig, "kubeconfig", "", "kubeconfig file (default: KUBECONFIG, ~/.kube/config, or the pod's service account)")
	fl.StringVar(&a.overrides.CurrentContext, "context", "", "kubeconfig context to use")
}

// ClientConfig returns the configuration from --kubeconfig, KUBECONFIG, ~/.kube/config or the pod's
// service account.
func (a *Access) ClientConfig() (*rest.Config, error) { return a.Loader().ClientConfig() }

// Loader returns the kubeconfig loader, with the flags applied.
func (a *Access) Loader() clientcmd.ClientConfig {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = a.Kubeconfig
	return clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &a.overrides)
}

// ClusterName returns the kubeconfig's name for the selected cluster, or "" if there is none.
func (a *Access) ClusterName() string {
	raw, err := a.Loader().RawConfig()
	selected := raw.Contexts[cmp.Or(a.overrides.CurrentContext, raw.CurrentContext)]
	if err != nil || selected == nil {
		return ""
	}
	return selected.Cluster
}

// ContextName returns the selected context, or "" if there is none, as in a pod.
func (a *Access) ContextName() string {
	raw, _ := a.Loader().RawConfig() // An unreadable file has no context.
	return cmp.Or(a.overrides.CurrentContext, raw.CurrentContext)
}

// Impersonates reports whether --as or --as-group was given.
func (a *Access) Impersonates() bool {
	return a.overrides.AuthInfo.Impersonate != "" || len(a.overrides.AuthInfo.ImpersonateGroups) > 0
}

// DefaultNamespace returns the pod's namespace, or "nodefence" outside a pod.
func DefaultNamespace() string {
	b, err := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	if err == nil && len(b) > 0 {
		return string(b)
	}
	return "nodefence"
}
