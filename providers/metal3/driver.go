// Package metal3 reads the power of bare-metal hosts from Metal3's BareMetalHost objects, and
// has the baremetal-operator power them off and on.
//
// What lives here: driver.go is the driver, parse.go understands the objects, in pure
// functions. What must not live here: judgement, and any change that provisions, deprovisions
// or deletes a host.
package metal3

import (
	"context"
	"strings"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/kubeapi"
)

// name is the driver's name in configuration and readings, and the scheme of provider IDs.
const name = "metal3"

// openshift begins the provider IDs that OpenShift's machine API writes:
// baremetalhost:///NAMESPACE/HOST/UID, with the UID of the host's object
// (https://github.com/openshift/cluster-api-provider-baremetal).
const openshift = "baremetalhost:///"

// About is for those who choose a driver.
var About = providers.About{
	Machines: "bare-metal hosts managed by Metal3", Identity: "host and machine in the provider ID, serial number",
	SteadyOff: true, PowerOff: true, PowerOn: true,
	ToRead: "get baremetalhosts and one lease", ToPowerOff: "patch baremetalhosts",
}

var (
	hosts  = schema.GroupVersionResource{Group: "metal3.io", Version: "v1alpha1", Resource: "baremetalhosts"}
	leases = schema.GroupVersionResource{Group: "coordination.k8s.io", Version: "v1", Resource: "leases"}
)

// options are a provider entry's options.
type options struct {
	// The namespace and name of the Lease that the baremetal-operator renews. On OpenShift, use
	// `openshift-machine-api/baremetal-operator`.
	OperatorLease string `json:"operatorLease"`
}

func parseOptions(raw []byte) (options, kubeapi.Name, error) {
	o := options{OperatorLease: "baremetal-operator-system/baremetal-operator"}
	if err := providers.DecodeOptions(raw, &o); err != nil {
		return o, kubeapi.Name{}, err
	}
	lease, err := kubeapi.ParseName("lease", o.OperatorLease)
	if err != nil || lease.More != "" {
		return o, lease, errLease
	}
	return o, lease, nil
}

type driver struct{ *kubeapi.Driver }

// New makes the driver from one provider entry. It asks nobody anything.
func New(s providers.Settings) (providers.Driver, error) {
	_, lease, err := parseOptions(s.Options)
	if err != nil {
		return nil, err
	}
	d, err := kubeapi.New(name, s, api{lease}, openshift)
	if err != nil {
		return nil, err
	}
	return driver{d}, nil
}

// InstanceID is NAMESPACE/HOST/MACHINE, as Metal3's cluster API provider writes it into
// spec.providerID, or NAMESPACE/HOST/UID, as OpenShift's machine API does. A host that serves another
// Machine now is another Node's.
func (driver) InstanceID(providerID string) string {
	if id, ok := strings.CutPrefix(providerID, openshift); ok {
		if n, err := kubeapi.ParseName(name, providerID, openshift); err == nil && n.More != "" {
			return id
		}
		return "" // of years ago, when it had no UID
	}
	id, ours := strings.CutPrefix(providerID, name+"://")
	if _, err := kubeapi.ParseName(name, providerID); err != nil || !ours {
		return ""
	}
	return id
}

// LeastHold: the operator looks at a host once a minute, and at a record that is a minute old itself.
func (driver) LeastHold() time.Duration { return 2 * time.Minute }

type api struct{ lease kubeapi.Name }

// Find reads the host, and whether the operator that keeps it up to date is alive.
func (a api) Find(ctx context.Context, c *kubeapi.Client, at kubeapi.Name) (kubeapi.Machine, error) {
	h, err := a.host(ctx, c, at)
	if err != nil {
		return kubeapi.Machine{}, err
	}
	m := kubeapi.Machine{Identity: h.identity(at), Raw: h.raw()}
	m.Power, m.Doubt = h.power()
	if m.Power == fencing.Unknown {
		return m, nil
	}
	var l lease
	if err := c.Get(ctx, leases, a.lease.Namespace, a.lease.Object, &l); kubeapi.IsNotFound(err) {
		m.Doubt = providers.Problemf(fencing.Misconfigured, "the Lease %s does not exist, so nodefence cannot verify that the baremetal-operator is running: set options.operatorLease", a.lease)
	} else if err != nil {
		return m, err
	} else {
		m.Doubt = l.stale(a.lease, c.Now())
	}
	return m, nil
}

func (api) host(ctx context.Context, c *kubeapi.Client, at kubeapi.Name) (host, error) {
	var h host
	err := c.Get(ctx, hosts, at.Namespace, at.Object, &h)
	return h, err
}

// PowerOffNeeds is the right to patch the host.
func (api) PowerOffNeeds(at kubeapi.Name) authorizationv1.ResourceAttributes {
	return authorizationv1.ResourceAttributes{Verb: "patch", Group: hosts.Group, Resource: hosts.Resource, Namespace: at.Namespace, Name: at.Object}
}

// Switch says how the host shall be. The operator writes into the same object all the time:
// a patch of a state that has changed since is refused, and then nothing was done.
func (a api) Switch(ctx context.Context, c *kubeapi.Client, m kubeapi.Machine, on bool) error {
	for {
		h, err := a.host(ctx, c, m.Name)
		if err != nil {
			return err
		}
		fields, err := h.powerPatch(m, on)
		if err != nil || fields == nil {
			return err
		}
		err = c.Patch(ctx, hosts, m.Namespace, m.Object, fields)
		if !kubeapi.IsConflict(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}
