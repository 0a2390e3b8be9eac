package check

import "github.com/nodefence/nodefence/fencing"

// The check offers repairs. It never advises disabling a guard, pausing a node or discarding a machine's recorded identity, because
// each would make the check pass by removing protection.

// useConfirmMode is the alternative for a machine that only cannot be powered off.
const useConfirmMode = "move the node to a group in Confirm mode, in which a machine that hangs does not fail over until you power it off."

// repairs replace the reasons' general remedies.
var repairs = map[fencing.Reason]string{
	fencing.ReasonUnreachable:       "Correct the machine's address, or restore the power and the network connection of its BMC or provider.",
	fencing.ReasonClaimed:           fencing.ReasonClaimed.RemedyWhenHealthy("") + " To see the claim, run: kubectl get fencingmachines -o wide",
	fencing.ReasonForbidden:         fencing.ReasonForbidden.RemedyWhenHealthy("") + " If the account only cannot power the machine off, you can instead " + useConfirmMode,
	fencing.ReasonLocalDisks:        "To keep the data on the local disks, " + useConfirmMode,
	fencing.ReasonWrongMachine:      fencing.ReasonWrongMachine.FirstStep("") + " If you have replaced or rebuilt the machine, see docs/maintenance.md.",
	fencing.ReasonIdentityUnproved:  fencing.ReasonIdentityUnproved.FirstStep("") + " If it reports none, see docs/providers/README.md#identity.",
	fencing.ReasonChassisUnreadable: fencing.ReasonChassisUnreadable.FirstStep(""),
}

// repair returns the check's remedy for the nodes that have a reason. Its commands name the node if there is only one.
func repair(reason fencing.Reason, nodes []string) string {
	if text, replaced := repairs[reason]; replaced {
		return text
	}
	if len(nodes) == 1 {
		return reason.RemedyWhenHealthy(nodes[0])
	}
	return reason.RemedyWhenHealthy("")
}
