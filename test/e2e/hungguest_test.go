//go:build integration

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab/pveapi"
	"github.com/nodefence/nodefence/test/peers"
)

// timedProxmox is a mock Proxmox VE cluster whose guests' uptimes advance. It records the power commands.
type timedProxmox struct {
	*pveapi.Server
	// tainted reports whether a guest's node has the out-of-service taint.
	tainted func(*http.Request, string) bool

	mu       sync.Mutex
	started  map[int]time.Time
	commands []string
}

func (p *timedProxmox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id := range p.started {
		vm := p.Get(id)
		if vm.Status != "running" {
			p.started[id] = time.Now()
		}
		vm.Uptime = int(time.Since(p.started[id]).Seconds())
		p.Put(vm)
		if r.Method == http.MethodPost && strings.Contains(r.URL.Path, fmt.Sprintf("/qemu/%d/", id)) {
			p.commands = append(p.commands, fmt.Sprintf("%s %s, tainted: %t", path.Base(r.URL.Path), vm.Name, p.tainted(r, vm.Name)))
		}
	}
	p.Server.ServeHTTP(w, r)
}

// guestCluster is three Proxmox guests on a real control plane with its default timers. Each node is named after its address,
// which its kubelet then reports. The addresses exist only in the controller's network namespace.
type guestCluster struct {
	*guide
	pve  *timedProxmox
	port int
	// victim runs the pod db-0, and kubelet is its kubelet.
	victim  pveapi.VM
	kubelet *controlplane.NodeAgent
}

// startGuests starts the cluster, and writes the files that the Proxmox guide asks for. The controller can also reach the
// given addresses.
func startGuests(t *testing.T, reachable ...string) (context.Context, *guestCluster) {
	t.Helper()
	peers.Require(t, "ip")
	ctx, c := bareCluster(t, 30*time.Minute, controlplane.Options{})
	guide, page := installationGuide(t, c, "proxmox.md")
	pve := &timedProxmox{Server: pveapi.Start(pveapi.Token{ID: "nodefence@pve!fence", Secret: "SECRET"}), started: map[int]time.Time{}}
	t.Cleanup(pve.Close)
	pve.tainted = func(r *http.Request, node string) bool {
		n, err := c.Admin.CoreV1().Nodes().Get(r.Context(), node, metav1.GetOptions{})
		return err == nil && slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService })
	}
	kubelets := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(kubelets.Close)
	g := &guestCluster{guide: guide, pve: pve, port: int(netip.MustParseAddrPort(kubelets.Listener.Addr().String()).Port())}

	reachable = append(reachable, strings.TrimPrefix(c.RESTConfig().Host, "https://"), fmt.Sprint("0.0.0.0:", g.port))
	var guests []pveapi.VM
	for i := 1; i <= 3; i++ {
		vm := pveapi.VM{ID: 100 + i, Name: fmt.Sprint("198.51.100.", i), Node: fmt.Sprint("pve-", i), UUID: uuid.NewString(), Status: "running"}
		pve.Put(vm)
		pve.started[vm.ID] = time.Now().Add(-time.Hour)
		guests = append(guests, vm)
		host := httptest.NewTLSServer(pve)
		t.Cleanup(host.Close)
		reachable = append(reachable, host.Listener.Addr().String())
		page = strings.ReplaceAll(page, fmt.Sprint("10.0.0.1", i), host.Listener.Addr().String())
	}
	g.network = isolatedNetwork(t, reachable...)
	g.run(ctx, t, "ip route add unreachable 198.51.100.0/24")
	for _, vm := range guests {
		g.victim, g.kubelet = vm, g.boot(ctx, t, vm)
	}
	for language, file := range map[string]string{"yaml": "cluster/proxmox.yaml", "csv": "hosts.csv"} {
		_, block, _ := strings.Cut(page, "```"+language+"\n")
		block, _, _ = strings.Cut(block, "```")
		g.write(t, file, block)
	}
	g.until(ctx, t, "kubectl get nodes", guests[0].Name, guests[1].Name, g.victim.Name)
	g.run(ctx, t, "kubectl label node "+guests[0].Name+" node-role.kubernetes.io/control-plane=")
	must(t, c.CreateStatefulSet(ctx, "default", "db", g.victim.Name))
	_, err := c.WaitRunning(ctx, "default", "db-0", "")
	must(t, err)
	return ctx, g
}

