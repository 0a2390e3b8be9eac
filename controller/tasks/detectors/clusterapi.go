package detectors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// pollEvery is the interval and timeout for polling the management cluster. A watch is not
	// used, because a dead watch looks like an idle one.
	pollEvery = 5 * time.Second
	// validFor is how long a polled request counts. The final safety check does not read it again,
	// so that no action waits for another cluster.
	validFor = 3 * pollEvery
	// warnEvery limits the warnings about an outage, which may last for days.
	warnEvery                     = time.Minute
	maxRequests, maxResponseBytes = 500, 8 << 20
)

// Management is the cluster that holds this cluster's Cluster API Machines. It may be the same one.
type Management struct {
	Dynamic dynamic.Interface
	// Namespace and Cluster name the Cluster object.
	Namespace, Cluster string
}

// NewManagement returns a client with its own rate limit. It sends no request, because the cluster
// may be unreachable.
func NewManagement(cfg *rest.Config, namespace, cluster string) (*Management, error) {
	cfg = rest.CopyConfig(cfg)
	cfg.RateLimiter = nil
	cfg.QPS = 20
	cfg.Burst = 40
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return boundedTransport{next} })
	client, err := dynamic.NewForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("management cluster: %w", err)
	}
	return &Management{Dynamic: client, Namespace: namespace, Cluster: cluster}, nil
}

type boundedTransport struct{ next http.RoundTripper }

// RoundTrip limits the response body to maxResponseBytes.
func (b boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := b.next.RoundTrip(r)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, maxResponseBytes)
	}
	return answer, err
}

func (m *Management) remediations() dynamic.ResourceInterface {
	return m.Dynamic.Resource(v1alpha1.FencingRemediations).Namespace(m.Namespace)
}

// machine reads a resource's owner, in the API version of the owner reference.
func (m *Management) machine(ctx context.Context, owner *metav1.OwnerReference) (machine, error) {
	machines := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupVersion().WithResource("machines")
	u, err := m.Dynamic.Resource(machines).Namespace(m.Namespace).Get(ctx, owner.Name, metav1.GetOptions{})
	if err != nil {
		return machine{}, fmt.Errorf("read the Machine %s: %w", owner.Name, err)
	}
	if u.GetUID() != owner.UID {
		return machine{}, fmt.Errorf("the Machine %s has been replaced by another with the same name since the request", owner.Name)
	}
	return readMachine(u), nil
}

// machineRequest is a MachineHealthCheck's request for one Machine.
type machineRequest struct {
	remediation
	machine machine
	// firstRead and lastRead use the controller's clock.
	firstRead, lastRead time.Time
}

// pollManagement reads and updates the management cluster's requests until ctx ends.
func (t *Tracker) pollManagement(ctx context.Context) {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	var warned time.Time
	for round := 0; ; round++ {
		all, err := t.readManagement(ctx)
		t.mu.Lock()
		before := t.machineRequests
		t.machineRequests = all
		t.mu.Unlock()
		for _, some := range [][]machineRequest{before, all} {
			for _, a := range some {
				if t.mismatch(a) == "" {
					t.Wake(a.machine.node)
				}
			}
		}
		err = errors.Join(err, t.updateManagement(ctx, all, round%int(messageEvery/pollEvery) == 0))
		if err != nil && ctx.Err() == nil && t.Clock.Now().Sub(warned) >= warnEvery {
			warned = t.Clock.Now()
			t.RetryLog.Warn("failed to read or update Cluster API remediation requests; continuing without them. Check --cluster-api and the account's permissions in the management cluster", zap.Error(err))
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// readManagement returns the requests that it could read, and the first error. It needs no lock,
// because its only caller is the only writer of t.machineRequests.
func (t *Tracker) readManagement(ctx context.Context) (all []machineRequest, failed error) {
	ctx, cancel := context.WithTimeout(ctx, pollEvery)
	defer cancel()
	m := t.Management
	list, err := m.remediations().List(ctx, metav1.ListOptions{LabelSelector: clusterLabel + "=" + m.Cluster, Limit: maxRequests})
	if err != nil {
		return t.machineRequests, fmt.Errorf("list the FencingRemediations of namespace %s: %w", m.Namespace, err) // They expire after validFor.
	}
	now := t.Clock.Now()
	known := map[string]machineRequest{}
	for _, a := range t.machineRequests {
		known[string(a.GetUID())] = a
	}
	for i := range list.Items[:min(len(list.Items), maxRequests)] {
		r := remediation{&list.Items[i]}
		owner := r.machineOwner()
		if owner == nil || !r.active() || r.GetLabels()[clusterLabel] != m.Cluster {
			continue
		}
		was := known[string(r.GetUID())]
		a := machineRequest{remediation: r, machine: was.machine, firstRead: cmp.Or(was.firstRead, now), lastRead: now}
		if t.mismatch(a) != "" { // A Machine that has matched its Node is not read again.
			a.machine, err = m.machine(ctx, owner)
			if err != nil {
				failed = cmp.Or(failed, err)
				continue
			}
		}
		all = append(all, a)
	}
	return all, failed
}

func (t *Tracker) mismatch(a machineRequest) string {
	n, _ := t.Node(a.machine.node)
	return a.machine.mismatch(t.Management.Cluster, n)
}

func (t *Tracker) fresh(a machineRequest) bool { return t.Clock.Now().Sub(a.lastRead) < validFor }

// updateManagement writes the conditions. It sets no finalizer, which would be stuck if the cluster
// were deleted with nodefence in it.
func (t *Tracker) updateManagement(ctx context.Context, all []machineRequest, withMessages bool) (failed error) {
	ctx, cancel := context.WithTimeout(ctx, pollEvery)
	defer cancel()
	for _, a := range all {
		to, update := t.outcome(a.machine.node)
		if why := t.mismatch(a); why != "" {
			to = Outcome{Succeeded: metav1.ConditionFalse, Reason: "NodeNotFound", Message: why}
			update = len(a.conditions()) == 0 // Do not overwrite the nodefence of the Machine's own cluster.
		}
		if !update || !t.fresh(a) {
			continue
		}
		err := t.setConditions(ctx, t.Management.remediations(), a.remediation, to, withMessages)
		if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			failed = cmp.Or(failed, fmt.Errorf("update the FencingRemediation %s: %w", a.GetName(), err))
		}
	}
	return failed
}

// managementRequests returns Cluster API's last polled requests for a node.
func (t *Tracker) managementRequests(node string) (requests []fencing.DetectorRequest) {
	t.mu.Lock()
	all := t.machineRequests
	t.mu.Unlock()
	for _, a := range all {
		if a.machine.node != node || !t.fresh(a) || t.mismatch(a) != "" {
			continue
		}
		at := t.Clock.FromWallTime(a.createdAt())
		if at.After(a.firstRead) { // A fast clock must not make an old request look new.
			at = a.firstRead
		}
		requests = append(requests, fencing.DetectorRequest{By: "the MachineHealthCheck of Machine " + a.GetName(), At: at})
	}
	return requests
}
