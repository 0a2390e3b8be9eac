// Package ipmi reads machines, and powers them off and on, through IPMI 2.0 controllers
// (RMCP+ over UDP, "lanplus").
//
// What lives here: the protocol of one short session. The messages and the key
// derivations are those of github.com/bougou/go-ipmi; the exchange of packets
// is our own, because a reply that is not proved to be the controller's must
// not be taken for its power state (docs/decisions/0001-ipmi-driver.md).
// driver.go is the driver, session.go the log-in, packet.go the bytes, link.go
// the socket, and parse.go all understanding of what a controller says.
//
// What must not live here: judgement, retries across calls, limits per
// controller.
package ipmi

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "ipmi"

// About is for those who choose a driver.
var About = providers.About{
	Machines: "servers whose BMC supports IPMI 2.0", Identity: "system GUID", PowerOff: true, PowerOn: true,
	ToRead: "privilege level User", ToPowerOff: "privilege level Operator",
}

type driver struct {
	front providers.Front
	opts  options
}

// New makes the driver from one provider entry.
func New(s providers.Settings) (providers.Driver, error) {
	o, err := parseOptions(s.Options)
	if err != nil {
		return nil, err
	}
	if s.TLS.Fingerprint != "" || len(s.TLS.CA) > 0 || s.TLS.Insecure || s.TLS.AllowRSAKeyExchange {
		return nil, errors.New("tls: does not apply to IPMI, which authenticates both ends with the password. Remove it")
	}
	return &driver{front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now}, opts: o}, nil
}

// Read opens a session, reads identity and power, and closes it.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return d.read(ctx, m, d.opts.Privilege, func(context.Context, *session, fencing.PowerState) {})
}

// Survey reads in a session of the level that a power-off needs: whoever gets one may
// send the command. Get User Access would say less, since controllers differ in what
// they let an account do and in whom they let ask.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (r fencing.Reading, a fencing.Access) {
	settingWarning := func(ctx context.Context, s *session, power fencing.PowerState) {
		a.Foreseen = d.settingWarning(ctx, s, power)
	}
	if !powerOff {
		return d.read(ctx, m, d.opts.Privilege, settingWarning), a
	}
	r = d.read(ctx, m, d.opts.PowerOffPrivilege, settingWarning)
	switch {
	case r.Failure.Kind == fencing.Forbidden:
		a.PowerOff = fencing.Denied
		a.Account = r.Failure.Message
		r = d.read(ctx, m, d.opts.Privilege, settingWarning)
	case !r.Failed():
		a.PowerOff = fencing.Permitted
		a.Account = "level " + d.opts.PowerOffPrivilege
	}
	return r, a
}

// foresee tells what this controller would say of the machine once it is off that is not so, or
// late, and what to set.
func (d *driver) settingWarning(ctx context.Context, s *session, power fencing.PowerState) string {
	if s.silent != 0 {
		return fmt.Sprintf("the BMC does not respond to cipher suite %d, which delays each reading; set cipherSuites to [%d]", s.silent, s.keys.suite.id)
	}
	if power != fencing.On || d.opts.IgnoreACPIPowerState {
		return ""
	}
	switch state, err := s.acpi(ctx); {
	case providers.KindOf(err) == fencing.Malformed:
		return err.Error()
	case err == nil && state.power == fencing.Suspended:
		return fmt.Sprintf("the BMC reports ACPI %s for a running machine, and would also report it when the machine is off; set ignoreACPIPowerState", state.word)
	}
	return ""
}

// read reads the machine, and then does something more in the same session, whose outcome
// changes nothing of the reading.
func (d *driver) read(ctx context.Context, m providers.Machine, level string, then func(context.Context, *session, fencing.PowerState)) fencing.Reading {
	r := fencing.Reading{Provider: d.front.Provider, Driver: name, Address: d.front.Shown(m), AskedAt: d.front.Now()}
	err := d.withSession(ctx, m, levels[level], func(ctx context.Context, s *session) error {
		err := d.observe(ctx, s, &r)
		r.AnsweredAt = d.front.Now()
		if err == nil {
			then(ctx, s, r.Power)
		}
		return err
	})
	if err != nil {
		r.Power, r.Failure = fencing.Unknown, d.front.Fail(m, "read power state", err).Failure()
	}
	if r.AnsweredAt.IsZero() {
		r.AnsweredAt = d.front.Now()
	}
	return r
}

// observe fills a reading. Identity comes first, so that a power state never
// comes without the identity that belongs to it.
func (d *driver) observe(ctx context.Context, s *session, r *fencing.Reading) error {
	uuid, err := s.identity(ctx)
	if err != nil {
		return err
	}
	r.Identity.UUID = uuid
	st, raw, err := s.status(ctx)
	r.Raw = providers.CleanRaw(raw)
	if err != nil {
		return err
	}
	raw += fmt.Sprintf(" %s, restore %s", st.power, st.restore)
	if len(st.words) > 0 {
		raw += ", " + strings.Join(st.words, ", ")
	}
	r.Hints.RestorePolicy = st.restore
	if st.power == fencing.Off && !d.opts.IgnoreACPIPowerState {
		acpi, err := s.acpi(ctx)
		if err != nil {
			return err
		}
		if acpi.power != fencing.Off {
			st.power = acpi.power
			raw += ", ACPI " + acpi.word
		}
	}
	r.Power, r.Raw = st.power, providers.CleanRaw(fmt.Sprintf("%s; cipher suite %d", raw, s.keys.suite.id))
	return nil
}

