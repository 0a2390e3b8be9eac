package agent

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// service is the host that the agents are configured with. Any other host is an API server's own address.
const service = "api"

// everywhere applies a fault to all requests.
func (w *world) everywhere(o outcome) {
	w.fault = func(*machine, *http.Request) outcome { return o }
}

// spread applies a fault to the requests of one more machine after each pause, until n machines have it.
func (w *world) spread(n int, pause time.Duration, fault func(*http.Request) outcome) {
	affected := map[*machine]bool{}
	w.fault = func(m *machine, r *http.Request) outcome {
		if affected[m] {
			return fault(r)
		}
		return outcome{}
	}
	for _, m := range w.machines[:n] {
		affected[m] = true
		w.advance(pause)
	}
}

func always(o outcome) func(*http.Request) outcome { return func(*http.Request) outcome { return o } }

// oneServerOfThree applies a fault to one API server. The Service sends the first five machines to it for good.
func (w *world) oneServerOfThree(o outcome) {
	w.fault = func(m *machine, r *http.Request) outcome {
		if r.URL.Host == "192.0.2.1:6443" || r.URL.Host == service && m.address.Port() <= 5 {
			return o
		}
		return outcome{}
	}
}

// trickle makes one machine after another fail. A kubelet without the API server starts no agent after a reset.
func (w *world) trickle(n int, pause time.Duration, fail func(*machine)) {
	for _, m := range w.machines[:n] {
		m.staysDown = true
		fail(m)
		w.advance(pause)
	}
}

func (w *world) stopKubelets() {
	for _, m := range w.machines {
		m.noKubelet = true
	}
}

func (w *world) terminateAgents(machines []*machine) {
	for _, m := range machines {
		m.agent.terminate()
	}
	w.advance(5 * time.Second)
}

// shutDown signals all agents, and kills them 10 s later, as the graceful node shutdown of Talos does. The API server accepts
// requests for apiLasts after the signal. The machines stay on.
func (w *world) shutDown(apiLasts time.Duration) {
	w.after(100*time.Millisecond, func() { // between two feeds
		w.apiDown = apiLasts == 0
		w.after(apiLasts, func() { w.apiDown = true })
		for _, m := range w.machines {
			m.agent.terminate()
		}
	})
	w.advance(10 * time.Second)
	w.trickle(len(w.machines), 0, (*machine).kill)
}

func TestAgentDisarmsAsSoonAsItIsSignalled(t *testing.T) {
	armed(t, "abcabc", func(w *world) {
		w.shutDown(50 * time.Millisecond)
		w.advance(time.Minute)
		if got := w.resets(); got != 0 {
			w.t.Errorf("%d machines were reset, want 0", got)
		}
	})
}

func (w *world) resets() (n int) {
	for _, m := range w.machines {
		n += m.resets
	}
	return n
}

var expired = &tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.Expired}}

