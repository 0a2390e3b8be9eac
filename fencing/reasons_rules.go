package fencing

// Rule returns the safety rule, such as "S3", that keeps the verdict from being Off. For Off it
// returns the rule of the proof.
func (v Verdict) Rule() string {
	switch v.Kind {
	case VerdictSuspended:
		return "S12"
	case Misidentified:
		return "S3"
	case Contradicted:
		return "S11"
	case Running, VerdictOff:
		return "S1"
	}
	return reasonTable[v.Reason].doubtRule.or("S2")
}

// Rule returns the safety rule that holds the case. It is empty if the hold only reports a lack of
// progress, as for most verdicts.
func (h Hold) Rule() string { return reasonTable[h.Reason].holdRule.or("") }

// Rule returns the safety rule, other than the proof, that governs the action, or "" if there is
// none.
func (k ActionKind) Rule() string {
	//exhaustive:enforce
	switch k {
	case ActionTaint, ActionNotReady, ActionForceDelete, ActionRenewTaint, ActionCompleteTaint:
		return "S4"
	case ActionPowerOff, ActionPowerOn:
		return "S5"
	case ActionUntaint:
		return "S10"
	case ActionDeleteNode:
		return "S15"
	case ActionFenceStorage, ActionLiftStorage:
		return "S19"
	case ActionAskNeighbours:
		return "S6"
	case ActionRead, ActionAlert:
	}
	return ""
}

// Rule returns the safety rule by which a case enters the state, or "" for the initial states.
func (s CaseState) Rule() string {
	//exhaustive:enforce
	switch s {
	case PoweringOffMachine:
		return "S5"
	case Tainting, Tainted:
		return "S4"
	case Recovering, Untainting, Closed:
		return "S10"
	case Distrusted:
		return "S11"
	case NoCase, Suspected:
	}
	return ""
}
