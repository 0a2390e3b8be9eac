package controlplane

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"k8s.io/client-go/rest"
)

// NodeOptions say what a node's operating system knows of its machine.
type NodeOptions struct {
	Name       string
	SystemUUID string
	BootID     string
	ProviderID string
	// Labels are set by the kubelet when it registers: k=v,k=v.
	Labels string
	// LeaseDuration is the node's lease duration, of which the kubelet renews every
	// quarter; zero for the kubelet's default of 40 s.
	LeaseDuration time.Duration
	// StatusEvery is how often the kubelet looks at the node's own state, and tells of changes:
	// nodeStatusUpdateFrequency of its configuration; zero for its default of 10 s.
	StatusEvery time.Duration
	// ShutdownGrace is the kubelet's shutdownGracePeriod; zero for its default: it does not notice an orderly shutdown.
	ShutdownGrace time.Duration
	// Network is what lies between the node and the API server; nil for nothing.
	Network *Network
}

// NodeAgent is the running operating system of a machine: a kubelet process.
type NodeAgent struct {
	cluster *Cluster
	process *Process
	name    string
}

// StartNode boots a node. The node of a name runs once at a time.
func (c *Cluster) StartNode(_ context.Context, o NodeOptions) (*NodeAgent, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped {
		return nil, fmt.Errorf("node %s: the cluster is stopped", o.Name)
	}
	if n := c.nodes[o.Name]; n != nil && !n.process.Exited() {
		return nil, fmt.Errorf("node %s is already running", o.Name)
	}
	// Short: the kubelet's sockets lie below it. What the last boot left there is
	// the machine's disk.
	root := filepath.Join(c.Dir, "n", o.Name)
	if err := os.MkdirAll(root, 0o755); err != nil {
		return nil, err
	}
	kubeconfig := filepath.Join(root, "kubeconfig")
	cfg := c.KubeletConfig(o.Name)
	if o.Network != nil {
		cfg.Host = o.Network.URL()
	}
	if err := WriteKubeconfig(cfg, kubeconfig); err != nil {
		return nil, err
	}
	lease := int(max(o.LeaseDuration, 0) / time.Second)
	p, err := StartProcess(c.Dir, "node-"+o.Name, environment(root), c.options.Binaries.HollowNode,
		"--name", o.Name, "--kubeconfig", kubeconfig, "--root", root, "--system-uuid", o.SystemUUID, "--boot-id", o.BootID,
		"--provider-id", o.ProviderID, "--labels", o.Labels, "--lease-seconds", fmt.Sprint(lease), "--status-every", o.StatusEvery.String(), "--shutdown-grace", o.ShutdownGrace.String())
	if err != nil {
		return nil, err
	}
	n := &NodeAgent{cluster: c, process: p, name: o.Name}
	c.nodes[o.Name] = n
	return n, nil
}

// KubeletConfig is what a node's kubelet speaks to the API server with: it has the rights
// of one, and the restrictions.
func (c *Cluster) KubeletConfig(node string) *rest.Config {
	cfg := c.RESTConfig()
	cfg.Impersonate = rest.ImpersonationConfig{UserName: "system:node:" + node, Groups: []string{"system:nodes", "system:authenticated"}}
	return cfg
}

func (c *Cluster) agents() []*NodeAgent {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []*NodeAgent
	for _, n := range c.nodes {
		all = append(all, n)
	}
	return all
}

// Kill takes the power away.
func (n *NodeAgent) Kill() { n.process.Kill() }

// Freeze hangs the operating system: it keeps its memory and does nothing.
func (n *NodeAgent) Freeze() error { return n.process.Signal(syscall.SIGSTOP) }

// Thaw lets a frozen operating system go on.
func (n *NodeAgent) Thaw() error { return n.process.Signal(syscall.SIGCONT) }

// ShutDown asks the operating system for an orderly shutdown.
func (n *NodeAgent) ShutDown() error { return n.process.signalLeader(syscall.SIGTERM) }

// BreakRuntime has its container runtime fail, or work again.
func (n *NodeAgent) BreakRuntime() error { return n.process.signalLeader(syscall.SIGUSR1) }

// Exited tells whether it has ended.
func (n *NodeAgent) Exited() bool { return n.process.Exited() }
