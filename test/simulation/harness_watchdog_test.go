package simulation

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/kubeapi"
	"github.com/nodefence/nodefence/providers/watchdog"
	"github.com/nodefence/nodefence/providers/watchdog/agent"
	hardware "github.com/nodefence/nodefence/providers/watchdog/host"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// watchdogCluster is a world of six machines in three racks. Each has a BMC, a hardware watchdog and the real agent. Two
// controllers use the real watchdog driver as the BMCs' fallback. The world fails the test if a node is tainted while the
// boot that it last reported is running.
type watchdogCluster struct {
	*world
	// hostsMu guards hosts against the agents' goroutines.
	hostsMu sync.Mutex
	hosts   []*watchdogHost
	// interval and timeout are the flags of the agents that start next.
	interval, timeout time.Duration
}

// watchdogLink is the state of a machine's network.
type watchdogLink int

const (
	connected watchdogLink = iota
	// agentWithoutAPI means that the agent cannot reach the API server, but the kubelet can.
	agentWithoutAPI
	// nodeWithoutAPI means that neither can, but the agent reaches its peers.
	nodeWithoutAPI
	isolated
)

type watchdogHost struct {
	c       *watchdogCluster
	node    string
	address netip.AddrPort
	link    watchdogLink
	disk    []byte
	// noRouteUntil is when a random fault of the agent's route to the API server ends.
	noRouteUntil time.Time
	// boot is the kubelet's boot count, and upAt is when that boot starts its kubelet and agent.
	boot int
	upAt time.Time
	// hung means that the kernel hangs until the next boot.
	hung  bool
	agent *agentProcess
	// firesAt is zero while the watchdog is stopped.
	firesAt time.Time
	resets  int
}

// rebootTakes is longer than a proof, so that a machine that was reset can be tainted before it returns.
const rebootTakes = 3 * time.Minute

func withWatchdogs(t *testing.T, configuration string, scenario func(*watchdogCluster)) {
	inWorld(t, func(w *world) {
		w.config = withWatchdogProvider(configuration)
		w.discardCalls = true
		w.addNodes(6)
		for i, node := range w.nodes {
			w.label(node, corev1.LabelTopologyZone, fmt.Sprint("rack-", i/2))
		}
		c := newWatchdogCluster(w)
		defer c.each(c.hosts, func(h *watchdogHost) { h.agent = nil })
		w.everySecond = func() { c.each(c.hosts, (*watchdogHost).tick) }
		c.startController()
		c.startController()
		w.run(time.Minute)
		c.each(c.hosts, func(h *watchdogHost) {
			if h.firesAt.IsZero() {
				w.t.Fatalf("the watchdog of %s is stopped, want it armed", h.node)
			}
		})
		scenario(c)
	})
}

// newWatchdogCluster adds a tested watchdog to each of the world's machines.
func newWatchdogCluster(w *world) *watchdogCluster {
	c := &watchdogCluster{world: w, interval: 5 * time.Second, timeout: watchdogTimeout}
	for i, node := range w.nodes {
		c.hosts = append(c.hosts, &watchdogHost{c: c, node: node, address: netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i+1)), disk: []byte(testedWatchdog)})
	}
	return c
}

func (c *watchdogCluster) each(hosts []*watchdogHost, do func(*watchdogHost)) {
	c.hostsMu.Lock()
	defer c.hostsMu.Unlock()
	for _, h := range hosts {
		do(h)
	}
}

// tick advances a machine by one second.
func (h *watchdogHost) tick() {
	k := h.c.kubelets[h.node]
	powered := h.c.machine(h.node).state() != fencing.Off
	now := time.Now()
	switch {
	case !powered:
		h.agent, h.firesAt = nil, time.Time{}
	case h.boot != k.boots:
		h.beginBoot(k.boots, now)
	case !h.firesAt.IsZero() && !now.Before(h.firesAt):
		h.resets++
		k.boots++
		h.beginBoot(k.boots, now.Add(rebootTakes))
	}
	up := powered && !h.hung && !now.Before(h.upAt)
	k.running = up && h.link < nodeWithoutAPI
	if k.running && h.agent == nil { // a kubelet needs the API server to start a pod
		h.startAgent()
	}
}

func (h *watchdogHost) beginBoot(boot int, upAt time.Time) {
	h.boot, h.upAt = boot, upAt
	h.agent, h.firesAt, h.hung = nil, time.Time{}, false
}

func (h *watchdogHost) hangKernel() { h.agent, h.hung = nil, true }

func (h *watchdogHost) setBMC(reachable bool) {
	h.c.machine(h.node).set(func(m *machine) {
		m.failure = fencing.Failure{}
		if !reachable {
			m.failure = fencing.Failure{Kind: fencing.Unreachable, Message: "no route to the BMC"}
		}
	})
}

// losePower turns off the machine and its BMC.
func (h *watchdogHost) losePower() {
	h.c.crash(h.node)
	h.setBMC(false)
}

