package main

import (
	"github.com/spf13/pflag"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// access says which cluster is meant, and as whom: as kubectl's own flags do.
type access struct {
	kubeconfig string
	overrides  clientcmd.ConfigOverrides
	// qps and burst limit the calls to the API server that are not urgent; zero for what suits
	// a command.
	qps   float32
	burst int
	// uncompressed has the API server answer as it is: in its own cluster that costs both ends
	// less than to compress hundreds of events a second.
	uncompressed bool
}

func (a *access) rate() (qps float32, burst int) {
	if a.qps <= 0 || a.burst <= 0 {
		return 50, 100
	}
	return a.qps, a.burst
}

// add registers the flags that select the cluster and the user.
func (a *access) add(fl *pflag.FlagSet) {
	a.addCluster(fl)
	fl.StringVar(&a.overrides.AuthInfo.Impersonate, "as", "", "user to impersonate")
	fl.StringArrayVar(&a.overrides.AuthInfo.ImpersonateGroups, "as-group", nil, "group to impersonate; can be repeated")
}

// addCluster registers only the flags that select the cluster.
func (a *access) addCluster(fl *pflag.FlagSet) {
	fl.StringVar(&a.kubeconfig, "kubeconfig", "", "kubeconfig file (default: KUBECONFIG, ~/.kube/config, or the pod's service account)")
	fl.StringVar(&a.overrides.CurrentContext, "context", "", "kubeconfig context to use")
}

// config finds the cluster: the flag, KUBECONFIG, ~/.kube/config, or the service account of
// the pod.
func (a *access) config() (*rest.Config, error) { return a.loading().ClientConfig() }

func (a *access) loading() clientcmd.ClientConfig {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = a.kubeconfig
	return clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &a.overrides)
}
