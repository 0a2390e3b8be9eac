package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Rehearser is the cluster and configuration for a rehearsal.
type Rehearser struct {
	Client  kube.API
	Dynamic dynamic.Interface
	Fleet   fleet.Fleet
	// Namespace is where nodefence runs.
	Namespace string
	// Server is the version of the API server.
	Server string
	// GracePeriod is how long Kubernetes waits before it marks a node NotReady. Zero means detect
	// it.
	GracePeriod time.Duration
}

// Collected is the data collected for a rehearsal.
type Collected struct {
	Policy      fencing.Policy
	Observation fencing.Observation
	Paths       []PathReadings
	// RenewedEvery is the interval between renewals of the node's Lease.
	RenewedEvery time.Duration
	// GracePeriod is as in Rehearser. GraceKnown is false if it is an assumed default.
	GracePeriod time.Duration
	GraceKnown  bool
	// LeaderLost is how long another replica takes to become the leader, or zero if the leader runs
	// on another node. LeaderAlone is set if there is no other replica.
	LeaderLost  time.Duration
	LeaderAlone bool
	// MachineStoreError is why the FencingMachines could not be read, if so.
	MachineStoreError string

	storage *v1alpha1.MachineStorage
	// portProblem, if not empty, says why powerOff.whenSilent cannot apply.
	portProblem string
}

// PathReadings holds the readings of one management path.
type PathReadings struct {
	fencing.Source
	Readings []fencing.Reading
	Access   fencing.Access
	// driver is nil if the path has no address.
	driver providers.Driver
}

// collector holds the state of one call of Collect.
type collector struct {
	Rehearser
	clock  clock.Clock
	kube   *kube.Cluster
	memory *memory.Memory
	prober *machines.Prober
	// open has the open cases by node.
	open      map[string]fencing.Case
	collected Collected
}

// Collect collects the state of a healthy node and queries its machine as a proof would. It takes
// about one heartbeat interval. An error explains why the node cannot be rehearsed.
func (r Rehearser) Collect(ctx context.Context, node string) (Collected, error) {
	now := clock.New(time.Now)
	quiet := zap.NewNop()
	col := &collector{Rehearser: r, clock: now, kube: kube.NewCluster(r.Client, r.Dynamic, now, quiet, quiet)}
	col.memory = memory.New(col.kube.UID)
	col.prober = machines.New(machines.Prober{
		Clock: now, Kube: col.kube, Fleet: r.Fleet, Memory: col.memory, Log: quiet, RetryLog: quiet,
		Wake: func(string) {}, ScheduleCheck: func(string, time.Duration) {},
	}, 1, 1)
	if err := bounded(ctx, func(ctx context.Context) error { return col.kube.LoadOnce(ctx, node) }); err != nil {
		return col.collected, err
	}
	n, there := col.kube.Node(node)
	if !there {
		return col.collected, col.noSuchNode(node)
	}
	if err := bounded(ctx, col.readCluster); err != nil {
		return col.collected, err
	}
	if err := col.checkHealthy(n); err != nil {
		return col.collected, err
	}
	if err := bounded(ctx, func(ctx context.Context) error { return col.readLeader(ctx, node) }); err != nil {
		return col.collected, err
	}
	a := col.prober.Assign(n, fencing.Case{})
	switch {
	case !a.Managed:
		return col.collected, fmt.Errorf("no group of the configuration selects node %s, so nodefence would ignore it; add a group, or change a group's selector to match the node's labels", node)
	case a.Problem != "":
		return col.collected, fmt.Errorf("nodefence could not fence node %s: %s", node, a.Problem)
	}
	if err := bounded(ctx, func(ctx context.Context) error { return requireSecrets(ctx, a) }); err != nil {
		return col.collected, err
	}
	if err := col.probe(ctx, n, a); err != nil {
		return col.collected, err
	}
	col.inspectStorage(ctx, n, a.Policy)
	col.inspectPort(n)
	err := bounded(ctx, func(ctx context.Context) error { return col.observe(ctx, n, a) })
	return col.collected, err
}

