package check

import (
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/election"
	"github.com/nodefence/nodefence/providers"
)

const (
	// renewalWait is how long a running controller can need to renew its Lease, or to acquire a free one. It covers two of the
	// election's retries, with their jitter.
	renewalWait = 15 * time.Second
	// maxTakeover limits the wait for a Lease with an unusual duration.
	maxTakeover = 5 * time.Minute
)

// leaseReader reads a Lease, as client-go does.
type leaseReader interface {
	Get(ctx context.Context, name string, options metav1.GetOptions) (*coordinationv1.Lease, error)
}

// leaderFindings checks that a controller is the leader, and repeats the problems that it reports about itself. Without a
// Deployment, a missing leader is only a warning, because the check may precede the installation.
func leaderFindings(ctx context.Context, leases leaseReader, namespace string, installed cli.Installation) (f installation.Finding, problems []installation.Finding) {
	f = installation.Finding{Status: installation.OK, What: fmt.Sprintf("leader Lease %s in %s", election.DefaultSettings().Name, namespace)}
	lease, led, err := awaitLeader(ctx, leases, installed.Available > 0)
	if err != nil {
		return installation.NotChecked(f.What, err), nil
	}
	holder := providers.Sanitize(holderOf(lease))
	if led {
		f.Message = holder + " is the leader"
		return f, healthFindings(lease, installation.Weak)
	}
	f.Status, f.Message = installation.Missing, "no controller is the leader, so no node can fail over"
	if holder != "" {
		f.Message += fmt.Sprintf(" (%s last renewed the Lease at %s)", holder, renewalOf(lease).UTC().Format(time.RFC3339))
	}
	switch {
	case !installed.Deployed:
		f.Status = installation.Weak
		f.Remedy = "install nodefence's Deployment (docs/manual/3-install.md); if the controller runs outside the cluster, read its log"
	case installed.Replicas > 0:
		f.Remedy = describePods(namespace)
	default:
		f.Remedy = "kubectl -n " + namespace + " scale deployment nodefence --replicas 2"
	}
	return f, nil
}

// healthFindings returns the problems that the leader reports about itself, with the given status.
func healthFindings(lease *coordinationv1.Lease, status installation.Status) (findings []installation.Finding) {
	for _, p := range kube.LeaderProblems(lease) {
		findings = append(findings, installation.Finding{Status: status, What: leaderHealth, Message: p.Reason + ": " + p.Message, Remedy: p.Remedy})
	}
	return findings
}

// awaitLeader returns the leader's Lease, which is empty if it does not exist, and reports whether a controller leads.
// This host's clock may differ from the leader's, so a renewal that does not look recent proves nothing. awaitLeader then
// waits for the next one, as a standby does. standby says whether a replica could take over.
func awaitLeader(ctx context.Context, leases leaseReader, standby bool) (_ *coordinationv1.Lease, led bool, _ error) {
	first, err := readLeaderLease(ctx, leases)
	if err != nil {
		return nil, false, err
	}
	duration := time.Duration(ptr.Deref(first.Spec.LeaseDurationSeconds, 0)) * time.Second
	held := holderOf(first) != ""
	wait := renewalWait
	switch {
	case held && time.Since(renewalOf(first)).Abs() <= duration:
		return first, true, nil
	case held && standby:
		wait += min(duration, maxTakeover) // The standby waits until the Lease has expired.
	case !held && !standby:
		return first, false, nil
	}
	lease := first
	for deadline := time.Now().Add(wait); time.Now().Before(deadline); {
		select {
		case <-ctx.Done():
			return nil, false, ctx.Err()
		case <-time.After(time.Second):
		}
		// An API server may have failed together with the leader, so only the last error counts.
		if lease, err = readLeaderLease(ctx, leases); err == nil && holderOf(lease) != "" && !renewalOf(lease).Equal(renewalOf(first)) {
			return lease, true, nil
		}
	}
	return lease, false, err
}

func readLeaderLease(ctx context.Context, leases leaseReader) (*coordinationv1.Lease, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	lease, err := leases.Get(ctx, election.DefaultSettings().Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return &coordinationv1.Lease{}, nil
	}
	return lease, err
}

func holderOf(l *coordinationv1.Lease) string { return ptr.Deref(l.Spec.HolderIdentity, "") }

func renewalOf(l *coordinationv1.Lease) time.Time {
	return ptr.Deref(l.Spec.RenewTime, metav1.MicroTime{}).Time
}

// replicaFindings reports missing replicas, as after an upgrade to an image that cannot be pulled. The leader keeps working then,
// so nothing else shows it.
func replicaFindings(installed cli.Installation) []installation.Finding {
	if installed.Available >= installed.Replicas {
		return nil
	}
	return []installation.Finding{{
		Status: installation.Weak, What: "replicas in " + installed.Namespace, Remedy: describePods(installed.Namespace),
		Message: fmt.Sprintf("%d of %d replicas are available; without a standby, the leader's own node fails over late or not at all", installed.Available, installed.Replicas),
	}}
}

// describePods returns the command that shows why a replica does not run. If a pod cannot be created, only its ReplicaSet has the error.
func describePods(namespace string) string {
	return "kubectl -n " + namespace + " describe replicasets,pods -l " + cli.OurPods
}

// withCause appends to a finding about the replicas why one of them does not run, if that is known.
func withCause(ctx context.Context, cl *cli.Cluster, installed cli.Installation, f installation.Finding) installation.Finding {
	if cause := cl.WhyReplicaWaits(ctx, installed); cause != "" {
		f.Message += "; " + cause
	}
	return f
}
