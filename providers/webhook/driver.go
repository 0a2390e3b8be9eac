// Package webhook asks an HTTPS endpoint of the user's own about machines, by a small protocol of
// signed JSON that docs/providers/webhook.md describes.
//
// What lives here: driver.go is the driver, options.go the configuration, and protocol.go questions,
// answers and their signatures, in pure functions.
//
// What must not live here: anything of a machine. That is the endpoint's.
package webhook

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "webhook"

const (
	// maxBody bounds an answer, which has some hundred bytes.
	maxBody = 64 << 10
)

// About is for those who choose a driver.
var About = providers.About{
	Machines: "any machine that your own HTTPS service controls", Identity: "the UUID, serial number or instance ID that the service reports", PowerOff: true, PowerOn: true,
	ToRead: "a key for the service", ToPowerOff: "a key that allows power commands",
}

type driver struct {
	front providers.Front
	opts  options
	tls   providers.TLS
}

// New makes the driver from one provider entry.
func New(s providers.Settings) (providers.Driver, error) {
	o, err := parseOptions(s.Options)
	if err != nil {
		return nil, err
	}
	if _, err := s.TLS.Config(providers.Machine{}); err != nil {
		return nil, err
	}
	return &driver{front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now}, opts: o, tls: s.TLS}, nil
}

// ManagedBy names what speaks for all machines.
func (*driver) ManagedBy() string { return "the endpoint" }

// Read asks for the machine's state and identity.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	r, _ := d.Survey(ctx, m, false)
	return r
}

// Survey reads, and takes the endpoint's word for what the key may do.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	var access fencing.Access
	r := d.front.Read(ctx, m, func(ctx context.Context) (said providers.Said, err error) {
		h, err := d.connect(m)
		if err != nil {
			return said, err
		}
		defer h.Close()
		a, web, err := d.send(ctx, h, m, requestBody{Action: "status"})
		if err != nil {
			return said, err
		}
		// A state that the endpoint has kept is as old as it was then.
		said = providers.Said{Identity: a.identity(), Raw: a.raw, AskedAt: web.AskedAt.Add(-a.age()), AnsweredAt: web.AnsweredAt}
		said.Power, said.Doubt = a.state()
		if said.Doubt == nil {
			access.TrustedUntil = web.TrustedUntil
			if powerOff {
				access.PowerOff, access.Account = a.permission()
			}
		}
		return said, nil
	})
	return r, access
}

// PowerOff has the endpoint force the machine off.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", "off", fencing.Off)
}

// PowerOn has the endpoint start the machine.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", "on", fencing.On)
}

// command asks who the machine is, and then gives the command, on the same connection and for that
// identity only (S5).
func (d *driver) command(ctx context.Context, m providers.Machine, op, action string, to fencing.PowerState) error {
	return d.front.Command(ctx, m, op, func(ctx context.Context) error {
		h, err := d.connect(m)
		if err != nil {
			return err
		}
		defer h.Close()
		return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			a, _, err := d.send(ctx, h, m, requestBody{Action: "status"})
			power, _ := a.state()
			return providers.Target{
				Name: "the machine", Identity: a.identity(), Proof: "make the endpoint report the identity, or set identity.allowUnproved for the group",
				Done: power == to, Repeat: true, // the endpoint may know better
				Send: func(ctx context.Context) error {
					_, _, err := d.send(ctx, h, m, requestBody{Action: action, Identity: a.Identity})
					return err
				},
			}, err
		})
	})
}

// connect checks what can be checked before anything is sent.
func (d *driver) connect(m providers.Machine) (*providers.HTTP, error) {
	if err := checkMachine(m); err != nil {
		return nil, err
	}
	cfg, err := d.tls.Config(m)
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "%v", err)
	}
	return providers.NewHTTP(cfg, maxBody, d.front.Now), nil
}

// ask sends one signed question, and accepts only the signed answer to it. It is never repeated.
func (d *driver) send(ctx context.Context, h *providers.HTTP, m providers.Machine, q requestBody) (responseBody, providers.Answer, error) {
	q.Version = version
	q.Machine = m.Address
	q.Node = m.Node
	nonce := rand.Text()
	request, err := signRequest(d.opts.URL, q, m.Credentials, nonce, d.front.Now())
	if err != nil {
		return responseBody{}, providers.Answer{}, err
	}
	web, err := h.Do(ctx, request)
	if err != nil {
		kind, words := providers.ExplainHTTP(err)
		p := providers.Problemf(kind, "%s", providers.WithoutSecrets(words, m.Credentials.Password))
		var failed *providers.SendError
		p.Refused = errors.As(err, &failed) && !failed.Sent
		return responseBody{}, web, p
	}
	if ctx.Err() != nil {
		// An endpoint may end its half of an answer as the connection closes.
		return responseBody{}, web, providers.Problemf(fencing.TimedOut, "no complete response within the deadline")
	}
	if web.Status != http.StatusOK {
		return responseBody{}, web, statusProblem(web, m.Credentials, d.front.Now())
	}
	a, err := verifyResponse(web, q, m.Credentials, nonce)
	return a, web, err
}
