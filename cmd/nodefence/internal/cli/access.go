package cli

import (
	"os"

	"github.com/spf13/pflag"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Access says which cluster is meant, and as whom: as kubectl's own flags do.
type Access struct {
	Kubeconfig string
	overrides  clientcmd.ConfigOverrides
	// QPS and burst limit the calls to the API server that are not urgent; zero for what suits
	// a command.
	QPS   float32
	Burst int
	// DisableCompression has the API server answer as it is: in its own cluster that costs both ends
	// less than to compress hundreds of events a second.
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

// ClientConfig finds the cluster: the flag, KUBECONFIG, ~/.kube/config, or the service account of
// the pod.
func (a *Access) ClientConfig() (*rest.Config, error) { return a.Loader().ClientConfig() }

func (a *Access) Loader() clientcmd.ClientConfig {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = a.Kubeconfig
	return clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &a.overrides)
}

// Impersonates reports whether --as or --as-group was given.
func (a *Access) Impersonates() bool {
	return a.overrides.AuthInfo.Impersonate != "" || len(a.overrides.AuthInfo.ImpersonateGroups) > 0
}

func DefaultNamespace() string {
	b, err := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	if err == nil && len(b) > 0 {
		return string(b)
	}
	return "nodefence"
}
