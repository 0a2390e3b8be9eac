package kube

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/controller/kube/ownerkind"
	"github.com/nodefence/nodefence/fencing"
)

// maxPeers bounds the pods that are read to find one pod's peers.
const maxPeers = 500

// ReplicaCounts counts the pods that do the same work as a waiting pod. The zero value means that they are unknown.
type ReplicaCounts struct {
	// Total includes the waiting pod.
	Running, Total int
	// Unschedulable is set if the scheduler has found no node for that pod.
	Unschedulable bool
	// Tied is set if the counts are of workloads that are each tied to one node, like Rook's OSDs, and not of one workload's replicas.
	Tied bool
}

// Unscheduled reports whether the cache has the pod without a node.
func (k *Cluster) Unscheduled(namespace, name string) bool {
	p, ok := Lookup[*cachedPod](k.Pods.GetStore(), namespace+"/"+name)
	return ok && p.node == ""
}

// ReplicaCountsOf reads the peers of a pod that replaces one on the failed node.
func (k *Cluster) ReplicaCountsOf(ctx context.Context, namespace, name, failed string) (ReplicaCounts, error) {
	pod, err := k.readPod(ctx, namespace, name)
	if pod == nil {
		return ReplicaCounts{}, err
	}
	app := applicationOf(pod)
	list, err := k.Client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: app.String(), Limit: maxPeers})
	if err != nil {
		return ReplicaCounts{}, fmt.Errorf("list the peers of pod %s/%s: %w", namespace, name, err)
	}
	if list.Continue != "" {
		return ReplicaCounts{}, nil
	}
	counts := k.countReplicas(pod, list.Items)
	host := tiedTo(pod)
	onFailed := host == failed || host == cmp.Or(k.nodeOrEmpty(failed).Labels[corev1.LabelHostname], failed)
	if counts.Running == 0 && onFailed && len(app) > 0 {
		counts = k.countTied(pod, list.Items)
	}
	counts.Unschedulable = slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Reason == corev1.PodReasonUnschedulable
	})
	return counts, nil
}

func (k *Cluster) countReplicas(pod *corev1.Pod, all []corev1.Pod) (counts ReplicaCounts) {
	owner := OwnerOf(pod)
	for i := range all {
		p := &all[i]
		// An operator's resource may own pods with different roles, which it names differently.
		sameRole := ownerkind.IsStatefulSet(owner.Kind) || familyOf(owner.Kind, "", p.Name) == familyOf(owner.Kind, "", pod.Name)
		if OwnerOf(p) != owner || !sameRole || finished(p) || p.DeletionTimestamp != nil {
			continue
		}
		counts.Total++
		if k.available(p) {
			counts.Running++
		}
	}
	return counts
}

func (k *Cluster) countTied(pod *corev1.Pod, all []corev1.Pod) ReplicaCounts {
	found, running := map[fencing.Owner]bool{OwnerOf(pod): true}, map[fencing.Owner]bool{}
	for i := range all {
		p := &all[i]
		sameWork := labels.Equals(applicationOf(p), applicationOf(pod)) && (ofRook(pod) || tiedRole(p) == tiedRole(pod))
		if tiedTo(p) == "" || ownerKind(p) != ownerKind(pod) || !sameWork {
			continue
		}
		found[OwnerOf(p)] = true
		if k.available(p) {
			running[OwnerOf(p)] = true
		}
	}
	return ReplicaCounts{Running: len(running), Total: len(found), Tied: true}
}

// nameIndex matches the number or final letter that distinguishes equal workloads.
var nameIndex = regexp.MustCompile(`\d+|-[a-z]$`)

// tiedRole returns the name of a tied pod's workload without its node and index. Labels alone do not show that two databases have the same data.
func tiedRole(p *corev1.Pod) string {
	return nameIndex.ReplaceAllString(strings.ReplaceAll(OwnerOf(p).Name, tiedTo(p), ""), "")
}

func ofRook(p *corev1.Pod) bool { return strings.HasPrefix(p.Labels["app"], "rook-ceph-") }

func (k *Cluster) available(p *corev1.Pod) bool {
	return serves(p) && p.DeletionTimestamp == nil && IsReady(k.nodeOrEmpty(p.Spec.NodeName))
}

// applicationOf returns the labels that identify a pod's application, its installation and its component, or nil if none names
// the application.
func applicationOf(p *corev1.Pod) labels.Set {
	const prefix = "app.kubernetes.io/"
	if p.Labels["app"] == "" && p.Labels[prefix+"name"] == "" {
		return nil
	}
	keys := []string{"app", "release", "component", prefix + "name", prefix + "component", prefix + "part-of"}
	if !ofRook(p) { // Rook calls each daemon an instance.
		keys = append(keys, prefix+"instance")
	}
	app := labels.Set{}
	for _, key := range keys {
		if value := p.Labels[key]; value != "" {
			app[key] = value
		}
	}
	return app
}

// tiedTo returns the only host name or node name that a pod's selector or affinity permits, or "".
func tiedTo(p *corev1.Pod) string {
	if host := p.Spec.NodeSelector[corev1.LabelHostname]; host != "" {
		return host
	}
	if p.Spec.Affinity == nil || p.Spec.Affinity.NodeAffinity == nil {
		return ""
	}
	required := p.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if required == nil || len(required.NodeSelectorTerms) != 1 {
		return ""
	}
	term := required.NodeSelectorTerms[0]
	for _, r := range slices.Concat(term.MatchExpressions, term.MatchFields) {
		namesNode := r.Key == corev1.LabelHostname || r.Key == metav1.ObjectNameField
		if namesNode && r.Operator == corev1.NodeSelectorOpIn && len(r.Values) == 1 {
			return r.Values[0]
		}
	}
	return ""
}
