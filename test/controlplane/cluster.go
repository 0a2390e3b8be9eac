package controlplane

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/cert"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/test/internal/programs"
	"github.com/nodefence/nodefence/test/peers"
)

// Options configure a cluster.
type Options struct {
	Binaries Binaries
	// NodeMonitorGracePeriod is how long a node may miss heartbeats before it is NotReady. Zero
	// means Kubernetes' default of 50 s.
	NodeMonitorGracePeriod time.Duration
	// NodeMonitorPeriod is the interval of that check. Zero means the default of 5 s.
	NodeMonitorPeriod time.Duration
	// Large raises the controllers' rate limits, as in clusters with thousands of nodes.
	Large bool
	// FeatureGates is the controller manager's --feature-gates.
	FeatureGates string
	// NoStorage omits the CSI driver and attacher.
	NoStorage bool
	// APIServerOnly omits the controllers, the scheduler and storage.
	APIServerOnly bool
	// Users maps tokens to the names of additional users, who are subject to RBAC.
	Users map[string]string
}

// Cluster is a running control plane.
type Cluster struct {
	// Dir holds everything that the cluster writes.
	Dir   string
	Admin kubernetes.Interface

	options    Options
	config     *rest.Config
	kubeconfig string
	token      string
	etcdPort   *peers.Port
	peerPort   *peers.Port
	apiPort    *peers.Port

	mu        sync.Mutex
	processes []*Process
	ports     []*peers.Port
	apiServer *Process
	nodes     map[string]*NodeAgent
	stopped   bool
}

// Start starts a cluster. If it fails, it cleans up.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	// The path must be short, because it contains Unix sockets.
	dir, err := os.MkdirTemp("", "nf-")
	if err != nil {
		return nil, err
	}
	c := &Cluster{Dir: dir, options: o, nodes: map[string]*NodeAgent{}}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	steps := []func(context.Context) error{c.prepare, c.startEtcd, c.StartAPIServer, c.startControllers, c.startStorage}
	switch {
	case o.APIServerOnly:
		steps = steps[:3]
	case o.NoStorage:
		steps = steps[:4]
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			c.Stop()
			if o.Binaries.ReadyMade != "" && !errors.Is(err, context.Canceled) {
				err = fmt.Errorf("%w\nThis control plane uses ready-made programs. To build them from Go modules instead, set %s=1.\n%s", err, programs.Pinned, o.Binaries.ReadyMade)
			}
			return nil, err
		}
	}
	return c, nil
}

func (c *Cluster) prepare(context.Context) error {
	secret := make([]byte, 16)
	if _, err := rand.Read(secret); err != nil {
		return err
	}
	c.token = hex.EncodeToString(secret)
	for range 3 {
		if _, err := c.ReservePort(); err != nil {
			return err
		}
	}
	c.etcdPort, c.peerPort, c.apiPort = c.ports[0], c.ports[1], c.ports[2]
	c.config = &rest.Config{
		Host: "https://" + c.apiPort.Address(), BearerToken: c.token,
		TLSClientConfig: rest.TLSClientConfig{CAFile: filepath.Join(c.Dir, "pki", "apiserver.crt")}, QPS: 200, Burst: 400,
	}
	if err := writeKey(filepath.Join(c.Dir, "sa.key")); err != nil {
		return err
	}
	tokens := c.token + ",admin,admin,system:masters\n"
	for token, user := range c.options.Users {
		tokens += fmt.Sprintf("%s,%s,%s\n", token, user, user)
	}
	if err := os.WriteFile(filepath.Join(c.Dir, "tokens.csv"), []byte(tokens), 0o600); err != nil {
		return err
	}
	c.kubeconfig = filepath.Join(c.Dir, "admin.kubeconfig")
	return WriteKubeconfig(c.config, c.kubeconfig)
}

// ReservePort reserves a loopback port until Stop, for a program that runs with the cluster.
func (c *Cluster) ReservePort() (*peers.Port, error) {
	p, err := peers.ReservePort()
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ports = append(c.ports, p)
	return p, nil
}

