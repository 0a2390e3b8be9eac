package kubeapi

import (
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// credentialsKey is the conventional Secret key for a kubeconfig.
const credentialsKey = "kubeconfig"

// configFor returns the configuration from the kubeconfig in creds. Without one it uses kubectl's
// loading rules, which select the ServiceAccount in a pod.
func configFor(creds providers.Credentials) (*rest.Config, error) {
	if creds != (providers.Credentials{}) {
		return parseKubeconfig(creds.Password)
	}
	cfg, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(
		clientcmd.NewDefaultClientConfigLoadingRules(), &clientcmd.ConfigOverrides{}).ClientConfig()
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "no kubeconfig is configured, and nodefence is not running with a pod's ServiceAccount: configure credentials for the provider")
	}
	return cfg, nil
}

// parseKubeconfig parses a kubeconfig from a Secret. It rejects programs and file references, so
// that write access to the Secret grants nothing in the pod. Its errors never quote the text (S13).
func parseKubeconfig(text string) (*rest.Config, error) {
	invalid := func(what string) (*rest.Config, error) {
		return nil, providers.Problemf(fencing.Misconfigured, "the kubeconfig %s", what)
	}
	k, err := clientcmd.Load([]byte(text))
	if err != nil {
		return invalid("cannot be parsed: it is not YAML of kind Config")
	}
	context := k.Contexts[k.CurrentContext]
	if context == nil {
		return invalid("has no current context")
	}
	cluster := k.Clusters[context.Cluster]
	user := k.AuthInfos[context.AuthInfo]
	switch {
	case cluster == nil || user == nil:
		return invalid("lacks the cluster or the user of its current context")
	case !strings.HasPrefix(cluster.Server, "https://"):
		return invalid("names a server that does not begin with https://")
	case cluster.InsecureSkipTLSVerify:
		return invalid("has insecure-skip-tls-verify, so an attacker could impersonate the server and report a running machine as off; use certificate-authority-data")
	case user.Exec != nil || user.AuthProvider != nil:
		return invalid("gets its credentials from a program: use a ServiceAccount token or a client certificate")
	case namesFiles(cluster, user):
		return invalid("refers to files: create a self-contained one with `kubectl config view --raw --flatten --minify`")
	case user.Token == "" && len(user.ClientCertificateData) == 0:
		return invalid("has neither a token nor a client certificate")
	}
	cfg, err := clientcmd.NewDefaultClientConfig(*k, &clientcmd.ConfigOverrides{}).ClientConfig()
	if err != nil {
		return invalid("is incomplete")
	}
	return cfg, nil
}

func namesFiles(c *api.Cluster, u *api.AuthInfo) bool {
	return c.CertificateAuthority+u.ClientCertificate+u.ClientKey+u.TokenFile != ""
}
