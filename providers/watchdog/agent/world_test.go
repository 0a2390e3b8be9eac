package agent

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/host"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// world runs real agents and the real proof in virtual time, with simulated machines, network and API server. It fails
// the test if a boot is proved to have ended while it was still running. Package test/watchdog uses virtual machines and
// a real API server instead.
type world struct {
	t  *testing.T
	mu sync.Mutex
	// The network drops the fraction loss of all messages, and delays the rest by up to maxDelay.
	random   *rand.Rand
	loss     float64
	maxDelay time.Duration
	apiDown  bool
	// noUDP drops all datagrams between the agents.
	noUDP bool
	// fault, if set, can replace the API server's response to a request; see faults_test.go.
	fault func(*machine, *http.Request) outcome
	// caseStatus is the status of every node's FencingCase. By default, the controller is waiting for the watchdog.
	caseStatus string
	// heartbeats are the kubelets' Leases.
	heartbeats map[string]lease
	leases     map[string]lease
	version    int
	machines   []*machine
	over       bool
	// parsed caches statements by their text, because the prover reads each Lease several times per second.
	parsed map[string]protocol.Statement
}

// machine is guarded by the world's lock.
type machine struct {
	w          *world
	name, rack string
	address    netip.AddrPort
	facts      host.Facts
	disk       []byte
	// partition is the machine's network partition; the API server is in partition 0. noAPI cuts off only the API server.
	partition                int
	noAPI, noToken, noWayOut bool
	// noKubelet stops the kubelet's heartbeats, as noAPI does. staysDown keeps the agent from starting after a reset.
	noKubelet, staysDown bool
	// skew is the error of the machine's wall clock.
	skew time.Duration
	// resetAfter is the watchdog's actual timeout, or zero if it never resets the machine.
	resetAfter time.Duration
	// stall is how long the next feed or disk write takes.
	stall    time.Duration
	identity string
	dog      *time.Timer
	agent    *process
	bootedAt time.Time
	// ends records when each boot ended. resets counts the boots that the watchdog ended.
	ends   map[string]time.Time
	resets int
	proof  protocol.Proof
	proofs int
}

// simulate runs a scenario with one machine for each letter of racks, which names its rack. The agents are running, but
// have not tested their watchdogs.
func simulate(t *testing.T, racks string, scenario func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, leases: map[string]lease{}, heartbeats: map[string]lease{}, parsed: map[string]protocol.Statement{}, random: rand.New(rand.NewPCG(1, 1))}
		for i, rack := range racks {
			name := fmt.Sprintf("%c-%d", rack, i)
			w.machines = append(w.machines, &machine{
				w: w, name: name, rack: string(rack), address: netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i+1)), resetAfter: 10 * time.Second, identity: "lab",
				facts: host.Facts{SystemUUID: name, Timeout: 10 * time.Second, Settings: "first"}, ends: map[string]time.Time{},
			})
		}
		w.mu.Lock()
		defer func() {
			w.over = true
			for _, m := range w.machines {
				m.powerOff()
			}
			w.mu.Unlock()
			time.Sleep(time.Hour)
		}()
		for _, m := range w.machines {
			m.boot()
			w.advance(time.Second)
		}
		scenario(w)
	})
}

// advance advances time, and runs the prover every second. A scenario holds the world's lock except during this call.
func (w *world) advance(d time.Duration) {
	for ; d > 0; d -= time.Second {
		w.mu.Unlock()
		time.Sleep(time.Second)
		w.mu.Lock()
		for _, m := range w.machines {
			m.heartbeat()
			m.prove()
		}
	}
}

func (w *world) snapshot(node string) *protocol.LeaseSnapshot {
	m := w.leases[node].Metadata
	text := m.Annotations[protocol.StatementKey]
	s, known := w.parsed[text]
	if !known {
		s, _ = protocol.Parse(text)
		w.parsed[text] = s
	}
	return &protocol.LeaseSnapshot{AskedAt: time.Now(), AnsweredAt: time.Now(), UID: m.UID, ResourceVersion: m.ResourceVersion, Statement: s}
}

func (m *machine) storedStatement() *protocol.Statement { return &m.w.snapshot(m.name).Statement }

// heartbeat renews the kubelet's Lease every 10 seconds while the kubelet can reach the API server.
func (m *machine) heartbeat() {
	if time.Now().Unix()%10 != 0 || !m.runs() || m.noKubelet || m.noAPI || m.partition != 0 || m.w.apiDown {
		return
	}
	var l lease
	l.Spec.RenewTime = time.Now().Add(m.skew).UTC().Format(time.RFC3339)
	m.w.heartbeats[m.name] = l
}

func (m *machine) prove() {
	own := m.w.snapshot(m.name)
	if own.Statement.Uncovered(false) != "" {
		return
	}
	before := m.proof.EndedBy()
	m.proof.ObserveLease(own)
	for _, p := range m.proof.Wanted() {
		m.proof.ObservePeer(p, m.w.snapshot(p.Node))
	}
	by := m.proof.EndedBy()
	if by.IsZero() || by.Equal(before) {
		return
	}
	m.proofs++
	if at, ended := m.ends[own.Statement.BootID]; !ended || at.After(by) {
		m.w.t.Fatalf("%s was proved to have stopped by %s, but kept running", m.name, by)
	}
}

// after calls do with the lock held. The delay is never zero: synctest runs such timers concurrently with one shared
// context of the race detector, which crashes it in Go 1.26.
func (w *world) after(d time.Duration, do func()) *time.Timer {
	return time.AfterFunc(max(d, time.Nanosecond), func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.over {
			do()
		}
	})
}

// send calls arrive after a network delay, unless the message is lost.
func (w *world) send(arrive func()) {
	if w.random.Float64() >= w.loss {
		w.after(time.Millisecond+time.Duration(w.random.Int64N(int64(w.maxDelay)+1)), arrive)
	}
}

func (m *machine) runs() bool {
	_, ended := m.ends[m.facts.BootID]
	return !ended && m.facts.BootID != ""
}

func (m *machine) boot() {
	if !m.runs() {
		m.facts.BootID, m.bootedAt = fmt.Sprint("boot-", len(m.ends)), time.Now()
	}
	if m.agent != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &process{m: m, terminate: cancel, inbox: make(chan datagram, 64), closed: make(chan struct{})}
	m.agent = p
	go func() {
		err := Run(ctx, Settings{
			Node: m.name, Address: m.address, DomainLabel: "rack", Interval: 5 * time.Second, Machine: p, Socket: p, Log: slog.New(slog.DiscardHandler),
			API: &API{Server: "https://api", Transport: p, Token: func() ([]byte, error) { return nil, nil }},
		})
		if err != nil {
			m.w.t.Error(err)
		}
		p.do(m.kill)
	}()
}

func (m *machine) kill() {
	if p := m.agent; p != nil && p.open {
		m.feed()
	}
	m.agent = nil
}

func (m *machine) powerOff() {
	m.agent = nil
	m.stopWatchdog()
	if m.runs() {
		m.ends[m.facts.BootID] = time.Now()
	}
}

func (m *machine) stopWatchdog() {
	if m.dog != nil {
		m.dog.Stop()
	}
}

func (m *machine) feed() {
	m.stopWatchdog()
	if m.resetAfter > 0 {
		m.dog = m.w.after(m.resetAfter, func() {
			m.resets++
			m.powerOff()
			if !m.staysDown {
				m.w.after(20*time.Second, m.boot)
			}
		})
	}
}
