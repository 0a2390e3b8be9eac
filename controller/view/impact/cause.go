package impact

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/nodefence/nodefence/fencing"
)

// Cause identifies why a workload suffers more than a rescheduling. Its values are stable.
type Cause string

// Causes that keep a pod down until its node returns.
const (
	LocalDisk       Cause = "LocalDisk"
	VolumeZone      Cause = "VolumeZone"
	NodeAffinity    Cause = "NodeAffinity"
	Taints          Cause = "Taints"
	HostPort        Cause = "HostPort"
	PodAffinity     Cause = "PodAffinity"
	PodAntiAffinity Cause = "PodAntiAffinity"
	TopologySpread  Cause = "TopologySpread"
	NoCapacity      Cause = "Room"
	barePod         Cause = "BarePod"
	staticPod       Cause = "StaticPod"
	staysOnNode     Cause = "StaysOnNode"
	attachLimit     Cause = "AttachLimit"
	noRestart       Cause = "RunStrategy"
	bareInstance    Cause = "BareInstance"
)

// Causes that apply even if the pods are rescheduled.
const (
	allTogether  Cause = "AllTogether"
	majority     Cause = "Majority"
	violatedPDB  Cause = "Budget"
	displacedPod Cause = "Displaced"
)

// Causes that the model cannot evaluate. See Workload.Unjudged.
const (
	unknownDevices     Cause = "UnknownDevices"
	unknownAttachLimit Cause = "UnknownAttachLimit"
	unknownScheduler   Cause = "UnknownScheduler"
	unknownRestart     Cause = "UnknownRunStrategy"
	unknownController  Cause = "UnknownController"
)

// daemon marks a pod that serves only its node or another pod, and is not reported.
const daemon Cause = "DaemonSet"

// evictable reports whether the pod is deleted from a lost node, so that it no longer counts for
// affinity and spread.
func (c Cause) evictable() bool { return c != staticPod && c != staysOnNode }

// texts has each cause's message, a format for Reason.detail, and its remedy.
var texts = map[Cause]struct{ means, remedy string }{
	LocalDisk:       {"its volume %s is a local disk of the failed node", "Run more replicas to keep copies on other nodes, or use storage that another node can attach."},
	VolumeZone:      {"its volume %s, where no other node remains", "Run replicas in other zones, or use storage that is replicated across zones."},
	NodeAffinity:    {"its node selector or affinity matches no other node%s", "Add the labels to more nodes, or make the rule preferred instead of required."},
	Taints:          {"all other eligible nodes are cordoned or have taints that it does not tolerate%s", "Tolerate the taints of a second node, or remove the taints from that node."},
	HostPort:        {"its host port is in use on every other node%s", "Use a Service instead of hostPort or hostNetwork."},
	PodAffinity:     {"its pod affinity requires pods that run on no other node%s", "Make the pod affinity preferred instead of required."},
	PodAntiAffinity: {"its pod anti-affinity excludes every other node%s", "Make the pod anti-affinity preferred instead of required, or keep one more node than there are replicas."},
	TopologySpread:  {"its topology spread constraint allows no other node, because the failed node still counts as empty%s", "Set nodeTaintsPolicy: Honor, a larger maxSkew, or whenUnsatisfiable: ScheduleAnyway."},
	NoCapacity:      {"no other eligible node has capacity for %s", "Reduce its resource requests to what it uses, raise its priority, or add a node."},
	barePod:         {"no controller recreates it%s", "Manage the pod with a Deployment, StatefulSet or Job."},
	staticPod:       {"it is a static pod of the failed node%s", "Run another instance on a different node."},
	staysOnNode:     {"it tolerates the out-of-service taint, so it is not evicted%s", "Tolerate only the taints that it needs, instead of all taints."},
	attachLimit:     {"every other eligible node has reached its limit of attached volumes%s", "Add a node, or use nodes that can attach more volumes."},
	noRestart:       {"its runStrategy does not restart it, so it stays down even after power is restored%s", "Set spec.runStrategy of the VirtualMachine to Always or RerunOnFailure."},
	bareInstance:    {"no VirtualMachine restarts this instance, so it stays down even after power is restored%s", "Manage it with a VirtualMachine whose runStrategy is Always or RerunOnFailure."},
	allTogether:     {"it loses all its pods at the same time%s", "Run at least 2 replicas on different nodes (topologySpreadConstraints)."},
	majority:        {"if it needs a quorum, it loses it: %s pods remain", "Spread its pods so that no single failure stops half of them."},
	displacedPod:    {"higher-priority pods preempt it on another node%s", "Give it a higher priority, or add a node."},
	violatedPDB:     {"its PodDisruptionBudget %s", "Run more replicas, or spread them. A PodDisruptionBudget cannot prevent a power loss."},

	unknownDevices:     {"cannot judge whether another node has the devices that it claims%s", "Check that another node has matching free devices: kubectl get resourceslices"},
	unknownAttachLimit: {"cannot judge whether another node can attach its volumes, because the CSINodes were not read%s", "Allow listing csinodes, as the role nodefence-impact does."},
	unknownScheduler:   {"cannot judge where it would run, because it uses %s", "Drain its node once to check that it can run elsewhere."},
	unknownRestart:     {"cannot judge whether it restarts, because its runStrategy could not be determined%s", "Allow listing virtualmachines and virtualmachineinstances, as the role nodefence-impact does. Only Always and RerunOnFailure restart."},
	unknownController:  {"cannot judge whether and when its %s replaces the pod", "Check how the controller handles a deleted pod. For a Job, see backoffLimit, podFailurePolicy and podReplacementPolicy."},
}

// Reason is a Cause with its explanation.
type Reason struct {
	Cause Cause `json:"cause"`
	// Pods is the number of pods affected.
	Pods int `json:"pods"`
	// Message explains the cause, and Remedy what the workload's owner can change.
	Message string `json:"message"`
	Remedy  string `json:"remedy"`
	// Estimated is set if the result is uncertain, such as when it depends on the scheduling order.
	Estimated bool `json:"estimated,omitempty"`

	detail string
}

func (r *Reason) fillText() {
	r.Message = fmt.Sprintf(texts[r.Cause].means, r.detail)
	r.Remedy = texts[r.Cause].remedy
}

// immovableCause returns why a pod cannot move regardless of other nodes, or "" if it can.
func immovableCause(p *corev1.Pod, owner fencing.Owner) Cause {
	switch owner.Kind {
	case "DaemonSet":
		return daemon
	case "Node":
		return staticPod
	case "Pod":
		if p.Labels["kubevirt.io"] == "hotplug-disk" { // it only attaches volumes for a virt-launcher pod
			return daemon
		}
		return barePod
	}
	if toleratedFor(p.Spec.Tolerations, &outOfService, 0) == forever {
		return staysOnNode
	}
	return ""
}

// describe formats requests as they appear in a manifest.
func (s *Snapshot) describe(requests []amount) string {
	var words []string
	for _, a := range requests {
		switch name := s.resources[a.column]; name {
		case corev1.ResourceCPU:
			words = append(words, "cpu "+resource.NewMilliQuantity(a.n, resource.DecimalSI).String())
		case corev1.ResourcePods:
		default:
			words = append(words, string(name)+" "+resource.NewQuantity(a.n, formatOf(name)).String())
		}
	}
	if len(words) == 0 {
		return "one more pod"
	}
	slices.Sort(words)
	return strings.Join(words, ", ")
}

func formatOf(name corev1.ResourceName) resource.Format {
	if name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage {
		return resource.BinarySI
	}
	return resource.DecimalSI
}
