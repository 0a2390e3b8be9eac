package redfishbmc

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// System is one ComputerSystem of the service.
type System struct {
	ID      string // last part of its URI; defaults to "1", "2", …
	Name    string // defaults to "System" for all, as on real devices
	Machine *lab.Machine
}

// Config describes a service. Only Systems is required.
type Config struct {
	Systems     []System
	Accounts    []Account     // DefaultAccounts when nil
	MaxSessions int           // defaults to iDRAC's 8; further logins get 503 RAC0218
	CycleOff    time.Duration // how long a PowerCycle reads Off; 1 s when 0
	// Lockout applies after EnforceLimits. It defaults to lab.SupermicroLockout.
	Lockout lab.Lockout
	// DiesWithMains makes the BMC unresponsive while its first machine has no mains power.
	DiesWithMains bool
	// ClockOffset is how far the BMC's clock is ahead.
	ClockOffset time.Duration
	// Listener, if set, is used instead of a free loopback port.
	Listener net.Listener
}

// BMC is a running service. Start it with [Start].
type BMC struct {
	quota.Limits
	cfg      Config
	systems  []*system
	uuid     lab.UUID // the manager's UUID
	rootUUID lab.UUID
	certs    *certificates
	listener net.Listener
	server   *http.Server
	served   chan struct{}
	ctx      context.Context // canceled by Close, which ends every request
	cancel   context.CancelFunc
	pending  sync.WaitGroup

	handshakes atomic.Int64

	mu          sync.Mutex // guards the following fields
	quirks      []Quirk
	sessions    map[string]*session // by token
	opened      int
	requests    []*Request
	inFlight    int
	maxInFlight int
	panics      []string
	downUntil   time.Time // end of a BMC restart
	offUntil    time.Time // systems read Off until then
	silentUntil time.Time // a recorded server does not respond until then
}

// system is a System and the BMC's state for it.
type system struct {
	System
	mu          sync.Mutex
	staleUntil  time.Time // reads On until then
	offAccepted bool      // a shutdown is accepted but pending
	// buttonPressedAt is when OpenBMC last began a ForceOff.
	buttonPressedAt time.Time
	// forcedOffAt is when the last ForceOff of a BMC that switches slowly cuts the power.
	forcedOffAt time.Time
}

// StartOne runs a service for one machine, at /redfish/v1/Systems/1.
func StartOne(m *lab.Machine) (*BMC, error) {
	return Start(Config{Systems: []System{{Machine: m}}})
}

// Start runs a service.
func Start(cfg Config) (*BMC, error) {
	if len(cfg.Systems) == 0 {
		return nil, errors.New("redfishbmc: no system")
	}
	if cfg.Accounts == nil {
		cfg.Accounts = DefaultAccounts()
	}
	if cfg.MaxSessions == 0 {
		cfg.MaxSessions = 8
	}
	if cfg.CycleOff == 0 {
		cfg.CycleOff = time.Second
	}
	cfg.Lockout = cmp.Or(cfg.Lockout, lab.SupermicroLockout)
	b := &BMC{
		cfg: cfg, uuid: lab.NewUUID(), rootUUID: lab.NewUUID(),
		sessions: map[string]*session{}, served: make(chan struct{}),
	}
	for i, s := range cfg.Systems {
		if s.Machine == nil {
			return nil, fmt.Errorf("redfishbmc: system %d has no machine", i)
		}
		if s.ID == "" {
			s.ID = strconv.Itoa(i + 1)
		}
		if s.Name == "" {
			s.Name = "System"
		}
		b.systems = append(b.systems, &system{System: s})
	}
	var err error
	b.certs, err = newCertificates()
	if err != nil {
		return nil, err
	}
	if b.listener = cfg.Listener; b.listener == nil {
		b.listener, err = (&net.ListenConfig{}).Listen(context.Background(), "tcp4", "127.0.0.1:0")
	}
	if err != nil { //nolint:noctx // it does not block
		return nil, fmt.Errorf("redfishbmc: %w", err)
	}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.server = &http.Server{
		Handler:           http.HandlerFunc(b.serve),
		BaseContext:       func(net.Listener) context.Context { return b.ctx },
		ConnContext:       trackConnection,
		ReadHeaderTimeout: 10 * time.Second,
		ErrorLog:          log.New(io.Discard, "", 0), // some tests abort handshakes on purpose
		// Serve only HTTP/1.1, as BMCs do. This also allows cutting a connection.
		TLSNextProto: map[string]func(*http.Server, *tls.Conn, http.Handler){},
	}
	go func() {
		defer close(b.served)
		_ = b.server.Serve(tls.NewListener(b.listener, &tls.Config{
			GetCertificate: b.certs.get, GetConfigForClient: b.beginHandshake, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"},
			CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256}, // A post-quantum key exchange costs more CPU time.
		}))
	}()
	return b, nil
}

