//go:build integration

package openstack

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/peers"
)

// These agree with the files in testdata.
const (
	keystonePort, novaPort, placementPort = "5000", "8774", "8778"
	password                              = "test-password"
)

// patience bounds each wait. It allows for an overloaded host.
const patience = 10 * time.Minute

// cloud is a running OpenStack, with one TLS proxy in front of Keystone (/v3) and Nova (/v2.1).
type cloud struct {
	proxy *httptest.Server
	// token and user are the administrator's.
	token, user string
}

// startCloud runs the services from the packages in root. It changes the working directory to theirs.
func startCloud(t *testing.T, python, root string) *cloud {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata")))
	t.Chdir(dir)
	libraries, err := filepath.Glob(root + "/usr/lib/*-linux-gnu")
	must(t, err)
	// No variable is inherited, because OS_* could select a real cloud.
	command := func(args ...string) []string {
		return slices.Concat([]string{
			"-i", "PATH=/usr/bin:/bin", "HOME=" + dir, "OS_KEYSTONE_CONFIG_DIR=" + dir, "OS_PLACEMENT_CONFIG_DIR=" + dir,
			"PYTHONPATH=" + root + "/usr/lib/python3/dist-packages", "LD_LIBRARY_PATH=" + strings.Join(libraries, ":"), python,
		}, args)
	}
	manageKeystone := func(args ...string) {
		args = append(command(root+"/usr/bin/keystone-manage", "--config-file", "keystone.conf"), args...)
		out, err := exec.CommandContext(t.Context(), "env", args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
	}
	serve := func(script, port string) {
		peers.Serve(t, "env", command(root+"/usr/bin/"+script, "--host", "127.0.0.1", "--port", port)...)
		awaitPort(t, port)
	}
	serve("placement-api", placementPort)
	peers.Serve(t, "env", command("run_nova.py", root+"/usr/share/nova-common/api-paste.ini")...)
	manageKeystone("db_sync")
	manageKeystone("fernet_setup", "--keystone-user", "root", "--keystone-group", "root")
	manageKeystone("bootstrap", "--bootstrap-password", password, "--bootstrap-region-id", "RegionOne", "--bootstrap-internal-url", local(keystonePort).String()+"/v3")
	serve("keystone-wsgi-public", keystonePort)
	awaitPort(t, novaPort)

	routes := http.NewServeMux()
	routes.Handle("/v3/", httputil.NewSingleHostReverseProxy(local(keystonePort)))
	routes.Handle("/v2.1/", httputil.NewSingleHostReverseProxy(local(novaPort)))
	c := &cloud{proxy: httptest.NewTLSServer(routes)}
	t.Cleanup(c.proxy.Close)
	c.proxy.Client().Timeout = patience
	c.populate(t)
	return c
}

// populate logs in, adds Nova to the catalog and creates a flavor.
func (c *cloud) populate(t *testing.T) {
	login := c.call(t, "POST /v3/auth/tokens", `{"auth": {
		"identity": {"methods": ["password"], "password": {"user": {"name": "admin", "domain": {"id": "default"}, "password": %q}}},
		"scope": {"project": {"name": "admin", "domain": {"id": "default"}}}}}`, password)
	c.token = login.header.Get("X-Subject-Token")
	c.user = login.Token.User.ID
	nova := c.call(t, "POST /v3/services", `{"service": {"type": "compute", "name": "nova"}}`).Service.ID
	c.call(t, "POST /v3/endpoints", `{"endpoint": {"service_id": %q, "interface": "public", "region_id": "RegionOne", "url": "%s/v2.1"}}`, nova, c.proxy.URL)
	c.call(t, "POST /v2.1/flavors", `{"flavor": {"id": "1", "name": "small", "ram": 512, "vcpus": 1, "disk": 1}}`)
}

func (c *cloud) ca() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.proxy.Certificate().Raw})
}

// response has the fields that the tests need from any call.
type response struct {
	header     http.Header
	Token      struct{ User struct{ ID string } }
	Service    struct{ ID string }
	Credential struct{ ID, Secret string } `json:"application_credential"`
	Server     server
}

type server struct {
	ID    string
	State string `json:"OS-EXT-STS:vm_state"`
	Task  string `json:"OS-EXT-STS:task_state"`
	Host  string `json:"OS-EXT-SRV-ATTR:host"`
}

// call sends a request as the administrator.
func (c *cloud) call(t *testing.T, route, format string, args ...any) response {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequest(method, c.proxy.URL+path, strings.NewReader(fmt.Sprintf(format, args...)))
	must(t, err)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("OpenStack-API-Version", "compute 2.37") // the first that creates servers without a network
	if c.token != "" {
		r.Header.Set("X-Auth-Token", c.token)
	}
	resp, err := c.proxy.Client().Do(r)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	if resp.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s: %s: %s", route, resp.Status, body)
	}
	out := response{header: resp.Header}
	if len(body) > 0 {
		must(t, json.Unmarshal(body, &out))
	}
	return out
}

// createServer returns a new, running server.
func (c *cloud) createServer(t *testing.T) server {
	t.Helper()
	const image = "155d900f-4e14-4e4c-a73d-069cbf4541e6" // one of the fake Glance's
	s := c.call(t, "POST /v2.1/servers", `{"server": {"name": "node", "flavorRef": "1", "imageRef": %q, "networks": "none"}}`, image).Server
	return c.awaitState(t, s, "active", "")
}

func (c *cloud) get(t *testing.T, s server) server {
	t.Helper()
	return c.call(t, "GET /v2.1/servers/"+s.ID, "").Server
}

func (c *cloud) act(t *testing.T, s server, action string) {
	t.Helper()
	c.call(t, "POST /v2.1/servers/"+s.ID+"/action", "%s", action)
}

func (c *cloud) awaitState(t *testing.T, s server, state, task string) server {
	t.Helper()
	await(t, fmt.Sprintf("vm_state %q and task_state %q", state, task), func() bool {
		s = c.get(t, s)
		if s.State == "error" {
			t.Fatalf("the server has failed: %+v", s)
		}
		return s.State == state && s.Task == task
	})
	return s
}

// holdHypervisor keeps operations from completing while during runs.
func holdHypervisor(t *testing.T, during func()) {
	must(t, os.WriteFile("hold", nil, 0o600))
	defer func() { must(t, os.Remove("hold")) }()
	during()
}

func local(port string) *url.URL { return &url.URL{Scheme: "http", Host: "127.0.0.1:" + port} }

func awaitPort(t *testing.T, port string) {
	t.Helper()
	await(t, "port "+port, func() bool {
		conn, err := net.Dial("tcp", local(port).Host)
		return err == nil && conn.Close() == nil
	})
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !done(); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited %s for %s", patience, what)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
