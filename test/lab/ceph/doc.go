// Package ceph runs a real Ceph cluster for tests of storage fencing: three monitors and six OSDs that
// store their data in memory. It was written against Ceph 16.2.15 from Debian 12.
//
// The cluster and each [Node] have a network namespace of their own. The namespaces are connected
// only to each other, so each node has its own client address and no traffic reaches the host's
// network. That is also why authentication is off. Creating the namespaces requires root or
// unprivileged user namespaces.
//
// A [Writer] stands for a workload that assumes exclusive use of an [Image]. It uses librbd, not
// the kernel's client. [Image.Check] reports overlapping writers and lost records without
// comparing any clocks.
//
// A [FileSystem] adds a metadata server. Each [Mount] uses libcephfs.
//
// Package csiaddons connects the cluster's blocklist to Kubernetes.
package ceph