// ProcessorTimes returns the CPU time of each control plane program, by name.
func (c *Cluster) ProcessorTimes() (map[string]time.Duration, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	used := map[string]time.Duration{}
	for _, p := range c.processes {
		t, err := p.ProcessorTime()
		if err != nil {
			return nil, err
		}
		used[p.Name] += t
	}
	return used, nil
}

// environment returns the environment of Kubernetes' programs. It trades memory for CPU time.
func environment(tmp string) []string { return []string{"TMPDIR=" + tmp, "GOGC=400"} }

func (c *Cluster) start(name, path string, args ...string) (*Process, error) {
	p, err := StartProcess(c.Dir, name, environment(c.Dir), path, args...)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	c.processes = append(c.processes, p)
	c.mu.Unlock()
	return p, nil
}

func (c *Cluster) startEtcd(ctx context.Context) error {
	client := "http://" + c.etcdPort.Address()
	peer := "http://" + c.peerPort.Address()
	p, err := c.start("etcd", c.options.Binaries.Etcd, "--data-dir", filepath.Join(c.Dir, "etcd"), "--unsafe-no-fsync", "--log-level", "warn",
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	if err != nil {
		return err
	}
	return p.waitHTTP(ctx, client+"/health")
}

// StartAPIServer starts the API server, or starts it again after StopAPIServer.
func (c *Cluster) StartAPIServer(ctx context.Context) error {
	key := filepath.Join(c.Dir, "sa.key")
	p, err := c.start("kube-apiserver", c.options.Binaries.APIServer,
		"--etcd-servers", "http://"+c.etcdPort.Address(), "--secure-port", fmt.Sprint(c.apiPort.Number),
		"--bind-address", "127.0.0.1", "--advertise-address", "127.0.0.1", "--allow-privileged", "--cert-dir", filepath.Join(c.Dir, "pki"),
		"--service-account-key-file", key, "--service-account-signing-key-file", key, "--service-account-issuer", "https://kubernetes.default.svc",
		"--token-auth-file", filepath.Join(c.Dir, "tokens.csv"), "--authorization-mode", "Node,RBAC",
		"--enable-admission-plugins", "NodeRestriction,OwnerReferencesPermissionEnforcement", // OpenShift enables the second.
		"--service-cluster-ip-range", "10.0.0.0/24", "--endpoint-reconciler-type", "none")
	if err != nil {
		return err
	}
	c.apiServer = p
	if c.Admin == nil {
		// The file exists before it is written, and a client that loads it empty never trusts the server.
		err = p.waitFor(ctx, func(context.Context) error {
			_, err := cert.CertsFromFile(c.config.CAFile)
			return err
		})
		if err != nil {
			return err
		}
		c.Admin, err = kubernetes.NewForConfig(c.config)
		if err != nil {
			return err
		}
	}
	return p.waitFor(ctx, func(ctx context.Context) error {
		_, err := c.Admin.CoreV1().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
		return err
	})
}

// StopAPIServer simulates an outage of the API server. Its port stays reserved.
func (c *Cluster) StopAPIServer() { c.apiServer.Stop(10 * time.Second) }

func (c *Cluster) startControllers(ctx context.Context) error {
	manager := []string{"--kubeconfig", c.kubeconfig, "--leader-elect=false", "--bind-address", "127.0.0.1", "--secure-port", "0",
		"--use-service-account-credentials", "--service-account-private-key-file", filepath.Join(c.Dir, "sa.key"), "--cert-dir", filepath.Join(c.Dir, "pki-kcm")}
	if d := c.options.NodeMonitorGracePeriod; d > 0 {
		manager = append(manager, "--node-monitor-grace-period", d.String())
	}
	if d := c.options.NodeMonitorPeriod; d > 0 {
		manager = append(manager, "--node-monitor-period", d.String())
	}
	if c.options.Large {
		manager = append(manager, "--kube-api-qps", "500", "--kube-api-burst", "1000")
	}
	if g := c.options.FeatureGates; g != "" {
		manager = append(manager, "--feature-gates", g)
	}
	if _, err := c.start("kube-controller-manager", c.options.Binaries.ControllerManager, manager...); err != nil {
		return err
	}
	if scheduler := c.options.Binaries.Scheduler; scheduler != "" {
		if _, err := c.start("kube-scheduler", scheduler, "--kubeconfig", c.kubeconfig, "--leader-elect=false",
			"--bind-address", "127.0.0.1", "--secure-port", "0", "--cert-dir", filepath.Join(c.Dir, "pki-sched")); err != nil {
			return err
		}
	}
	return poll(ctx, "the default service account", func(ctx context.Context) error {
		_, err := c.Admin.CoreV1().ServiceAccounts("default").Get(ctx, "default", metav1.GetOptions{})
		return err
	})
}

// startStorage starts the lab's CSI driver and the real attacher for it.
func (c *Cluster) startStorage(ctx context.Context) error {
	socket := filepath.Join(c.Dir, "csi.sock")
	p, err := c.start("lab-csi", c.options.Binaries.LabCSI, "--socket", socket, "--ledger", c.ledgerFile())
	if err != nil {
		return err
	}
	if err := p.waitFile(ctx, socket); err != nil {
		return err
	}
	_, err = c.Admin.StorageV1().CSIDrivers().Create(ctx, &storagev1.CSIDriver{
		ObjectMeta: metav1.ObjectMeta{Name: DiskDriver},
		Spec:       storagev1.CSIDriverSpec{AttachRequired: ptr.To(true), PodInfoOnMount: ptr.To(false)},
	}, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("create the CSIDriver: %w", err)
	}
	_, err = c.start("csi-attacher", c.options.Binaries.CSIAttacher, "--csi-address", socket, "--kubeconfig", c.kubeconfig,
		"--reconcile-sync", "10s", "--retry-interval-start", "500ms", "--retry-interval-max", "2s")
	return err
}

// RESTConfig returns the administrator's client configuration.
func (c *Cluster) RESTConfig() *rest.Config { return rest.CopyConfig(c.config) }

// Kubeconfig returns the path of the administrator's kubeconfig.
func (c *Cluster) Kubeconfig() string { return c.kubeconfig }

// Binaries returns the programs that the cluster runs.
func (c *Cluster) Binaries() Binaries { return c.options.Binaries }

// Stop stops all processes and removes the directory. It is idempotent.
func (c *Cluster) Stop() {
	c.mu.Lock()
	if c.stopped {
		c.mu.Unlock()
		return
	}
	c.stopped = true
	processes, ports := c.processes, c.ports
	c.mu.Unlock()
	for _, n := range c.agents() {
		n.Kill()
	}
	// Stop in reverse order, so that etcd is last.
	for i := len(processes) - 1; i >= 0; i-- {
		processes[i].Stop(5 * time.Second)
	}
	for _, p := range ports {
		p.Release()
	}
	_ = os.RemoveAll(c.Dir) // A leftover temporary directory is harmless.
}

// Check returns an error if a control plane process has exited unexpectedly.
func (c *Cluster) Check() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var errs []error
	for _, p := range c.processes {
		if p.Exited() && !c.stopped && !(p.Name == "kube-apiserver") {
			errs = append(errs, p.Failure())
		}
	}
	return errors.Join(errs...)
}

// WriteKubeconfig writes a kubeconfig file for cfg.
func WriteKubeconfig(cfg *rest.Config, path string) error {
	k := clientcmdapi.NewConfig()
	k.Clusters["lab"] = &clientcmdapi.Cluster{Server: cfg.Host, CertificateAuthority: cfg.CAFile}
	k.AuthInfos["user"] = &clientcmdapi.AuthInfo{Token: cfg.BearerToken, Impersonate: cfg.Impersonate.UserName, ImpersonateGroups: cfg.Impersonate.Groups}
	k.Contexts["lab"] = &clientcmdapi.Context{Cluster: "lab", AuthInfo: "user"}
	k.CurrentContext = "lab"
	return clientcmd.WriteToFile(*k, path)
}
