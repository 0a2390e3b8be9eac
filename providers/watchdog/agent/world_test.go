package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"path"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/host"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// world has real agents and the real proof in virtual time, with played machines, wires and a store between them. It fails
// the test when a boot is called ended that was not. test/watchdog has real ones of each.
type world struct {
	t  *testing.T
	mu sync.Mutex
	// chance is for the wires: they lose that share, and delay the rest by up to late.
	chance   *rand.Rand
	loss     float64
	late     time.Duration
	away     bool
	leases   map[string]lease
	version  int
	machines []*machine
	over     bool
}

// machine is guarded by the world's lock.
type machine struct {
	w          *world
	name, rack string
	address    netip.AddrPort
	facts      host.Facts
	disk       []byte
	// side is its part of a divided network; the API server is in part 0. noAPI takes that alone from it.
	side  int
	noAPI bool
	// takes is how long its watchdog really does; zero for one that is ignored.
	takes time.Duration
	// stall is how long the next feed or note takes.
	stall    time.Duration
	identity string
	dog      *time.Timer
	agent    *process
	bootedAt time.Time
	// ends are when its boots ended, and resets how many by the watchdog.
	ends   map[string]time.Time
	resets int
	proof  protocol.Proof
	proofs int
}

// play runs a story with machines in these racks, whose agents run and have not tested their watchdogs.
func play(t *testing.T, racks string, story func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, leases: map[string]lease{}, chance: rand.New(rand.NewPCG(1, 1))}
		for i, rack := range racks {
			name := fmt.Sprintf("%c-%d", rack, i)
			w.machines = append(w.machines, &machine{
				w: w, name: name, rack: string(rack), address: netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i+1)), takes: 10 * time.Second, identity: "lab",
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
			w.pass(time.Second)
		}
		story(w)
	})
}

// pass lets time go by, and the prover read every second. Only meanwhile a story does not have the lock.
func (w *world) pass(d time.Duration) {
	for ; d > 0; d -= time.Second {
		w.mu.Unlock()
		time.Sleep(time.Second)
		w.mu.Lock()
		for _, m := range w.machines {
			m.prove()
		}
	}
}

func (w *world) sight(node string) *protocol.Sight {
	m := w.leases[node].Metadata
	s, _ := protocol.Parse(m.Annotations[protocol.StatementKey])
	return &protocol.Sight{AskedAt: time.Now(), AnsweredAt: time.Now(), UID: m.UID, ResourceVersion: m.ResourceVersion, Statement: s}
}

func (m *machine) says() *protocol.Statement { return &m.w.sight(m.name).Statement }

func (m *machine) prove() {
	own := m.w.sight(m.name)
	if own.Statement.Uncovered(false) != "" {
		return
	}
	before := m.proof.EndedBy()
	m.proof.See(own)
	for _, p := range m.proof.Wanted() {
		m.proof.Hear(p, m.w.sight(p.Node))
	}
	by := m.proof.EndedBy()
	if by.IsZero() || by.Equal(before) {
		return
	}
	m.proofs++
	if at, ended := m.ends[own.Statement.BootID]; !ended || at.After(by) {
		m.w.t.Fatalf("%s is called ended by %s, and ran on", m.name, by)
	}
}

func (w *world) after(d time.Duration, do func()) *time.Timer {
	return time.AfterFunc(d, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.over {
			do()
		}
	})
}

