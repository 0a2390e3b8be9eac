// Package controlplane runs the real Kubernetes control plane without containers: etcd,
// kube-apiserver, kube-controller-manager, kube-scheduler, the CSI attacher, and real kubelets with
// a fake runtime. Everything listens on loopback, writes to one temporary directory, and ends with
// Stop or with the parent process.
//
// The tests need the controllers that react to the taint. Fake clientsets and envtest run none, and
// kind and minikube need a container engine. Each kubelet has the identity and boot ID of a simulated
// machine: killing it is a power loss, and suspending it is a hang. Volumes are directories.
//
// The kubelet is always built from source, because a ready-made one needs root and a container runtime,
// and a stand-in would not run the real volume manager or heartbeats. The build is a nested module,
// which keeps the replace directives of k8s.io/kubernetes out of the main one.
//
// Package test/internal/programs finds or builds the binaries. Neither package imports anything
// from the product.
package controlplane
