// Package openstack reads the servers of an OpenStack cloud, and stops and starts them,
// through Nova, its compute service.
//
// What lives here: driver.go is the driver, api.go the calls by
// github.com/gophercloud/gophercloud/v2, session.go the log-in at Keystone, options.go the
// configuration and addresses. All understanding of what Nova says is in parse.go and
// problem.go, in pure functions.
//
// What must not live here: judgement, and any call that deletes, rebuilds or reboots.
package openstack

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "openstack"

// About is for those who choose a driver.
var About = providers.About{
	Machines: "OpenStack (Nova) servers", Identity: "server ID", SteadyOff: true, PowerOff: true, PowerOn: true, Batch: true,
	ToRead: "an application credential with the reader role", ToPowerOff: "an application credential with the member role",
}

type driver struct {
	front       providers.Front
	opts        options
	api         *api
	lastHealthy lastHealthy
	batch       *providers.Batch[access, string, server]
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
	a := newAPI(o, cfg, s.TLS.Insecure, s.Now)
	return &driver{
		front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: checkAddress}, opts: o, api: a,
		batch: &providers.Batch[access, string, server]{Ask: a.servers, Divides: mayAffectSome, Most: maxBatch},
	}, nil
}

// InstanceID reads the last part of openstack:///UUID or openstack://REGION/UUID.
func (*driver) InstanceID(providerID string) string {
	p, err := parseProviderID(providerID)
	if err != nil {
		return ""
	}
	return p.id
}

// ManagedBy names what speaks for all machines.
func (*driver) ManagedBy() string { return "Nova" }

// LeastHold: what restarts servers that fail, such as Masakari, stops them first.
func (*driver) LeastHold() time.Duration { return 30 * time.Second }

// Read asks for the server, in one call with others that are asked for at the same time.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	r, _ := d.read(ctx, m)
	return r
}

func (d *driver) read(ctx context.Context, m providers.Machine) (fencing.Reading, server) {
	var s server
	r := d.front.Read(ctx, m, func(ctx context.Context) (providers.Said, error) {
		found, acc, err := d.find(ctx, m, d.batch.Get)
		s = found
		if err != nil {
			return providers.Said{}, err
		}
		observation := s.observation()
		if observation.Power == fencing.Off {
			var done []action
			done, err = d.api.actions(ctx, acc, s.ID)
			if err == nil {
				observation.Doubt = checkEvacuation(done, d.lastHealthy.last(s.ID))
			}
		}
		return observation, err
	})
	return r, s
}

// find gives the machine's server. get makes the call.
func (d *driver) find(ctx context.Context, m providers.Machine, get func(context.Context, access, string) (server, error)) (server, access, error) {
	p, acc, err := d.locate(m)
	if err != nil {
		return server{}, acc, err
	}
	s, err := get(ctx, acc, p.id)
	if errors.Is(err, providers.ErrNoAnswer) {
		// So Nova answers for the servers of other projects.
		err = providers.Problemf(fencing.NotFound, "Nova has no server %s: %s", p.id, notFoundAdvice)
	}
	return s, acc, err
}

// alone asks for one server in a call of its own.
func (d *driver) getOne(ctx context.Context, acc access, id string) (server, error) {
	found, err := d.api.servers(ctx, acc, []string{id})
	if err != nil {
		return server{}, err
	}
	s, ok := found[id]
	if !ok {
		return server{}, providers.ErrNoAnswer
	}
	return s, nil
}

// Survey reads as Read does, and finds what is locked, and what is hidden from the account. What
// else its role permits, Nova tells only to who tries.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	ctx, cancel := providers.Bounded(ctx)
	defer cancel()
	r, s := d.read(ctx, m)
	if r.Failed() {
		return r, fencing.Access{}
	}
	d.lastHealthy.note(s.ID, r.AskedAt)
	_, acc, _ := d.locate(m) // it was good for the reading
	if err := d.api.checkActionsAccess(ctx, acc, s.ID); err != nil {
		r.Power, r.Failure = fencing.Unknown, d.front.Fail(m, "read the server's action history", err).Failure()
		return r, fencing.Access{}
	}
	// Who is told host_status is an administrator, for whom a lock is none.
	if !powerOff || !s.Locked || s.Host.present {
		return r, fencing.Access{}
	}
	return r, fencing.Access{PowerOff: fencing.Denied, Account: "the server is locked, so only an administrator can stop it: unlock it (`openstack server unlock`)"}
}

// PowerOff stops the server. Nova asks the guest first, and cuts the power when it has not
// gone off within the time that its image or the cloud allows: no call leaves that out.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", d.api.stop, func(s server, power fencing.PowerState) bool {
		return power == fencing.Off || s.Task.text == taskPoweringOff
	})
}

// PowerOn starts the server.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", d.api.start, func(_ server, power fencing.PowerState) bool {
		return power == fencing.On || power == fencing.PoweringOn
	})
}

// command changes the server's power, unless done tells that it is where this leads, or on the
// way: Nova refuses to stop one that is stopped.
func (d *driver) command(ctx context.Context, m providers.Machine, op string, send func(context.Context, access, string) error, done func(server, fencing.PowerState) bool) error {
	return d.front.Command(ctx, m, op, func(ctx context.Context) error {
		return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			s, acc, err := d.find(ctx, m, d.getOne)
			power, _ := s.power()
			t := providers.Target{
				Name: s.ID, Identity: fencing.Identity{InstanceID: s.ID}, Proof: providers.ByProviderID, Done: done(s, power),
				Send: func(ctx context.Context) error { return send(ctx, acc, s.ID) },
			}
			if power == fencing.Suspended {
				t.Against = providers.Problemf(fencing.Failed, "%s is %s, so Nova cannot stop or start it: resume, unpause or delete it", s.ID, s.Status)
			}
			return t, err
		})
	})
}

// CheckAddress tells what is wrong with the form of an address.
func (*driver) CheckAddress(address string) error { return checkAddress(address) }
