package csiaddons

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
)

// The durations of ceph-csi's blocklist entries.
const (
	// FenceDuration is the duration of a NetworkFence's entry: five years.
	FenceDuration = 157784760 * time.Second
	// AutoFenceDuration is the duration of the entry that ceph-csi adds with --enable-fencing when
	// it detaches a volume from an out-of-service node: three years.
	AutoFenceDuration = 94670856 * time.Second
	// CoolDown is how old such an entry must be before ceph-csi removes it.
	CoolDown = 5 * time.Minute
)

// Blocklist is the blocklist of a Ceph cluster. *ceph.Cluster implements it.
type Blocklist interface {
	// AddToBlocklist succeeds if the range has an entry already, but does not change its expiry.
	AddToBlocklist(ctx context.Context, cidr string, duration time.Duration) error
	RemoveFromBlocklist(ctx context.Context, cidr string) error
	// BlocklistedFor returns the time until an entry expires, or zero if there is none.
	BlocklistedFor(ctx context.Context, cidr string) (time.Duration, error)
}

// Cluster is an entry in ceph-csi's configuration.
type Cluster struct {
	FSID      string
	Blocklist Blocklist
}

// Driver is an installation of ceph-csi.
type Driver struct {
	Client dynamic.Interface
	// Name is the CSI driver's name.
	Name string
	// Namespace contains the driver's Secret, DaemonSet and CSIAddonsNodes.
	Namespace string
	// Clusters are the Ceph clusters, by clusterID.
	Clusters map[string]Cluster
	// EnableFencing is ceph-csi's --enable-fencing. It lets PublishNode remove blocklist entries.
	EnableFencing bool
}

// CreateClass creates a NetworkFenceClass for a cluster, and the Secret that it refers to.
func (d *Driver) CreateClass(ctx context.Context, name, clusterID string) error {
	if err := d.ensureNamespace(ctx); err != nil {
		return err
	}
	secret := &corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Name: name},
		StringData: map[string]string{"userID": "csi-rbd-provisioner", "userKey": "unused"},
	}
	if err := ensure(ctx, d.Client.Resource(secrets).Namespace(d.Namespace), secret); err != nil {
		return err
	}
	// The real controller's finalizer is omitted, because nothing here would remove it.
	class := &networkFenceClass{
		TypeMeta:   metav1.TypeMeta{APIVersion: groupVersion.String(), Kind: "NetworkFenceClass"},
		ObjectMeta: metav1.ObjectMeta{Name: name},
	}
	class.Spec.Provisioner = d.Name
	class.Spec.Parameters = map[string]string{clusterIDKey: clusterID, secretNameKey: secret.Name, secretNamespaceKey: d.Namespace}
	return ensure(ctx, d.Client.Resource(NetworkFenceClasses), class)
}

func (d *Driver) ensureNamespace(ctx context.Context) error {
	return ensure(ctx, d.Client.Resource(namespaces), &corev1.Namespace{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"},
		ObjectMeta: metav1.ObjectMeta{Name: d.Namespace},
	})
}

// rpcError formats an error as gRPC does. The controller copies the text into the status.
func rpcError(code string, err error) error {
	return fmt.Errorf("rpc error: code = %s desc = %w", code, err)
}

// request is what the controller sends to the sidecar.
type request struct {
	secret    secretReference
	clusterID string
	cidrs     []string
}

// cluster returns the cluster that a request selects. The Secret must exist, but is not used.
func (d *Driver) cluster(ctx context.Context, r request) (Cluster, error) {
	if _, err := d.Client.Resource(secrets).Namespace(r.secret.Namespace).Get(ctx, r.secret.Name, metav1.GetOptions{}); err != nil {
		return Cluster{}, rpcError("InvalidArgument", err)
	}
	if len(r.cidrs) == 0 {
		return Cluster{}, rpcError("InvalidArgument", errors.New("CIDR block cannot be empty"))
	}
	if r.clusterID == "" {
		return Cluster{}, rpcError("InvalidArgument", errors.New("missing or empty clusterID"))
	}
	cluster, found := d.Clusters[r.clusterID]
	if !found {
		return Cluster{}, rpcError("Internal", fmt.Errorf("failed to get monitors for clusterID %[1]q: missing configuration for cluster ID %[1]q", r.clusterID))
	}
	return cluster, nil
}

// setFenced adds or removes the request's ranges in order, and stops at the first error. It does
// not wait for the OSDs and reads nothing back.
func (d *Driver) setFenced(ctx context.Context, r request, fenced bool) error {
	cluster, err := d.cluster(ctx, r)
	if err != nil {
		return err
	}
	for _, cidr := range r.cidrs {
		if fenced {
			if err := cluster.Blocklist.AddToBlocklist(ctx, cidr, FenceDuration); err != nil {
				return rpcError("Internal", fmt.Errorf("failed to fence CIDR block %q: failed to add blocklist range %q: %w", r.cidrs, cidr, err))
			}
		} else if err := cluster.Blocklist.RemoveFromBlocklist(ctx, cidr); err != nil {
			return rpcError("Internal", fmt.Errorf("failed to unfence CIDR block %q: failed to remove blocklist range %q: %w", r.cidrs, cidr, err))
		}
	}
	return nil
}

// fenceClient is GetFenceClients on the node whose address is cidr.
func (d *Driver) fenceClient(ctx context.Context, class *networkFenceClass, cidr string) (clientDetail, error) {
	cluster, err := d.cluster(ctx, request{secret: class.secret(), clusterID: class.Spec.Parameters[clusterIDKey], cidrs: []string{cidr}})
	if err != nil {
		return clientDetail{}, err
	}
	if d.EnableFencing {
		if err := autoUnfence(ctx, cluster.Blocklist, cidr); err != nil {
			return clientDetail{}, rpcError("Internal", fmt.Errorf("failed to unfence client: %w", err))
		}
	}
	return clientDetail{ID: cluster.FSID, CIDRs: []string{cidr}}, nil
}

// autoUnfence removes an entry that ceph-csi considers its own. ceph-csi checks only the remaining duration, and
// ignores taints, boot IDs and NetworkFences.
func autoUnfence(ctx context.Context, blocklist Blocklist, cidr string) error {
	remaining, err := blocklist.BlocklistedFor(ctx, cidr)
	switch {
	case err != nil:
		return err
	case remaining == 0 || remaining > AutoFenceDuration:
		return nil
	case remaining > AutoFenceDuration-CoolDown:
		return fmt.Errorf("blocklist entry %q is still in cool-down period", cidr)
	}
	return blocklist.RemoveFromBlocklist(ctx, cidr)
}
