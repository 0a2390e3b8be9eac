package cli

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// NodeUUIDs holds the names of Nodes by system UUID, in any byte order.
type NodeUUIDs map[string][]string

// UUIDsOf indexes the Nodes.
func UUIDsOf(nodes []corev1.Node) NodeUUIDs {
	u := NodeUUIDs{}
	for i := range nodes {
		u.Add(nodes[i].Name, nodes[i].Status.NodeInfo.SystemUUID)
	}
	return u
}

// Add records a Node's UUID, unless that is missing or a placeholder.
func (u NodeUUIDs) Add(node, uuid string) {
	if key := fencing.UUIDKey(uuid); key != "" {
		u[key] = append(u[key], node)
	}
}

// UsedByOtherNode reports whether another Node has the UUID.
func (u NodeUUIDs) UsedByOtherNode(node, uuid string) bool {
	return slices.ContainsFunc(u[fencing.UUIDKey(uuid)], func(name string) bool { return name != node })
}
