// Package controlplane builds and runs the real Kubernetes control plane without containers: etcd,
// kube-apiserver, kube-controller-manager, kube-scheduler, the CSI attacher, and real kubelets with
// a fake runtime. Everything listens on loopback, writes to one temporary directory, and ends with
// Stop or with the parent process.
//
// The binaries are built once, into a cache outside the tree. The package imports nothing from
// nodefence.
package controlplane
