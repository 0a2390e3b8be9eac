// Package redfish reads machines, and powers them off and on, through Redfish services
// (DMTF DSP0266), as the BMCs of servers have them.
//
// What lives here: driver.go is the driver, session.go the log-ins, link.go the
// requests, locate.go finds the machine behind an endpoint, command.go the commands,
// options.go the configuration. All understanding of what an endpoint says is in
// parse.go and fault.go, in pure functions.
//
// The words of the protocol are those of github.com/stmcginnis/gofish; the
// exchange and the reading of documents are our own, because a wrong "Off" costs
// data (docs/decisions/0003-redfish-driver.md).
//
// What must not live here: judgement, retries across calls.
package redfish

import (
	"context"
	"fmt"
	"sync"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "redfish"

// About is for those who choose a driver.
var About = providers.About{
	Machines: "servers whose BMC supports Redfish", Identity: "SMBIOS UUID, serial number", PowerOff: true, PowerOn: true,
	ToRead: "the ReadOnly role", ToPowerOff: "the Operator role",
}

// driver keeps sessions, because a log-in costs a BMC two requests and an entry in its log. It subscribes to no events: they
// prove nothing, each BMC would have to reach us, and many lose their subscriptions when they restart.
type driver struct {
	front providers.Front
	opts  options
	tls   providers.TLS
	// sessions has one way to each machine's endpoint, which readings use in turns: many
	// controllers bear no more than one request at once.
	sessions providers.Kept[sessionKey, *conn]
	manners  providers.Manners
	leaks    leaks
	// chassisJudged: the configuration says whether the chassis can be believed.
	ignoreChassisSet bool

	mu    sync.Mutex
	roots map[string]rootLinks // what service roots named, by endpoint
	// accounts are where the accounts were found, by endpoint and name.
	accounts map[string]string
	// strangers are the systems that were read as another machine than the one that was looked for.
	strangers map[stranger]bool
	// offs counts how often in a row a machine was called off, by endpoint and path.
	offCounts map[string]map[string]int
}

// New makes the driver from one provider entry.
func New(s providers.Settings) (providers.Driver, error) {
	o, err := parseOptions(s.Options)
	if err != nil {
		return nil, err
	}
	if s.TLS.Fingerprint != "" {
		if _, err := providers.ParseFingerprint(s.TLS.Fingerprint); err != nil {
			return nil, fmt.Errorf("tls.fingerprint: %w", err)
		}
	}
	if _, err := s.TLS.Config(providers.Machine{}); err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	d := &driver{
		front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: checkAddress}, opts: o, tls: s.TLS,
		roots: map[string]rootLinks{}, accounts: map[string]string{}, strangers: map[stranger]bool{}, offCounts: map[string]map[string]int{},
	}
	if given, err := object(s.Options); err == nil {
		_, d.ignoreChassisSet = given["ignoreChassis"]
	}
	d.sessions.For, d.sessions.End = o.keep(), func(ctx context.Context, l *conn) { l.close(ctx) }
	return d, nil
}

// Read reads the system and its chassis.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return d.readThen(ctx, m, func(context.Context, *conn, system) {})
}

// readAnd reads, and then does something more in the same session, whose outcome
// changes nothing of the reading.
func (d *driver) readThen(ctx context.Context, m providers.Machine, then func(context.Context, *conn, system)) fencing.Reading {
	r := fencing.Reading{Provider: d.front.Provider, Driver: name, Address: d.front.Shown(m), AskedAt: d.front.Now()}
	var doubt error
	err := d.withSession(ctx, m, func(ctx context.Context, l *conn) error {
		s, err := d.locate(ctx, l, m)
		if err != nil {
			return err
		}
		doubt = d.observe(ctx, l, &s, &r)
		if doubt == nil {
			then(ctx, l, s)
		} else {
			l.proved = cachedPath{}
		}
		return nil
	})
	if err == nil {
		err = doubt
	}
	if err != nil {
		r.Power, r.Failure = fencing.Unknown, d.front.Fail(m, "read power state", err).Failure()
	}
	if r.AnsweredAt.IsZero() {
		r.AnsweredAt = d.front.Now()
	}
	return r
}

// observe fills the reading with what the system says, and others of it. An error is a
// doubt about the state, and no fault of the session.
func (d *driver) observe(ctx context.Context, l *conn, s *system, r *fencing.Reading) error {
	r.AskedAt = s.askedAt
	r.AnsweredAt = s.answeredAt
	r.Identity = fencing.Identity{UUID: l.redact(s.identity.UUID), Serial: l.redact(s.identity.Serial)}
	r.Hints = s.hints
	r.Hints.BootProgress = l.redact(s.hints.BootProgress)
	r.Raw = providers.CleanRaw(l.redact(s.raw))
	if s.power == fencing.Unknown {
		return providers.Problemf(fencing.Malformed, "GET %s: %s; the BMC may not have checked the host yet, so try again", s.path, l.redact(s.powerFault))
	}
	r.Power = s.power
	d.crossCheck(ctx, l, s, r)
	return nil
}

// dial makes the way to a machine's endpoint. Nothing is sent yet.
func (d *driver) dial(m providers.Machine) (*conn, error) {
	key, err := d.sessionKey(m)
	if err != nil {
		return nil, err
	}
	cfg, err := d.tls.Config(m)
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "tls: %v", err)
	}
	return &conn{
		endpoint: key.endpoint, http: d.manners.HTTP(key.base, cfg, d.opts.MaxBodyBytes, d.front.Now), now: d.front.Now,
		creds: key.creds, basic: d.opts.BasicAuth,
	}, nil
}

// root gives what the endpoint's service root names. It is remembered, because
// it saves a request for each reading and proves nothing: what is found by it
// must prove itself. After any failure it is read anew.
func (d *driver) root(ctx context.Context, l *conn) (rootLinks, error) {
	d.mu.Lock()
	known, ok := d.roots[l.base]
	d.mu.Unlock()
	if ok {
		return known, nil
	}
	a, err := l.get(ctx, serviceRoot)
	if err != nil {
		return rootLinks{}, err
	}
	r, err := parseRoot(a.Body)
	if err != nil {
		return rootLinks{}, providers.Problemf(fencing.Malformed, "GET %s: %v", serviceRoot, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.roots[l.base] = r
	return r, nil
}

func (d *driver) forget(base string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.roots, base)
	delete(d.offCounts, base) // the BMC may have restarted
}

// cleaned is err without secrets.
func cleaned(l *conn, err error) error {
	p := providers.ProblemOf(err)
	p.Text = l.redact(p.Text)
	return p
}

func checkAddress(address string) error {
	_, err := parseAddress(address, true)
	return err
}

// CheckAddress tells what is wrong with the form of an address.
func (*driver) CheckAddress(address string) error { return checkAddress(address) }
