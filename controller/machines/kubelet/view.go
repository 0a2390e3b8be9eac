package kubelet

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// clusterView is what a probe must know about the other nodes. It is immutable. The probes of one second share a view, so that an
// outage does not multiply the cost of reading every Node.
type clusterView struct {
	takenAt time.Time
	nodes   int
	byIP    map[netip.Addr]owners
	// byCertificate is keyed by the certificates that the periodic check has seen.
	byCertificate map[string]owners
	// healthy has enough healthy nodes to choose any node's references. Verified nodes come first, and the controller's is left out.
	healthy []*corev1.Node
}

// owners holds up to two nodes that have an address or a certificate, which is enough to show that it is shared.
type owners []*corev1.Node

func (o owners) with(n *corev1.Node) owners {
	if len(o) == 2 || slices.Contains(o, n) {
		return o
	}
	return append(o, n)
}

// viewWithin returns a view of the cached Nodes that is younger than maxAge.
func (p *Ports) viewWithin(maxAge time.Duration) *clusterView {
	p.viewMu.Lock()
	defer p.viewMu.Unlock()
	if now := p.Clock.Now(); p.view == nil || now.Sub(p.view.takenAt).Abs() >= maxAge {
		p.view = p.takeView(now)
	}
	return p.view
}

func (p *Ports) takeView(now time.Time) *clusterView {
	all := p.Kube.Nodes.GetStore().List()
	v := &clusterView{takenAt: now, nodes: len(all), byIP: make(map[netip.Addr]owners, len(all)), byCertificate: make(map[string]owners, len(all))}
	var verified, others []*corev1.Node
	for _, o := range all {
		n, ok := o.(*corev1.Node)
		if !ok {
			continue
		}
		for _, a := range n.Status.Addresses {
			if ip := parseIP(a); ip.IsValid() {
				v.byIP[ip] = v.byIP[ip].with(n)
			}
		}
		checked := p.Checked(n)
		if checked != nil {
			v.byCertificate[checked.Certificate] = v.byCertificate[checked.Certificate].with(n)
		}
		switch {
		case n.Name == p.OwnNode, p.Memory.Nodes.NeighbourState(n.Name).Down:
		case checked != nil && checked.Address != "":
			verified = firstByName(verified, n)
		default:
			others = firstByName(others, n)
		}
	}
	v.healthy = slices.Concat(verified, others)
	return v
}

// firstByName adds n to a sorted list. It keeps one node more than maxReferences, because a node is not its own reference.
func firstByName(sorted []*corev1.Node, n *corev1.Node) []*corev1.Node {
	i, _ := slices.BinarySearchFunc(sorted, n, func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) })
	sorted = slices.Insert(sorted, i, n)
	return sorted[:min(len(sorted), maxReferences+1)]
}

// addressOf returns the node's kubelet address, at an IP that no other node has.
func (v *clusterView) addressOf(n *corev1.Node) (netip.AddrPort, error) {
	var rivals []*corev1.Node
	for _, a := range n.Status.Addresses {
		rivals = append(rivals, v.byIP[parseIP(a)]...)
	}
	return addressOf(n, rivals)
}

// identifies reports whether the certificate is the node's alone. Other nodes would have a proxy's or a cloned certificate too.
func (v *clusterView) identifies(certificate string, n *corev1.Node) bool {
	return certificate != "" && !slices.ContainsFunc(v.byCertificate[certificate], func(other *corev1.Node) bool { return other.Name != n.Name })
}

// references returns the addresses of a few healthy nodes other than n.
func (v *clusterView) references(n *corev1.Node) (addresses []netip.AddrPort) {
	others := slices.DeleteFunc(slices.Clone(v.healthy), func(other *corev1.Node) bool { return other.Name == n.Name })
	for _, other := range others[:min(len(others), maxReferences)] {
		if address, err := v.addressOf(other); err == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}
