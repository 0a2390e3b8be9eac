package impact

import (
	"cmp"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/component-helpers/resource"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
)

// demand is what a pod requires of its node. Most pods of a cluster share a few demands.
type demand struct {
	// spec has only the fields that affect scheduling.
	spec     corev1.PodSpec
	requests []amount
	ports    []hostPort
	// selected matches the nodes that its selector and affinity allow, tolerated those whose taints
	// it tolerates, and fitting those with capacity for it before any loss.
	selected, tolerated, fitting *nodeFilter
}

// nodeFilter is a node predicate with a lazily cached result. Equal predicates share one
// nodeFilter.
type nodeFilter struct {
	meets func(*node) bool
	nodes nodeSet
}

func (s *Snapshot) filter(key string, meets func(*node) bool) *nodeFilter {
	if s.filters[key] == nil {
		s.filters[key] = &nodeFilter{meets: meets}
	}
	return s.filters[key]
}

// matching returns the nodes that pass a filter.
func (s *Snapshot) matching(c *nodeFilter) nodeSet {
	if c.nodes == nil {
		c.nodes = newNodeSet(len(s.nodes))
		for i := range s.nodes {
			if s.nodes[i].object != nil && c.meets(&s.nodes[i]) {
				c.nodes.add(int32(i))
			}
		}
	}
	return c.nodes
}

// template groups the pods that no scheduling rule can distinguish.
type template struct {
	*demand
	namespace string
	labels    labels.Set
	pods      []int32
	rules     *podRules
}

// template returns the shared template of a pod.
func (s *Snapshot) template(p *corev1.Pod) *template {
	spec := trimSpec(&p.Spec)
	dropDeviceRequests(&spec, p.Status.ExtendedResourceClaimStatus)
	key := fingerprint(&spec)
	d := s.demands[key]
	if d == nil {
		d = &demand{spec: spec, ports: portsOf(&spec)}
		d.requests = append(s.amounts(resource.PodRequests(&corev1.Pod{Spec: spec}, resource.PodResourcesOptions{})), amount{podCount, 1})
		d.selected = s.filter("selected "+fingerprint(&corev1.PodSpec{NodeSelector: spec.NodeSelector, Affinity: nodeAffinityOf(&spec)}), selectedBy(&spec))
		d.tolerated = s.filter("tolerated "+fingerprint(&corev1.PodSpec{Tolerations: spec.Tolerations}), toleratedBy(&spec))
		d.fitting = s.filter(fmt.Sprint("roomy ", d.requests), func(n *node) bool { return fits(n.free, d.requests) })
		s.demands[key] = d
	}
	key += fingerprint(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Labels: p.Labels}})
	t := s.templates[key]
	if t == nil {
		t = &template{demand: d, namespace: p.Namespace, labels: p.Labels}
		s.templates[key] = t
	}
	return t
}

// fingerprint returns a map key that is equal for equal objects.
func fingerprint(o interface{ Marshal() ([]byte, error) }) string {
	b, err := o.Marshal()
	if err != nil {
		panic(err) // marshalling into memory cannot fail
	}
	return string(b)
}

func trimSpec(p *corev1.PodSpec) corev1.PodSpec {
	slim := corev1.PodSpec{
		NodeSelector: p.NodeSelector, Tolerations: p.Tolerations, TopologySpreadConstraints: p.TopologySpreadConstraints,
		Priority: p.Priority, PreemptionPolicy: p.PreemptionPolicy, Overhead: p.Overhead, Resources: p.Resources,
		SchedulerName: p.SchedulerName,
		Containers:    trimContainers(p.Containers), InitContainers: trimContainers(p.InitContainers),
	}
	// Only the presence of these matters, and their names would keep pods from sharing a demand.
	if len(p.ResourceClaims) > 0 {
		slim.ResourceClaims = []corev1.PodResourceClaim{{}}
	}
	if p.SchedulingGroup != nil {
		slim.SchedulingGroup = &corev1.PodSchedulingGroup{}
	}
	if a := p.Affinity; a != nil {
		slim.Affinity = &corev1.Affinity{}
		if a.NodeAffinity != nil {
			slim.Affinity.NodeAffinity = &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution}
		}
		if a.PodAffinity != nil {
			slim.Affinity.PodAffinity = &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution}
		}
		if a.PodAntiAffinity != nil {
			slim.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution}
		}
	}
	return slim
}

