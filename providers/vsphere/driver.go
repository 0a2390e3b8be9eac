// Package vsphere reads virtual machines, and powers them off and on, through vCenter Server
// or an ESXi host by itself.
//
// What lives here: driver.go is the driver, session.go the log-ins, link.go the wire below
// github.com/vmware/govmomi, api.go the calls, options.go the configuration and addresses.
// All understanding of what vCenter says is in parse.go and problem.go, in pure functions.
//
// What must not live here: judgement, and any call that resets, suspends, moves or deletes.
package vsphere

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "vsphere"

// About is for those who choose a driver.
var About = providers.About{
	Machines: "vSphere virtual machines (vCenter or ESXi)", Identity: "SMBIOS UUID", PowerOff: true, PowerOn: true, Batch: true,
	ToRead: "the Read-only role", ToPowerOff: privilegeOff + ", " + privilegeOn,
}

type driver struct {
	front    providers.Front
	tls      providers.TLS
	sessions *sessions
	batch    *providers.Batch[access, string, vm]
}

// New makes the driver from one provider entry. It asks nobody anything.
func New(s providers.Settings) (providers.Driver, error) {
	o, err := parseOptions(s.Options)
	if err != nil {
		return nil, err
	}
	if _, err := s.TLS.Config(providers.Machine{}); err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	d := &driver{
		front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: checkAddress}, tls: s.TLS, sessions: newSessions(s.TLS, o.keep(), s.Now),
	}
	d.batch = &providers.Batch[access, string, vm]{Ask: d.fetchBatch, Divides: func(error) bool { return false }, Most: maxMachines}
	return d, nil
}

// Close logs out. The driver can be used all the same: it logs in again.
func (d *driver) Close() error {
	d.sessions.close()
	return nil
}

// InstanceID reads vsphere://UUID. The cloud controller writes the UUID in vCenter's own
// byte order, whatever the guest sees.
func (*driver) InstanceID(providerID string) string {
	uuid, ok := strings.CutPrefix(providerID, scheme)
	if !ok || !uuidForm.MatchString(uuid) {
		return ""
	}
	return strings.ToLower(uuid)
}

// Read asks for the virtual machine, in one call with others that are asked for at the
// same time.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	r, _, _ := d.read(ctx, m)
	return r
}

func (d *driver) read(ctx context.Context, m providers.Machine) (fencing.Reading, access, vm) {
	var who access
	var v vm
	r := d.front.Read(ctx, m, func(ctx context.Context) (providers.Said, error) {
		at, uuid, err := d.locate(m)
		who = at
		if err != nil {
			return providers.Said{}, err
		}
		v, err = d.batch.Get(ctx, who, uuid)
		if errors.Is(err, providers.ErrNoAnswer) {
			err = notFound(uuid)
		}
		return v.reading(), err
	})
	return r, who, v
}

// ask makes one call for all machines of a batch.
func (d *driver) fetchBatch(ctx context.Context, who access, uuids []string) (found map[string]vm, err error) {
	err = d.sessions.with(ctx, who, func(l *link) error {
		found, err = l.lookup(ctx, uuids)
		return err
	})
	return found, err
}

// Survey reads as Read does, and asks vCenter what the account may do with the machine.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	ctx, cancel := providers.Bounded(ctx)
	defer cancel()
	r, who, v := d.read(ctx, m)
	if r.Failed() {
		return r, fencing.Access{}
	}
	var a fencing.Access
	_ = d.sessions.with(ctx, who, func(l *link) (err error) {
		a.TrustedUntil = l.trustedUntil()
		if powerOff {
			a.PowerOff, a.Account, err = l.permissions(ctx, v.ref)
		}
		return err
	})
	return r, a
}

// PowerOff forces the machine off: the guest is not asked.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", (*link).powerOff, fencing.Off)
}

// PowerOn starts the machine.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", (*link).powerOn, fencing.On, fencing.PoweringOn)
}

func (d *driver) command(ctx context.Context, m providers.Machine, op string, send func(*link, context.Context, types.ManagedObjectReference) error, to ...fencing.PowerState) error {
	return d.front.Command(ctx, m, op, func(ctx context.Context) error {
		who, uuid, err := d.locate(m)
		if err != nil {
			return err
		}
		// Sent again only when vCenter has refused it because the session had ended.
		return d.sessions.with(ctx, who, func(l *link) error {
			return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
				v, err := l.lookupOne(ctx, uuid)
				power, _ := v.power()
				off := slices.Contains(to, fencing.Off)
				return providers.Target{
					Name: v.name, Identity: v.identity(), Against: v.checkCommand(off), Done: slices.Contains(to, power), Repeat: off,
					Send: func(ctx context.Context) error { return send(l, ctx, v.ref) },
				}, err
			})
		})
	})
}

// CheckAddress tells what is wrong with the form of an address.
func (*driver) CheckAddress(address string) error { return checkAddress(address) }
