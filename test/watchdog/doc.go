// Package watchdog contains the tests of `make watchdog`. They run the real agent on Linux under QEMU, with emulated
// hardware watchdogs, a real control plane and the controller. Each kubelet runs outside its machine, and starts and
// stops with each boot.
package watchdog
