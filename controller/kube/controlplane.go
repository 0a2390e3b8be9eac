package kube

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/config/noderole"
	"github.com/nodefence/nodefence/fencing"
)

// roleIndex indexes nodes and pods by control plane component.
const roleIndex = "role"

const (
	etcd      = noderole.Etcd
	apiServer = noderole.APIServer
)

// namespacesOf returns the namespaces in which a component's static pods may be.
func namespacesOf(component string) []string {
	if component == etcd || component == apiServer {
		return []string{metav1.NamespaceSystem, "openshift-" + component}
	}
	return []string{metav1.NamespaceSystem}
}

// rolesOf returns the components that a node's labels name.
func rolesOf(n *corev1.Node) (roles []string) {
	for _, l := range noderole.Of(n.Labels) {
		roles = append(roles, l.Component)
	}
	return roles
}

func nodeRoles(o any) ([]string, error) {
	if n, ok := o.(*corev1.Node); ok {
		return rolesOf(n), nil
	}
	return nil, nil
}

// podRole returns fencingDriver, the component that a static pod runs, or "". The kubelet annotates
// a mirror pod and appends the node's name to its name.
func podRole(p *corev1.Pod) string {
	if enablesFencing(p) {
		return fencingDriver
	}
	if _, static := p.Annotations[corev1.MirrorPodAnnotationKey]; !static {
		return ""
	}
	for _, role := range []string{etcd, apiServer} {
		if p.Name == role+"-"+p.Spec.NodeName && slices.Contains(namespacesOf(role), p.Namespace) {
			return role
		}
	}
	return ""
}

func podRoles(o any) ([]string, error) {
	if p, ok := o.(*cachedPod); ok && p.role.Value() != "" {
		return []string{p.role.Value()}, nil
	}
	return nil, nil
}

func podReady(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// ControlPlane lists the control plane's nodes by name.
type ControlPlane struct {
	Nodes map[string]bool
	// etcd and apiServers map each node that runs the component to the component's readiness.
	etcd, apiServers map[string]bool
	// labelled has the nodes with the etcd role label.
	labelled map[string]bool
}

// ControlPlane finds the control plane from its static pods, or else from node labels.
func (k *Cluster) ControlPlane() ControlPlane {
	nodes := k.Nodes.GetIndexer()
	pods := k.Pods.GetIndexer()
	p := ControlPlane{Nodes: map[string]bool{}, etcd: namesByRole(pods, etcd), apiServers: namesByRole(pods, apiServer)}
	servers := namesByRole(nodes, apiServer)
	p.labelled = namesByRole(nodes, etcd)
	for _, names := range []map[string]bool{p.etcd, p.apiServers, servers, p.labelled} {
		for n := range names {
			p.Nodes[n] = true
		}
	}
	if len(p.apiServers) == 0 {
		p.apiServers = servers
	}
	if len(p.etcd) == 0 {
		p.etcd = p.labelled
	}
	if len(p.etcd) == 0 {
		p.etcd = p.Nodes
	}
	return p
}

// Quorum returns the state of the control plane without node. healthy reports on another node.
func (p ControlPlane) Quorum(node string, healthy func(node string) bool) fencing.QuorumFacts {
	q := fencing.QuorumFacts{Members: len(p.etcd)}
	if _, member := p.etcd[node]; !member {
		q.Members++ // Its static pod may have disappeared with its kubelet.
		q.WithoutEtcd = len(p.labelled) > 0 && !p.labelled[node]
	}
	for _, n := range slices.Sorted(maps.Keys(p.Nodes)) {
		switch {
		case n == node:
			continue
		case !healthy(n):
			q.Busy = cmp.Or(q.Busy, n)
			continue
		}
		if p.etcd[n] {
			q.HealthyMembers++
		}
		if p.apiServers[n] {
			q.APIServers++
		}
	}
	return q
}

func namesByRole(indexer cache.Indexer, role string) map[string]bool {
	names := map[string]bool{}
	objs, err := indexer.ByIndex(roleIndex, role)
	if err != nil {
		return names // An empty result blocks the power-off.
	}
	for _, o := range objs {
		switch o := o.(type) {
		case *corev1.Node:
			names[o.Name] = true
		case *cachedPod:
			names[o.node] = o.ready
		}
	}
	return names
}
