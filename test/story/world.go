package story

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab"
)

// World is a cluster, its simulated machines, and nodefence.
type World struct {
	Timing   Timing
	Timeline *Timeline
	Cluster  *controlplane.Cluster
	// embedded is nil on a real control plane.
	embedded Embedded
	// Nodes does not change once the world is up; until then mu guards it.
	Nodes map[string]*Node
	mu    sync.Mutex

	// falseReadings marks the nodes whose BMC is giving false readings. GroundTruth exempts their taints.
	falseReadings map[string]bool

	maxConcurrent int
	kubeletPort   int
	// summaries is how many cases are kept as summaries; the default when zero.
	summaries int
	oldest    bool
	// periodicImpact is Options.PeriodicImpact.
	periodicImpact bool
	flags          []string
	binary         string
	// activeBinary is what StartNodefence runs: either binary, or earlier, which is the earlier version's binary.
	activeBinary, earlier string
	dynamic               dynamic.Interface
	nodefence             *controlplane.Process
	listen                string
	mode                  string
	// illnessConfig is each group's illness setting as one line of YAML, or empty.
	illnessConfig string
	// storageFence is the NetworkFenceClass of each group, or empty.
	storageFence string
	// alerts is nil if the world has no Alertmanager.
	alerts *alerts
	watch  *watcher
	// pendingAdmissions counts the calls to which the webhooks have not responded yet.
	pendingAdmissions atomic.Int32
	// background ends with the world.
	background context.Context
	fleet      *Fleet
	// predictions holds the output of nodefence impact, by workload name. mu guards it.
	predictions map[string]prediction
	cancel      context.CancelFunc
	followers   sync.WaitGroup
}

// Node is a node of the world, from its kubelet down to its BMC.
type Node struct {
	Name string
	// Zone is empty if the node has no zone.
	Zone    string
	Machine *lab.Machine
	BMC     BMC
	// os is nil in an embedded cluster.
	os *kubelet
}

// Options configure a World.
type Options struct {
	Timing Timing
	// Out receives the timeline.
	Out io.Writer
	// Progress receives build and startup messages.
	Progress io.Writer
	// Nodes maps each node's name to its kind of BMC.
	Nodes map[string]Kind
	// Zones maps node names to zones. Other nodes have no zone.
	Zones map[string]string
	// Stay keeps the demo running after its last scenario, until it is interrupted.
	Stay bool
	// Large sets controlplane.Options.Large.
	Large bool
	// Flags are extra flags for the controller.
	Flags []string
	// Uninstalled leaves the cluster without any of nodefence's objects.
	Uninstalled bool
	// Earlier also builds an earlier version of nodefence.
	Earlier bool
	// MaxConcurrent is the budget's maxConcurrent; 1 when zero.
	MaxConcurrent int
	// KubeletPort is the port that the Nodes report. The kubelets do not listen on it.
	KubeletPort int
	// PeriodicImpact sets impact.every, so that the leader finds the workloads that would not survive the loss of one
	// node.
	PeriodicImpact bool
	// Oldest selects the first Kubernetes version with the out-of-service taint, and enables its feature gate. That
	// control plane schedules nothing and is incompatible with current kubelets, so its nodes must come from a Fleet.
	Oldest bool
}

