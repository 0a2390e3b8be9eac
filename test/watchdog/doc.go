// Package watchdog is `make watchdog`: the real agent on Linux under QEMU, with emulated hardware watchdogs, beside the real
// control plane and controller. Kubelets run outside the machines, and begin and end with their boots.
package watchdog
