package config

import (
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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
// mistake. It omits a group that is the counterpart of one with nodes, such as the workers' group in a
// cluster that has only control plane nodes so far.
func (c *Configuration) SelectsNothing(nodes []NodeView) []string {
	var used, empty []*Group
	for i := range c.Groups {
		g := &c.Groups[i]
		if slices.ContainsFunc(nodes, func(n NodeView) bool { return g.selector.Matches(labels.Set(n.Labels)) }) {
			used = append(used, g)
		} else {
			empty = append(empty, g)
		}
	}
	var names []string
	for _, g := range empty {
		counterpart := func(o *Group) bool { return o.ProviderName == g.ProviderName && (g.excludes(o) || o.excludes(g)) }
		if !slices.ContainsFunc(used, counterpart) {
			names = append(names, g.Name)
		}
	}
	return names
}

// excludes reports whether g requires the absence of a label that other requires.
func (g *Group) excludes(other *Group) bool {
	return slices.ContainsFunc(g.Selector.MatchExpressions, func(absent metav1.LabelSelectorRequirement) bool {
		return absent.Operator == metav1.LabelSelectorOpDoesNotExist && slices.ContainsFunc(other.Selector.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
			return r.Key == absent.Key && r.Operator == metav1.LabelSelectorOpExists
		})
	})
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

// ManagementPaths returns the group's management paths, the primary path first.
func (g *Group) ManagementPaths() []*ManagementPath { return g.managementPaths }

// Policy returns the group's policy, including the budget.
func (g *Group) Policy() fencing.Policy { return g.policy }