// faults are the rows of the table in docs/providers/watchdog.md. Each lasts for at least three minutes, in a cluster of 15
// healthy machines in three racks.
var faults = []struct {
	name   string
	resets int
	// renews means that all agents must still be armed and renewing at the end.
	renews bool
	inject func(*world)
}{
	{name: "The API server is down", inject: func(w *world) { w.apiDown = true }},
	{name: "The API server responds after 4 s", inject: func(w *world) { w.everywhere(outcome{delay: 4 * time.Second}) }},
	{name: "The API server responds after 30 s", inject: func(w *world) {
		w.stopKubelets()
		w.everywhere(outcome{delay: 30 * time.Second})
	}},
	{name: "The API server returns 500 to everyone", inject: func(w *world) {
		w.stopKubelets()
		w.everywhere(outcome{status: http.StatusInternalServerError})
	}},
	{name: "One API server of three returns 500", renews: true, inject: func(w *world) { w.oneServerOfThree(outcome{status: http.StatusInternalServerError}) }},
	{name: "One API server of three hangs", renews: true, inject: func(w *world) { w.oneServerOfThree(outcome{lost: true}) }},
	{name: "The API server returns 503 to 5 nodes, including their kubelets", inject: func(w *world) {
		w.spread(5, 0, always(outcome{status: http.StatusServiceUnavailable}))
		w.trickle(5, 0, func(m *machine) { m.noKubelet = true })
	}},
	{name: "etcd is restored from a backup", renews: true, inject: func(w *world) {
		agents, kubelets := maps.Clone(w.leases), maps.Clone(w.heartbeats)
		w.advance(time.Minute)
		w.apiDown = true
		w.advance(2 * time.Minute)
		w.leases, w.heartbeats, w.apiDown = agents, kubelets, false
		w.advance(time.Minute)
		clear(w.leases) // as the documentation says
	}},
	{name: "The API server's certificate expires", inject: func(w *world) {
		w.stopKubelets()
		w.spread(15, 20*time.Second, always(outcome{err: expired}))
	}},
	{name: "The agents' tokens expire, node by node", inject: func(w *world) { w.spread(15, 20*time.Second, always(outcome{status: http.StatusUnauthorized})) }},
	{name: "The kubelets' certificates expire", renews: true, inject: (*world).stopKubelets},
	{name: "The agents' RBAC objects are deleted", inject: func(w *world) { w.everywhere(outcome{status: http.StatusForbidden}) }},
	{name: "The namespace is deleted, pods first", inject: func(w *world) {
		w.terminateAgents(w.machines)
		clear(w.leases)
		w.everywhere(outcome{status: http.StatusUnauthorized})
	}},
	{name: "The namespace is deleted, ServiceAccount first", inject: func(w *world) {
		clear(w.leases)
		w.everywhere(outcome{status: http.StatusUnauthorized})
		w.terminateAgents(w.machines)
	}},
	{name: "kube-proxy or the CNI breaks the Service `kubernetes`, node by node", renews: true, inject: func(w *world) {
		w.spread(15, 20*time.Second, func(r *http.Request) outcome { return outcome{lost: r.URL.Host == service} })
	}},
	{name: "The agents lose every route to the API server, node by node; the kubelets do not", inject: func(w *world) {
		w.spread(15, 30*time.Second, always(outcome{err: syscall.ECONNREFUSED}))
	}},
	{name: "The agents' UDP port is blocked", inject: func(w *world) { w.noUDP = true }},
	{name: "The agent is rolled out, 2 nodes at a time", renews: true, inject: func(w *world) {
		for i := 0; i < len(w.machines); i += 2 {
			batch := w.machines[i:min(i+2, len(w.machines))]
			w.terminateAgents(batch)
			for _, m := range batch {
				m.boot()
			}
			w.advance(20 * time.Second)
		}
	}},
	{name: "An agent that never starts is rolled out to all nodes", inject: func(w *world) {
		for _, m := range w.machines {
			w.terminateAgents([]*machine{m})
		}
	}},
	{name: "Clocks step by up to 7 hours while 5 agents have no route to the API server", inject: func(w *world) {
		w.spread(5, 0, always(outcome{lost: true}))
		for i, m := range w.machines {
			m.skew = time.Duration(i-7) * time.Hour
		}
	}},
	{name: "7 nodes lose the API server at once, including their kubelets", inject: func(w *world) {
		w.trickle(7, 0, func(m *machine) { m.noAPI = true })
	}},
	{name: "All nodes shut down, and the API server stops 50 ms after the agents are signalled", inject: func(w *world) { w.shutDown(50 * time.Millisecond) }},
	{name: "The API server is down while one rack is off", inject: func(w *world) {
		w.apiDown = true
		for i := 0; i < len(w.machines); i += 3 {
			w.machines[i].powerOff()
		}
	}},

	{name: "All nodes lose the API server one by one, including their kubelets", resets: 6, inject: func(w *world) {
		w.trickle(15, 2*time.Minute, func(m *machine) { m.noAPI = true })
	}},
	{name: "All nodes lose their whole network at once", resets: 15, inject: func(w *world) {
		w.trickle(15, 0, func(m *machine) { m.partition = int(m.address.Port()) })
	}},
	{name: "8 nodes lose their whole network one by one", resets: 8, inject: func(w *world) {
		w.trickle(8, time.Minute, func(m *machine) { m.partition = int(m.address.Port()) })
	}},
	{name: "The API server is down while 8 machines are off", resets: 7, inject: func(w *world) {
		w.apiDown = true
		w.trickle(8, 0, (*machine).powerOff)
	}},
	{name: "The API server is down while the agents' UDP port is blocked", resets: 15, inject: func(w *world) {
		w.apiDown = true
		w.noUDP = true
	}},
	{name: "10 agents exit, and the other 5 lose their permissions before they can disarm", resets: 5, inject: func(w *world) {
		w.terminateAgents(w.machines[:10])
		w.everywhere(outcome{status: http.StatusUnauthorized})
		w.terminateAgents(w.machines[10:])
	}},
	{name: "All nodes shut down slowly, and the API server stops first", resets: 15, inject: func(w *world) { w.shutDown(0) }},
	{name: "One agent is killed while it cannot renew", resets: 1, inject: func(w *world) {
		w.everywhere(outcome{status: http.StatusForbidden})
		w.machines[0].kill()
		w.machines[0].boot()
	}},
}

func TestFaultsAreDocumented(t *testing.T) {
	for _, f := range faults {
		path, row := "docs/providers/watchdog.md", fmt.Sprintf("| %s | %d |", f.name, f.resets)
		if f.resets == 0 {
			path, row = "docs/development/testing.md", "\n* "+f.name+"\n"
		}
		page, err := os.ReadFile("../../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(page), row) {
			t.Errorf("%s lacks the row %s", path, row)
		}
	}
}

func (w *world) wantRenewing(machines []*machine) {
	w.t.Helper()
	before := w.version
	w.advance(10 * time.Second)
	for _, m := range machines {
		var version int
		_, err := fmt.Sscan(w.leases[m.name].Metadata.ResourceVersion, &version)
		if err != nil || version <= before || !m.storedStatement().Armed {
			w.t.Errorf("%s is not renewing an armed Lease: %q", m.name, m.storedStatement().Why)
		}
	}
}
