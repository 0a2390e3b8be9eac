package config

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/nodefence/nodefence/providers"
)

// defaultNamespace stands in for the controller's namespace until InCluster sets it.
const defaultNamespace = "nodefence"

// environment is what a configuration depends on, apart from its text.
type environment struct {
	registry  providers.Registry
	namespace string
	// secrets is nil without a connection to the cluster.
	secrets SecretGetter
	// workstation is set by LoadOnWorkstation.
	workstation bool
	// known holds the CAs of the configuration in effect.
	known []loadedCA
}

// LoadOnWorkstation is like Load, for commands that may run outside the controller's pod. The file may also be a
// Helm values file. A CA file that does not exist is only reported by MissingCAs.
func LoadOnWorkstation(path string, registry providers.Registry) (*Configuration, error) {
	return environment{registry: registry, workstation: true}.load(path)
}

// InCluster returns the configuration for a controller in the given namespace. It sets the default namespace of the
// Secrets and, unless secrets is nil, reads the CAs in Secrets. A Watcher that starts from the result does the same.
func (c *Configuration) InCluster(ctx context.Context, namespace string, secrets SecretGetter) (*Configuration, error) {
	e := *c.env
	e.namespace = namespace
	e.secrets = secrets
	return e.parse(ctx, *c.source)
}

// NeedsNamespace reports whether the configuration refers to a Secret without naming its namespace.
func (c *Configuration) NeedsNamespace() bool { return c.needsNamespace }

// namespaceOr returns name, or the controller's namespace if name is empty.
func (c *Configuration) namespaceOr(name string) string {
	if name != "" {
		return name
	}
	c.needsNamespace = true
	return c.env.namespace
}

// digest hashes a configuration file and the CAs that it refers to.
func digest(data []byte, cas []loadedCA) string {
	h := sha256.New()
	fmt.Fprintf(h, "%d\n%s", len(data), data) //nolint:errcheck // writing to a hash cannot fail
	for _, ca := range cas {
		fmt.Fprintf(h, "%d\n%s", len(ca.bundle), ca.bundle) //nolint:errcheck // writing to a hash cannot fail
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

// reloadCAs reads the CAs of c again.
func (e environment) reloadCAs(ctx context.Context, c *Configuration) []loadedCA {
	cas := make([]loadedCA, len(c.cas))
	for i, ca := range c.cas {
		cas[i] = e.loadCA(ctx, ca.caSource)
	}
	return cas
}
