package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/azure"
	"github.com/nodefence/nodefence/providers/hetzner"
	"github.com/nodefence/nodefence/providers/openstack"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/azureapi"
	"github.com/nodefence/nodefence/test/lab/hetznerapi"
	"github.com/nodefence/nodefence/test/lab/openstackapi"
)

// mockCloud is a real cloud driver and its mock on loopback.
type mockCloud struct {
	factory providers.Factory
	ca      []byte
	options string
	// add creates a node's running instance, and returns its provider ID.
	add func(node string) string
	// runs reports whether node-1's instance is running.
	runs func() bool
}

// run starts six nodes with the default settings and the given mode, and waits until node-1 is fenceable.
func (c mockCloud) run(t *testing.T, mode string, scenario func(*world)) {
	t.Helper()
	inWorld(t, func(w *world) {
		w.addNodes(6)
		for _, node := range w.nodes {
			id := c.add(node)
			w.changeNode(node, func(n *corev1.Node) { n.Spec.ProviderID, n.Annotations[bmcKey] = id, id })
		}
		w.create(secretsResource, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Name: "cloud", Namespace: electionNamespace},
			Data:       map[string][]byte{"username": []byte("operator"), "password": []byte(password)},
		})
		w.discardCalls, w.config = true, strings.Replace(baseConfig, "pool: workers", "pool: none", 1)
		p := w.start()
		text := strings.NewReplacer("name: bmc}", "name: cloud}", "mode: Confirm", "mode: "+mode).Replace(surveying("15m"))
		parsed, err := config.Parse([]byte(text), providers.Registry{driverName: func(s providers.Settings) (providers.Driver, error) {
			s.TLS.CA, s.Options, s.Now = c.ca, []byte("{"+c.options+"}"), p.now
			return c.factory(s)
		}})
		fatalIf(w.t, err)
		p.config.Set(parsed)
		p.ctl.Requeue()
		w.await(20*time.Minute, "node-1 is fenceable", func() bool { return w.fenceable("node-1") == "True Ready" })
		w.run(time.Minute)
		scenario(w)
	})
}

// expectUntouched fails if node-1 is tainted, or its instance is stopped, within the time.
func (c mockCloud) expectUntouched(w *world, lasts time.Duration) {
	w.t.Helper()
	if w.until(lasts, func() bool { return w.tainted("node-1") || !c.runs() }) {
		w.t.Errorf("got the taint: %t, and a running instance: %t; want only the latter\n%s", w.tainted("node-1"), c.runs(), w.describe())
	}
}

func mockHetzner(t *testing.T) mockCloud {
	s := hetznerapi.Start(hetznerapi.Token{Secret: password})
	t.Cleanup(s.Close)
	s.Intercept(withoutKeepAlive)
	return mockCloud{
		factory: hetzner.New, ca: s.CAPEM(), options: fmt.Sprintf(`"cloudURL": %q, "robotURL": %q`, s.CloudURL(), s.RobotURL()),
		add: func(node string) string {
			s.Put(hetznerapi.Server{ID: int64(100 + numberOf(node)), Status: "running"})
			return fmt.Sprint("hcloud://", 100+numberOf(node))
		},
		runs: func() bool { return s.Get(101).Status == "running" },
	}
}

func mockNova(t *testing.T) mockCloud {
	s := openstackapi.Start(openstackapi.Credential{ID: "operator", Secret: password})
	t.Cleanup(s.Close)
	s.Intercept(withoutKeepAlive)
	return mockCloud{
		factory: openstack.New, ca: s.CAPEM(), options: fmt.Sprintf(`"authURL": %q`, s.AuthURL()),
		add: func(node string) string {
			s.Put(openstackapi.Server{ID: uuidOf(node), VM: "active", Power: 1})
			return "openstack:///" + uuidOf(node)
		},
		runs: func() bool { v := s.Get(uuidOf("node-1")); return v.VM == "active" && v.Task == "" },
	}
}

// mockAzure also returns a function that sets the size of node-1's machine, and the codes of its instance view.
func mockAzure(t *testing.T) (_ mockCloud, change func(size string, codes ...string)) {
	s := azureapi.Start(azureapi.Client{ID: "operator", Secret: password})
	t.Cleanup(s.Close)
	s.Intercept(withoutKeepAlive)
	put := func(node, size string, codes []string) string {
		m := azureapi.Machine{Name: node, UUID: uuidOf(node), Size: size, Codes: codes}
		s.Put(m)
		return "azure://" + m.ID()
	}
	return mockCloud{
		factory: azure.New, ca: s.CAPEM(), options: fmt.Sprintf(`"endpoint": %q, "authority": %[1]q, "tenant": %q`, s.URL(), azureapi.Tenant),
		add:  func(node string) string { return put(node, "", azureapi.Settled("running")) },
		runs: func() bool { return strings.Contains(fmt.Sprint(s.Get("", "node-1").Codes), "PowerState/running") },
	}, func(size string, codes ...string) { put("node-1", size, codes) }
}