// URL returns the service's base URL.
func (b *BMC) URL() string { return "https://" + b.Addr() }

// Addr returns the service's host:port.
func (b *BMC) Addr() string { return b.listener.Addr().String() }

// SystemURI returns the path of a system.
func (b *BMC) SystemURI(id string) string { return systemsPath + "/" + id }

// Set replaces all quirks. The first quirk that handles a request wins, and those that edit a
// response apply in order.
func (b *BMC) Set(quirks ...Quirk) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.quirks = append([]Quirk(nil), quirks...)
}

// Add adds quirks to those that are set.
func (b *BMC) Add(quirks ...Quirk) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.quirks = append(append([]Quirk(nil), b.quirks...), quirks...)
}

// Clear removes all quirks.
func (b *BMC) Clear() { b.Set() }

// active returns the quirks that apply to an area.
func (b *BMC) active(a Area) []Quirk {
	b.mu.Lock()
	defer b.mu.Unlock()
	var out []Quirk
	for _, q := range b.quirks {
		if q.area&a != 0 {
			out = append(out, q)
		}
	}
	return out
}

// SetCertificate selects the certificate for new connections.
func (b *BMC) SetCertificate(kind Certificate) error {
	return b.certs.use(kind)
}

// RestartBMC restarts the BMC but not the machines. The BMC drops its sessions, is unresponsive for
// down, and then reports every system as Off for readsOff, as OpenBMC does until it has checked the
// host.
func (b *BMC) RestartBMC(down, readsOff time.Duration) {
	b.mu.Lock()
	now := time.Now()
	b.downUntil = now.Add(down)
	b.offUntil = b.downUntil.Add(readsOff)
	b.sessions = map[string]*session{}
	b.mu.Unlock()
	reapplies := false
	for _, q := range b.active(AreaAction) {
		reapplies = reapplies || q.reapplies
	}
	if reapplies {
		b.schedule(down, func() {
			for _, s := range b.systems {
				if s.machine().Power() == lab.Off {
					_ = s.machine().PowerOn("bmc restart")
				}
			}
		})
	}
}

// startedAt returns the end of the last restart, or a fixed past date.
func (b *BMC) startedAt() time.Time {
	return cmp.Or(b.restartedAt(), time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC))
}

// restartedAt returns the end of the last restart, or zero.
func (b *BMC) restartedAt() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.downUntil
}

func (s *system) machine() *lab.Machine { return s.System.Machine }

// schedule calls do after d, unless the service is closed first.
func (b *BMC) schedule(d time.Duration, do func()) {
	b.pending.Add(1)
	go func() {
		defer b.pending.Done()
		if b.sleep(b.ctx, d) {
			do()
		}
	}()
}

// sleep waits for d and reports whether it was not interrupted.
func (b *BMC) sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
	case <-b.ctx.Done():
	}
	return false
}

// Close stops the service and its pending requests, but not the machines. It is idempotent.
func (b *BMC) Close() error {
	b.cancel()
	err := b.server.Close()
	<-b.served
	b.pending.Wait()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	if p := b.Panics(); len(p) > 0 {
		return fmt.Errorf("redfishbmc: a handler panicked: %s", p[0])
	}
	return err
}
