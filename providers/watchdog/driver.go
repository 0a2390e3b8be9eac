// Package watchdog is the driver that proves from an agent's Lease that the machine's watchdog has
// ended a boot. Package protocol has the rules, and package agent the program on the node.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package watchdog

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/kubeapi"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// About describes the driver.
var About = providers.About{
	Machines: "physical machines that run nodefence-agent", Identity: "system UUID, boot ID",
	ToRead: "get on Leases",
}

type options struct {
	AllowVirtualForTests bool `json:"allowVirtualForTests"`
}

// Driver reads the agents' Leases. A new Driver restarts every proof.
type Driver struct {
	options
	adapter providers.Adapter
	lease   LeaseReader

	mu sync.Mutex
	// proofs has the proofs that no reading is using. old has those unread since the rotation at
	// turned; the next rotation drops them.
	proofs, old map[string]*protocol.Proof
	rotatedAt   time.Time
}

// keptFor is longer than the reading interval of a case, and shorter than that of a healthy node.
const keptFor = 2 * time.Minute

// New returns the driver for a provider.
func New(s providers.Settings) (providers.Driver, error) {
	clients, err := kubeapi.NewClients(s)
	if err != nil {
		return nil, err
	}
	return NewWithReader(s, func(ctx context.Context, creds providers.Credentials, node string) (*coordinationv1.Lease, error) {
		c, err := clients.Get(creds)
		if err != nil {
			return nil, err
		}
		var l coordinationv1.Lease
		// A request without a resource version bypasses every cache.
		return &l, c.Get(ctx, coordinationv1.SchemeGroupVersion.WithResource("leases"), protocol.Namespace, node, &l)
	})
}

// LeaseReader returns the Lease of a node's agent from the API server's store, never from a cache. Its errors are those of
// kubeapi.Explain.
type LeaseReader func(ctx context.Context, creds providers.Credentials, node string) (*coordinationv1.Lease, error)

// NewWithReader returns a driver that reads Leases through the given function, such as that of a simulation.
func NewWithReader(s providers.Settings, lease LeaseReader) (providers.Driver, error) {
	d := &Driver{lease: lease, adapter: providers.Adapter{Provider: s.Name, Driver: "watchdog", Now: s.Now, Address: checkName}}
	if err := providers.DecodeOptions(s.Options, &d.options); err != nil {
		return nil, err
	}
	return d, nil
}

func checkName(name string) error {
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return providers.Problemf(fencing.Misconfigured, "the address is not a node name; remove the machine field from the configuration")
	}
	return nil
}

// ProvesEnded implements providers.Watchdog.
func (*Driver) ProvesEnded() {}

// AmbientCredentials describes the login without a kubeconfig.
func (*Driver) AmbientCredentials() string { return "the pod's own ServiceAccount" }

// CredentialsKey returns the Secret key of the kubeconfig for a controller outside the cluster.
func (*Driver) CredentialsKey() string { return "kubeconfig" }

var errNoPower = errors.New("a watchdog cannot switch power; add a provider to the group that can")

// PowerOff always fails.
func (d *Driver) PowerOff(_ context.Context, m providers.Machine) error {
	return d.adapter.Fail(m, "power off", providers.Refusedf(fencing.Misconfigured, "%v", errNoPower))
}

// PowerOn always fails.
func (d *Driver) PowerOn(_ context.Context, m providers.Machine) error {
	return d.adapter.Fail(m, "power on", providers.Refusedf(fencing.Misconfigured, "%v", errNoPower))
}

// Read advances the machine's proof by one observation. A failed reading does not restart the
// proof, because a Lease that is unchanged afterwards was unchanged throughout.
func (d *Driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	ctx, cancel := providers.WithDefaultTimeout(ctx)
	defer cancel()
	r := fencing.Reading{Provider: d.adapter.Provider, Driver: d.adapter.Driver, Address: d.adapter.DisplayAddress(m), AskedAt: d.adapter.Now()}
	switch err := d.read(ctx, m, &r); {
	case kubeapi.IsNotFound(err):
		r.Watchdog.Uncovered = protocol.NoAgent
	case err != nil:
		r.Failure = d.adapter.Fail(m, "read the agent's Lease", err).Failure()
	}
	r.AnsweredAt = d.adapter.Now()
	return r
}

