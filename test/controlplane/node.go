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

// NodeOptions configure a node's kubelet and the identity of its machine.
type NodeOptions struct {
	Name       string
	SystemUUID string
	BootID     string
	ProviderID string
	// Labels are set by the kubelet when it registers: k=v,k=v.
	Labels string
	// LeaseDuration is the duration of the node's Lease, which the kubelet renews four times as
	// often. Zero means the default of 40 s.
	LeaseDuration time.Duration
	// StatusEvery is the kubelet's nodeStatusUpdateFrequency. Zero means the default of 10 s.
	StatusEvery time.Duration
	// ShutdownGrace is the kubelet's shutdownGracePeriod. Zero disables graceful shutdown.
	ShutdownGrace time.Duration
	// Port is the kubelet port that the Node reports. The kubelet does not listen on it.
	Port int
	// Network, if set, is the proxy through which the node reaches the API server.
	Network *Network
}

// NodeAgent is a kubelet process, which stands for a machine's operating system.
type NodeAgent struct {
	cluster *Cluster
	process *Process
	name    string
}

// StartNode boots a node. Only one node with a given name can run at a time.
func (c *Cluster) StartNode(_ context.Context, o NodeOptions) (*NodeAgent, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped {
		return nil, fmt.Errorf("node %s: the cluster is stopped", o.Name)
	}
	if n := c.nodes[o.Name]; n != nil && !n.process.Exited() {
		return nil, fmt.Errorf("node %s is already running", o.Name)
	}
	// The path must be short, because it contains Unix sockets. Like a disk, it survives a reboot.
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
		"--provider-id", o.ProviderID, "--labels", o.Labels, "--port", fmt.Sprint(o.Port), "--lease-seconds", fmt.Sprint(lease), "--status-every", o.StatusEvery.String(), "--shutdown-grace", o.ShutdownGrace.String())
	if err != nil {
		return nil, err
	}
	n := &NodeAgent{cluster: c, process: p, name: o.Name}
	c.nodes[o.Name] = n
	return n, nil
}

// KubeletConfig returns a client configuration with the permissions and restrictions of the node's
// kubelet.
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

// Kill simulates a power loss.
func (n *NodeAgent) Kill() { n.process.Kill() }

// Freeze simulates a hung operating system.
func (n *NodeAgent) Freeze() error { return n.process.Signal(syscall.SIGSTOP) }

// Thaw resumes a frozen node.
func (n *NodeAgent) Thaw() error { return n.process.Signal(syscall.SIGCONT) }

// ShutDown starts a graceful shutdown.
func (n *NodeAgent) ShutDown() error { return n.process.signalLeader(syscall.SIGTERM) }

// BreakRuntime toggles a failure of the container runtime.
func (n *NodeAgent) BreakRuntime() error { return n.process.signalLeader(syscall.SIGUSR1) }

// Exited reports whether the kubelet has exited.
func (n *NodeAgent) Exited() bool { return n.process.Exited() }
