package kube

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// lostWith gives the workloads whose pods these are. What runs on each node, or has finished, is not missed.
func lostWorkloads(pods []corev1.Pod) []fencing.Outage {
	all := map[fencing.Owner]*fencing.Outage{}
	names := map[fencing.Owner][]string{}
	for i := range pods {
		pod := &pods[i]
		if _, static := pod.Annotations[corev1.MirrorPodAnnotationKey]; static || ownedByDaemonSet(pod) || finished(pod) {
			continue
		}
		owner := ownerOf(pod)
		if all[owner] == nil {
			o := &fencing.Outage{Kind: owner.Kind, Namespace: pod.Namespace, Name: strings.TrimPrefix(owner.Name, pod.Namespace+"/"), UID: string(pod.UID)}
			if by := metav1.GetControllerOfNoCopy(pod); by != nil {
				o.UID = string(by.UID)
			}
			if owner.Kind == deployment {
				o.UID = "" // that was its ReplicaSet's
			}
			o.Stays = stays(pod, fencing.NoExecute)
			all[owner] = o
		}
		all[owner].Claims += len(pvcNames(pod))
		names[owner] = append(names[owner], pod.Name)
	}
	lost := make([]fencing.Outage, 0, len(all))
	for owner, o := range all {
		o.Pods = fencing.NamesOf(names[owner])
		lost = append(lost, *o)
	}
	return lost
}

const deployment = "Deployment"

// family is what the names of a workload's pods have in common: cached pods do not say who runs them, which would take
// much memory, and nothing but words for people hangs on it.
type family struct {
	namespace, stem string
	suffix          suffix
}

// suffix is what follows the stem.
type suffix uint8

const (
	// none: there is one pod of that name.
	none suffix = iota
	// ordinal: the pods are numbered.
	ordinal
	// random: five letters, which the API server adds to metadata.generateName (k8s.io/apiserver v0.37.2,
	// pkg/storage/names/generate.go).
	random
	// hashed: a Deployment's ReplicaSet has a hash before that.
	hashed
)

const (
	// randomLength is how many letters those are, and longestName how long a name is that was cut for them.
	randomLength, maxNameLength = 5, 63
	// letters are those that they are chosen from, as those of the hash (k8s.io/apimachinery v0.37.2,
	// pkg/util/rand/rand.go).
	letters = "bcdfghjklmnpqrstvwxz2456789"
)

// familiesOf gives the families that a pod of that name may be of.
func familiesOf(namespace, pod string) (all [3]family) {
	all[0] = family{namespace, pod, none}
	last := strings.LastIndexByte(pod, '-')
	if last > 0 && strings.Trim(pod[last+1:], "0123456789") == "" && !generated(pod, last) {
		all[1] = family{namespace, pod[:last], ordinal}
		return all
	}
	if !generated(pod, last) {
		return all
	}
	stem := strings.TrimSuffix(pod[:len(pod)-randomLength], "-")
	all[1] = family{namespace, stem, random}
	if hash := strings.LastIndexByte(stem, '-'); hash > 0 && strings.Trim(stem[hash+1:], letters) == "" {
		all[2] = family{namespace, stem[:hash], hashed}
	}
	return all
}

// generated tells whether the API server has made up the name's end, after the dash that is its last.
func generated(pod string, dash int) bool {
	at := len(pod) - randomLength
	return at > 0 && (dash == at-1 || len(pod) == maxNameLength) && strings.Trim(pod[at:], letters) == ""
}

// familyOf gives the family of a pod that a workload of that kind runs.
func familyOf(kind, namespace, pod string) family {
	all := familiesOf(namespace, pod)
	depth := 1
	switch kind {
	case "Pod", "StatefulSet": // the next one has the same name
		depth = 0
	case deployment:
		depth = 2
	}
	for all[depth].stem == "" { // whoever runs it names its pods in a way of its own
		depth--
	}
	return all[depth]
}

// Lost is a workload that was lost with a node.
type Lost struct {
	Case, Node string
	fencing.Outage
}

// Replicas counts the pods of workloads as the caches have them, in one pass for all.
func (k *Cluster) Replicas(lost []Lost) []fencing.Replicas {
	found := make([]fencing.Replicas, len(lost))
	sought := map[family][]int{}
	namespaces := map[string]bool{}
	for i, l := range lost {
		found[i].Left = true
		namespaces[l.Namespace] = true
		for _, pod := range l.Pods.First {
			if f := familyOf(l.Kind, l.Namespace, pod); !slices.Contains(sought[f], i) {
				sought[f] = append(sought[f], i)
			}
		}
	}
	for _, o := range k.Pods.GetStore().List() {
		pod, ok := o.(*cachedPod)
		if !ok || !namespaces[pod.namespace] {
			continue
		}
		for _, f := range familiesOf(pod.namespace, pod.name) {
			if len(sought[f]) == 0 {
				continue
			}
			whole := pod.pod()
			for _, i := range sought[f] {
				k.count(&found[i], whole, lost[i].Node)
			}
		}
	}
	return found
}

func (k *Cluster) count(r *fencing.Replicas, pod *corev1.Pod, lostNode string) {
	node := pod.Spec.NodeName
	if node == "" {
		r.Waiting = pod.Name
		return
	}
	n, there := k.Node(node)
	nodeReady := there && IsReady(n)
	runs := podReady(pod) && pod.DeletionTimestamp == nil || pod.Status.Phase == corev1.PodSucceeded
	switch {
	case node == lostNode:
		r.Left = false
	case nodeReady && !runs && !finished(pod) && pod.DeletionTimestamp == nil:
		r.Waiting = pod.Name
	case runs || !nodeReady && !finished(pod):
		r.Others++
	}
	if runs && nodeReady {
		r.Running++
		if !slices.Contains(r.On, node) {
			r.On = append(r.On, node)
		}
	}
}
