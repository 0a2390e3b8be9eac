package message

import "github.com/nodefence/nodefence/fencing"

// remedyWithoutMachines is the advice for a storm in which nodefence would refuse a manual confirmation for every node.
var remedyWithoutMachines = fencing.ReasonStorm.RemedyWhenHealthy("")

// WithStormRemedy returns the notice with fencing.Storm.Remedy. If that is empty, the advice has no command.
func (n Notice) WithStormRemedy(remedy string) Notice {
	n.Remedy = remedy
	if remedy == "" && n.Entry.Reason == fencing.ReasonStorm {
		n.Remedy = remedyWithoutMachines
	}
	return n
}

// NamesMachines reports whether a storm's notice offers a manual confirmation for particular machines.
func (n Notice) NamesMachines() bool { return n.Remedy != "" && n.Remedy != remedyWithoutMachines }
