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

// Snapshot is a cluster as the judgement needs it. It keeps a few hundred bytes of each pod and nothing of the objects
// themselves. Objects are added in any order; after the first question none may be.
type Snapshot struct {
	nodes            []node
	byName           map[string]int32
	pods             []pod
	demands          map[string]*demand
	templates        map[string]*template
	workloads        map[fencing.Owner]*workload
	volumes          map[string]volume // by the claim that each is bound to, as NAMESPACE/NAME
	volumeTopologies map[string]*volumeTopology
	budgets          map[string][]*budget // by namespace
	// namespaces are their labels, which rules about pods may ask for.
	namespaces map[string]labels.Set
	columns    map[corev1.ResourceName]int
	resources  []corev1.ResourceName
	released   map[string]Recovery
	terms      termIndex
	topologies map[string]*topology
	filters    map[string]*nodeFilter
	scopes     map[scopeKey]*scope
	// least is the lowest priority of all pods.
	minPriority int32
	// present are the nodes that have a Node object; nil until all is known.
	present nodeSet
}

// NewSnapshot gives one of an empty cluster.
func NewSnapshot() *Snapshot {
	s := &Snapshot{
		byName: map[string]int32{}, demands: map[string]*demand{}, templates: map[string]*template{}, workloads: map[fencing.Owner]*workload{},
		budgets: map[string][]*budget{}, volumes: map[string]volume{}, volumeTopologies: map[string]*volumeTopology{}, namespaces: map[string]labels.Set{},
		columns: map[corev1.ResourceName]int{}, released: map[string]Recovery{}, topologies: map[string]*topology{}, filters: map[string]*nodeFilter{}, scopes: map[scopeKey]*scope{}, minPriority: math.MaxInt32,
	}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourcePods} {
		s.column(name)
	}
	return s
}

// The columns that each node has.
const (
	cpu = iota
	memory
	podCount
)

// column gives the place of a resource in a node's amounts.
func (s *Snapshot) column(name corev1.ResourceName) int {
	at, known := s.columns[name]
	if !known {
		at = len(s.columns)
		s.columns[name] = at
		s.resources = append(s.resources, name)
	}
	return at
}

// amount is how much of a resource is asked for: thousandths of a core, bytes, or a number.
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

// node is a Node with what is on it.
type node struct {
	// object has the name, the labels and the taints.
	object *corev1.Node
	// has and used are what it can give and what its pods ask for; free is set when all is known.
	allocatable, used []amount
	free              []int64
	ports             []hostPort
	pods              []int32
}

// AddNode takes a Node in.
func (s *Snapshot) AddNode(n *corev1.Node) {
	at := s.node(n.Name)
	s.nodes[at].object = &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels}, Spec: corev1.NodeSpec{Taints: n.Spec.Taints, Unschedulable: n.Spec.Unschedulable}}
	s.nodes[at].allocatable = s.amounts(n.Status.Allocatable)
}

// node gives the index of a node, which may be known by its pods alone.
func (s *Snapshot) node(name string) int32 {
	at, known := s.byName[name]
	if !known {
		at = int32(len(s.nodes))
		s.byName[name] = at
		s.nodes = append(s.nodes, node{})
	}
	return at
}

// AddNamespace takes a namespace's labels in.
func (s *Snapshot) AddNamespace(n *corev1.Namespace) { s.namespaces[n.Name] = n.Labels }

// Release says that nodefence lets a node's workloads go when its machine has lost its power, and how long that takes.
func (s *Snapshot) Release(node string, r Recovery) { s.released[node] = r }

// budget is a PodDisruptionBudget.
type budget struct {
	name             string
	selector         labels.Selector
	healthy, desired int
}

// AddBudget takes a PodDisruptionBudget in.
func (s *Snapshot) AddBudget(b *policyv1.PodDisruptionBudget) {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil {
		return // it covers nothing: Kubernetes cannot read it either
	}
	s.budgets[b.Namespace] = append(s.budgets[b.Namespace], &budget{b.Name, selector, int(b.Status.CurrentHealthy), int(b.Status.DesiredHealthy)})
}

// pod is one that runs on a node, or is about to.
type pod struct {
	name     string
	node     int32
	template *template
	workload *workload // nil for one whose successor runs already
	// claims are those of its volumes, as NAMESPACE/NAME.
	claims []string
	// fate is what is certain without a look at other nodes.
	immovable Cause
}

// workload is what runs pods.
type workload struct {
	fencing.Owner
	pods []int32
}

// AddPod takes a pod in, and what runs it. One that has ended, or is on no node, takes no room.
func (s *Snapshot) AddPod(p *corev1.Pod, owner fencing.Owner) {
	if p.Spec.NodeName == "" || p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded {
		return
	}
	added := pod{name: p.Name, node: s.node(p.Spec.NodeName), template: s.template(p), immovable: immovableCause(p, owner)}
	for i := range p.Spec.Volumes {
		// An ephemeral volume goes with its pod, and the next one gets a new one.
		if claim := p.Spec.Volumes[i].PersistentVolumeClaim; claim != nil {
			added.claims = append(added.claims, p.Namespace+"/"+claim.ClaimName)
		}
	}
	s.minPriority = min(s.minPriority, priority(added.template))
	at := int32(len(s.pods))
	if p.DeletionTimestamp == nil || !generatesPodNames(owner) {
		if owner.Kind == "Node" { // a static pod: the others of its kind are named after their nodes
			owner = fencing.Owner{Kind: "StaticPod", Name: p.Namespace + "/" + strings.TrimSuffix(p.Name, "-"+p.Spec.NodeName)}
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
	// What a running pod was given may differ from what its successor asks for.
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

// renamed tells whether the next pod has another name, and so does not wait until the last one is gone.
func generatesPodNames(owner fencing.Owner) bool {
	switch owner.Kind {
	case "Deployment", "ReplicaSet", "ReplicationController", "Job":
		return true
	}
	return false
}

// settle works out what follows from all objects together, once.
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
	}
	s.terms.build(s)
}