// New starts a world. If it fails, it leaves nothing behind.
func New(ctx context.Context, o Options) (*World, error) {
	ensure, gates := controlplane.EnsureBinaries, ""
	if o.Oldest {
		ensure, gates = controlplane.OldestBinaries, "NodeOutOfServiceVolumeDetach=true"
	}
	binaries, err := ensure(ctx, o.Progress)
	if err != nil {
		return nil, err
	}
	binary, err := buildNodefence(ctx, o.Progress)
	if err != nil {
		return nil, err
	}
	earlier := ""
	if o.Earlier {
		earlier, err = BuildEarlier(ctx, o.Progress)
		if err != nil {
			_ = os.RemoveAll(filepath.Dir(binary))
			return nil, err
		}
	}
	fmt.Fprintln(o.Progress, "Starting etcd, kube-apiserver, kube-controller-manager, kube-scheduler and the simulated storage ...")
	cluster, err := controlplane.Start(ctx, controlplane.Options{Binaries: binaries, NodeMonitorGracePeriod: o.Timing.GracePeriod, NodeMonitorPeriod: o.Timing.MonitorPeriod, Large: o.Large, FeatureGates: gates, NoStorage: o.Oldest})
	if err != nil {
		_ = os.RemoveAll(filepath.Dir(binary))
		return nil, err
	}
	w := newWorld(ctx, o, cluster)
	w.binary, w.activeBinary, w.earlier = binary, binary, earlier
	if err := w.populate(ctx, o, cluster.RESTConfig(), w.install); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// newWorld returns a world without nodes. The caller must close it.
func newWorld(ctx context.Context, o Options, cluster *controlplane.Cluster) *World {
	w := &World{Timing: o.Timing, Timeline: NewTimeline(o.Out), Cluster: cluster, Nodes: map[string]*Node{}, falseReadings: map[string]bool{}, predictions: map[string]prediction{}, mode: "Confirm", maxConcurrent: o.MaxConcurrent, kubeletPort: o.KubeletPort, flags: o.Flags, oldest: o.Oldest, periodicImpact: o.PeriodicImpact}
	w.background, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
	return w
}

// populate installs what nodefence needs in the cluster, and starts the machines.
func (w *World) populate(ctx context.Context, o Options, api *rest.Config, install func(context.Context) error) error {
	var err error
	w.dynamic, err = dynamic.NewForConfig(api)
	if err != nil {
		return err
	}
	if !o.Uninstalled {
		if err := install(ctx); err != nil {
			return err
		}
	}
	w.watch, err = w.startWatching(w.background)
	if err != nil {
		return err
	}
	fmt.Fprintf(o.Progress, "Powering on %d simulated machines ...\n", len(o.Nodes))
	for name, kind := range o.Nodes {
		n, err := w.addNode(ctx, name, kind, o.Zones[name])
		if err != nil {
			return fmt.Errorf("machine %s: %w", name, err)
		}
		w.mu.Lock()
		w.Nodes[name] = n
		w.mu.Unlock()
	}
	for _, n := range w.Nodes {
		if err := w.WaitReady(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// WaitReady waits until the node is Ready with its machine's boot ID, and has a Lease. Kubelets create the Lease
// slightly later, and nodefence does not taint a node without one.
func (w *World) WaitReady(ctx context.Context, n *Node) error {
	err := w.Cluster.WaitNode(ctx, n.Name, "Ready", func(node *corev1.Node) bool {
		return controlplane.Ready(node) == corev1.ConditionTrue && node.Status.NodeInfo.BootID == n.Machine.BootID()
	})
	if err != nil {
		return err
	}
	leases := w.Cluster.Admin.CoordinationV1().Leases(corev1.NamespaceNodeLease)
	err = wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
		l, err := leases.Get(ctx, n.Name, metav1.GetOptions{})
		return err == nil && l.Spec.RenewTime != nil, nil
	})
	if err != nil {
		return fmt.Errorf("wait for the Lease of node %s: %w", n.Name, err)
	}
	return nil
}

// Close stops everything that the world started and removes its files.
func (w *World) Close() {
	if w.nodefence != nil {
		w.nodefence.Stop(10 * time.Second)
	}
	w.cancel()
	w.followers.Wait()
	w.Timeline.Close()
	for _, n := range w.Nodes {
		n.Machine.Close()
		if n.os != nil {
			n.os.network.Close()
		}
		_ = n.BMC.Close() // a loopback listener; nothing is left to do about an error
	}
	if w.fleet != nil {
		w.fleet.close()
	}
	w.Cluster.Stop()
	if w.binary != "" {
		_ = os.RemoveAll(filepath.Dir(w.binary))
	}
}

// kubelet is the operating system of a lab machine: a hollow kubelet.
type kubelet struct {
	cluster *controlplane.Cluster
	network *controlplane.Network
	timing  Timing
	zone    string
	port    int
	// providerID is the Node's provider ID, or empty outside a cloud.
	providerID string
	mu         sync.Mutex
	agent      *controlplane.NodeAgent
}

// Boot starts the kubelet with the machine's identity and the boot's ID.
func (k *kubelet) Boot(ctx context.Context, info lab.BootInfo) error {
	o := controlplane.NodeOptions{Name: info.Machine, SystemUUID: info.UUID.String(), BootID: info.BootID, LeaseDuration: k.timing.Lease, StatusEvery: k.timing.StatusEvery, ShutdownGrace: k.timing.ShutdownGrace, Port: k.port, Network: k.network, ProviderID: k.providerID}
	if k.zone != "" {
		o.Labels = corev1.LabelTopologyZone + "=" + k.zone
	}
	agent, err := k.cluster.StartNode(ctx, o)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.agent = agent
	return nil
}

func (k *kubelet) current() *controlplane.NodeAgent {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.agent
}

// Kill stops the kubelet immediately.
func (k *kubelet) Kill() {
	if a := k.current(); a != nil {
		a.Kill()
	}
}

// Freeze suspends the kubelet.
func (k *kubelet) Freeze() {
	if a := k.current(); a != nil {
		_ = a.Freeze() // It may have exited already.
	}
}

// Thaw resumes the kubelet.
func (k *kubelet) Thaw() {
	if a := k.current(); a != nil {
		_ = a.Thaw() // It may have exited already.
	}
}

// ErrStory is wrapped by the errors that report a failed assertion in a scenario.
var ErrStory = errors.New("the scenario failed")

// failf returns an error that wraps ErrStory.
func failf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrStory, fmt.Sprintf(format, args...))
}
