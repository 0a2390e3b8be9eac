package story

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab"
)

// World is a cluster, its machine room, and nodefence.
type World struct {
	Timing   Timing
	Timeline *Timeline
	Cluster  *controlplane.Cluster
	// embedded is nil on a real control plane.
	embedded Embedded
	// Nodes does not change once the world is up; until then mu guards it.
	Nodes map[string]*Node
	mu    sync.Mutex

	// falseReadings are the nodes whose BMC lies at present: no taint of theirs can be held
	// against the ground truth.
	falseReadings map[string]bool

	maxConcurrent int
	// summaries is how many cases are kept as summaries; the default when zero.
	summaries int
	oldest    bool
	// periodicImpact is Options.LooksAhead.
	periodicImpact bool
	flags          []string
	binary         string
	// activeBinary is the binary that StartNodefence starts: this version's, or earlier, which is another one's.
	activeBinary, earlier string
	dynamic               dynamic.Interface
	nodefence             *controlplane.Process
	listen                string
	mode                  string
	// illnessConfig is that of each group, in one line; empty for none.
	illnessConfig string
	// storageFence is the NetworkFenceClass of each group, or empty.
	storageFence string
	// alerts is nil when no Alertmanager is told.
	alerts *alerts
	watch  *watcher
	// background ends with the world.
	background context.Context
	fleet      *Fleet
	// predictions is what nodefence impact said of each workload, by its name; mu guards it.
	predictions map[string]prediction
	cancel      context.CancelFunc
	followers   sync.WaitGroup
}

// Node is a node of the world, from its kubelet down to its BMC.
type Node struct {
	Name string
	// Zone is empty for a node that is in none.
	Zone    string
	Machine *lab.Machine
	BMC     BMC
	// os is nil in an embedded cluster.
	os *kubelet
}

// Options say how a world is to be.
type Options struct {
	Timing Timing
	// Out takes the timeline.
	Out io.Writer
	// Progress takes what is said while things are built and started.
	Progress io.Writer
	// Nodes says which BMC each node's machine has.
	Nodes map[string]Kind
	// Zones says in which zone a node is; one that is not named is in none.
	Zones map[string]string
	// Stay has the demonstration wait after its last story until it is interrupted.
	Stay bool
	// Large: see controlplane.Options.
	Large bool
	// Flags are further ones of the controller.
	Flags []string
	// Uninstalled leaves the cluster without any of nodefence's objects.
	Uninstalled bool
	// Earlier: an earlier version of nodefence is there, too.
	Earlier bool
	// MaxConcurrent is the budget's maxConcurrent; 1 when zero.
	MaxConcurrent int
	// PeriodicImpact: the leader works out which workloads would not survive the loss of one node (impact.every).
	PeriodicImpact bool
	// Oldest: the control plane is the first that has the out-of-service taint, with its feature gate on. It schedules
	// nothing, and today's kubelets do not speak to it: its nodes are those of a Fleet.
	Oldest bool
}

// New brings a world up, or leaves nothing behind.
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
		earlier, err = buildEarlier(ctx, o.Progress)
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
	w := &World{Timing: o.Timing, Timeline: NewTimeline(o.Out), Cluster: cluster, Nodes: map[string]*Node{}, falseReadings: map[string]bool{}, predictions: map[string]prediction{}, mode: "Confirm", maxConcurrent: o.MaxConcurrent, flags: o.Flags, oldest: o.Oldest, periodicImpact: o.PeriodicImpact}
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

// WaitReady waits until the node is Ready with the boot ID that its machine has, and has a
// Lease: kubelets make it a while after, and nodefence taints no node without.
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

// Close ends everything that the world started and removes its files.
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
	// providerID is the Node's; empty where no cloud has the machine.
	providerID string
	mu         sync.Mutex
	agent      *controlplane.NodeAgent
}

// Boot starts the kubelet with the machine's identity and the boot's ID.
func (k *kubelet) Boot(ctx context.Context, info lab.BootInfo) error {
	o := controlplane.NodeOptions{Name: info.Machine, SystemUUID: info.UUID.String(), BootID: info.BootID, LeaseDuration: k.timing.Lease, StatusEvery: k.timing.StatusEvery, ShutdownGrace: k.timing.ShutdownGrace, Network: k.network, ProviderID: k.providerID}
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

// Kill ends it at once.
func (k *kubelet) Kill() {
	if a := k.current(); a != nil {
		a.Kill()
	}
}

// Freeze stops it where it stands.
func (k *kubelet) Freeze() {
	if a := k.current(); a != nil {
		_ = a.Freeze() // it may have ended
	}
}

// Thaw lets it go on.
func (k *kubelet) Thaw() {
	if a := k.current(); a != nil {
		_ = a.Thaw() // it may have ended
	}
}

// ErrStory is the cause when what was to be shown did not happen, or something wrong did.
var ErrStory = errors.New("the scenario failed")

func failf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrStory, fmt.Sprintf(format, args...))
}
