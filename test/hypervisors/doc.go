// Package hypervisors tests the libvirt, Proxmox, Nutanix and vSphere drivers against a model of the truth.
//
// Each seed moves one virtual machine among three hosts in virtual time, while hosts slow down, fail and return. The real
// driver reads the platform's simulator at random times, and sometimes during a change. The test checks these properties:
//
//   - No reading is Off while a boot of the machine runs, or can resume, on any host. Each exception quotes the driver's
//     limitations.
//   - A stopped machine reads Off once all hosts respond, unless it is saved, is transient, or may have moved to an unlisted host.
//   - A dead host does not block a machine that the driver saw on another host throughout.
//   - A machine that stops after a clean periodic check reads Off.
//   - On libvirt, a power-on starts the machine only where it last ran.
//
// A failure prints its events. To repeat it, run go test ./test/hypervisors -run TestSeeds/libvirt-15 -seeds 16.
package hypervisors
