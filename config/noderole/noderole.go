// Package noderole lists the labels with which Kubernetes distributions mark their control plane nodes.
package noderole

// A power-off must not endanger these components (S7). kubeadm, OpenShift, RKE2 and Talos name their
// static pods after them.
const (
	Etcd      = "etcd"
	APIServer = "kube-apiserver"
)

// Label is the key of a node label, and the component that runs on a node with that label.
type Label struct{ Key, Component string }

// Labels is sorted by component, with the most common label of each first.
var Labels = []Label{
	{"node-role.kubernetes.io/control-plane", APIServer},
	{"node-role.kubernetes.io/master", APIServer},       // until Kubernetes 1.24
	{"node-role.kubernetes.io/controlplane", APIServer}, // RKE
	{"node.kubernetes.io/microk8s-controlplane", APIServer},
	{"node-role.kubernetes.io/etcd", Etcd},    // K3s, RKE and RKE2, which can have dedicated etcd nodes
	{"node-role.kubernetes.io/arbiter", Etcd}, // OpenShift
}

// Of returns a node's first label for each component that it runs. A worker has none.
func Of(labels map[string]string) (found []Label) {
	for _, l := range Labels {
		if _, has := labels[l.Key]; has && (len(found) == 0 || found[len(found)-1].Component != l.Component) {
			found = append(found, l)
		}
	}
	return found
}
