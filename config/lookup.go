package config

import (
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"k8s.io/apimachinery/pkg/labels"
)

// NodeView is the part of a Node that selectors and templates can use.
type NodeView struct {
	Name        string
	Labels      map[string]string
	Annotations map[string]string
	// ProviderID is spec.providerID.
	ProviderID string
	// SystemUUID is status.nodeInfo.systemUUID.
	SystemUUID string
}

// Group returns the node's group, or nil if it has none. If two groups select the node, Group
// returns an error instead of guessing which policy applies.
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

// SelectsNothing returns the names of the groups that select none of the nodes, which is probably a
// mistake.
func (c *Configuration) SelectsNothing(nodes []NodeView) []string {
	var names []string
	for i := range c.Groups {
		g := &c.Groups[i]
		if !slices.ContainsFunc(nodes, func(n NodeView) bool { return g.selector.Matches(labels.Set(n.Labels)) }) {
			names = append(names, g.Name)
		}
	}
	return names
}

// Provider returns the provider with that name, or nil.
func (c *Configuration) Provider(name string) *Provider {
	for i := range c.Providers {
		if c.Providers[i].Name == name {
			return &c.Providers[i]
		}
	}
	return nil
}

// Driver returns the driver that Parse created for the provider.
func (p *Provider) Driver() providers.Driver { return p.driver }

// Close closes the drivers' sessions and connections. Call it at process exit only: those of a
// replaced configuration expire by themselves.
func (c *Configuration) Close() {
	var wg sync.WaitGroup
	for i := range c.Providers {
		if d, ok := c.Providers[i].driver.(io.Closer); ok {
			wg.Go(func() { _ = d.Close() }) // The process is exiting.
		}
	}
	wg.Wait()
}

// Ways returns the group's management paths, the primary path first.
func (g *Group) Ways() []*Way { return g.managementPaths }

// Policy returns the group's policy, including the budget.
func (g *Group) Policy() fencing.Policy { return g.policy }
