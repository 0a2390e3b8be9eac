package simulation

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/aws"
	"github.com/nodefence/nodefence/providers/azure"
	"github.com/nodefence/nodefence/providers/gcp"
	"github.com/nodefence/nodefence/providers/hetzner"
	"github.com/nodefence/nodefence/providers/libvirt"
	"github.com/nodefence/nodefence/providers/nutanix"
	"github.com/nodefence/nodefence/providers/openstack"
	"github.com/nodefence/nodefence/test/lab/azureapi"
	"github.com/nodefence/nodefence/test/lab/ec2api"
	"github.com/nodefence/nodefence/test/lab/gceapi"
	"github.com/nodefence/nodefence/test/lab/hetznerapi"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
	"github.com/nodefence/nodefence/test/lab/openstackapi"
	"github.com/nodefence/nodefence/test/lab/prismapi"
)

// Each fleet's power watch would need twice its rate limit. A failover must be as fast as without the watch: 15 s until the
// Lease is late, the driver's proof window, and one reading interval.
func TestPowerWatchUsesOnlySpareCapacity(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]limitedFleet{
		"aws":     {start: limitedEC2, nodes: 20, watch: "10s", within: 50 * time.Second},   // a call for each zone
		"azure":   {start: limitedAzure, nodes: 60, watch: "30s", within: 50 * time.Second}, // a call for each machine
		"gcp":     {start: limitedGCE, nodes: 60, watch: "1s", within: 50 * time.Second},    // 50 machines in a call
		"libvirt": {start: limitedSSH, nodes: 160, watch: "1s", within: 50 * time.Second},   // 50 in a login; 2 logins a second
		"nutanix": {start: limitedPrism, nodes: 80, watch: "1s", within: 80 * time.Second},  // 20 in a list; 2 lists a second
		// A list has 8 pages, and the limit is 0.8 a second. The large bucket needs time to run empty.
		"hetzner": {start: limitedHetzner, nodes: 6, watch: "5s", idle: 22 * time.Minute, within: 50 * time.Second},
		// A list has 40 pages. The proxy allows 20 a second, which the driver does not know.
		"openstack": {start: limitedNova, nodes: 10, watch: "1s", within: 50 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f.failOver(t)
		})
	}
}

func TestPowerWatchWithinTheLimitStartsTheProof(t *testing.T) {
	t.Parallel()
	limitedFleet{start: limitedAzure, nodes: 4, watch: "5s", within: 38 * time.Second}.failOver(t)
}

// Other clients have used up the limit for listing the scale set. Each machine's own limit is untouched.
func TestThrottledScaleSetListDelaysNoFailover(t *testing.T) {
	t.Parallel()
	limitedFleet{start: scaleSetWithoutLists, nodes: 30, failing: 10, watch: "30s", within: time.Minute}.failOver(t)
}

// limitedFleet is a cluster whose machines a real driver reads through a rate-limited API.
type limitedFleet struct {
	start func(*testing.T) limitedAPI
	nodes int
	// failing is how many of them lose power. The default is 1.
	failing int
	watch   string
	// idle is the time before they lose power, and within the time until they must be tainted.
	idle, within time.Duration
}

// limitedAPI is a mock on loopback. It must close each connection, because virtual time stands still while one is open.
type limitedAPI struct {
	enforceLimits func(now func() time.Time)
	factory       providers.Factory
	ca            []byte
	options       string
	// address defaults to the provider ID, and secret to the usual password.
	address, secret string
	// put sets the state of a node's machine to running or stopped, and returns its provider ID.
	put              func(node, state string) string
	running, stopped string
}

func (f limitedFleet) failOver(t *testing.T) {
	api := f.start(t)
	inWorld(t, func(w *world) {
		w.addDomains(f.nodes, 0, "")
		for _, node := range w.nodes {
			id := api.put(node, api.running)
			w.changeNode(node, func(n *corev1.Node) {
				n.Spec.ProviderID = id
				n.Annotations["example.com/bmc"] = cmp.Or(api.address, id)
			})
		}
		w.create(secretsResource, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Name: "cloud", Namespace: electionNamespace},
			Data:       map[string][]byte{"username": []byte("operator"), "password": []byte(cmp.Or(api.secret, password))},
		})
		w.workers, w.maxReadings, w.discardCalls = 32, 256, true
		w.config = strings.Replace(baseConfig, "pool: workers", "pool: none", 1)
		p := w.start()
		p.config.Set(api.configure(w.t, p, f.watch))
		p.ctl.Requeue()
		w.run(cmp.Or(f.idle, 90*time.Second) + time.Second) // node-1 has just renewed its Lease.
		for _, node := range w.nodes {
			if got := w.fenceable(node); !strings.HasPrefix(got, "True") {
				w.t.Errorf("the periodic check of %s: got %q, want True", node, got)
				break
			}
		}
		l := w.followLosses()
		failing := w.nodes[:max(1, f.failing)]
		for _, node := range failing {
			api.put(node, api.stopped)
		}
		l.cutPower(0, failing...)
		l.check(f.within)
	})
}

