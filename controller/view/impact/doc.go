// Package impact estimates what a power loss of some nodes would disrupt: which workloads go down,
// which of them cannot run elsewhere until the nodes return, and why.
//
// A Snapshot collects the cluster's objects, and Lose reschedules the pods of the lost nodes one at
// a time. It follows the filters of the Kubernetes scheduler (k8s.io/kubernetes v1.37.2,
// pkg/scheduler/framework/plugins), and uses k8s.io/component-helpers where that implements a
// filter. docs/development/design.md explains why it does not use the scheduler itself.
//
// The package does no I/O and reads no clock.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package impact
