//go:build integration

package daemon

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

// TestLeaderLeavesAnAPIServerWithoutEtcd checks that a node gets a case although the API server behind the leader's Node
// watch has lost its etcd member. That server keeps its connections open. Every other connection works.
func TestLeaderLeavesAnAPIServerWithoutEtcd(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	binaries, err := controlplane.EnsureBinaries(t.Context(), io.Discard)
	must(err)
	cluster, err := controlplane.Start(t.Context(), controlplane.Options{Binaries: binaries, APIServerOnly: true})
	must(err)
	defer cluster.Stop()
	kubectl := func(line, input string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), binaries.Kubectl, append(strings.Fields(line), "--kubeconfig", cluster.Kubeconfig(), "--cache-dir", cluster.Dir)...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("kubectl %s: %v: %s", line, err, out)
		}
		return string(out)
	}
	await := func(resource, problem string) {
		t.Helper()
		for start := time.Now(); kubectl("get -o name "+resource, "") == ""; time.Sleep(2 * time.Second) {
			if time.Since(start) > 90*time.Second {
				t.Fatal(problem)
			}
		}
	}
	machine := lab.New(lab.Config{Name: "node-1", Running: true})
	defer machine.Close()
	bmc, err := ipmibmc.Start(machine, ipmibmc.Config{})
	must(err)
	defer bmc.Close()
	kubectl("create -f ../../../../config/crd", "")
	kubectl("wait crd --all --for condition=Established", "")
	kubectl("create secret generic bmc --from-literal username=admin --from-literal password=adminpass", "")
	kubectl("create -f -", fmt.Sprintf(`
apiVersion: v1
kind: Node
metadata: {name: node-1}
status: {nodeInfo: {systemUUID: %s, bootID: first}, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: node-1, namespace: kube-node-lease}
spec: {holderIdentity: node-1, leaseDurationSeconds: 40, renewTime: %q}
`, machine.UUID(), time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")))

	target, err := url.Parse(cluster.RESTConfig().Host)
	must(err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, err = rest.TransportFor(cluster.RESTConfig())
	must(err)
	var failed atomic.Bool
	var doomed sync.Map // client addresses
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !failed.Load() && r.URL.Path == "/api/v1/nodes" {
			doomed.Store(r.RemoteAddr, true)
		}
		if _, there := doomed.Load(r.RemoteAddr); there && failed.Load() {
			<-r.Context().Done()
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	service.EnableHTTP2 = true
	service.StartTLS()
	defer service.Close()

	kubeconfig := clitest.Context{Server: service.URL, Insecure: true}.Kubeconfig(t)
	configuration := clitest.File(t, "config.yaml", fmt.Sprintf(`
apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: ipmi, driver: ipmi, credentials: {secret: {namespace: default, name: bmc}}}]
groups: [{name: all, selector: {}, provider: ipmi, mode: Confirm, machine: {nodes: {node-1: {address: %q}}}}]
`, bmc.Addr()))
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Second) { // The kubelet restarts a controller that exits.
			cmd := NewCommand()
			cmd.SetArgs([]string{"--config", configuration, "--kubeconfig", kubeconfig, "--namespace=default", "--listen=", "--log-level=error"})
			_ = cmd.ExecuteContext(ctx)
		}
	})
	await("fencingmachines", "the controller did not start")

	failed.Store(true)
	kubectl(`patch node node-1 --subresource status -p {"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}}`, "")
	await("fencingcases", "the node has no case 90 s after it became NotReady, because the leader still uses the API server that has lost etcd")
}
