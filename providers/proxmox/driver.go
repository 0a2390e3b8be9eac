// Package proxmox is the driver for Proxmox VE virtual machines. It uses the cluster's API, and
// never deletes, migrates or restarts a machine.
//
// parse.go and errors.go interpret responses in pure functions.
package proxmox

import (
	"context"
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
	"github.com/nodefence/nodefence/providers/internal/throttle"
)

const name = "proxmox"

// About describes the driver.
var About = providers.About{
	Machines: "Proxmox VE virtual machines", Identity: "system UUID", PowerOff: true, PowerOn: true, Batch: true,
	ToRead: "Sys.Audit on /, VM.Audit", ToPowerOff: "VM.PowerMgmt",
}

type driver struct {
	front providers.Front
	dial  hosts.DialFunc
	tls   providers.TLS
	index *index
	// clusters shares one cluster lookup among concurrent readings.
	clusters *providers.Batch[access, struct{}, cluster]
}

// New returns the driver for a provider. It sends no request.
func New(s providers.Settings) (providers.Driver, error) {
	if _, err := parseOptions(s.Options); err != nil {
		return nil, err
	}
	d := &driver{dial: s.Dial, tls: s.TLS, index: newIndex()}
	d.front = providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: d.CheckAddress}
	d.clusters = &providers.Batch[access, struct{}, cluster]{Ask: d.fetchCluster, Most: 2}
	return d, nil
}

func (d *driver) fetchCluster(ctx context.Context, who access, _ []struct{}) (map[struct{}]cluster, error) {
	api, err := d.newClient(who, &providers.Budget{})
	if err != nil {
		return nil, err
	}
	defer api.close()
	c, err := api.cluster(ctx)
	return map[struct{}]cluster{{}: c}, err
}

// TLSEndpoint returns the API's host and port.
func (*driver) TLSEndpoint(address string) (string, error) { return parseAddress(address) }

// Audit reports weak TLS settings.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	return d.tls.Weaknesses(m), nil
}

// ManagedBy names the service that reports on all machines.
func (*driver) ManagedBy() string { return "the Proxmox cluster" }

// LeastHold returns the minimum proof window. A reboot through the API briefly stops the virtual
// machine.
func (*driver) LeastHold() time.Duration { return 30 * time.Second }

// Read locates the virtual machine in the cluster and queries its node.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	r, _ := d.Survey(ctx, m, false)
	return r
}

// Survey is Read with a check of the token's privileges.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	var a fencing.Access
	r := d.front.Read(ctx, m, func(ctx context.Context) (said providers.Said, err error) {
		who, w, err := locate(m)
		if err != nil {
			return said, err
		}
		api, err := d.newClient(who, &providers.Budget{})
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

func (d *driver) sharedCluster(ctx context.Context, api *client) (cluster, error) {
	return d.clusters.Get(ctx, api.who, struct{}{})
}

// ownCluster queries over the connection that the command will use (S5).
func ownCluster(ctx context.Context, api *client) (cluster, error) { return api.cluster(ctx) }

// lookup finds the virtual machine, then reads its identity and its state, in that order.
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

// PowerOff stops the virtual machine without a guest shutdown.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", "stop", fencing.Off)
}

// PowerOn starts the virtual machine.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", "start", fencing.On)
}

func (d *driver) command(ctx context.Context, m providers.Machine, op, verb string, to fencing.PowerState) error {
	return d.front.Command(ctx, m, op, func(ctx context.Context) error {
		who, w, err := locate(m)
		if err != nil {
			return err
		}
		api, err := d.newClient(who, nil)
		if err != nil {
			return err
		}
		defer api.close()
		return throttle.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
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

// locate validates the machine's configuration, and returns its endpoint and selector.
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

// CheckAddress validates the syntax of an address.
func (*driver) CheckAddress(address string) error {
	_, err := parseAddress(address)
	return err
}
