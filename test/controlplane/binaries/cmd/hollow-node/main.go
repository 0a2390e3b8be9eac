// Command hollow-node simulates a machine's operating system. It runs a real kubelet with a fake container runtime and
// the given system UUID and boot ID, and the node plugin of the lab's CSI driver. Killing it simulates a power loss.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	cadvisorapi "github.com/google/cadvisor/lib/model"
	clientset "k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	remote "k8s.io/cri-client/pkg"
	fakeremote "k8s.io/cri-client/pkg/fake"
	"k8s.io/klog/v2"
	cadvisortest "k8s.io/kubernetes/pkg/kubelet/cadvisor/testing"
	"k8s.io/kubernetes/pkg/kubelet/cm"
	"k8s.io/kubernetes/pkg/kubemark"

	"github.com/nodefence/nodefence/test/controlplane/binaries/csidriver"
)

type settings struct {
	name, kubeconfig, root, systemUUID, bootID, providerID, labels string
	leaseSeconds, port                                             int
	statusEvery, shutdownGrace                                     time.Duration
}

func main() {
	var s settings
	flag.StringVar(&s.name, "name", "", "name of the node")
	flag.StringVar(&s.kubeconfig, "kubeconfig", "", "kubeconfig file")
	flag.StringVar(&s.root, "root", "", "directory for everything that the node writes; short, for sockets lie below it")
	flag.StringVar(&s.systemUUID, "system-uuid", "", "SMBIOS UUID of the machine")
	flag.StringVar(&s.bootID, "boot-id", "", "boot ID of this boot")
	flag.StringVar(&s.providerID, "provider-id", "", "provider ID of the node")
	flag.StringVar(&s.labels, "labels", "", "labels of the node: k=v,k=v")
	flag.IntVar(&s.leaseSeconds, "lease-seconds", 0, "duration of the node's lease; it is renewed every quarter of it; 0 for the kubelet's default")
	flag.IntVar(&s.port, "port", 0, "kubelet port to report in the Node; nothing listens on it")
	flag.DurationVar(&s.statusEvery, "status-every", 0, "how often the kubelet looks at the node's own state; 0 for its default")
	flag.DurationVar(&s.shutdownGrace, "shutdown-grace", 0, "shutdownGracePeriod of the kubelet, which then notices the orderly shutdown that SIGTERM asks for; 0: it notices none")
	flag.Parse()
	if err := run(context.Background(), s); err != nil {
		fmt.Fprintln(os.Stderr, "hollow-node:", err)
		os.Exit(1)
	}
}

// machine is the fake cadvisor with the identity of a machine and of a boot.
type machine struct {
	*cadvisortest.Fake
	systemUUID, bootID string
}

func (m machine) MachineInfo(logger klog.Logger) (*cadvisorapi.MachineInfo, error) {
	info, err := m.Fake.MachineInfo(logger)
	if err == nil {
		info.SystemUUID, info.BootID, info.MachineID = m.systemUUID, m.bootID, strings.ReplaceAll(m.systemUUID, "-", "")
	}
	return info, err
}

func run(ctx context.Context, s settings) error {
	tmp := filepath.Join(s.root, "tmp")
	if err := os.MkdirAll(tmp, 0o755); err != nil {
		return err
	}
	// Keep the kubelet's temporary files in the machine's directory.
	if err := os.Setenv("TMPDIR", tmp); err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", s.kubeconfig)
	if err != nil {
		return err
	}
	config.UserAgent, config.QPS, config.Burst = "hollow-node", 50, 100
	client, err := clientset.NewForConfig(config)
	if err != nil {
		return err
	}
	flags, kubelet := kubemark.GetHollowKubeletConfig(&kubemark.HollowKubeletOptions{
		NodeName: s.name, MaxPods: 110, KubeletPort: s.port, NodeLabels: parseLabels(s.labels),
	})
	// The default configuration uses directories in /tmp, regardless of TMPDIR.
	if err := os.RemoveAll(flags.RootDirectory); err != nil {
		return err
	}
	flags.RootDirectory = filepath.Join(s.root, "k")
	kubelet.StaticPodPath, kubelet.PodLogsDir = filepath.Join(s.root, "static-pods"), filepath.Join(s.root, "pod-logs")
	for _, dir := range []string{flags.RootDirectory, kubelet.StaticPodPath, kubelet.PodLogsDir} {
		if err := os.MkdirAll(dir, 0o750); err != nil {
			return err
		}
	}
	kubelet.EnableServer, kubelet.ReadOnlyPort, kubelet.HealthzPort = false, 0, 0
	kubelet.Address = "127.0.0.1"
	kubelet.EnableControllerAttachDetach = true
	kubelet.ProviderID = s.providerID
	if s.leaseSeconds > 0 {
		kubelet.NodeLeaseDurationSeconds = int32(s.leaseSeconds)
	}
	if s.statusEvery > 0 {
		kubelet.NodeStatusUpdateFrequency.Duration = s.statusEvery
	}
	if s.shutdownGrace > 0 {
		kubelet.ShutdownGracePeriod.Duration = s.shutdownGrace
		if err := startLogind(ctx, s.root, 2*s.shutdownGrace); err != nil {
			return fmt.Errorf("orderly shutdowns: %w", err)
		}
	}

	heartbeat := *config
	heartbeat.Timeout, heartbeat.QPS = kubelet.NodeStatusUpdateFrequency.Duration, -1
	heartbeatClient, err := clientset.NewForConfig(&heartbeat)
	if err != nil {
		return err
	}
	if err := csidriver.ServeNode(s.name, flags.RootDirectory); err != nil {
		return fmt.Errorf("CSI node plugin: %w", err)
	}
	endpoint := "unix://" + filepath.Join(s.root, "cri.sock")
	_ = os.Remove(filepath.Join(s.root, "cri.sock")) // The previous boot may have left it.
	runtime := fakeremote.NewFakeRemoteRuntime()
	if err := runtime.Start(endpoint); err != nil {
		return fmt.Errorf("container runtime: %w", err)
	}
	defer runtime.Stop()
	go breakRuntime(runtime)
	service, err := remote.NewRemoteRuntimeServiceBuilder().WithEndpoint(endpoint).WithConnectionTimeout(15 * time.Second).Build(ctx)
	if err != nil {
		return fmt.Errorf("container runtime: %w", err)
	}
	kubemark.NewHollowKubelet(flags, kubelet, client, heartbeatClient,
		machine{&cadvisortest.Fake{NodeName: s.name}, s.systemUUID, s.bootID},
		runtime.ImageService, service, cm.NewStubContainerManager()).Run(ctx)
	return nil
}

// breakRuntime toggles a failure of the container runtime at each SIGUSR1. The kubelet keeps sending heartbeats, and
// reports the failure.
func breakRuntime(runtime *fakeremote.RemoteRuntime) {
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGUSR1)
	for works := false; ; works = !works {
		<-asked
		runtime.RuntimeService.Lock()
		runtime.RuntimeService.FakeStatus = &runtimeapi.RuntimeStatus{Conditions: []*runtimeapi.RuntimeCondition{
			{Type: runtimeapi.RuntimeReady, Status: works, Reason: "OutOfMemory", Message: "fork: cannot allocate memory"},
			{Type: runtimeapi.NetworkReady, Status: true},
		}}
		runtime.RuntimeService.Unlock()
	}
}

func parseLabels(text string) map[string]string {
	labels := map[string]string{}
	for _, pair := range strings.Split(text, ",") {
		if k, v, ok := strings.Cut(pair, "="); ok {
			labels[k] = v
		}
	}
	return labels
}