func (d *Driver) read(ctx context.Context, m providers.Machine, r *fencing.Reading) error {
	proof := d.takeProof(m.Address)
	defer d.returnProof(m.Address, proof)
	own, renewed, err := d.readLease(ctx, m.Credentials, m.Address)
	if err != nil {
		return err
	}
	s := &own.Statement
	r.Identity.UUID = providers.Sanitize(s.SystemUUID)
	r.Watchdog = fencing.Watchdog{BootID: providers.Sanitize(s.BootID), RenewedAt: renewed}
	if why := s.Uncovered(d.AllowVirtualForTests); why != "" {
		r.Watchdog.Uncovered = providers.Sanitize(why)
		return nil
	}
	first := !proof.Watches(own)
	proof.ObserveLease(own)
	peers := proof.Wanted()
	snapshots := make([]*protocol.LeaseSnapshot, len(peers))
	times := make([]time.Time, len(peers))
	var reading sync.WaitGroup
	for i, p := range peers {
		reading.Go(func() { snapshots[i], times[i], _ = d.readLease(ctx, m.Credentials, p.Node) }) // an unreadable peer is not a witness
	}
	reading.Wait()
	renewals := map[string]protocol.Renewal{}
	for i, snapshot := range snapshots {
		if snapshot != nil {
			proof.ObservePeer(peers[i], snapshot)
			renewals[peers[i].Node] = protocol.Renewal{Statement: &snapshot.Statement, At: times[i]}
		}
	}
	// Only the first reading of a renewal reads all peers. Later readings belong to a proof, which no forecast may block.
	if first {
		r.Watchdog.Uncovered = providers.Sanitize(protocol.Renewal{Statement: s, At: renewed}.WhyTooFewPeers(renewals))
	}
	if r.Watchdog.Uncovered != "" {
		return nil
	}
	r.Watchdog.Bound, r.Watchdog.Silent, r.Watchdog.EndedBy = s.Bound(), proof.Silent(), proof.EndedBy()
	r.Raw = proof.String()
	return nil
}

// readLease reads and validates an agent's Lease.
func (d *Driver) readLease(ctx context.Context, creds providers.Credentials, node string) (_ *protocol.LeaseSnapshot, renewed time.Time, _ error) {
	if err := checkName(node); err != nil {
		return nil, renewed, err
	}
	asked := d.adapter.Now()
	l, err := d.lease(ctx, creds, node)
	if err != nil {
		return nil, renewed, err
	}
	s, err := protocol.Parse(l.Annotations[protocol.StatementKey])
	if err == nil && (l.UID == "" || l.ResourceVersion == "" || l.Spec.RenewTime == nil || s.Self.Node != node) {
		err = errors.New("its content was not written by this node's agent")
	}
	if err != nil {
		return nil, renewed, providers.Problemf(fencing.Malformed, "Lease %s/%s: %v", protocol.Namespace, node, err)
	}
	return &protocol.LeaseSnapshot{AskedAt: asked, AnsweredAt: d.adapter.Now(), UID: string(l.UID), ResourceVersion: l.ResourceVersion, Statement: s}, l.Spec.RenewTime.UTC(), nil
}

// takeProof removes a node's proof for one reading's exclusive use. A concurrent reading starts a new
// proof, which can only cost time.
func (d *Driver) takeProof(node string) *protocol.Proof {
	d.mu.Lock()
	defer d.mu.Unlock()
	proof := cmp.Or(d.proofs[node], d.old[node], &protocol.Proof{})
	delete(d.proofs, node)
	delete(d.old, node)
	return proof
}

func (d *Driver) returnProof(node string, proof *protocol.Proof) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := d.adapter.Now(); d.proofs == nil || now.Sub(d.rotatedAt) > keptFor {
		d.proofs, d.old, d.rotatedAt = map[string]*protocol.Proof{}, d.proofs, now
	}
	d.proofs[node] = proof
}
