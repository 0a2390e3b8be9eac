//go:build integration

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
	"github.com/nodefence/nodefence/test/peers"
)

// drillBootTime lets the canary start before a restarted machine returns, as a drill requires.
const drillBootTime = 45 * time.Second

// drillDisks are a StorageClass and one volume for a canary.
const drillDisks = `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: disks}
provisioner: kubernetes.io/no-provisioner
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: canary}
spec:
  storageClassName: disks
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  csi: {driver: ` + controlplane.DiskDriver + `, volumeHandle: canary, volumeAttributes: {clusterID: ` + controlplane.DiskCluster + `}}
`

// TestDrillsOfOneServer installs nodefence with the commands that init prints, and drills one server three times, with the default timers.
// As in TestHungGuest, each node is named after its address, which exists only in the network namespace of the commands.
func TestDrillsOfOneServer(t *testing.T) {
	t.Parallel()
	peers.Require(t, "ip")
	ctx, c := bareCluster(t, 35*time.Minute, controlplane.Options{})
	g := &guide{shell: newWorkstation(t, c), cluster: c}
	_, err := controlplane.BuildNodefence(ctx, filepath.Join(g.dir, "bin"), writer{t})
	must(t, err)
	kubelets := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(kubelets.Close)
	port := int(netip.MustParseAddrPort(kubelets.Listener.Addr().String()).Port())
	outside := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(outside.Close)

	reachable := []string{strings.TrimPrefix(c.RESTConfig().Host, "https://"), fmt.Sprint("0.0.0.0:", port), outside.Listener.Addr().String()}
	inventory := "Hostname,BMC address\n"
	var machines []*lab.Machine
	var bmc *redfishbmc.BMC
	for i := 1; i <= 3; i++ {
		name := fmt.Sprint("198.51.100.", i)
		m := lab.New(lab.Config{Name: name, BootTime: drillBootTime, OS: &addressedHost{guide: g, name: name, port: port}})
		t.Cleanup(m.Close)
		b, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}})
		must(t, err)
		t.Cleanup(func() { _ = b.Close() })
		machines, bmc = append(machines, m), b
		reachable = append(reachable, b.Addr())
		inventory += "," + b.Addr() + "\n"
	}
	g.network = isolatedNetwork(t, reachable...)
	g.run(ctx, t, "ip route add unreachable 198.51.100.0/24")
	for _, m := range machines {
		must(t, m.PowerOn("the test"))
	}
	for _, m := range machines {
		g.until(ctx, t, "kubectl -n kube-node-lease get lease "+m.Name()+" && kubectl get node "+m.Name(), " Ready ")
	}
	for name, text := range map[string]string{
		"racks.csv": inventory, "bmc.yaml": "username: admin\npassword: adminpass\n", "pager.url": "generic+" + outside.URL, "heartbeat.url": outside.URL, "disks.yaml": drillDisks,
	} {
		g.write(t, name, text)
	}
	g.runInTerminal(ctx, t, "nodefence init --inventory racks.csv --account bmc=bmc.yaml --unattended --pager pager.url --heartbeat heartbeat.url "+
		"--helm --image registry.example.com/nodefence:mine --out values.yaml -o json > init.json", "yes\n")
	var printed struct{ Next []string }
	must(t, json.Unmarshal([]byte(g.run(ctx, t, "cat init.json")), &printed))
	g.run(ctx, t, "sed -i 's/mode: Observe/mode: Fence/' values.yaml")
	firstCheck := slices.IndexFunc(printed.Next, func(command string) bool { return strings.Contains(command, " --cluster ") })
	for _, command := range printed.Next[1:firstCheck] { // The first pushes the image, which TestReadmeDeployment covers.
		g.run(ctx, t, command)
	}
	defer g.background(ctx, t, "bin/nodefence controller --listen="+g.podFlags(ctx, t))()
	g.until(ctx, t, leaderElected, "elected")
	for _, command := range printed.Next[firstCheck:] {
		g.run(ctx, t, command)
	}
	m := machines[2]
	g.run(ctx, t, "kubectl apply -f disks.yaml && kubectl drain "+m.Name()+" --ignore-daemonsets --delete-emptydir-data")

	cutPower := func() error { return m.ForceOff("the user") }
	powerOn := func() error { return m.PowerOn("the user") }
	g.followDrill(ctx, t, m.Name()+" --storage-class disks", 0, "", map[string]func() error{"Now cut the power": cutPower, "Now power the machine on": powerOn})
	hang := g.followDrill(ctx, t, m.Name()+" --fault hang", 0, "", map[string]func() error{"Now hang": func() error { return m.Hang("the user") }})
	if got := hang.Expected.DeadlineSeconds; got > 120 {
		t.Errorf("got a deadline of %d s for the hang, want that of powerOff.whenSilent", got)
	}
	g.followDrill(ctx, t, m.Name(), 2, "CredentialsRefused", map[string]func() error{"Now cut the power": func() error {
		bmc.SetPassword("admin", "another password")
		bmc.ForgetSessions()
		return cutPower()
	}})
	g.until(ctx, t, "kubectl -n nodefence get pods -l nodefence.io/drill", "Terminating")
	must(t, powerOn())
	g.until(ctx, t, "kubectl -n nodefence get pods,statefulsets,pvc,leases -l nodefence.io/drill", "No resources found")
}