// requireSecrets fails if this user cannot read a path's Secret. The controller may be able to, so a rehearsal with failed readings
// would be wrong.
func requireSecrets(ctx context.Context, a fleet.Assignment) error {
	for _, path := range a.Paths {
		if !path.Usable() {
			continue
		}
		if _, err := path.Machine(ctx); cli.UncheckedCause(err) != nil {
			return fmt.Errorf("%w; to rehearse without that Secret, add --account NAME=FILE", err)
		}
	}
	return nil
}

// apiTimeout bounds each group of API calls.
const apiTimeout = time.Minute

func bounded(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	return call(ctx)
}

func (col *collector) noSuchNode(name string) error {
	for _, other := range col.kube.Nodes.GetStore().ListKeys() {
		if strings.EqualFold(other, name) {
			return fmt.Errorf("there is no node %q; did you mean %q?", name, other)
		}
	}
	return fmt.Errorf("there is no node %q; list the names with kubectl get nodes", name)
}

// readCluster loads what the controller would know about all nodes.
func (col *collector) readCluster(ctx context.Context) error {
	leases, err := col.Client.CoordinationV1().Leases(corev1.NamespaceNodeLease).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list the nodes' Leases: %w", err)
	}
	// Ages are relative to the newest renewal, because the local clock may differ from the
	// kubelets'.
	newest := time.Time{}
	for i := range leases.Items {
		if at := kube.LeaseFacts(&leases.Items[i]).RenewedAt; at.After(newest) {
			newest = at
		}
	}
	now := col.clock.Now()
	for i := range leases.Items {
		if f := kube.LeaseFacts(&leases.Items[i]); f.Exists {
			col.memory.Renewals.Observe(leases.Items[i].Name, f, now.Add(f.RenewedAt.Sub(newest)))
		}
	}
	known, err := kube.NewMachineClient(col.Dynamic).List(ctx)
	if _, err = kube.SplitUnreadable(err); err != nil {
		col.collected.MachineStoreError = err.Error()
	}
	for _, fm := range known {
		col.memory.Machines.Add(fm)
	}
	if err := col.readCases(ctx); err != nil {
		return err
	}
	for _, o := range col.kube.Nodes.GetStore().List() {
		if n, ok := o.(*corev1.Node); ok {
			facts := kube.NodeFacts(n)
			col.memory.Nodes.Set(facts, n.Labels[col.Fleet.Budget().PerDomain.Label], n.Spec.ProviderID, now)
			col.memory.Nodes.Judge(&fencing.Observation{Node: facts}, col.open[n.Name])
			col.memory.Nodes.CheckDrain(n.Name, func(node string) bool {
				empty, _ := kube.LiveEmpty(ctx, col.Client, node) // A node whose pods are unknown counts.
				return empty
			})
			col.prober.Neighbours.Set(n.Name, col.Fleet.Assign(n))
		}
	}
	col.memory.Nodes.Refresh(now, col.memory.Renewals)
	col.prober.Neighbours.Count(col.memory.Nodes.NeighbourStates())
	return nil
}

// readCases loads the open cases. There are none if nodefence is not installed.
func (col *collector) readCases(ctx context.Context) error {
	all, err := kube.NewCaseClient(col.Dynamic).List(ctx)
	if _, err = kube.SplitUnreadable(err); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("read the open cases: %w", err)
	}
	col.open = map[string]fencing.Case{}
	for _, fc := range all {
		if kase, err := fc.ToCase(); err == nil && kase.Open() {
			col.open[kase.Node] = kase
		}
	}
	return nil
}

// checkHealthy returns an error unless the node is healthy and has no open case.
func (col *collector) checkHealthy(n *corev1.Node) error {
	facts := kube.NodeFacts(n)
	lease := col.memory.Renewals.Get(n.Name)
	const instead = "; only a healthy node can be rehearsed, so run nodefence explain %s to see its current state"
	kase, busy := col.open[n.Name]
	switch {
	case facts.Ready != fencing.ReadyTrue:
		return fmt.Errorf("node %s has already failed: its Ready condition is %s"+instead, n.Name, facts.Ready, n.Name)
	case facts.Taint.Present:
		return fmt.Errorf("node %s has the out-of-service taint"+instead, n.Name, n.Name)
	case busy:
		return fmt.Errorf("node %s has recovered, but its last case is still open (%s, %s)"+instead, n.Name, kase.Name, kase.State, n.Name)
	case !lease.Exists:
		return fmt.Errorf("node %s has no Lease in the namespace %s, so nodefence cannot see its kubelet's heartbeats and would not fence it", n.Name, corev1.NamespaceNodeLease)
	case lease.Late(col.clock.Now(), fencing.UnresponsiveAfter):
		return fmt.Errorf("node %s is already unresponsive: its Lease was last renewed at %s"+instead, n.Name, lease.RenewedAt.Format(time.RFC3339), n.Name)
	}
	return nil
}