// A server that was created from a snapshot has taken over the Node. The provider ID is immutable, so it names the former server.
func TestFormerServerOfANodeIsNotPoweredOff(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) mockCloud{"hetzner": mockHetzner, "openstack": mockNova} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cloud := start(t)
			cloud.run(t, "Fence", func(w *world) {
				w.hang("node-1")
				w.run(30 * time.Second)
				w.changeNode("node-1", func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuidOf("node-77") })
				w.boot("node-1")
				w.run(35 * time.Minute) // The second check must not have adopted the new UUID.
				if got := w.fenceable("node-1"); got != "False WrongMachine" {
					w.t.Errorf("got Fenceable %q, want WrongMachine", got)
				}
				w.hang("node-1")
				cloud.expectUntouched(w, 8*time.Minute)
				// The former server now registers under another name, without its provider ID.
				w.changeNode("node-6", func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuidOf("node-1") })
				cloud.expectUntouched(w, 8*time.Minute)
			})
		})
	}
}

// A failed update leaves its provisioning state on a machine that keeps running. Its stop would prove nothing.
func TestFailedOperationIsReportedBeforehand(t *testing.T) {
	t.Parallel()
	cloud, change := mockAzure(t)
	cloud.run(t, "Confirm", func(w *world) {
		const failed = "ProvisioningState/failed/NetworkingInternalOperationError"
		change("", failed, "PowerState/running")
		w.await(20*time.Minute, "reported", func() bool { return w.fenceable("node-1") == "False ProviderFailed" })
		w.hang("node-1")
		change("", failed, "PowerState/stopped")
		if w.until(3*time.Minute, func() bool { return w.tainted("node-1") }) {
			w.t.Error("got a taint after a stop that Azure is unsure of, want none")
		}
		w.crash("node-1")
		change("", failed, "PowerState/deallocated")
		w.await(3*time.Minute, "the deallocated machine's node is tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestMachineWithLocalDisksFailsOverOnlyOnceItHasStopped(t *testing.T) {
	t.Parallel()
	cloud, change := mockAzure(t)
	cloud.run(t, "Fence", func(w *world) {
		const size = "Standard_L8s_v3"
		change(size, azureapi.Settled("running")...)
		w.await(20*time.Minute, "reported", func() bool { return w.fenceable("node-1") == "False LocalDisks" })
		w.hang("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == string(fencing.ReasonLocalDisks) })
		cloud.expectUntouched(w, 15*time.Minute)
		if attempt := w.newestCase("node-1").Status.PowerOff; attempt != nil {
			w.t.Errorf("got the attempt %+v, want none", attempt)
		}
		w.crash("node-1")
		change(size, azureapi.Settled("stopped")...)
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// takeOverNode lets another instance take over node-1. The former instance keeps running, and the provider ID still names it.
func takeOverNode(p *product) {
	p.victim().kubeletStopped = true
	p.run(30 * time.Second)
	p.victim().kexecs++
	p.changeNode("node-1", func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuidOf("node-77") })
	p.victim().kubeletStopped = false
}

// expectFormerInstanceUntouched disconnects the node, and fails if that leads to a power-off or a taint.
func expectFormerInstanceUntouched(p *product) {
	p.t.Helper()
	p.victim().isolated = true
	if p.until(10*time.Minute, func() bool { return p.tainted("node-1") || p.victim().Power() == lab.Off }) {
		p.t.Error("got a stop of the former instance, or a taint on its Off; want neither")
	}
}

// restartWithUUID fails node-1 over, and starts its instance again, which then has the given system UUID.
func restartWithUUID(p *product, uuid string) {
	p.timeFailover("node-1", 2*time.Minute)
	p.run(time.Minute)
	p.must(p.victim().PowerOn(byTest))
	p.await(5*time.Minute, "booted", p.victim().running)
	p.changeNode("node-1", func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuid })
	p.await(5*time.Minute, "back in service", func() bool { return p.healthy("node-1") && p.workloadOf("node-1") != nil })
}

func TestFormerEC2InstanceIsNotStopped(t *testing.T) {
	t.Parallel()
	nothing := func(*product) {}
	for name, c := range map[string]struct{ before, after func(*product) }{
		"one leader": {nothing, nothing},
		"new leader": {nothing, (*product).stopLeaderAndWait},
		"after a start with a new UUID": {func(p *product) {
			restartWithUUID(p, uuidOf("node-76"))
			p.run(35 * time.Minute)
		}, nothing},
		"the former instance starts again": {nothing, func(p *product) {
			p.losePower()
			p.run(10 * time.Second)
			p.must(p.victim().PowerOn(byTest))
			p.await(5*time.Minute, "Ready", func() bool { return p.healthy("node-1") })
			p.stopLeaderAndWait()
			p.run(35 * time.Minute)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{platform: onEC2, mode: fenceMode, size: 6, followsManual: true}, func(p *product) {
				c.before(p)
				takeOverNode(p)
				p.run(20 * time.Minute)
				c.after(p)
				if got := p.fenceable("node-1"); got != "False WrongMachine" {
					t.Errorf("got Fenceable %q, want WrongMachine", got)
				}
				expectFormerInstanceUntouched(p)
			})
		})
	}
}

// Some instances get a new system UUID at each start.
func TestEC2InstanceMayChangeItsUUIDAtEachStart(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onEC2, size: 6, followsManual: true}, func(p *product) {
		restartWithUUID(p, uuidOf("node-77"))
		p.run(40 * time.Minute)
		restartWithUUID(p, uuidOf("node-78"))
		p.run(2 * time.Minute)
		if got := p.fenceable("node-1"); got != "True Ready" {
			t.Errorf("got Fenceable %q, want True", got)
		}
		p.wantPagesAfter(0)
		p.timeFailover("node-1", 2*time.Minute)
	})
}