func (h *watchdogHost) repair() {
	h.link = connected
	h.setBMC(true)
	if h.hung || h.c.machine(h.node).state() == fencing.Off {
		h.c.boot(h.node)
	}
}

// withWatchdogProvider adds the watchdog to a configuration, as the fallback of its BMCs.
func withWatchdogProvider(config string) string {
	return strings.NewReplacer(
		"providers:\n", "providers:\n- {name: watchdog, driver: watchdog}\n", "  provider: bmcs\n", "  provider: bmcs\n  also: [{provider: watchdog}]\n",
		"every: 0s", "every: 1m",
	).Replace(config)
}

// newWatchdogDriver returns the real driver, which reads Leases through the controller's connection.
func (p *process) newWatchdogDriver(s providers.Settings) (providers.Driver, error) {
	s.Now = p.now
	d, err := watchdog.NewWithReader(s, func(ctx context.Context, _ providers.Credentials, node string) (*coordinationv1.Lease, error) {
		o, err := p.callAPI(ctx, call{verb: "get", resource: "leases", namespace: protocol.Namespace, name: node}, func() (object, error) {
			return p.w.api.get(leasesResource, protocol.Namespace, node)
		})
		l, _ := o.(*coordinationv1.Lease)
		return l, kubeapi.Explain("Lease "+node, err)
	})
	if err != nil {
		return nil, err
	}
	return staggeredWatchdog{d.(*watchdog.Driver)}, nil
}

// staggeredWatchdog starts each node's reading at a different instant. Concurrent readings fetch the same peers' Leases, so
// they would otherwise end together, in an order that the seed does not determine.
type staggeredWatchdog struct{ *watchdog.Driver }

func (d staggeredWatchdog) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	time.Sleep(time.Duration(numberOf(m.Node)) * 131 * time.Microsecond)
	return d.Driver.Read(ctx, m)
}

// startController starts another replica.
func (c *watchdogCluster) startController() { c.start() }

// killLeader kills the leader and starts a replacement.
func (c *watchdogCluster) killLeader() {
	for _, p := range c.processes {
		if p.name == c.holder() && !p.isDead() {
			p.kill()
			c.startController()
			return
		}
	}
}

// outcome lists the affected nodes in ascending order. A node appears once for each watchdog reset or power-off so far.
type outcome struct{ reset, poweredOff, tainted []string }

// nodeNames returns the names of the nodes with the given numbers.
func nodeNames(numbers ...int) (names []string) {
	for _, n := range numbers {
		names = append(names, fmt.Sprint("node-", n))
	}
	return names
}

// expect checks the outcome for all machines. An empty field means that no node is affected.
func (c *watchdogCluster) expect(want outcome) {
	c.t.Helper()
	var got outcome
	c.each(c.hosts, func(h *watchdogHost) {
		for range h.resets {
			got.reset = append(got.reset, h.node)
		}
		for range c.machine(h.node).timesPoweredOff() {
			got.poweredOff = append(got.poweredOff, h.node)
		}
		if c.tainted(h.node) {
			got.tainted = append(got.tainted, h.node)
		}
	})
	if !slices.Equal(got.reset, want.reset) || !slices.Equal(got.poweredOff, want.poweredOff) || !slices.Equal(got.tainted, want.tainted) {
		c.t.Errorf("got %+v, want %+v\n%s", got, want, c.describe())
	}
}

const (
	watchdogTimeout = 10 * time.Second
	// testedWatchdog is the state file of a machine whose watchdog has passed its test.
	testedWatchdog = `{"test": {"id": "1", "settings": "simulated", "identity": "simulated", "resetWithinSeconds": 11}}`
)

// agentProcess connects one run of the real agent to the simulated machine, network and API server.
type agentProcess struct {
	h      *watchdogHost
	facts  hardware.Facts
	inbox  chan agentDatagram
	closed chan struct{}
	// terminate sends SIGTERM, on which the agent disarms the watchdog.
	terminate context.CancelFunc
}

type agentDatagram struct {
	from netip.AddrPort
	data []byte
}

// startAgent runs the agent in the machine's current boot. The caller holds the cluster's lock.
func (h *watchdogHost) startAgent() {
	ctx, terminate := context.WithCancel(context.Background())
	interval := h.c.interval
	p := &agentProcess{
		h: h, terminate: terminate, inbox: make(chan agentDatagram, 64), closed: make(chan struct{}),
		facts: hardware.Facts{BootID: bootID(h.node, h.boot), SystemUUID: uuidOf(h.node), Timeout: h.c.timeout, Settings: "simulated"},
	}
	h.agent = p
	go func() {
		// Go's scheduler would decide the order of agents that act at the same virtual instant.
		time.Sleep(time.Duration(numberOf(h.node)) * 17 * time.Millisecond)
		err := agent.Run(ctx, agent.Settings{
			Node: h.node, Address: h.address, DomainLabel: corev1.LabelTopologyZone, Interval: interval, Machine: p, Socket: p, Log: slog.New(slog.DiscardHandler),
			API: &agent.API{Server: "https://api", Transport: p, Token: func() ([]byte, error) { return nil, nil }},
		})
		if ctx.Err() == nil {
			h.c.violateFor(h.node, "the agent has exited: %v", err)
		}
	}()
}

