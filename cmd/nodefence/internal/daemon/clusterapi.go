package daemon

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/daemon/apiconn"
	"github.com/nodefence/nodefence/controller/tasks/detectors"
)

// clusterAPIFlags locate this cluster's Machines in Cluster API.
type clusterAPIFlags struct{ cluster, kubeconfig string }

func (f *clusterAPIFlags) add(fl *pflag.FlagSet) {
	fl.StringVar(&f.cluster, "cluster-api", "", "NAMESPACE/NAME of this cluster in Cluster API, to act on its MachineHealthChecks (default: disabled)")
	fl.StringVar(&f.kubeconfig, "management-kubeconfig", "", "with --cluster-api: kubeconfig file of the management cluster (default: this cluster manages itself)")
}

// management returns the management cluster, or nil without --cluster-api. own is the cluster that
// nodefence manages.
func (f clusterAPIFlags) management(own *rest.Config) (*detectors.Management, error) {
	namespace, name, _ := strings.Cut(f.cluster, "/")
	switch {
	case f == clusterAPIFlags{}:
		return nil, nil
	case f.cluster == "":
		return nil, errors.New("--management-kubeconfig needs --cluster-api NAMESPACE/NAME")
	case len(validation.IsDNS1123Label(namespace)) > 0 || name == "" || len(validation.IsValidLabelValue(name)) > 0:
		return nil, fmt.Errorf("--cluster-api: %q is not NAMESPACE/NAME of a Cluster; run \"kubectl get clusters -A\" in the management cluster", f.cluster)
	case f.kubeconfig == "":
		return detectors.NewManagement(own, namespace, name)
	}
	// Unlike --kubeconfig, an empty file must not fall back to the pod's own cluster.
	file, err := (&clientcmd.ClientConfigLoadingRules{ExplicitPath: f.kubeconfig}).Load()
	if err != nil {
		return nil, fmt.Errorf("--management-kubeconfig: %w", err)
	}
	cfg, err := clientcmd.NewDefaultClientConfig(*file, &clientcmd.ConfigOverrides{}).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("--management-kubeconfig %s: %w", f.kubeconfig, err)
	}
	cfg.UserAgent = own.UserAgent
	if err := apiconn.Monitor(cfg); err != nil {
		return nil, fmt.Errorf("--management-kubeconfig %s: %w", f.kubeconfig, err)
	}
	return detectors.NewManagement(cfg, namespace, name)
}