type drillOutput struct {
	Cause    string
	Expected struct{ DeadlineSeconds int }
	Seconds  map[string]int
}

// followDrill runs nodefence drill, follows the instructions that it prints, and checks how it ends.
func (g *guide) followDrill(ctx context.Context, t *testing.T, args string, status int, cause string, instructions map[string]func() error) (r drillOutput) {
	t.Helper()
	cmd := g.command(ctx, "exec nodefence drill "+args+" -o json")
	var out bytes.Buffer
	cmd.Stdout = &out
	progress, err := cmd.StderrPipe()
	must(t, err)
	must(t, cmd.Start())
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		t.Log(lines.Text())
		for text, follow := range instructions {
			if strings.Contains(lines.Text(), text) {
				must(t, follow())
			}
		}
	}
	err = cmd.Wait()
	t.Log(out.String())
	must(t, json.Unmarshal(out.Bytes(), &r))
	if cmd.ProcessState.ExitCode() != status || r.Cause != cause {
		t.Fatalf("nodefence drill %s: got %v and the cause %q, want the status %d and %q", args, err, r.Cause, status, cause)
	}
	for _, step := range []string{"proof", "taint", "podRunning", "nodeReady", "taintRemoved"} {
		if _, timed := r.Seconds[step]; timed != (status == 0) {
			t.Errorf("nodefence drill %s: got a time for %s: %t, want %t", args, step, timed, status == 0)
		}
	}
	node := g.run(ctx, t, "kubectl get node "+strings.Fields(args)[0]+" -o jsonpath='cordoned: {.spec.unschedulable} {.spec.taints}'")
	if !strings.Contains(node, "cordoned: true") || strings.Contains(node, "drill") {
		t.Errorf("nodefence drill %s: got %s, want the cordon back, and no taint of the drill", args, node)
	}
	return r
}

// addressedHost is a lab.OS with a kubelet. Its address, which is its name, responds only while it runs.
type addressedHost struct {
	guide *guide
	name  string
	port  int
	agent *controlplane.NodeAgent
}

func (h *addressedHost) address(verb string) error {
	return h.guide.command(context.Background(), "ip address "+verb+" "+h.name+"/32 dev lo").Run()
}

func (h *addressedHost) Boot(ctx context.Context, info lab.BootInfo) (err error) {
	if err := h.address("replace"); err != nil {
		return err
	}
	h.agent, err = h.guide.cluster.StartNode(ctx, controlplane.NodeOptions{Name: h.name, SystemUUID: info.UUID.String(), BootID: info.BootID, Port: h.port})
	return err
}

func (h *addressedHost) Kill() {
	if h.agent != nil {
		h.agent.Kill()
	}
	_ = h.address("delete") // A hang has deleted it already.
}

func (h *addressedHost) Freeze() {
	_ = h.agent.Freeze() // The drill fails if the heartbeats continue.
	_ = h.address("delete")
}

func (h *addressedHost) Thaw() {
	_ = h.address("replace")
	_ = h.agent.Thaw()
}
