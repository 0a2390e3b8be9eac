package message

import "github.com/nodefence/nodefence/fencing"

// WithStormRemedy returns the notice with fencing.Storm.Remedy. If that is empty, the advice has no command.
func (n Notice) WithStormRemedy(remedy string) Notice {
	n.Remedy = remedy
	n.namesMachines = remedy != ""
	if remedy == "" && n.Entry.Reason == fencing.ReasonStorm {
		n.Remedy = fencing.ReasonStorm.RemedyWhenHealthy("")
	}
	return n
}

// NamesMachines reports whether a storm's notice offers a manual confirmation for particular machines.
func (n Notice) NamesMachines() bool { return n.namesMachines }
