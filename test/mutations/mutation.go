package main

// mutation disables one check of a safety rule. what names the check, and must match its row in
// results.md.
type mutation struct {
	rule, what string
	edits      []edit
}

func (m mutation) name() string { return m.rule + " " + m.what }

// edit replaces old with new in a file, which must contain old exactly once.
type edit struct{ file, old, new string }

// caseForgets returns an edit after which a case ignores a possible BMC restart if the reading e meets the condition.
// It affects only Decide. An edit of pathFile also changes what the controller remembers from before the case, which Check trusts.
func caseForgets(condition string) edit {
	const record = "history.setRecord(record.after(p, s, e, o.Node, o.Lease))"
	return edit{streakFile, record, record + "\nif " + condition + " { history.TroubleAt = record.TroubleAt }"}
}

const (
	streakFile        = "fencing/evidence_offproof.go"
	checkFile         = "fencing/check.go"
	proofFile         = "fencing/check_proof.go"
	combineFile       = "fencing/verdict_combine.go"
	verdictFile       = "fencing/verdict.go"
	stepsFile         = "fencing/decide_suspected.go"
	caseFile          = "fencing/case.go"
	decideFile        = "fencing/decide.go"
	statefulFile      = "fencing/decide_stateful.go"
	detachFile        = "fencing/decide_detach.go"
	holdFile          = "fencing/decide_hold.go"
	budgetFile        = "fencing/guard_budget.go"
	outageFile        = "fencing/guard_outage.go"
	nodesFile         = "controller/memory/nodes.go"
	startsFile        = "fencing/evidence_boot.go"
	neighboursFile    = "fencing/evidence_neighbours.go"
	quorumFile        = "fencing/guard_quorum.go"
	recoveryFile      = "fencing/decide_untaint.go"
	contradictionFile = "fencing/verdict_contradiction.go"
	pathFile          = "fencing/evidence_path.go"
	heartbeatFile     = "fencing/evidence_heartbeat.go"
	powerOnFile       = "fencing/decide_poweron.go"
	powerOffFile      = "fencing/decide_poweroff.go"
	checkOnFile       = "fencing/check_poweron.go"
	electionFile      = "controller/leader/election/election.go"
	finalCheckFile    = "controller/finalcheck.go"
	taintFile         = "controller/kube/taint.go"
	recordFile        = "controller/store.go"
	// Operators' requests.
	manualFile        = "fencing/verdict_manual.go"
	checkRequestsFile = "fencing/check_requests.go"

	checkBudgetFile = "fencing/check_guards.go"
)
