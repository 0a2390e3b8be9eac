//go:build integration

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/internal/programs"
	"github.com/nodefence/nodefence/test/peers"
)

// mockBMC is the URL of the system of one mock BMC.
type mockBMC string

// send sends a request to the system or to a path below it, and returns the power state in the response, if any.
func (b mockBMC) send(t *testing.T, method, path, body string) (power string, err error) {
	request, err := http.NewRequestWithContext(t.Context(), method, string(b)+path, strings.NewReader(body))
	must(t, err)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return "", fmt.Errorf("%s %s: %s", method, request.URL, response.Status)
	}
	var system struct{ PowerState string }
	if method == http.MethodGet {
		err = json.NewDecoder(response.Body).Decode(&system)
	}
	return system.PowerState, err
}

// startMockBMC starts a mock with its own identity. It returns the address of a proxy that only adds TLS.
func startMockBMC(t *testing.T, program, id string) (b mockBMC, address string) {
	port := peers.RequirePort(t)
	peers.Serve(t, program, port.Address())
	b = mockBMC("http://" + port.Address() + "/redfish/v1/Systems/437XR1138R2")
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		_, err := b.send(t, http.MethodPatch, "", fmt.Sprintf(`{"UUID": %q, "SerialNumber": %q}`, id, id[:8]))
		if err == nil {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the mock BMC did not start: %v", err)
		}
	}
	proxy := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: port.Address()}))
	t.Cleanup(proxy.Close)
	return b, proxy.Listener.Addr().String()
}

// TestMetalOperatorBMC runs the redfish driver against the mock BMC of IronCore's metal-operator, an independent
// implementation that serves DMTF's sample server. It goes from init to a failover and a power-off.
func TestMetalOperatorBMC(t *testing.T) {
	t.Parallel()
	program, err := programs.MockBMC(t.Context(), t.Output())
	must(t, err)
	binary, err := controlplane.BuildNodefence(t.Context(), t.TempDir(), t.Output())
	must(t, err)
	ctx, c := bareCluster(t, 15*time.Minute, controlplane.Options{NodeMonitorGracePeriod: 20 * time.Second, NodeMonitorPeriod: time.Second})
	g := guide{cluster: c, shell: shell{dir: t.TempDir(), env: append(os.Environ(), "KUBECONFIG="+c.Kubeconfig(), "PATH="+c.Binaries().Dir+":"+os.Getenv("PATH"))}}
	must(t, os.Symlink(filepath.Dir(binary), filepath.Join(g.dir, "bin")))

	bmcs, nodes := map[string]mockBMC{}, map[string]*controlplane.NodeAgent{}
	inventory := "Hostname,BMC address\n"
	for i := 1; i <= 4; i++ {
		name, id := fmt.Sprint("node-", i), uuid.NewString()
		bmc, address := startMockBMC(t, program, id)
		bmcs[name], inventory = bmc, inventory+name+","+address+"\n"
		nodes[name], err = c.StartNode(ctx, controlplane.NodeOptions{Name: name, SystemUUID: id, BootID: uuid.NewString(), LeaseDuration: 12 * time.Second})
		must(t, err)
	}
	g.write(t, "racks.csv", inventory)
	g.write(t, "bmc.yaml", "username: fencer\npassword: example-secret\n")
	g.until(ctx, t, "kubectl get nodes", "node-1", "node-2", "node-3", "node-4")

	const flags = " --config nodefence.yaml --account bmc=bmc.yaml"
	g.run(ctx, t, "bin/nodefence init --inventory racks.csv --unverified --out nodefence.yaml")
	g.run(ctx, t, "bin/nodefence pin --config nodefence.yaml > accepted.txt")
	g.run(ctx, t, "bin/nodefence pin --config nodefence.yaml --write --accept accepted.txt")
	// The mock lists sessions, but opens none. Its chassis always reports On.
	g.until(ctx, t, "bin/nodefence check -o json"+flags, "options: {basicAuth: true}")
	g.run(ctx, t, `sed -i 's/^  driver: redfish$/&\n  options: {basicAuth: true, ignoreChassis: true}/; s/^  mode: Observe.*/  mode: Fence\n  powerOff: {after: 10s, startWithin: 0s}/' nodefence.yaml`)
	g.run(ctx, t, "bin/nodefence check"+flags)
	g.run(ctx, t, "bin/nodefence manifests --all --image example.com/nodefence:test"+flags+" | kubectl apply --server-side --force-conflicts -f -")
	defer g.controller(ctx, t)()
	g.until(ctx, t, "kubectl wait fencingmachines --all --for=condition=Fenceable", "node-1 condition met", "node-2 condition met", "node-3 condition met", "node-4 condition met")
	g.until(ctx, t, "bin/nodefence status", "docs/providers/watchdog.md")

	// The first machine loses power, and the second hangs.
	for i, name := range []string{"node-1", "node-2"} {
		app := fmt.Sprint("db", i)
		must(t, c.CreateStatefulSet(ctx, "default", app, name))
		on, err := c.WaitRunning(ctx, "default", app+"-0", "")
		if err != nil || on != name {
			t.Fatalf("got %s on %q and the error %v, want it on %s", app, on, err, name)
		}
		nodes[name].Kill()
		failed := time.Now()
		if i == 0 {
			_, err = bmcs[name].send(t, http.MethodPost, "/Actions/ComputerSystem.Reset", `{"ResetType": "ForceOff"}`)
			must(t, err)
		}
		on, err = c.WaitRunning(ctx, "default", app+"-0", name)
		must(t, err)
		t.Logf("%s runs on %s after %s", app, on, time.Since(failed).Round(time.Second))
		for other, bmc := range bmcs {
			power, err := bmc.send(t, http.MethodGet, "", "")
			if want := other <= name; err != nil || (power == "Off") != want {
				t.Errorf("after the failover of %s: got %s %s and the error %v, want it off: %t", name, other, power, err, want)
			}
		}
	}
}