// probe queries all management paths concurrently, and measures the heartbeat interval meanwhile.
func (col *collector) probe(ctx context.Context, n *corev1.Node, a fleet.Assignment) error {
	col.collected.Policy = a.Policy
	col.collected.Paths = make([]PathReadings, len(a.Paths))
	var probes sync.WaitGroup
	for i, path := range a.Paths {
		col.collected.Paths[i] = PathReadings{Source: path.Source, driver: path.Driver}
		if path.Usable() {
			probes.Go(func() { col.readRepeatedly(ctx, n, a.Policy, path, &col.collected.Paths[i]) })
		}
	}
	err := col.awaitRenewal(ctx, n.Name)
	probes.Wait()
	for err == nil && col.offUnrefuted(n) {
		err = col.awaitRenewal(ctx, n.Name)
	}
	return errors.Join(err, ctx.Err())
}

// offUnrefuted reports whether a provider reported Off and no later heartbeat has contradicted it
// yet.
func (col *collector) offUnrefuted(n *corev1.Node) bool {
	for _, path := range col.collected.Paths {
		record := col.memory.Paths.Of(n.Name, path.Source)
		if !record.OffSince.IsZero() && !record.CurrentDoubts(kube.NodeFacts(n), col.memory.Renewals.Get(n.Name)).Contradicted() {
			return true
		}
	}
	return false
}

// readRepeatedly queries one management path at the policy's interval. The first query is a full
// periodic check.
func (col *collector) readRepeatedly(ctx context.Context, n *corev1.Node, p fencing.Policy, path fleet.ManagementPath, into *PathReadings) {
	read := func(ctx context.Context, m providers.Machine) (r fencing.Reading) {
		r, into.Access = providers.Survey(ctx, path.Driver, m, path.NeedsPowerOff(p))
		return r
	}
	next := time.NewTicker(p.ReadInterval)
	defer next.Stop()
	readings := min(p.Readings, maxReadings)
	for range readings {
		reading, cancel := context.WithTimeout(ctx, p.ReadTimeout)
		r := col.prober.TakeReading(reading, path, read)
		cancel()
		into.Readings = append(into.Readings, r)
		col.prober.RecordReading(n, p, path.Source, r)
		read = path.Driver.Read
		if len(into.Readings) == readings || r.Failure.Kind == fencing.Unauthorized {
			return // many BMCs lock an account after a few failed logins
		}
		select {
		case <-ctx.Done():
			return
		case <-next.C:
		}
	}
}

// maxReadings keeps a rehearsal short even if a proof needs more readings.
const maxReadings = 5

const leasePollInterval = time.Second

// awaitRenewal waits for the next Lease renewal and records the interval.
func (col *collector) awaitRenewal(ctx context.Context, node string) error {
	before := col.memory.Renewals.Get(node)
	next := time.NewTicker(leasePollInterval)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-next.C:
		}
		var lease *coordinationv1.Lease
		err := bounded(ctx, func(ctx context.Context) (err error) {
			lease, err = col.Client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node, metav1.GetOptions{})
			return err
		})
		if err != nil {
			return fmt.Errorf("read the Lease of node %s: %w", node, err)
		}
		f := kube.LeaseFacts(lease)
		now := col.clock.Now()
		col.memory.Renewals.Observe(node, f, now)
		if f.RenewedAt.After(before.RenewedAt) {
			col.collected.RenewedEvery = f.RenewedAt.Sub(before.RenewedAt)
			return nil
		}
		if before.Late(now, max(fencing.UnresponsiveAfter, col.collected.Policy.SuspectAfter)) {
			return fmt.Errorf("node %s has just become unresponsive: its Lease was not renewed within %s", node, now.Sub(before.SeenAt).Round(time.Second))
		}
	}
}
