package rehearsal

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// inspectPort finds out whether powerOff.whenSilent can apply to the node. It does not probe the port, because only the
// leader's view of the network counts.
func (col *collector) inspectPort(n *corev1.Node) {
	_, err := col.prober.Ports.Usable(n)
	switch checked := col.prober.Ports.Checked(n); {
	case err != nil:
		col.collected.portProblem = err.Error()
	case checked != nil && checked.Address == "":
		col.collected.portProblem = "the periodic check of its kubelet's port has failed"
	}
}

// fencesSilentHost reports whether the simulated hang silences a port that nodefence probes.
func (c *Collected) fencesSilentHost() bool {
	return c.Policy.PowerOffWhenSilent && c.Policy.Mode == fencing.Fence && c.portProblem == ""
}
