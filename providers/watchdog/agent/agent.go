// Package agent runs on a node, and feeds its hardware watchdog for as long as package protocol
// permits.
//
// Six loops share one Agent. renew.go writes the Lease, keep.go drives the device, excuse_requests.go
// sends and answers excuse requests (two loops), excuse.go watches the peers that send them, and
// discovery.go finds peers and inspects the machine. No loop waits for another, so a slow disk or API
// server does not delay a feed.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package agent

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/host"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// Machine is the computer that the agent runs on. host.Linux implements it.
type Machine interface {
	// Uptime keeps counting during suspend.
	Uptime() time.Duration
	Inspect() host.Facts
	// Open starts the watchdog, or takes over a running one.
	Open() (host.Watchdog, error)
	// Load and Save persist one value across restarts and resets. Load leaves into unchanged if
	// none was saved.
	Load(into any) error
	Save(value any) error
	// Sync flushes the machine's caches to its disks.
	Sync()
}

// Socket is a *net.UDPConn.
type Socket interface {
	ReadFromUDPAddrPort([]byte) (int, netip.AddrPort, error)
	WriteToUDPAddrPort([]byte, netip.AddrPort) (int, error)
	Close() error
}

// Settings configure an agent.
type Settings struct {
	Node string
	// Address is where other agents reach Socket.
	Address netip.AddrPort
	// DomainLabel is the label of the Node that names its failure domain.
	DomainLabel string
	// Interval is the time between renewals. A permit lasts for two.
	Interval time.Duration
	// AllowVirtual is for tests: the watchdog of a virtual machine proves nothing.
	AllowVirtual bool

	API     *API
	Machine Machine
	Socket  Socket
	Log     *slog.Logger
}

// Agent is one run of the agent.
type Agent struct {
	Settings
	key  ed25519.PrivateKey
	self protocol.Peer
	// renewTrigger triggers an immediate renewal.
	renewTrigger chan struct{}

	mu     sync.Mutex
	permit protocol.Permit
	ledger protocol.Ledger
	facts  host.Facts
	node   metadata
	peers  []protocol.Peer
	// peersChosen is set after the first search for peers.
	peersChosen bool
	caution     string
	test        protocol.Test
	testRequest protocol.TestRequest
	// whyDisarmed is the reason that the watchdog is not armed, or empty.
	whyDisarmed string
	// renewedAt is when the last acknowledged renewal was sent, overdueAt when a renewal was last overdue, and reachedAt when
	// a request last ended in anything but errUnreachable.
	renewedAt, overdueAt, reachedAt time.Duration
	rounds                          map[nonce]*round
	// requesters are the nodes that have asked for an excuse since the observer last ran.
	requesters []string
	denied     denial
}

// memory is the agent's persistent state.
type memory struct {
	Seed string `json:"seed"`
	// RunsIn is the boot in which the watchdog was started and not stopped.
	RunsIn string        `json:"runsIn,omitempty"`
	Test   protocol.Test `json:"test,omitzero"`
	// Lived is how long the machine is known to have run after the last feed of that test, and Slack how much longer it may have.
	Lived time.Duration `json:"livedNanoseconds,omitempty"`
	Slack time.Duration `json:"slackNanoseconds,omitempty"`
}

// Run runs the agent until ctx has ended and the watchdog is stopped. Stopping needs a response
// from the API server, so Run continues until it gets one. It closes the socket.
func Run(ctx context.Context, s Settings) error {
	var answering, loops sync.WaitGroup
	defer answering.Wait()
	defer s.Socket.Close()
	a := &Agent{
		Settings: s, renewTrigger: make(chan struct{}, 1), facts: s.Machine.Inspect(), whyDisarmed: starting,
		permit: protocol.Permit{Limit: 2 * s.Interval}, ledger: protocol.Ledger{Run: rand.Text()}, rounds: map[nonce]*round{},
	}
	k := &keeper{Agent: a, boot: a.facts.BootID}
	if err := k.loadState(); err != nil {
		return fmt.Errorf("node %s: %w", s.Node, err)
	}
	// Machines cloned from one image share a seed.
	seed := sha256.Sum256([]byte(k.memory.Seed + "/" + a.facts.SystemUUID + "/" + s.Node))
	a.key = ed25519.NewKeyFromSeed(seed[:])
	a.self = protocol.Peer{Node: s.Node, Address: s.Address.String(), Key: base64.StdEncoding.EncodeToString(a.key[ed25519.SeedSize:])}

	working, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer loops.Wait()
	defer stop()
	answering.Go(a.serve)
	for _, loop := range []func(context.Context){a.renew, a.requestExcuses, a.observe, a.discover} {
		loops.Go(func() { loop(working) })
	}
	k.keep(ctx)
	return nil
}

// locked calls do with a.mu held.
func (a *Agent) locked(do func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	do()
}

// pause sleeps for d, and returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
