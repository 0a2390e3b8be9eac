// Package lab simulates machines for tests. Each machine has a power state, a boot time, an identity and an
// operating system that can be killed.
//
// A [Machine] is the ground truth. The subpackages simulate BMCs, hypervisors and cloud APIs, whose readings may
// be late, wrong or missing. The machine's [History] records what really happened, so a test can check nodefence's
// conclusions against it: for example, that the machine was continuously off before its node was tainted.
//
// The package must not import fencing, providers or controller, because it would then share the bugs that it
// should detect. Protocols belong in the subpackages. The package does not depend on Kubernetes either: a caller
// connects a machine to a kubelet by implementing [OS].
//
// Machines use the time package, so they run in virtual time inside a testing/synctest bubble. Create and close a
// machine in the same bubble.
package lab
