package detectors

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Cluster API sets these on a resource that it creates from a template (sigs.k8s.io/cluster-api
// v1.14.2, controllers/external).
const (
	clusterGroup = "cluster.x-k8s.io"
	clusterLabel = clusterGroup + "/cluster-name"
)

// machineOwner returns the Cluster API Machine that owns the resource, or nil.
func (r remediation) machineOwner() *metav1.OwnerReference {
	for _, owner := range r.GetOwnerReferences() {
		if owner.Kind == "Machine" && strings.HasPrefix(owner.APIVersion, clusterGroup+"/") {
			return &owner
		}
	}
	return nil
}

// machine holds the Machine fields that identify its node. They are the same in v1beta1 and
// v1beta2.
type machine struct{ cluster, node, providerID, systemUUID string }

func readMachine(u *unstructured.Unstructured) machine {
	text := func(path ...string) string {
		s, _, _ := unstructured.NestedString(u.Object, path...) // A value of another type matches no Node.
		return s
	}
	return machine{
		cluster: text("spec", "clusterName"), providerID: text("spec", "providerID"),
		node: text("status", "nodeRef", "name"), systemUUID: text("status", "nodeInfo", "systemUUID"),
	}
}

// mismatch returns why the Machine does not belong to n, which may be nil, or "" if it does. Node
// names, and provider IDs derived from them, repeat across clusters (S3).
func (m machine) mismatch(cluster string, n *corev1.Node) string {
	switch {
	case m.cluster != cluster:
		return "the Machine does not belong to the Cluster " + cluster
	case n == nil:
		return "the Machine's status.nodeRef does not name a Node in the cluster that nodefence manages"
	case m.providerID == "" || m.providerID != n.Spec.ProviderID:
		return fmt.Sprintf("the Machine and the Node %s do not have the same spec.providerID", n.Name)
	case m.systemUUID != n.Status.NodeInfo.SystemUUID:
		return fmt.Sprintf("the Machine and the Node %s do not have the same status.nodeInfo.systemUUID", n.Name)
	}
	return ""
}