// do runs f under the cluster's lock, or ends the calling goroutine if the process was killed.
func (p *agentProcess) do(f func()) {
	p.h.c.hostsMu.Lock()
	defer p.h.c.hostsMu.Unlock()
	if p.h.agent != p {
		runtime.Goexit()
	}
	f()
}

func (p *agentProcess) Uptime() (d time.Duration) {
	p.do(func() { d = time.Minute + time.Since(p.h.upAt) })
	return d
}

func (p *agentProcess) Inspect() hardware.Facts { return p.facts }
func (p *agentProcess) Sync()                   {}

func (p *agentProcess) Load(into any) (err error) {
	p.do(func() { err = json.Unmarshal(p.h.disk, into) })
	return err
}

func (p *agentProcess) Save(value any) (err error) {
	p.do(func() { p.h.disk, err = json.Marshal(value) })
	return err
}

func (p *agentProcess) Open() (hardware.Watchdog, error) {
	d := watchdogDevice{p}
	return d, d.Feed()
}

type watchdogDevice struct{ p *agentProcess }

func (watchdogDevice) Identity() string { return "simulated" }
func (d watchdogDevice) Close() error   { return d.Feed() }

func (d watchdogDevice) Feed() error {
	d.p.do(func() { d.p.h.firesAt = time.Now().Add(d.p.facts.Timeout) })
	return nil
}

func (d watchdogDevice) Disarm() error {
	d.p.do(func() { d.p.h.firesAt = time.Time{} })
	return nil
}

func (p *agentProcess) Close() error { close(p.closed); return nil }

func (p *agentProcess) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	select {
	case d := <-p.inbox:
		return copy(b, d.data), d.from, nil
	case <-p.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (p *agentProcess) WriteToUDPAddrPort(b []byte, address netip.AddrPort) (int, error) {
	p.do(func() {
		to := p.h.c.hosts[address.Port()-1]
		if to.agent != nil && to.link != isolated && p.h.link != isolated && len(to.agent.inbox) < cap(to.agent.inbox) {
			to.agent.inbox <- agentDatagram{p.h.address, b}
		}
	})
	return len(b), nil
}

// RoundTrip serves a request from the store that the controllers use.
func (p *agentProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(time.Duration(len(r.URL.String())) * time.Microsecond) // This gives an agent's concurrent requests a fixed order.
	var link watchdogLink
	p.do(func() { link = p.h.link })
	if link != connected {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	status := http.StatusOK
	response, err := serveAgent(p.h.c.api, r)
	var refusal apierrors.APIStatus
	if errors.As(err, &refusal) {
		status = int(refusal.Status().Code)
	} else if err != nil {
		p.h.c.violateFor(p.h.node, "%s %s: %v", r.Method, r.URL, err)
		return nil, err
	}
	body, err := json.Marshal(response)
	return &http.Response{StatusCode: status, Body: io.NopCloser(bytes.NewReader(body))}, err
}

func serveAgent(api *apiServer, r *http.Request) (any, error) {
	name := path.Base(r.URL.Path)
	switch {
	case strings.Contains(r.URL.Path, "/endpointslices/"):
		return struct{}{}, nil // the simulation has one route to one API server
	case strings.Contains(r.URL.Path, "/nodes/"):
		return api.get(nodesResource, "", name)
	case strings.Contains(r.URL.Path, corev1.NamespaceNodeLease):
		return api.get(leasesResource, corev1.NamespaceNodeLease, name)
	case r.Method == http.MethodGet && (name == "leases" || name == "fencingcases"):
		selector, err := labels.Parse(r.URL.Query().Get("labelSelector"))
		if err != nil {
			return nil, err
		}
		all, _ := api.list(leasesResource, protocol.Namespace, "")
		if name == "fencingcases" {
			all, _ = api.list(v1alpha1.FencingCases, "", "")
		}
		return map[string]any{"items": slices.DeleteFunc(all, func(o object) bool { return !selector.Matches(labels.Set(o.GetLabels())) })}, nil
	case r.Method == http.MethodGet:
		return api.get(leasesResource, protocol.Namespace, name)
	}
	l := &coordinationv1.Lease{}
	err := json.NewDecoder(r.Body).Decode(l)
	if err != nil {
		return nil, err
	}
	l.Namespace = protocol.Namespace
	if r.Method == http.MethodPost {
		return api.create(leasesResource, l)
	}
	return api.update(leasesResource, l)
}
