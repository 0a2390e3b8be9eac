//go:build integration

package watchdog

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// room is a cluster with the default timing of Kubernetes and nodefence, in which the agent is installed.
type room struct {
	*story.World
	t        testing.TB
	qemu     string
	image    image
	machines []*machine
}

func newRoom(t testing.TB) *room {
	w, err := story.New(t.Context(), story.Options{Timing: story.Defaults(), Out: t.Output(), Progress: t.Output()})
	must(t, err)
	t.Cleanup(w.Close)
	r := &room{World: w, t: t}
	r.install()
	return r
}

func (r *room) install() {
	// Keep the DaemonSet off the nodes. The lab's kubelets run no containers, and would create the pod's directory on the
	// test host.
	r.want(0, "daemonset.apps/nodefence-agent created", "nodefence watchdog manifests | sed 's|io/os: linux|io/os: none|' | kubectl apply -f -")
}

// shell runs a command line as the cluster's administrator.
func (r *room) shell(line string) (status int, out string) {
	cmd := exec.CommandContext(r.t.Context(), "sh", "-c", line)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+r.Cluster.Kubeconfig(), "PATH="+filepath.Dir(r.Binary())+":"+r.Cluster.Binaries().Dir+":"+os.Getenv("PATH"))
	cmd.Dir = r.Cluster.Dir
	text, _ := cmd.CombinedOutput()
	return cmd.ProcessState.ExitCode(), string(text)
}

func (r *room) want(status int, text, line string) {
	r.t.Helper()
	got, out := r.shell(line)
	r.t.Logf("$ %s\n%s", line, out)
	if got != status || !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
		r.t.Errorf("status %d, want %d and %q", got, status, text)
	}
}

func (r *room) await(what string, done func() bool) {
	r.t.Helper()
	err := wait.PollUntilContextTimeout(r.t.Context(), 200*time.Millisecond, 5*time.Minute, true, func(context.Context) (bool, error) { return done(), nil })
	if err != nil {
		r.t.Fatalf("timed out waiting for: %s", what)
	}
}

// token returns a ServiceAccount token for the node's agent.
func (r *room) token(node string) (token string) {
	r.await("a token for "+node, func() bool {
		asked := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
			ExpirationSeconds: ptr.To[int64](7200), BoundObjectRef: &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Node", Name: node},
		}}
		got, err := r.Cluster.Admin.CoreV1().ServiceAccounts(protocol.Namespace).CreateToken(r.t.Context(), "nodefence-agent", asked, metav1.CreateOptions{})
		if err == nil {
			token = got.Status.Token
		}
		return err == nil
	})
	return token
}

// withMachines starts two machines in each of the racks a, b and c, and writes the controller's configuration.
func withMachines(t *testing.T, timers [6]timer) *room {
	r := newRoom(t)
	r.qemu = peers.Require(t, "qemu-system-x86_64")
	r.image = buildImage(t)
	admin := rest.CopyConfig(r.Cluster.RESTConfig())
	must(t, rest.LoadTLSFiles(admin))
	// An API server does not publish a loopback address. This is the one at which the machines reach it.
	_, err := r.Cluster.Admin.DiscoveryV1().EndpointSlices(metav1.NamespaceDefault).Create(t.Context(), &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{Name: "kubernetes"}, AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"192.0.2.101"}}}, Ports: []discoveryv1.EndpointPort{{Port: ptr.To[int32](6443)}},
	}, metav1.CreateOptions{})
	must(t, err)
	for i, name := range []string{"a-1", "a-2", "b-1", "b-2", "c-1", "c-2"} {
		uplink, err := r.Cluster.NewNetwork()
		must(t, err)
		t.Cleanup(uplink.Close)
		service, err := r.Cluster.NewNetwork()
		must(t, err)
		t.Cleanup(service.Close)
		m := &machine{room: r, name: name, uuid: lab.NewUUID().String(), disk: t.TempDir(), number: i + 1, timer: timers[i], uplink: uplink, service: service, ran: map[string]time.Time{}}
		must(t, os.WriteFile(filepath.Join(m.disk, "ca.crt"), admin.CAData, 0o600))
		r.machines = append(r.machines, m)
	}
	for _, m := range r.machines {
		m.powerOn()
		t.Cleanup(func() { m.powerOff() })
	}
	for _, m := range r.machines {
		must(t, os.WriteFile(filepath.Join(m.disk, "token"), []byte(r.token(m.name)), 0o600))
	}
	sample, err := os.ReadFile("../../config/samples/watchdog.yaml")
	must(t, err)
	text := strings.NewReplacer("mode: Observe", "mode: Confirm\n  survey: {every: 1m}", "driver: watchdog", "driver: watchdog\n  options: {allowVirtualForTests: true}").Replace(string(sample))
	must(t, os.WriteFile(filepath.Join(r.Cluster.Dir, "sample.yaml"), sample, 0o600))
	must(t, os.WriteFile(filepath.Join(r.Cluster.Dir, "lab.yaml"), []byte(text), 0o600))
	return r
}

func (r *room) startController() *controlplane.Process {
	cfg, err := r.Cluster.ServiceAccountConfig(r.t.Context(), "nodefence", "nodefence")
	must(r.t, err)
	kubeconfig := filepath.Join(r.Cluster.Dir, "nodefence.kubeconfig")
	must(r.t, controlplane.WriteKubeconfig(cfg, kubeconfig))
	p, err := controlplane.StartProcess(r.Cluster.Dir, "nodefence", []string{"KUBECONFIG=" + kubeconfig}, r.Binary(),
		"controller", "--config", filepath.Join(r.Cluster.Dir, "lab.yaml"), "--namespace", "nodefence", "--listen", "127.0.0.1:0")
	must(r.t, err)
	r.t.Cleanup(p.Kill)
	return p
}

func (m *machine) statement() protocol.Statement {
	l, err := m.Cluster.Admin.CoordinationV1().Leases(protocol.Namespace).Get(m.t.Context(), m.name, metav1.GetOptions{})
	if err != nil {
		return protocol.Statement{}
	}
	s, _ := protocol.Parse(l.Annotations[protocol.StatementKey])
	return s
}
