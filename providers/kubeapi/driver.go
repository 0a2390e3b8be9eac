package kubeapi

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// API is what a driver knows of one operator's objects.
type API interface {
	// Find reads a machine and says what its objects mean. What they say may be old: only
	// when the operator is sure to look may it be believed.
	Find(ctx context.Context, c *Client, at Name) (Machine, error)
	// Switch has the operator power the machine off, hard, or on. It sends a command once.
	Switch(ctx context.Context, c *Client, m Machine, on bool) error
	// PowerOffNeeds is the right without which Switch cannot power off.
	PowerOffNeeds(at Name) authorizationv1.ResourceAttributes
}

// Prover is an API that reads more of a machine that is off than of one that runs.
type Prover interface {
	// OffNeeds are the rights that it takes. Without them nobody can prove a machine off, and that must
	// be known before it matters (S14).
	OffNeeds(at Name) []authorizationv1.ResourceAttributes
}

// Machine is what an operator's objects say of one machine.
type Machine struct {
	Name
	Identity fencing.Identity
	// Power counts only without a Doubt. It is Unknown only with one.
	Power fencing.PowerState
	// Doubt is why the objects cannot be believed. Nothing is sent to such a machine.
	Doubt *providers.Problem
	// Raw is what they say, in short.
	Raw string
}

// Name is an object, and what else a provider ID tells.
type Name struct{ Namespace, Object, More string }

func (n Name) String() string { return objectName(n.Namespace, n.Object) }

func objectName(namespace, name string) string { return strings.TrimPrefix(namespace+"/"+name, "/") }

