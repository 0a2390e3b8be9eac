package storagefence

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// A Ceph client connects to a random monitor, and keeps the address at which that monitor sees it. csi-addons reports the
// address of one connection, and the volumes use others. The report is therefore complete only if all monitors see the node
// at the same address. On an overlay network they do not, because a host reaches its own pods through another interface.

const (
	// addressesAnnotation on a Node lists every address from which the node can reach Ceph, or is onlyReported.
	addressesAnnotation = "nodefence.io/storage-addresses"
	// onlyReported states that the node has only the address that csi-addons reports.
	onlyReported = "single"

	monitorSelector = "app=rook-ceph-mon"
)

// network is where the monitors of a Ceph cluster run.
type network uint8

const (
	unknownNetwork network = iota
	hostNetwork
	// podNetwork includes Multus, and a cluster with monitors on both networks.
	podNetwork
)

// readNetwork finds a cluster's monitors. Rook uses their namespace as the cluster's ID.
func readNetwork(ctx context.Context, client typedcorev1.PodsGetter, cluster string) (network, error) {
	if len(validation.IsDNS1123Label(cluster)) > 0 {
		return unknownNetwork, nil
	}
	monitors, err := client.Pods(cluster).List(ctx, metav1.ListOptions{LabelSelector: monitorSelector})
	switch {
	case err != nil:
		return unknownNetwork, fmt.Errorf("list the Ceph monitors in namespace %s: %w", cluster, err)
	case len(monitors.Items) == 0:
		return unknownNetwork, nil
	case slices.ContainsFunc(monitors.Items, func(p corev1.Pod) bool { return !p.Spec.HostNetwork }):
		return podNetwork, nil
	}
	return hostNetwork, nil
}

// allAddresses returns every client address that the node can have, as sorted CIDRs, or why they are not known (S19).
// reported has the addresses that csi-addons has reported in this boot, and must not be empty.
func allAddresses(n *corev1.Node, monitors network, reported []string) (cidrs []string, why string) {
	for _, cidr := range reported {
		if _, ok := singleAddress(cidr); !ok {
			return nil, fmt.Sprintf("%q is not a single client address", fencing.Truncate(cidr, 64))
		}
	}
	switch stated := strings.TrimSpace(n.Annotations[addressesAnnotation]); {
	case stated != "" && stated != onlyReported:
		return statedAddresses(stated, reported)
	case len(reported) > 1:
		why = "its client address has changed in this boot (" + strings.Join(reported, " ") + ")"
	case stated == onlyReported:
		return reported, ""
	case monitors == podNetwork:
		why = "Ceph's monitors run on the pod network"
	case monitors == unknownNetwork:
		why = "nodefence cannot tell which network Ceph's monitors use"
	case !isOnlyInternalIP(n, reported[0]):
		why = reported[0] + " is not the node's only InternalIP"
	default:
		return reported, ""
	}
	return nil, "a fence could miss one of the node's client addresses, because " + why + "; list them in the Node's annotation " + addressesAnnotation
}

// statedAddresses parses the annotation's list, which must include every reported address.
func statedAddresses(list string, reported []string) (cidrs []string, why string) {
	const annotation = "the annotation " + addressesAnnotation
	for field := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		addr, err := netip.ParseAddr(field)
		if err != nil {
			addr, _ = singleAddress(field)
		}
		addr = addr.Unmap()
		if !addr.IsGlobalUnicast() || addr.Zone() != "" {
			return nil, fmt.Sprintf("%s must be %q or a list of unicast IP addresses, but contains %q", annotation, onlyReported, fencing.Truncate(field, 64))
		}
		cidrs = append(cidrs, netip.PrefixFrom(addr, addr.BitLen()).String())
	}
	if len(cidrs) > maxAddresses {
		return nil, fmt.Sprintf("%s lists more than %d addresses", annotation, maxAddresses)
	}
	for _, cidr := range reported {
		if !overlap(cidrs, []string{cidr}) {
			return nil, annotation + " omits " + cidr + ", which csi-addons has reported in this boot"
		}
	}
	return union(cidrs, reported), ""
}

// isOnlyInternalIP reports whether the address is the node's InternalIP, and the node has no other in that IP family.
func isOnlyInternalIP(n *corev1.Node, cidr string) (is bool) {
	want, _ := singleAddress(cidr)
	for _, a := range n.Status.Addresses {
		addr, err := netip.ParseAddr(a.Address)
		if err != nil || a.Type != corev1.NodeInternalIP || addr.Is4() != want.Is4() {
			continue
		}
		if addr != want {
			return false
		}
		is = true
	}
	return is
}

// union returns the distinct elements of both lists, sorted.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