// dropDeviceRequests replaces the extended resources that Dynamic Resource Allocation supplies with
// a resource claim, because the Nodes need not list them as allocatable.
func dropDeviceRequests(slim *corev1.PodSpec, claim *corev1.PodExtendedResourceClaimStatus) {
	if claim == nil {
		return
	}
	slim.ResourceClaims = []corev1.PodResourceClaim{{}}
	for _, containers := range [][]corev1.Container{slim.InitContainers, slim.Containers} {
		for i := range containers {
			r := &containers[i].Resources
			r.Requests = maps.Clone(r.Requests)
			for _, m := range claim.RequestMappings {
				delete(r.Requests, corev1.ResourceName(m.ResourceName))
			}
		}
	}
}

// trimContainers keeps only requests, host ports and the restart policy that marks a sidecar.
func trimContainers(all []corev1.Container) []corev1.Container {
	slim := make([]corev1.Container, 0, len(all))
	for i := range all {
		c := corev1.Container{Resources: corev1.ResourceRequirements{Requests: all[i].Resources.Requests}, RestartPolicy: all[i].RestartPolicy}
		for _, p := range all[i].Ports {
			if p.HostPort > 0 {
				c.Ports = append(c.Ports, corev1.ContainerPort{HostPort: p.HostPort, HostIP: p.HostIP, Protocol: p.Protocol})
			}
		}
		slim = append(slim, c)
	}
	return slim
}

// hostPort is a node port that only one pod can bind.
type hostPort struct {
	ip       string
	protocol corev1.Protocol
	port     int32
}

// portsOf returns the host ports of the containers and sidecars. Other init containers do not count
// (k8s.io/kubernetes v1.37.2, pkg/scheduler/util, GetHostPorts).
func portsOf(p *corev1.PodSpec) (ports []hostPort) {
	add := func(c *corev1.Container) {
		for _, port := range c.Ports {
			ports = append(ports, hostPort{cmp.Or(port.HostIP, anyAddress), cmp.Or(port.Protocol, corev1.ProtocolTCP), port.HostPort})
		}
	}
	for i := range p.InitContainers {
		if c := &p.InitContainers[i]; ptr.Deref(c.RestartPolicy, "") == corev1.ContainerRestartPolicyAlways {
			add(c)
		}
	}
	for i := range p.Containers {
		add(&p.Containers[i])
	}
	return ports
}

const anyAddress = "0.0.0.0"

func (p hostPort) conflicts(o hostPort) bool {
	return p.port == o.port && p.protocol == o.protocol && (p.ip == o.ip || p.ip == anyAddress || o.ip == anyAddress)
}

func nodeAffinityOf(p *corev1.PodSpec) *corev1.Affinity {
	if p.Affinity == nil || p.Affinity.NodeAffinity == nil {
		return nil
	}
	return &corev1.Affinity{NodeAffinity: p.Affinity.NodeAffinity}
}

// selectedBy returns a predicate for the pod's node selector and required node affinity.
func selectedBy(p *corev1.PodSpec) func(*node) bool {
	required := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: *p})
	return func(n *node) bool {
		allowed, err := required.Match(n.object)
		return allowed && err == nil
	}
}

// toleratedBy returns a predicate for the nodes whose taints and cordon the pod tolerates.
func toleratedBy(p *corev1.PodSpec) func(*node) bool {
	tolerations := p.Tolerations
	return func(n *node) bool {
		if n.object.Spec.Unschedulable && !corev1helpers.TolerationsTolerateTaint(klog.Background(), tolerations, &cordoned, false) {
			return false
		}
		_, found := corev1helpers.FindMatchingUntoleratedTaint(klog.Background(), n.object.Spec.Taints, tolerations, blocksScheduling, false)
		return !found
	}
}

var cordoned = corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}

func blocksScheduling(t *corev1.Taint) bool {
	return t.Effect == corev1.TaintEffectNoSchedule || t.Effect == corev1.TaintEffectNoExecute
}
