package fencing

// ActionKind is the type of an Action.
type ActionKind uint8

// The actions. All but Read, Alert and AskNeighbours change a node, its machine or its storage. Check verifies each of
// those again just before it is carried out.
const (
	// ActionRead queries the machine.
	ActionRead ActionKind = iota + 1
	// ActionPowerOff cuts the machine's power.
	ActionPowerOff
	// ActionPowerOn starts a machine that nodefence powered off.
	ActionPowerOn
	// ActionTaint applies the out-of-service taint.
	ActionTaint
	// ActionUntaint removes the case's taint.
	ActionUntaint
	// ActionNotReady sets the Node's Ready condition to Unknown.
	ActionNotReady
	// ActionForceDelete deletes the tainted node's terminating pods without a grace period, or its stateful pods if the taint is deferred.
	// Just before a deferred taint, it deletes the stateful pods that are terminating.
	ActionForceDelete
	// ActionDeleteNode deletes the Node of a machine that is permanently off.
	ActionDeleteNode
	// ActionAlert notifies operators.
	ActionAlert
	// ActionAskNeighbours queries the machines of healthy nodes on the same management path.
	ActionAskNeighbours
	// ActionFenceStorage creates the fences in Case.Storage that have not been seen yet.
	ActionFenceStorage
	// ActionLiftStorage lifts the fences in Case.Storage.
	ActionLiftStorage
	// ActionRenewTaint changes the time of the case's taint, so that Kubernetes retries its evictions.
	ActionRenewTaint
	// ActionCompleteTaint changes the effect of a deferred taint to NoExecute, so that Kubernetes starts to evict.
	ActionCompleteTaint
)

var actionNames = [...]string{"", "Read", "PowerOff", "PowerOn", "Taint", "Untaint", "NotReady", "ForceDelete", "DeleteNode", "Alert", "AskNeighbours", "FenceStorage", "LiftStorage", "RenewTaint", "CompleteTaint"}

// String returns the action's name.
func (k ActionKind) String() string { return enumName(actionNames[:], uint8(k), "ActionKind") }

// Action is one thing to do after the case has been stored.
type Action struct {
	Kind ActionKind
	// Provider is set only for ActionRead, ActionAskNeighbours, ActionPowerOff and ActionPowerOn.
	Provider string
	// Alert is set only for ActionAlert.
	Alert Entry
	// Deferred is set if ActionTaint applies a deferred taint (TaintFacts.Deferred), or ActionForceDelete acts under or just before one.
	Deferred bool `json:"Deferred,omitzero"`
}