func (api limitedAPI) configure(t *testing.T, p *process, watch string) *config.Configuration {
	var clock atomic.Int64 // The mock runs in real time. Drivers read their clock before each request.
	api.enforceLimits(func() time.Time { return time.Unix(0, clock.Load()) })
	text := strings.Replace(surveying("15m"), "name: bmc}", "name: cloud}", 1) + "  proof: {watch: " + watch + "}\n  taint: {fast: true}\n"
	c, err := config.Parse([]byte(text), providers.Registry{driverName: func(s providers.Settings) (providers.Driver, error) {
		s.TLS.CA = api.ca
		s.Options = []byte("{" + api.options + "}")
		s.Now = func() time.Time {
			clock.Store(time.Now().UnixNano())
			return p.now()
		}
		return api.factory(s)
	}})
	fatalIf(t, err)
	return c
}

func fatalIf(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func withoutKeepAlive[C any](w http.ResponseWriter, _ *http.Request, _ C) bool {
	w.Header().Set("Connection", "close")
	return false
}

func limitedEC2(t *testing.T) limitedAPI {
	s := ec2api.Start(ec2api.Key{ID: "operator", Secret: password})
	t.Cleanup(s.Close)
	s.Intercept(withoutKeepAlive)
	return limitedAPI{
		enforceLimits: s.EnforceLimits, factory: aws.New, ca: s.CAPEM(), running: "running", stopped: "stopped",
		options: fmt.Sprintf(`"endpoint": %q, "callsPerSecond": 1`, s.URL()),
		put: func(node, state string) string {
			i := ec2api.Instance{ID: instanceID(node), Zone: fmt.Sprintf("eu-west-1%c", 'a'+numberOf(node)), State: state}
			s.Put(i)
			return "aws:///" + i.Zone + "/" + i.ID
		},
	}
}

func limitedAzure(t *testing.T) limitedAPI {
	s := azureapi.Start(azureapi.Client{ID: "operator", Secret: password})
	t.Cleanup(s.Close)
	s.Intercept(withoutKeepAlive)
	return limitedAPI{
		enforceLimits: s.EnforceLimits, factory: azure.New, ca: s.CAPEM(), running: "running", stopped: "stopped",
		options: fmt.Sprintf(`"endpoint": %q, "authority": %[1]q, "tenant": %q, "callsPerSecond": 1`, s.URL(), azureapi.Tenant),
		put: func(node, state string) string {
			m := azureapi.Machine{Name: node, UUID: uuidOf(node), Codes: azureapi.Settled(state)}
			s.Put(m)
			return "azure://" + m.ID()
		},
	}
}

// scaleSetWithoutLists puts all nodes in one uniform scale set, as in an AKS node pool, and throttles every list.
func scaleSetWithoutLists(t *testing.T) limitedAPI {
	s := azureapi.Start(azureapi.Client{ID: "operator", Secret: password})
	t.Cleanup(s.Close)
	s.Intercept(func(w http.ResponseWriter, r *http.Request, c azureapi.Call) bool {
		withoutKeepAlive(w, r, c)
		if c.Name == "List" {
			w.Header().Set("Retry-After", "60")
			azureapi.WriteError(w, http.StatusTooManyRequests, "OperationNotAllowed", "Too many requests have been received.")
		}
		return c.Name == "List"
	})
	return limitedAPI{
		enforceLimits: s.EnforceLimits, factory: azure.New, ca: s.CAPEM(), running: "running", stopped: "stopped",
		options: fmt.Sprintf(`"endpoint": %q, "authority": %[1]q, "tenant": %q`, s.URL(), azureapi.Tenant),
		put: func(node, state string) string {
			m := azureapi.Machine{Set: "pool", Name: fmt.Sprint(numberOf(node)), UUID: uuidOf(node), Codes: azureapi.Settled(state)}
			s.Put(m)
			return "azure://" + m.ID()
		},
	}
}

func limitedGCE(t *testing.T) limitedAPI {
	account, err := gceapi.NewAccount("operator", false)
	fatalIf(t, err)
	s := gceapi.Start(account)
	t.Cleanup(s.Close)
	s.Intercept(withoutKeepAlive)
	return limitedAPI{
		enforceLimits: s.EnforceLimits, factory: gcp.New, ca: s.CAPEM(), running: "RUNNING", stopped: "TERMINATED",
		options: fmt.Sprintf(`"endpoint": %q, "callsPerSecond": 1`, s.URL()), secret: account.KeyFile(s, "1"),
		put: func(node, state string) string {
			s.Put(gceapi.Instance{Name: node, ID: uint64(1000 + numberOf(node)), Status: state})
			return "gce://" + gceapi.Project + "/" + gceapi.Zone + "/" + node
		},
	}
}

func limitedHetzner(t *testing.T) limitedAPI {
	const otherServers = 350
	s := hetznerapi.Start(hetznerapi.Token{Secret: password})
	t.Cleanup(s.Close)
	s.Intercept(withoutKeepAlive)
	for id := range int64(otherServers) {
		s.Put(hetznerapi.Server{ID: id + 1, Status: "running"})
	}
	return limitedAPI{
		enforceLimits: s.EnforceLimits, factory: hetzner.New, ca: s.CAPEM(), running: "running", stopped: "off",
		options: fmt.Sprintf(`"cloudURL": %q, "robotURL": %q`, s.CloudURL(), s.RobotURL()),
		put: func(node, state string) string {
			id := int64(otherServers + numberOf(node))
			s.Put(hetznerapi.Server{ID: id, Status: state})
			return fmt.Sprint("hcloud://", id)
		},
	}
}

func limitedNova(t *testing.T) limitedAPI {
	s := openstackapi.Start(openstackapi.Credential{ID: "operator", Secret: password})
	t.Cleanup(s.Close)
	s.Intercept(withoutKeepAlive)
	s.PerPage(1)
	for other := range 30 {
		s.Put(openstackapi.Server{ID: uuidOf(fmt.Sprint("node-", 100+other)), VM: "active", Power: 1})
	}
	return limitedAPI{
		enforceLimits: s.EnforceLimits, factory: openstack.New, ca: s.CAPEM(), running: "active", stopped: "stopped",
		options: fmt.Sprintf(`"authURL": %q`, s.AuthURL()),
		put: func(node, state string) string {
			s.Put(openstackapi.Server{ID: uuidOf(node), VM: state, Power: map[string]int{"active": 1, "stopped": 4}[state]})
			return "openstack:///" + uuidOf(node)
		},
	}
}

func limitedPrism(t *testing.T) limitedAPI {
	s := prismapi.Start(prismapi.Records{Clusters: []prismapi.Cluster{prismapi.Healthy("east")}}, prismapi.Account{Name: "operator", Password: password})
	t.Cleanup(s.Close)
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool { return withoutKeepAlive(w, r, r) })
	return limitedAPI{
		enforceLimits: s.EnforceLimits, factory: nutanix.New, ca: s.CAPEM(), address: s.Addr(), running: "ON", stopped: "OFF",
		put: func(node, state string) string {
			s.With(func(r *prismapi.Records) {
				if len(r.VMs) < numberOf(node) {
					r.VMs = append(r.VMs, prismapi.VM{ID: uuidOf(node), Name: node, Cluster: "east", Host: "east-1"})
				}
				r.VMs[numberOf(node)-1].State = state
			})
			return "nutanix://" + uuidOf(node)
		},
	}
}

func limitedSSH(t *testing.T) limitedAPI {
	d, err := libvirthost.Simulate(t.Context())
	fatalIf(t, err)
	t.Cleanup(d.Close)
	s, err := d.ServeSSH(libvirthost.Account{Name: "operator", Password: password})
	fatalIf(t, err)
	t.Cleanup(s.Close)
	// The daemon's client cannot be called from virtual time.
	operations, results := make(chan func() error), make(chan error)
	t.Cleanup(func() { close(operations) })
	go func() {
		for operation := range operations {
			results <- operation()
		}
	}()
	return limitedAPI{
		enforceLimits: s.EnforceLimits, factory: libvirt.New, address: "test+ssh://" + s.Addr() + "/default", running: "running",
		options: fmt.Sprintf(`"knownHostsFile": %q, "fixedHost": true`, d.KnownHosts()),
		put: func(node, state string) string {
			operations <- func() error {
				if state == "running" {
					return d.Define(node, uuidOf(node))
				}
				return d.Do(node, libvirthost.Destroy)
			}
			if err := <-results; err != nil {
				t.Error(err)
			}
			return ""
		},
	}
}
