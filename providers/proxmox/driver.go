// Package proxmox reads virtual machines of Proxmox VE, and stops and starts them, through
// the API of their cluster.
//
// What lives here: driver.go is the driver, api.go the requests, index.go finds machines by
// UUID, options.go reads the configuration and addresses. All understanding of what the API
// says is in parse.go and problem.go, in pure functions.
//
// What must not live here: judgement, and any call that deletes, migrates or restarts.
package proxmox

import (
	"context"
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "proxmox"

// About is for those who choose a driver.
var About = providers.About{
	Machines: "Proxmox VE virtual machines", Identity: "system UUID", PowerOff: true, PowerOn: true, Batch: true,
	ToRead: "Sys.Audit on /, VM.Audit", ToPowerOff: "VM.PowerMgmt",
}

type driver struct {
	front providers.Front
	tls   providers.TLS
	index *index
	// clusters answers all that ask for the same cluster at the same time.
	clusters *providers.Batch[access, struct{}, cluster]
}

// New makes the driver from one provider entry. It asks nobody anything.
func New(s providers.Settings) (providers.Driver, error) {
	if _, err := parseOptions(s.Options); err != nil {
		return nil, err
	}
	d := &driver{front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: checkAddress}, tls: s.TLS, index: newIndex()}
	d.clusters = &providers.Batch[access, struct{}, cluster]{Ask: d.fetchCluster, Divides: func(error) bool { return false }, Most: 2}
	return d, nil
}

func (d *driver) fetchCluster(ctx context.Context, who access, _ []struct{}) (map[struct{}]cluster, error) {
	api, err := d.newClient(who)
	if err != nil {
		return nil, err
	}
	defer api.close()
	c, err := api.cluster(ctx)
	return map[struct{}]cluster{{}: c}, err
}

// TLSEndpoint is where the API shows its certificate.
func (*driver) TLSEndpoint(address string) (string, error) { return parseAddress(address) }

// Audit looks at how the API proves itself.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	return d.tls.Weaknesses(m), nil
}

// ManagedBy names what speaks for all machines.
func (*driver) ManagedBy() string { return "the Proxmox cluster" }

// LeastHold: a reboot through the API stops the virtual machine and starts it anew.
func (*driver) LeastHold() time.Duration { return 30 * time.Second }

// Read asks the cluster where the virtual machine is, and its node how it is.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	r, _ := d.survey(ctx, m, false)
	return r
}

// Survey reads as Read does, and asks what the token may do.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	return d.survey(ctx, m, powerOff)
}

func (d *driver) survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	var a fencing.Access
	r := d.front.Read(ctx, m, func(ctx context.Context) (said providers.Said, err error) {
		who, w, err := locate(m)
		if err != nil {
			return said, err
		}
		api, err := d.newClient(who)
		if err != nil {
			return said, err
		}
		defer api.close()
		s, err := d.lookup(ctx, api, w, d.sharedCluster)
		if err != nil {
			return said, err
		}
		said = s.reading()
		if said.Doubt == nil {
			if powerOff {
				a = api.powerOffAccess(ctx, s.vm)
			}
			a.TrustedUntil = s.trustedUntil
		}
		return said, nil
	})
	return r, a
}

// sharedCluster asks together with others.
func (d *driver) sharedCluster(ctx context.Context, api *client) (cluster, error) {
	return d.clusters.Get(ctx, api.who, struct{}{})
}

// ownCluster asks over the connection of the command that follows (S5).
func ownCluster(ctx context.Context, api *client) (cluster, error) { return api.cluster(ctx) }

// look finds the virtual machine, and asks its node for its identity and then its state.
func (d *driver) lookup(ctx context.Context, api *client, w selector, get func(context.Context, *client) (cluster, error)) (state, error) {
	c, err := get(ctx, api)
	if err != nil {
		return state{}, err
	}
	var v vm
	if w.uuid != "" {
		v, err = d.index.find(ctx, api, c, w)
	} else {
		v, err = c.find(w)
	}
	if err == nil {
		err = c.checkOnline(v)
	}
	if err != nil {
		return state{}, err
	}
	id, err := api.uuid(ctx, v)
	if err != nil {
		return state{}, err
	}
	if w.uuid != "" && !fencing.SameUUID(id, w.uuid) {
		d.index.forget(api.who, v)
		return state{}, providers.Problemf(fencing.Failed, "virtual machine %d no longer has %s; the next reading searches for the machine again", v.ID, w)
	}
	s, err := api.state(ctx, v)
	s.uuid = id
	return s, err
}

// PowerOff stops the virtual machine at once: the guest is not asked.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", "stop", fencing.Off)
}

// PowerOn starts it.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", "start", fencing.On)
}

func (d *driver) command(ctx context.Context, m providers.Machine, op, verb string, to fencing.PowerState) error {
	return d.front.Command(ctx, m, op, func(ctx context.Context) error {
		who, w, err := locate(m)
		if err != nil {
			return err
		}
		api, err := d.newClient(who)
		if err != nil {
			return err
		}
		defer api.close()
		return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			s, err := d.lookup(ctx, api, w, ownCluster)
			power, _ := s.power()
			return providers.Target{
				Name: fmt.Sprintf("the virtual machine %d", s.vm.ID), Identity: fencing.Identity{UUID: s.uuid},
				Proof: "its configuration needs a UUID in smbios1", Against: s.checkCommand(to), Done: power == to,
				Send: func(ctx context.Context) error { return api.command(ctx, s.vm, verb) },
			}, err
		})
	})
}

// locate finds what cannot work before anything is sent.
func locate(m providers.Machine) (access, selector, error) {
	host, err := parseAddress(m.Address)
	var w selector
	if err == nil {
		w, err = parseSystem(m.System, m.Expected.UUID)
	}
	switch {
	case err != nil:
		return access{}, w, providers.Problemf(fencing.Misconfigured, "%v", err)
	case m.Credentials.Username == "", m.Credentials.Password == "":
		return access{}, w, providers.Problemf(fencing.Misconfigured, "the credentials are missing the API token's name (username) or its secret (password)")
	}
	return access{host: host, creds: m.Credentials, fingerprint: m.Fingerprint}, w, nil
}

// CheckAddress tells what is wrong with the form of an address.
func (*driver) CheckAddress(address string) error { return checkAddress(address) }
