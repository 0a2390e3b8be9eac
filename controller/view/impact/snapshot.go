package impact

import (
	"math"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/component-helpers/resource"

	"github.com/nodefence/nodefence/fencing"
)

// Snapshot is a compact model of a cluster. It keeps a few hundred bytes per pod and none of the
// original objects. Add objects in any order, but not after the first call of Lose or LoseEach.
type Snapshot struct {
	nodes            []node
	byName           map[string]int32
	pods             []pod
	demands          map[string]*demand
	templates        map[string]*template
	workloads        map[fencing.Owner]*workload
	volumes          map[string]*volume // by the bound claim, as NAMESPACE/NAME
	volumeTopologies map[string]*volumeTopology
	pdbs             map[string][]*disruptionBudget // by namespace
	// namespaces holds the labels that namespace selectors match.
	namespaces map[string]labels.Set
	columns    map[corev1.ResourceName]int
	resources  []corev1.ResourceName
	recoveries map[string]Recovery
	terms      termIndex
	topologies map[string]*topology
	filters    map[string]*nodeFilter
	scopes     map[scopeKey]*scope
	// instances has the KubeVirt VirtualMachineInstances by NAMESPACE/NAME.
	instances map[string]instance
	// attachLimitsKnown is set once a CSINode has been added.
	attachLimitsKnown bool
	// minPriority is the lowest priority of any pod.
	minPriority int32
	// present holds the nodes that have a Node object. It is nil until buildIndexes runs.
	present nodeSet
}

// NewSnapshot returns an empty Snapshot.
func NewSnapshot() *Snapshot {
	s := &Snapshot{
		byName: map[string]int32{}, demands: map[string]*demand{}, templates: map[string]*template{}, workloads: map[fencing.Owner]*workload{},
		pdbs: map[string][]*disruptionBudget{}, volumes: map[string]*volume{}, volumeTopologies: map[string]*volumeTopology{}, namespaces: map[string]labels.Set{},
		instances: map[string]instance{},
		columns:   map[corev1.ResourceName]int{}, recoveries: map[string]Recovery{}, topologies: map[string]*topology{}, filters: map[string]*nodeFilter{}, scopes: map[scopeKey]*scope{}, minPriority: math.MaxInt32,
	}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourcePods} {
		s.column(name)
	}
	return s
}

// The resource columns that every node has.
const (
	cpu = iota
	memory
	podCount
)

// column returns the index of a resource in node.free, allocating one if needed.
func (s *Snapshot) column(name corev1.ResourceName) int {
	at, known := s.columns[name]
	if !known {
		at = len(s.columns)
		s.columns[name] = at
		s.resources = append(s.resources, name)
	}
	return at
}

// amount is a quantity of one resource, in millicores, bytes or units.
type amount struct {
	column int
	n      int64
}

func (s *Snapshot) amounts(list corev1.ResourceList) []amount {
	all := make([]amount, 0, len(list))
	for name, q := range list {
		n := q.Value()
		if name == corev1.ResourceCPU {
			n = q.MilliValue()
		}
		if n > 0 {
			all = append(all, amount{s.column(name), n})
		}
	}
	return all
}

// node is a Node and the pods on it.
type node struct {
	// object has only the name, labels, taints and cordon. It is nil if only pods name the node.
	object *corev1.Node
	// used is the sum of the pods' requests. buildIndexes computes free.
	allocatable, used []amount
	free              []int64
	ports             []hostPort
	pods              []int32
	// attachLimits has the limit of each CSI driver. volumes lists the CSI volumes in use.
	attachLimits map[string]int
	volumes      []*volume
}

// AddNode adds a Node.
func (s *Snapshot) AddNode(n *corev1.Node) {
	at := s.node(n.Name)
	s.nodes[at].object = &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels}, Spec: corev1.NodeSpec{Taints: n.Spec.Taints, Unschedulable: n.Spec.Unschedulable}}
	s.nodes[at].allocatable = s.amounts(n.Status.Allocatable)
}

// node returns the index of a node, allocating one if needed.
func (s *Snapshot) node(name string) int32 {
	at, known := s.byName[name]
	if !known {
		at = int32(len(s.nodes))
		s.byName[name] = at
		s.nodes = append(s.nodes, node{})
	}
	return at
}

// AddNamespace adds a namespace's labels.
func (s *Snapshot) AddNamespace(n *corev1.Namespace) { s.namespaces[n.Name] = n.Labels }

