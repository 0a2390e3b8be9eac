// Package ownerkind distinguishes the owners whose behaviour nodefence knows from foreign owners, which have the same kind in
// another API group. For example, Volcano's Job reuses the names of its pods, and Kubernetes' Job does not.
package ownerkind

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// knownGroups maps each known kind to its API group. DaemonSet is absent because its pods are pinned to their nodes in any group,
// and MachineHealthCheck because both OpenShift and Cluster API define it.
var knownGroups = map[string]string{
	"Node":                             "",
	"Pod":                              "",
	"ReplicationController":            "",
	"Deployment":                       "apps",
	"ReplicaSet":                       "apps",
	"StatefulSet":                      "apps",
	"Job":                              "batch",
	"VirtualMachine":                   "kubevirt.io",
	"VirtualMachineInstance":           "kubevirt.io",
	"VirtualMachineInstanceReplicaSet": "kubevirt.io",
	"ShareManager":                     "longhorn.io",
	"NodeHealthCheck":                  "remediation.medik8s.io",
}

// Of returns an owner's kind, or "" for nil. A foreign owner's kind includes its group, as in Job.batch.volcano.sh, so it equals
// no known kind, even in the pod cache or in a stored case. A reference that names no group is never foreign.
func Of(owner *metav1.OwnerReference) string {
	if owner == nil {
		return ""
	}
	kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind()
	if group, known := knownGroups[kind.Kind]; known && kind.Group != group {
		return kind.String()
	}
	return owner.Kind
}

// WithoutGroup removes any API group from a result of Of.
func WithoutGroup(kind string) string {
	kind, _, _ = strings.Cut(kind, ".")
	return kind
}

// IsStatefulSet reports whether a result of Of is a StatefulSet of any API group. The pods of each have state and stable names.
func IsStatefulSet(kind string) bool { return WithoutGroup(kind) == "StatefulSet" }