func (g *guestCluster) boot(ctx context.Context, t *testing.T, vm pveapi.VM) *controlplane.NodeAgent {
	t.Helper()
	g.run(ctx, t, "ip address replace "+vm.Name+"/32 dev lo")
	node, err := g.cluster.StartNode(ctx, controlplane.NodeOptions{Name: vm.Name, SystemUUID: vm.UUID, BootID: uuid.NewString(), Port: g.port})
	must(t, err)
	return node
}

// deployInFenceMode installs cluster/values.yaml, and returns once the controller is ready for the victim's failure.
func (g *guestCluster) deployInFenceMode(ctx context.Context, t *testing.T) (stop func()) {
	t.Helper()
	name := g.victim.Name
	g.run(ctx, t, "sed -i 's/mode: Observe/mode: Fence/' cluster/values.yaml")
	g.step(ctx, t, "3. Deploy the controller", 0)
	stop = g.background(ctx, t, "bin/nodefence controller --listen="+g.podFlags(ctx, t))
	g.until(ctx, t, "kubectl get fencingmachine "+name+" -o jsonpath='{.status.mode} {.status.kubelet.address}'", fmt.Sprintf("Fence %s:%d", name, g.port))
	// A replica must have seen a heartbeat, or it cannot tell a hang from the end of an outage.
	lease := "kubectl -n kube-node-lease get lease " + name + " -o jsonpath='{.spec.renewTime}'"
	g.run(ctx, t, fmt.Sprintf(`seen=$(%[1]s); while [ "$(%[1]s)" = "$seen" ]; do sleep 1; done`, lease))
	return stop
}

func (g *guestCluster) hang(ctx context.Context, t *testing.T) {
	t.Helper()
	must(t, g.kubelet.Freeze())
	g.run(ctx, t, "ip address delete "+g.victim.Name+"/32 dev lo")
}

// followFailover follows the failure that has just begun until the node is back. The victim needs bootTime after its power-on.
func (g *guestCluster) followFailover(ctx context.Context, t *testing.T, bootTime time.Duration, shortcut string) {
	t.Helper()
	began, name := time.Now(), g.victim.Name
	for g.pve.Get(g.victim.ID).Status == "running" && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	g.kubelet.Kill()
	g.until(ctx, t, "kubectl get node "+name+" -o jsonpath='{.spec.taints}'", corev1.TaintNodeOutOfService)
	t.Logf("The node was tainted %s after the failure.", time.Since(began).Round(time.Second))
	_, err := g.cluster.WaitRunning(ctx, "default", "db-0", name)
	must(t, err)
	g.until(ctx, t, "kubectl get fencingcases -o jsonpath='{..timeline[*].reason}'", "PowerOnAccepted")
	time.Sleep(bootTime)
	g.boot(ctx, t, g.victim)
	g.until(ctx, t, "kubectl get node "+name+" -o jsonpath='taints: [{.spec.taints}]'", "taints: []")
	g.until(ctx, t, `kubectl get fencingcases -o jsonpath='{range ..timeline[*]}{.at} {.reason}: {.message}{"\n"}{end}'`, "("+shortcut+")", "NodeRecovered")

	g.pve.mu.Lock()
	defer g.pve.mu.Unlock()
	if want := []string{"stop " + name + ", tainted: false", "start " + name + ", tainted: true"}; !slices.Equal(g.pve.commands, want) {
		t.Errorf("got the commands %q, want %q", g.pve.commands, want)
	}
}

// TestHungGuest follows a hang from nodefence init --unattended to the machine's return.
func TestHungGuest(t *testing.T) {
	t.Parallel()
	ctx, g := startGuests(t)
	g.runInTerminal(ctx, t, strings.Replace(g.block(t, "2. Generate the values", 0), " --helm", " --unattended --helm", 1), "yes\n")
	defer g.deployInFenceMode(ctx, t)()
	g.hang(ctx, t)
	g.followFailover(ctx, t, 0, "powerOff.whenSilent")
}
