package main

// mutation is a rule switched off.
type mutation struct {
	rule, what string
	edits      []edit
}

// edit replaces the one place of a file that reads old.
type edit struct{ file, old, new string }

const (
	streakFile        = "fencing/streak.go"
	checkFile         = "fencing/check.go"
	proofFile         = "fencing/check_proof.go"
	combineFile       = "fencing/combine.go"
	verdictFile       = "fencing/verdict.go"
	stepsFile         = "fencing/steps.go"
	caseFile          = "fencing/case.go"
	decideFile        = "fencing/decide.go"
	detachFile        = "fencing/detach.go"
	holdFile          = "fencing/hold.go"
	budgetFile        = "fencing/budget.go"
	stormFile         = "fencing/storm.go"
	startsFile        = "fencing/starts.go"
	neighboursFile    = "fencing/neighbours.go"
	quorumFile        = "fencing/quorum.go"
	recoveryFile      = "fencing/recovery.go"
	contradictionFile = "fencing/contradiction.go"
	pathFile          = "fencing/path.go"
	heartbeatFile     = "fencing/heartbeat.go"
	powerOnFile       = "fencing/power_on.go"
	powerOffFile      = "fencing/power_off.go"
	checkOnFile       = "fencing/check_power_on.go"
	electionFile      = "controller/election/election.go"
	lookFile          = "controller/lastlook.go"
	taintFile         = "controller/kube/taint.go"
	recordFile        = "controller/record.go"
	// What persons ask.
	wordFile      = "fencing/manual.go"
	checkWordFile = "fencing/check_requests.go"

	checkBudgetFile = "fencing/check_budget.go"
)
