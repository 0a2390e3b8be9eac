package config

import (
	"fmt"
	"io"
	"sync"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"k8s.io/apimachinery/pkg/labels"
)

// NodeView is what the configuration sees of a Node. Templates use its fields.
type NodeView struct {
	Name        string
	Labels      map[string]string
	Annotations map[string]string
	// ProviderID is spec.providerID.
	ProviderID string
	// SystemUUID is status.nodeInfo.systemUUID.
	SystemUUID string
}

// Group gives the group that a node belongs to, or nil when it belongs to none.
// A node that two groups claim belongs to none of them either: whose policy holds
// would be a guess, so it is an error that names both.
func (c *Configuration) Group(node NodeView) (*Group, error) {
	var found *Group
	for i := range c.Groups {
		g := &c.Groups[i]
		switch {
		case !g.selector.Matches(labels.Set(node.Labels)):
		case found != nil:
			return nil, fmt.Errorf("node %s: the groups %s (%s.selector) and %s (%s.selector) both select it; nodefence cannot fence it until only one does",
				node.Name, found.Name, found.path, g.Name, g.path)
		default:
			found = g
		}
	}
	return found, nil
}

// SelectsNothing names the groups that select none of the nodes: probably a
// mistake, and certainly no protection.
func (c *Configuration) SelectsNothing(nodes []NodeView) []string {
	var names []string
	for i := range c.Groups {
		g := &c.Groups[i]
		matches := false
		for _, n := range nodes {
			matches = matches || g.selector.Matches(labels.Set(n.Labels))
		}
		if !matches {
			names = append(names, g.Name)
		}
	}
	return names
}

// Provider gives the provider of a name, or nil.
func (c *Configuration) Provider(name string) *Provider {
	for i := range c.Providers {
		if c.Providers[i].Name == name {
			return &c.Providers[i]
		}
	}
	return nil
}

// Driver gives the driver that Parse made for this provider.
func (p *Provider) Driver() providers.Driver { return p.driver }

// Close has the drivers end what they keep open between calls, such as sessions. It is for
// a process that ends: what a replaced configuration left open ends by itself.
func (c *Configuration) Close() {
	var wg sync.WaitGroup
	for i := range c.Providers {
		if d, ok := c.Providers[i].driver.(io.Closer); ok {
			wg.Go(func() { _ = d.Close() }) // nothing can be done about it any more
		}
	}
	wg.Wait()
}

// Ways gives the ways to the group's machines: the group's own first.
func (g *Group) Ways() []*Way { return g.managementPaths }

// Policy gives what may be done for the group's nodes.
func (g *Group) Policy() fencing.Policy { return g.policy }