// send has something arrive, or not.
func (w *world) send(arrive func()) {
	if w.chance.Float64() >= w.loss {
		w.after(time.Millisecond+time.Duration(w.chance.Int64N(int64(w.late)+1)), arrive)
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
	m.stopDog()
	if m.runs() {
		m.ends[m.facts.BootID] = time.Now()
	}
}

func (m *machine) stopDog() {
	if m.dog != nil {
		m.dog.Stop()
	}
}

func (m *machine) feed() {
	m.stopDog()
	if m.takes > 0 {
		m.dog = m.w.after(m.takes, func() {
			m.resets++
			m.powerOff()
			m.w.after(20*time.Second, m.boot)
		})
	}
}

// process is all that one run of the agent can touch.
type process struct {
	m         *machine
	terminate func()
	open      bool
	inbox     chan datagram
	closed    chan struct{}
}

type datagram struct {
	from netip.AddrPort
	data []byte
}

// do ends the goroutine of a process that was killed.
func (p *process) do(f func()) {
	p.m.w.mu.Lock()
	defer p.m.w.mu.Unlock()
	if p.m.agent != p {
		runtime.Goexit()
	}
	f()
}

func (p *process) stalls() {
	var d time.Duration
	p.do(func() { d, p.m.stall = p.m.stall, 0 })
	time.Sleep(d)
}

// Uptime is slow by half of what the bound allows.
func (p *process) Uptime() (d time.Duration) {
	p.do(func() { d = (time.Minute + time.Since(p.m.bootedAt)) * 995 / 1000 })
	return d
}

func (p *process) Inspect() (f host.Facts) { p.do(func() { f = p.m.facts }); return f }
func (p *process) Sync()                   {}

func (p *process) Load(into any) (err error) {
	p.do(func() {
		if p.m.disk != nil {
			err = json.Unmarshal(p.m.disk, into)
		}
	})
	return err
}

func (p *process) Save(value any) (err error) {
	p.stalls()
	p.do(func() { p.m.disk, err = json.Marshal(value) })
	return err
}

func (p *process) Open() (_ host.Watchdog, err error) {
	p.do(func() {
		p.open = p.m.identity != ""
		if p.open {
			p.m.feed()
		}
	})
	if !p.open {
		return nil, errors.New("another program has it")
	}
	return dog{p}, nil
}

type dog struct{ *process }

func (d dog) Identity() (s string) { d.do(func() { s = d.m.identity }); return s }
func (d dog) Feed() error          { d.stalls(); d.do(d.m.feed); return nil }
func (d dog) Disarm() error        { d.do(func() { d.open = false; d.m.stopDog() }); return nil }
func (d dog) Close() error         { d.do(func() { d.open = false; d.m.feed() }); return nil }

func (p *process) Close() error { close(p.closed); return nil }

func (p *process) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	select {
	case d := <-p.inbox:
		return copy(b, d.data), d.from, nil
	case <-p.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (p *process) WriteToUDPAddrPort(b []byte, address netip.AddrPort) (int, error) {
	p.do(func() {
		p.m.w.send(func() {
			if to := p.m.w.machines[address.Port()-1]; to.agent != nil && to.side == p.m.side && len(to.agent.inbox) < cap(to.agent.inbox) {
				to.agent.inbox <- datagram{p.m.address, b}
			}
		})
	})
	return len(b), nil
}

// RoundTrip carries a request out also when nobody waits for it any more.
func (p *process) RoundTrip(r *http.Request) (*http.Response, error) {
	w := p.m.w
	answer := make(chan *http.Response, 1)
	p.do(func() {
		if w.away || p.m.noAPI || p.m.side != 0 {
			return
		}
		w.send(func() {
			status, object := w.serve(p.m, r)
			body, _ := json.Marshal(object)
			w.send(func() { answer <- &http.Response{StatusCode: status, Body: io.NopCloser(bytes.NewReader(body))} })
		})
	})
	select {
	case resp := <-answer:
		return resp, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func (w *world) serve(m *machine, r *http.Request) (int, any) {
	stored, there := w.leases[m.name]
	switch {
	case strings.Contains(r.URL.Path, "/nodes/"):
		return http.StatusOK, lease{Metadata: metadata{Labels: map[string]string{"rack": m.rack}}}
	case r.Method == http.MethodGet && path.Base(r.URL.Path) == "leases":
		label, value, _ := strings.Cut(r.URL.Query().Get("labelSelector"), "=")
		var list struct{ Items []lease }
		for _, l := range w.leases {
			if l.Metadata.Labels[label] == value {
				list.Items = append(list.Items, l)
			}
		}
		return http.StatusOK, list
	case r.Method == http.MethodGet && there:
		return http.StatusOK, stored
	case r.Method == http.MethodGet:
		return http.StatusNotFound, nil
	}
	var l lease
	if json.NewDecoder(r.Body).Decode(&l) != nil || l.Metadata.ResourceVersion != stored.Metadata.ResourceVersion {
		return http.StatusConflict, nil
	}
	return http.StatusOK, w.store(l)
}

func (w *world) store(l lease) lease {
	w.version++
	l.Metadata.ResourceVersion = fmt.Sprint(w.version)
	if l.Metadata.UID == "" {
		l.Metadata.UID = l.Metadata.ResourceVersion
	}
	w.leases[l.Metadata.Name] = l
	return l
}
