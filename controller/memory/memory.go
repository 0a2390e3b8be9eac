// Package memory is what the leader remembers of nodes and their machines, and what became of them. Nothing in it asks
// anybody: decisions find here at once what is known.
package memory

// Memory is all of it.
type Memory struct {
	// Cases are the open ones, as they were last stored.
	Cases *Cases
	// Machines are as they are stored for the next leader.
	Machines *Machines
	// Statements has the record of each management path.
	Statements *Statements
	// Deprecated: use Statements.
	Watched *Watched
	// Mailbox has the answers of machines that no stored decision has taken in yet.
	Mailbox *Mailbox
	// Nodes counts who is well, and Renewals knows when each kubelet last spoke.
	Nodes    *NodeHealth
	Renewals *Renewals
	// Planned are the nodes of which a later look is planned, and Line those that wait for a place in the budget.
	Planned *Planned
	Line    *WaitList
}

// New gives a memory without anything in it. uidOf gives the UID of the Node of that name, if there is one.
func New(uidOf func(node string) (uid string, there bool)) *Memory {
	machines := NewMachines()
	return &Memory{
		Cases: newCases(), Machines: machines, Watched: newWatched(), Mailbox: newMailbox(),
		Statements: newStatements(func(node string) map[string]Statement {
			uid, there := uidOf(node)
			if !there {
				return map[string]Statement{}
			}
			return machines.statements(node, uid)
		}),
		Nodes: newNodeHealth(), Renewals: newRenewals(), Planned: newPlanned(), Line: newWaitList(),
	}
}