// nameForm: names of objects are DNS subdomains, and nothing else gets into a URL.
var nameForm = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$`)

// ParseName reads NAMESPACE/NAME, or SCHEME://NAMESPACE/NAME as in a spec.providerID, which
// may go on with /MORE. others are what else such an ID may begin with.
func ParseName(scheme, address string, prefixes ...string) (Name, error) {
	rest, whole := strings.CutPrefix(address, scheme+"://")
	for _, prefix := range prefixes {
		if id, ok := strings.CutPrefix(address, prefix); ok {
			rest = id
			whole = true
		}
	}
	parts := strings.Split(rest, "/")
	bad := len(parts) < 2 || len(parts) > 3 || len(parts) == 3 && !whole
	for _, p := range parts {
		bad = bad || !nameForm.MatchString(p)
	}
	if bad {
		return Name{}, providers.Problemf(fencing.Misconfigured, "the address does not name an object: use NAMESPACE/NAME, or %s://NAMESPACE/NAME as in a Node's spec.providerID", scheme)
	}
	return Name{parts[0], parts[1], strings.Join(parts[2:], "")}, nil
}

// Driver is a driver but for what it asks. It implements all of providers that follows from
// an API alone.
type Driver struct {
	name     string
	prefixes []string
	front    providers.Front
	api      API
	clients  *Clients
}

// New makes a driver of that name, which is also the scheme of its provider IDs. others are what
// else those may begin with.
func New(name string, s providers.Settings, api API, prefixes ...string) (*Driver, error) {
	clients, err := NewClients(s)
	if err != nil {
		return nil, err
	}
	check := func(address string) error {
		_, err := ParseName(name, address, prefixes...)
		return err
	}
	return &Driver{
		name: name, prefixes: prefixes, api: api, clients: clients,
		front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: check},
	}, nil
}

// AmbientCredentials: without a kubeconfig, the machines' objects are in the cluster itself.
func (*Driver) AmbientCredentials() string { return "the pod's own ServiceAccount" }

// CredentialsKey is where a Secret holds the kubeconfig of another cluster.
func (*Driver) CredentialsKey() string { return credentialsKey }

// ManagedBy names what speaks for all machines.
func (*Driver) ManagedBy() string { return "the management cluster's API server" }

// Read asks for the machine's objects.
func (d *Driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return d.front.Read(ctx, m, func(ctx context.Context) (providers.Said, error) {
		_, found, err := d.find(ctx, m)
		return providers.Said{Identity: found.Identity, Power: found.Power, Doubt: found.doubt(), Raw: found.Raw}, err
	})
}

// find reads the machine that the address names.
func (d *Driver) find(ctx context.Context, m providers.Machine) (*Client, Machine, error) {
	name, err := ParseName(d.name, m.Address, d.prefixes...)
	switch {
	case err != nil:
		return nil, Machine{}, err
	case m.System != "":
		return nil, Machine{}, providers.Problemf(fencing.Misconfigured, "system is set, but an object is identified by its address alone; remove system")
	case m.Fingerprint != "":
		return nil, Machine{}, providers.Problemf(fencing.Misconfigured, "a fingerprint is set for the machine, but the kubeconfig specifies how to verify the API server; remove the fingerprint")
	}
	c, err := d.clients.Get(m.Credentials)
	if err != nil {
		return nil, Machine{}, err
	}
	found, err := d.api.Find(ctx, c, name)
	var p *providers.Problem
	if errors.As(err, &p) && ctx.Err() != nil && p.Kind != fencing.TimedOut {
		err = ctx.Err() // what the deadline cuts off looks like half an answer
	}
	found.Name = name
	return c, found, err
}

// Survey reads as Read does, and asks the API server whether the account has the rights to prove the
// machine off, and to power it off.
func (d *Driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	ctx, cancel := providers.Bounded(ctx)
	defer cancel()
	r := d.Read(ctx, m)
	name, err := ParseName(d.name, m.Address, d.prefixes...)
	if r.Failed() || err != nil {
		return r, fencing.Access{}
	}
	c, err := d.clients.Get(m.Credentials)
	if err != nil {
		return r, fencing.Access{}
	}
	if err := d.checkProofPermissions(ctx, c, name); err != nil {
		r.Power, r.Failure = fencing.Unknown, d.front.Fail(m, "check the permissions needed for a proof", err).Failure()
		return r, fencing.Access{}
	}
	if !powerOff {
		return r, fencing.Access{}
	}
	needs := d.api.PowerOffNeeds(name)
	resource := strings.TrimSuffix(needs.Resource+"/"+needs.Subresource, "/")
	switch p := c.permission(ctx, needs); p {
	case fencing.Permitted:
		return r, fencing.Access{PowerOff: p, Account: fmt.Sprintf("can %s %s of %s in %s", needs.Verb, resource, needs.Group, needs.Namespace)}
	case fencing.Denied:
		return r, fencing.Access{PowerOff: p, Account: fmt.Sprintf("cannot %s %s of %s in %s", needs.Verb, resource, needs.Group, needs.Namespace)}
	}
	return r, fencing.Access{}
}

// mayProve finds a right that is missing.
func (d *Driver) checkProofPermissions(ctx context.Context, c *Client, at Name) error {
	p, ok := d.api.(Prover)
	if !ok {
		return nil
	}
	for _, needs := range p.OffNeeds(at) {
		if c.permission(ctx, needs) == fencing.Denied {
			return providers.Problemf(fencing.Forbidden, "the account cannot %s %s, which is required to prove a machine off; see the driver's page for the required roles", needs.Verb, needs.Resource)
		}
	}
	return nil
}

// PowerOff has the operator power the machine off, hard.
func (d *Driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", false)
}

// PowerOn has the operator power the machine on.
func (d *Driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", true)
}

func (d *Driver) command(ctx context.Context, m providers.Machine, op string, on bool) error {
	return d.front.Command(ctx, m, op, func(ctx context.Context) error {
		return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			c, found, err := d.find(ctx, m)
			doubt := found.doubt()
			return providers.Target{
				Name: found.String(), Identity: found.Identity, Against: doubt,
				Done: doubt == nil && (on && (found.Power == fencing.On || found.Power == fencing.PoweringOn) || !on && found.Power == fencing.Off),
				// Some operators have to be told all the same: to look again, or to keep it so.
				Repeat: true,
				Send:   func(ctx context.Context) error { return d.api.Switch(ctx, c, found, on) },
			}, err
		})
	})
}

// doubt is nil where there is none.
func (m Machine) doubt() error {
	if m.Doubt == nil {
		return nil
	}
	return m.Doubt
}
