package libvirt

import (
	"context"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const transientAdvice = "the domain is transient, so it disappears when it stops and cannot be proved off; make it persistent (virsh define)"

// PowerOff kills the domain's process, and keeps its definition and disks
// (https://libvirt.org/html/libvirt-libvirt-domain.html#virDomainDestroy).
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", procDomainDestroy, fencing.Off)
}

// PowerOn starts the domain on the host where it last ran.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", procDomainCreate, fencing.On)
}

func (d *driver) command(ctx context.Context, m providers.Machine, op string, procedure uint32, to fencing.PowerState) error {
	return d.adapter.Command(ctx, m, op, func(ctx context.Context) error {
		hosts, w, err := d.locate(m)
		if err != nil {
			return err
		}
		for i := range hosts {
			hosts[i].command = true
		}
		who := hosts[0]
		if len(hosts) > 1 {
			who, err = d.chooseHost(ctx, hosts, w, to)
			if err != nil {
				return err
			}
		}
		s, err := d.open(ctx, who)
		if err != nil {
			return err
		}
		defer s.close()
		return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			one, err := d.find(s, w)
			one.departed = d.history.departed(w)
			power, _ := one.power(d.allHostsKnown())
			return providers.Target{
				Name: "the domain " + one.name, Identity: fencing.Identity{UUID: one.uuid.String()},
				Against: one.checkCommand(to, d.allHostsKnown()), Done: power == to,
				Send: func(ctx context.Context) error {
					_, err := s.call(procedure, body(nil).domain(one))
					return explain(ctx, who.endpoint, err, who.creds.Password)
				},
			}, explain(ctx, who.endpoint, err, who.creds.Password)
		})
	})
}

// chooseHost returns the host for a command. A former host keeps its definition, but its settings and disks may be outdated.
func (d *driver) chooseHost(ctx context.Context, hosts []access, w selector, to fencing.PowerState) (access, error) {
	one, err := d.search(ctx, hosts, w, d.queryUnbatched)
	if err != nil {
		return access{}, err
	}
	switch power, _ := one.power(d.allHostsKnown()); {
	case to != fencing.On || power != fencing.Off:
		return hostOf(hosts, one.at.host), nil
	case len(one.lastHosts) == 1:
		return hostOf(hosts, one.lastHosts[0]), nil
	}
	return access{}, providers.Refusedf(fencing.Ambiguous, "nothing was sent: nodefence does not know where the domain %s last ran, and another host's "+
		"definition may be outdated: start it yourself, and remove the other definitions (virsh undefine)", one.name)
}

// find looks up the domain in an open session.
func (d *driver) find(s *session, w selector) (domain, error) {
	listed, err := s.list()
	if err != nil {
		return domain{}, err
	}
	one, err := find(s.at, listed, w)
	if err != nil {
		return domain{}, err
	}
	return s.describe(one, d.adapter.Now)
}

// onlyPaused contains the reasons for a pause in which the domain's memory ends with its process (S12).
var onlyPaused = map[uint32]bool{pausedByUser: true, pausedIOError: true, pausedWatchdog: true}

// checkCommand returns why a command would fail or do harm, or nil.
func (d domain) checkCommand(to fencing.PowerState, allHostsKnown bool) error {
	switch power, doubt := d.power(allHostsKnown); {
	case doubt != nil:
		return doubt
	case to == fencing.On && power == fencing.Suspended:
		return providers.Problemf(fencing.Failed, "the domain %s is suspended or saved, and would resume with its previous memory", d.name)
	case to == fencing.Off && power == fencing.Suspended && !d.active():
		return providers.Problemf(fencing.Failed, "the domain %s is saved, so it cannot be powered off: start it, or remove its saved memory (virsh managedsave-remove)", d.name)
	case d.state == pmSuspended:
		return providers.Problemf(fencing.Failed, "the domain %s is sleeping, and memory that its guest has saved could survive a power-off: resume it first (virsh dompmwakeup)", d.name)
	case power == fencing.Suspended && !onlyPaused[d.reason]:
		return providers.Problemf(fencing.Busy, "the domain %s may be paused for a migration, a save or a snapshot, so its memory could survive a power-off", d.name)
	case to == fencing.Off && d.transient:
		return providers.Problemf(fencing.Failed, "%s", transientAdvice)
	}
	return nil
}
