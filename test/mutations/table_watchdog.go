package main

const (
	statementFile = "providers/watchdog/protocol/statement.go"
	endedFile     = "providers/watchdog/protocol/proof.go"
	keepFile      = "providers/watchdog/agent/keep.go"
	pleaFile      = "providers/watchdog/agent/plea.go"
)

// ofWatchdogs are the rules by which a boot is proved to have ended.
var ofWatchdogs = []mutation{
	{"S17", "three timeouts", []edit{{statementFile, "Timeouts = 3", "Timeouts = 2"}}},
	{"S17", "the timeout as it was measured", []edit{{statementFile, "max(s.Timeout, s.Test.ResetWithin)", "s.Timeout"}}},
	{"S17", "no virtual machine", []edit{{statementFile, `s.Virtual != "" && !virtual`, "false"}}},
	{"S17", "a peer speaks after the bound", []edit{{endedFile, "Renewals = 2", "Renewals = 1"}}},
	{"S17", "no feed without a permit", []edit{{keepFile, "may = k.permit.MayFeed(k.Machine.Uptime())", "may = true"}}},
	{"S17", "disarmed only after the answer", []edit{{keepFile, " && k.permit.Free()", ""}}},
	{"S17", "each excuse is written down", []edit{{pleaFile, "a.ledger.Excuse(node)", ""}}},
	{"S17", "an excuse is signed", []edit{{pleaFile, " && ed25519.Verify(key, r.question, signature)", ""}}},
}