// SetRecovery records that nodefence would taint the node after a power loss, and how long failover
// takes.
func (s *Snapshot) SetRecovery(node string, r Recovery) { s.recoveries[node] = r }

// disruptionBudget is a PodDisruptionBudget.
type disruptionBudget struct {
	name             string
	selector         labels.Selector
	healthy, desired int
}

// AddPDB adds a PodDisruptionBudget.
func (s *Snapshot) AddPDB(b *policyv1.PodDisruptionBudget) {
	s.pdbs[b.Namespace] = append(s.pdbs[b.Namespace], &disruptionBudget{b.Name, selectorOf(b.Spec.Selector), int(b.Status.CurrentHealthy), int(b.Status.DesiredHealthy)})
}

// pod is a pod that is bound to a node and has not finished.
type pod struct {
	name     string
	node     int32
	template *template
	workload *workload // nil if the pod is terminating and already replaced
	// claims lists its PersistentVolumeClaims as NAMESPACE/NAME, and "" for an inline disk.
	// ephemeral lists the claims that are recreated with the pod.
	claims, ephemeral []string
	// immovable is why the pod cannot move, regardless of other nodes. It is empty if the pod can.
	immovable Cause
}

// workload is the controller of some pods.
type workload struct {
	fencing.Owner
	pods []int32
	// shownKind replaces Kind in the result, if set.
	shownKind string
	// restartKnown is set for a virtual machine whose restart policy was read.
	restartKnown bool
}

// AddPod adds a pod and its controller. It ignores finished and unscheduled pods.
func (s *Snapshot) AddPod(p *corev1.Pod, owner fencing.Owner) {
	if p.Spec.NodeName == "" || p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded {
		return
	}
	added := pod{name: p.Name, node: s.node(p.Spec.NodeName), template: s.template(p), immovable: immovableCause(p, owner)}
	added.claims, added.ephemeral = claimsOf(p)
	s.minPriority = min(s.minPriority, priority(added.template))
	at := int32(len(s.pods))
	if p.DeletionTimestamp == nil || !generatesPodNames(owner) {
		if owner.Kind == "Node" { // a static pod, whose name ends with that of its node
			owner = fencing.Owner{Kind: "StaticPod", Name: p.Namespace + "/" + strings.TrimSuffix(p.Name, "-"+p.Spec.NodeName)}
		}
		if owner.Kind == kindInstance { // a virt-launcher pod; the instance has its VirtualMachine's name
			owner.Kind = kindVirtualMachine
		}
		added.workload = s.workloads[owner]
		if added.workload == nil {
			added.workload = &workload{Owner: owner}
			s.workloads[owner] = added.workload
		}
		added.workload.pods = append(added.workload.pods, at)
	}
	added.template.pods = append(added.template.pods, at)
	s.pods = append(s.pods, added)
	n := &s.nodes[added.node]
	n.pods = append(n.pods, at)
	n.ports = append(n.ports, added.template.ports...)
	// After a resize, a running pod's resources may differ from its replacement's requests.
	options := resource.PodResourcesOptions{UseStatusResources: true, InPlacePodLevelResourcesVerticalScalingEnabled: true}
	for _, a := range s.amounts(resource.PodRequests(p, options)) {
		n.use(a)
	}
	n.use(amount{podCount, 1})
}

func (n *node) use(a amount) {
	for i := range n.used {
		if n.used[i].column == a.column {
			n.used[i].n += a.n
			return
		}
	}
	n.used = append(n.used, a)
}

// generatesPodNames reports whether a replacement gets a new name, so that it need not wait until
// the old pod is gone.
func generatesPodNames(owner fencing.Owner) bool {
	switch owner.Kind {
	case "Deployment", "ReplicaSet", "ReplicationController", "Job":
		return true
	}
	return false
}

// buildIndexes computes, once, the state that depends on all objects.
func (s *Snapshot) buildIndexes() {
	if s.present != nil {
		return
	}
	s.present = s.matching(&nodeFilter{meets: func(*node) bool { return true }})
	for i := range s.nodes {
		n := &s.nodes[i]
		n.free = make([]int64, len(s.columns))
		for _, a := range n.allocatable {
			n.free[a.column] += a.n
		}
		for _, a := range n.used {
			n.free[a.column] -= a.n
		}
		for _, at := range n.pods {
			n.volumes = union(n.volumes, s.csiVolumes(&s.pods[at]))
		}
	}
	s.resolveVirtualMachines()
	s.terms.build(s)
}
