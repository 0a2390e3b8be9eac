package simulate

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/providers/all"
)

// policies has the policies for a replay. Without a configuration, it keeps the recorded ones.
type policies struct {
	config *config.Configuration
	// kubeletVersions has each known Node's version, because the default of powerOff.after depends on it.
	kubeletVersions map[string]string
}

// policies reads --config. The caller must close the result.
func (f *replayFlags) policies() (*policies, error) {
	if f.config == "" {
		return &policies{}, nil
	}
	cfg, err := config.LoadOnWorkstation(f.config, all.Registry())
	if err != nil {
		return nil, fmt.Errorf("configuration %s: %w", f.config, err)
	}
	return &policies{config: cfg, kubeletVersions: map[string]string{}}, nil
}

func (p *policies) close() {
	if p.config != nil {
		p.config.Close()
	}
}

// readNodes records the Nodes' kubelet versions.
func (p *policies) readNodes(ctx context.Context, cl *cli.Cluster) {
	if p.config == nil {
		return
	}
	nodes, err := cl.API.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return // apply then treats each node like a deleted one.
	}
	for i := range nodes.Items {
		p.kubeletVersions[nodes.Items[i].Name] = nodes.Items[i].Status.NodeInfo.KubeletVersion
	}
}

// apply returns a node's decisions with the configuration's policies. It returns an error for a group that the configuration lacks.
func (p *policies) apply(node string, decisions []journal.Decision) ([]journal.Decision, error) {
	if p.config == nil {
		return decisions, nil
	}
	changed := slices.Clone(decisions)
	for i := range changed {
		policy := &changed[i].Policy
		at := slices.IndexFunc(p.config.Groups, func(g config.Group) bool { return g.Name == policy.Group })
		if at < 0 {
			return nil, fmt.Errorf("the configuration has no group %q, which the case belongs to", policy.Group)
		}
		if group, version := &p.config.Groups[at], p.kubeletVersions[node]; version != "" {
			*policy = group.PolicyFor(version)
		} else {
			*policy = group.PolicyAfter(*policy)
		}
	}
	return changed, nil
}
