// Package libvirt reads domains, and stops and starts them, through the daemon of their
// hypervisor host: libvirtd, or virtqemud.
//
// What lives here: driver.go is the driver, options.go its configuration and addresses,
// dial.go the ways to a daemon, session.go the questions, rpc.go libvirt's protocol. All
// understanding of what a daemon says is in parse.go and problem.go, in pure functions.
//
// What must not live here: judgement, and any call that deletes, saves or restarts.
package libvirt

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "libvirt"

// mostDomains is how many domains one connection asks for.
const maxDomains = 50

// About is for those who choose a driver.
var About = providers.About{
	Machines: "libvirt virtual machines on KVM or Xen hosts", Identity: "system UUID", PowerOff: true, PowerOn: true, Batch: true,
	ToRead: "the read-only socket", ToPowerOff: "the read-write socket",
}

type driver struct {
	front  providers.Front
	opts   options
	dialer dialer
	batch  *providers.Batch[access, selector, domain]
}

// New makes the driver from one provider entry. It asks nobody anything.
func New(s providers.Settings) (providers.Driver, error) {
	o, err := parseOptions(s.Options)
	if err != nil {
		return nil, err
	}
	d := &driver{opts: o, dialer: dialer{opts: o, tls: s.TLS}}
	d.front = providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: d.CheckAddress}
	d.batch = &providers.Batch[access, selector, domain]{Ask: d.queryHost, Divides: func(error) bool { return false }, Most: maxDomains}
	return d, nil
}

// AmbientCredentials: a password is needed for SSH without a key alone.
func (*driver) AmbientCredentials() string {
	return "the client certificate or SSH key in its options, or permission to open the local socket"
}

// TLSEndpoint is where a daemon shows its certificate.
func (d *driver) TLSEndpoint(address string) (string, error) {
	e, err := parseAddress(address, d.opts.Socket)
	if err == nil && e.by != overTLS {
		err = errors.New("the address does not use TLS, so there is no certificate")
	}
	return e.host, err
}

// Audit looks at how the hosts prove themselves.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	return d.dialer.tls.Weaknesses(m), nil
}

// LeastHold: some hypervisors stop a domain to reboot it, and what looks after domains from above starts
// those that have failed. QEMU keeps its process through a reboot and a reset, and its daemon has no record
// that could lag. What remains there is a stop that a start follows at once, as in a revert to a snapshot.
func (d *driver) LeastHold() time.Duration {
	if d.opts.PlainQEMU {
		return 10 * time.Second
	}
	return 30 * time.Second
}

// Read asks for the domain on every host where it may be.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	r, _ := d.read(ctx, m)
	return r
}

func (d *driver) read(ctx context.Context, m providers.Machine) (fencing.Reading, domain) {
	var one domain
	r := d.front.Read(ctx, m, func(ctx context.Context) (providers.Said, error) {
		hosts, w, err := d.locate(m)
		if err != nil {
			return providers.Said{}, err
		}
		one, err = findOnHosts(ctx, hosts, w, d.batch.Get)
		return one.reading(d.allHostsKnown()), err
	})
	return r, one
}

// seesAll tells whether no host that is not asked can run a machine.
func (d *driver) allHostsKnown() bool { return d.opts.FixedHost || len(d.opts.Hosts) > 0 }

type lookupFunc func(context.Context, access, selector) (domain, error)

// everywhere asks all hosts. When none runs the domain it asks once more: it may have moved to
// one that had answered already.
func findOnHosts(ctx context.Context, hosts []access, w selector, get lookupFunc) (domain, error) {
	first, err := queryHosts(ctx, hosts, w, get)
	if err != nil || first.active() || len(hosts) == 1 {
		return first, err
	}
	one, err := queryHosts(ctx, hosts, w, get)
	if !one.active() {
		one.askedAt = first.askedAt
	}
	return one, err
}

func queryHosts(ctx context.Context, hosts []access, w selector, get lookupFunc) (domain, error) {
	results := make([]domain, len(hosts))
	var wg sync.WaitGroup
	for i, who := range hosts {
		wg.Go(func() {
			one, err := get(ctx, who, w)
			if err != nil {
				one.err = err
			}
			results[i] = one
		})
	}
	wg.Wait()
	return merge(results)
}

// ask tells of several domains of one host, over one connection: a host that fails takes
// all its machines with it, and a daemon or SSH server lets in only so many at once.
func (d *driver) queryHost(ctx context.Context, who access, all []selector) (map[selector]domain, error) {
	s, err := d.open(ctx, who)
	if err != nil {
		return nil, err
	}
	defer s.close()
	listed, err := s.list()
	if err != nil {
		return nil, explain(ctx, who.endpoint, err, who.creds.Password)
	}
	results := map[selector]domain{}
	for _, w := range all {
		one, err := find(who.endpoint, listed, w)
		if err == nil {
			one, err = s.describe(one, d.front.Now)
		}
		if err != nil {
			one.err = explain(ctx, who.endpoint, err, who.creds.Password)
		}
		results[w] = one
	}
	return results, nil
}

// alone asks for one domain over a connection of its own.
func (d *driver) queryUnbatched(ctx context.Context, who access, w selector) (domain, error) {
	results, err := d.queryHost(ctx, who, []selector{w})
	return results[w], err
}

// Survey reads as Read does, and finds out whether the connection may change anything.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	ctx, cancel := providers.Bounded(ctx)
	defer cancel()
	r, one := d.read(ctx, m)
	if r.Failed() {
		return r, fencing.Access{}
	}
	var a fencing.Access
	if powerOff && one.transient {
		a = fencing.Access{PowerOff: fencing.Denied, Account: transientAdvice}
	} else if powerOff {
		hosts, _, _ := d.locate(m) // it was good for the reading
		if s, err := d.open(ctx, hostOf(hosts, one)); err == nil {
			a = s.writeAccess()
			s.close()
		}
	}
	a.TrustedUntil = one.until
	return r, a
}

// at gives the host that has told of the domain.
func hostOf(hosts []access, one domain) access {
	return hosts[slices.IndexFunc(hosts, func(h access) bool { return h.endpoint == one.at })]
}

// locate finds what cannot work before anything is sent.
func (d *driver) locate(m providers.Machine) ([]access, selector, error) {
	first, err := d.opts.endpoint(m.Address)
	w := selector{system: m.System, uuid: m.Expected.UUID}
	switch {
	case err != nil:
		return nil, w, providers.Problemf(fencing.Misconfigured, "%v", err)
	case w.system == "" && !fencing.UsableUUID(w.uuid):
		return nil, w, providers.Problemf(fencing.Misconfigured, "cannot identify the domain: the Node has no unique system UUID, and the machine's `system` is not set")
	}
	hosts := []access{{endpoint: first, creds: m.Credentials, fingerprint: m.Fingerprint}}
	for _, h := range d.opts.Hosts {
		e, _ := parseAddress(h, d.opts.Socket) // parseOptions has read it
		if e != first {
			// The machine's own pin is for the host at its address.
			hosts = append(hosts, access{endpoint: e, creds: m.Credentials})
		}
	}
	return hosts, w, nil
}

// CheckAddress tells what is wrong with the form of an address.
func (d *driver) CheckAddress(address string) error {
	_, err := d.opts.endpoint(address)
	return err
}