// control is a request of Chassis Control (section 28.3), and the state that it leads
// to.
type control struct {
	op    string
	code  byte
	state fencing.PowerState
}

var (
	powerDown = control{"power off", 0x00, fencing.Off}
	powerUp   = control{"power on", 0x01, fencing.On}
)

// PowerOff sends the hard power down.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.send(ctx, m, powerDown)
}

// PowerOn sends the power up.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.send(ctx, m, powerUp)
}

// send proves the identity and sends the command in one session.
func (d *driver) send(ctx context.Context, m providers.Machine, c control) error {
	err := d.withSession(ctx, m, levels[d.opts.PowerOffPrivilege], func(ctx context.Context, s *session) error {
		uuid, err := s.identity(ctx)
		if err != nil {
			return err
		}
		switch match, why := m.Expected.Match(fencing.Identity{UUID: uuid}); {
		case match == fencing.IdentityMismatch:
			return providers.Problemf(fencing.WrongMachine, "%s; nothing was sent", why)
		case match != fencing.IdentityProved && !m.AllowUnproved:
			return providers.Problemf(fencing.Ambiguous, "%s; nothing was sent", why)
		}
		return s.control(ctx, c)
	})
	if err != nil {
		return d.front.Fail(m, c.op, err)
	}
	return nil
}

// with runs f within a session and closes what was opened on every path. None is kept: unlike a Redfish service, a BMC
// that has forgotten one says nothing, and the reading would be lost in a time-out.
func (d *driver) withSession(ctx context.Context, m providers.Machine, level types.PrivilegeLevel, f func(context.Context, *session) error) error {
	if err := checkMachine(m); err != nil {
		return err
	}
	address, err := d.opts.endpoint(m.Address)
	if err != nil {
		return providers.Problemf(fencing.Misconfigured, "%v", err)
	}
	ctx, cancel := providers.Bounded(ctx)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return providers.Problemf(fencing.TimedOut, "nothing was sent: %v", err)
	}
	l, err := dial(ctx, address)
	if err != nil {
		return err
	}
	defer l.close()
	s, err := openSession(ctx, l, m.Credentials, level, d.opts.CipherSuites)
	if err != nil {
		return err
	}
	defer s.close(ctx)
	return f(ctx, s)
}

// identity is the system GUID as a UUID, or empty when the controller has none.
// One that cannot tell it has still named one when it logged us in. One that is not
// ready is asked again later: what it names then may be another.
func (s *session) identity(ctx context.Context) (string, error) {
	code, data, err := s.do(ctx, cmdSystemGUID, nil)
	if err != nil {
		return "", err
	}
	if refused := commandProblem(cmdSystemGUID, code); providers.KindOf(refused) == fencing.Busy {
		return "", refused
	} else if refused != nil {
		data = s.guid[:]
	}
	uuid, err := parseGUID(data)
	if err != nil {
		return "", providers.Problemf(fencing.Malformed, "%v", err)
	}
	return uuid, nil
}

// status asks for the power state. raw is what came, for the record.
func (s *session) status(ctx context.Context) (st status, raw string, err error) {
	code, data, err := s.do(ctx, cmdChassisStatus, nil)
	if err != nil {
		return status{}, "", err
	}
	raw = fmt.Sprintf("chassis status %#02x: %s:", code, hexOf(data))
	if err := commandProblem(cmdChassisStatus, code); err != nil {
		return status{}, raw, err
	}
	st, err = parseStatus(data)
	if err != nil {
		return status{}, raw, providers.Problemf(fencing.Malformed, "%v", err)
	}
	return st, raw, nil
}

// acpi asks whether a machine without main power sleeps. The command is
// optional: a controller that lacks it is taken at its power bit, one that is
// busy is not.
func (s *session) acpi(ctx context.Context) (acpiState, error) {
	code, data, err := s.do(ctx, cmdACPIState, nil)
	if err != nil {
		return acpiState{}, err
	}
	if refused := commandProblem(cmdACPIState, code); providers.KindOf(refused) == fencing.Busy {
		return acpiState{}, refused
	} else if refused != nil {
		data = nil
	}
	state := parseACPI(data)
	if state.power == fencing.Unknown {
		return state, providers.Problemf(fencing.Malformed, "%s: state %#02x is not defined in IPMI 2.0, so the machine may be sleeping; update the BMC's "+
			"firmware, or set ignoreACPIPowerState if it always reports this state", cmdACPIState.name, data[0])
	}
	return state, nil
}

// control cuts the power or restores it. A controller that refuses may do so because
// the machine is off, or on, already: its state tells, not its answer.
func (s *session) control(ctx context.Context, c control) error {
	code, _, err := s.do(ctx, cmdChassisControl, []byte{c.code})
	if err != nil {
		var p *providers.Problem
		if errors.As(err, &p) {
			p.Text += "; the command may still have been executed"
		}
		return err
	}
	refused := commandProblem(cmdChassisControl, code)
	if refused == nil || code == codePrivilege {
		return refused
	}
	if st, _, err := s.status(ctx); err == nil && st.power == c.state {
		return nil
	}
	return refused
}

// CheckAddress tells what is wrong with the form of an address.
func (d *driver) CheckAddress(address string) error {
	_, err := d.opts.endpoint(address)
	return err
}
