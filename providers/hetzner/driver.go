// Package hetzner reads, stops and starts the servers of Hetzner Cloud, and reads Hetzner's
// dedicated servers, as far as their webservice, Robot, tells of them.
//
// What lives here: driver.go is the driver, cloud.go the calls to Hetzner Cloud by
// github.com/hetznercloud/hcloud-go/v2, robot.go those to Robot, options.go the
// configuration and addresses. All understanding of what Hetzner says is in parse.go and
// problem.go, in pure functions.
//
// What must not live here: judgement, and any call that deletes, rebuilds, resets or
// reboots.
package hetzner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "hetzner"

// About is for those who choose a driver.
var About = providers.About{
	Machines: "Hetzner Cloud servers; dedicated servers are read-only", Identity: "server ID", PowerOff: true, PowerOn: true, Batch: true,
	ToRead: "an API token with Read permission", ToPowerOff: "an API token with Read & Write permission",
}

type driver struct {
	front providers.Front
	cloud *cloud
	robot *robot
	batch *providers.Batch[providers.Credentials, int64, server]
}

// New makes the driver from one provider entry. It asks nobody anything.
func New(s providers.Settings) (providers.Driver, error) {
	o, err := parseOptions(s.Options, s.TLS.Insecure)
	if err != nil {
		return nil, err
	}
	cfg, err := s.TLS.Config(providers.Machine{})
	if err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	c := newCloud(o.CloudURL, cfg, s.Now)
	return &driver{
		front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: checkAddress}, cloud: c, robot: newRobot(o.RobotURL, cfg, s.Now),
		batch: &providers.Batch[providers.Credentials, int64, server]{
			Ask: c.servers, Divides: func(error) bool { return false }, Most: maxBatch,
		},
	}, nil
}

// InstanceID is the whole providerID: a cloud server and a dedicated one may have the same
// number.
func (*driver) InstanceID(providerID string) string {
	p, err := parseAddress(providerID)
	if err != nil {
		return ""
	}
	return p.String()
}

// ManagedBy names what speaks for all machines.
func (*driver) ManagedBy() string { return "Hetzner's API" }

// LeastHold: Hetzner does not say whether a server that is reset reads off on the way.
func (*driver) LeastHold() time.Duration { return 30 * time.Second }

// Read asks for the server. Questions to Hetzner Cloud go into one call with others that
// are asked for at the same time.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return d.front.Read(ctx, m, func(ctx context.Context) (providers.Said, error) {
		p, s, err := d.find(ctx, m, d.batch.Get)
		return s.observation(p), err
	})
}

// find gives the machine's server. get asks Hetzner Cloud.
func (d *driver) find(ctx context.Context, m providers.Machine, get func(context.Context, providers.Credentials, int64) (server, error)) (location, server, error) {
	p, err := locate(m)
	if err != nil {
		return p, server{}, err
	}
	if p.dedicated {
		s, err := d.robot.server(ctx, m.Credentials, p.id)
		return p, s, err
	}
	s, err := get(ctx, m.Credentials, p.id)
	if errors.Is(err, providers.ErrNoAnswer) {
		err = providers.Problemf(fencing.NotFound, "%s is not in the project: %s", p, notFoundAdvice)
	}
	return p, s, err
}

// alone asks Hetzner Cloud for one server in a call of its own.
func (d *driver) getOne(ctx context.Context, creds providers.Credentials, id int64) (server, error) {
	found, err := d.cloud.servers(ctx, creds, []int64{id})
	if err != nil {
		return server{}, err
	}
	s, ok := found[id]
	if !ok {
		return server{}, providers.ErrNoAnswer
	}
	return s, nil
}

// Survey reads as Read does, and tells of what can never be powered off. What a token
// permits, Hetzner tells only to who tries.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	r := d.Read(ctx, m)
	if p, err := parseAddress(m.Address); r.Failed() || !powerOff || err != nil || !p.dedicated {
		return r, fencing.Access{}
	}
	return r, fencing.Access{PowerOff: fencing.Denied, Account: dedicatedMessage}
}

// dedicatedWords say why a dedicated server is left alone: cutting its power without ever
// being able to prove it would stop its workloads, and free nothing.
const dedicatedMessage = "it is a dedicated server, and Hetzner Robot cannot prove that it is off after a power-off"

// PowerOff cuts the power of a cloud server.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", "poweroff", fencing.Off)
}

// PowerOn starts a cloud server.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", "poweron", fencing.On, fencing.PoweringOn)
}

func (d *driver) command(ctx context.Context, m providers.Machine, op, action string, to ...fencing.PowerState) error {
	return d.front.Command(ctx, m, op, func(ctx context.Context) error {
		return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			p, s, err := d.find(ctx, m, d.getOne)
			power, _ := s.power(p)
			t := providers.Target{
				Name: p.String(), Identity: fencing.Identity{InstanceID: p.String()}, Proof: providers.ByProviderID,
				Done: slices.Contains(to, power), Repeat: slices.Contains(to, fencing.Off),
				Send: func(ctx context.Context) error { return d.cloud.sendAction(ctx, m.Credentials, p.id, action) },
			}
			if p.dedicated {
				t.Against = providers.Problemf(fencing.Failed, "%s; power it off manually, verify that it is off, then run nodefence confirm-off", dedicatedMessage)
			}
			return t, err
		})
	})
}

// CheckAddress tells what is wrong with the form of an address.
func (*driver) CheckAddress(address string) error { return checkAddress(address) }
