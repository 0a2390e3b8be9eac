package drill

import "strings"

// fault is what the user does to the machine. It must be announced, because the evidence cannot tell: a pulled plug looks like
// a power loss with an unreachable BMC, but only one of them is expected to be held.
type fault string

const (
	powerLoss fault = "power-loss"
	hang      fault = "hang"
	unplug    fault = "unplug"
)

var faults = []string{string(powerLoss), string(hang), string(unplug)}

var instructions = map[fault]string{
	powerLoss: `Now cut the power of NODE. Choose "Force Off" in its BMC's web interface, or force the virtual
machine to stop. Do not shut it down gracefully, and leave it off until the drill tells you.`,
	hang: `Now hang NODE. The kubelet makes a kernel panic reboot the machine, so turn that off first. As root
on the node, stop kdump if it is enabled, and then run:

  echo 0 > /proc/sys/kernel/panic; echo c > /proc/sysrq-trigger

Do not reset the machine until the drill tells you.`,
	unplug: `Now pull all power cords of NODE, so that its BMC loses power too. Leave them out until the drill
tells you.`,
}

// metal3PowerLoss replaces a "Force Off", which the baremetal-operator would undo.
const metal3PowerLoss = `Now cut the power of NODE through Metal3, which would undo a "Force Off" in the BMC. In the
management cluster, run this for the node's BareMetalHost:

  kubectl -n NAMESPACE annotate baremetalhost HOST reboot.metal3.io/nodefence='{"mode":"hard"}'

Leave the annotation until the drill tells you.`

// instructions says how to cause the fault.
func (f *forecast) instructions(node string) string {
	text := instructions[f.fault]
	if f.metal3 && f.fault == powerLoss {
		text = metal3PowerLoss
	}
	return strings.ReplaceAll(text, "NODE", node)
}

// repair says how to bring the machine back if nodefence does not.
func (f *forecast) repair(poweredOff bool) string {
	switch {
	case f.fault == unplug:
		return "plug the machine in, and power it on"
	case f.fault == hang && !poweredOff:
		return "reset the machine"
	case f.metal3:
		return "power the machine on: remove the annotation reboot.metal3.io/nodefence from its BareMetalHost, whose spec.online must be true"
	}
	return "power the machine on"
}
