package main

const (
	agentVetoFile = "fencing/evidence_agent.go"
	retryFile     = "fencing/evidence_retry.go"
	replacedFile  = "fencing/decide_replaced.go"
	distrustFile  = "controller/machines/distrust.go"
)

// ofProofs covers whose boot a proof is about, the agent's veto, lost requests, and what is stored against a path.
var ofProofs = []mutation{
	{"S19", "another machine's boot lifts no fence", []edit{
		{replacedFile, "waits := d.formerFenced() || ", "waits := "},
		{storageVerdictFile, " && !n.otherThan(r.SystemUUID)", ""},
	}},
	{"S19", "Check lifts no fence for another machine's boot", []edit{{"fencing/check_storage.go", "k.require(confirmed,", "k.require(confirmed || true,"}}},
	{"S19", "a confirmation does not pass to another machine", []edit{{replacedFile, "d.voidConfirmations() //", "//"}}},
	{"S18", "another machine's boot ends no alarm", []edit{{replacedFile, " || d.formerAlarmed() ||", " ||"}}},
	{"S11", "an Off during a new boot refutes no proof", []edit{{decideFile, " && d.aboutCaseBoot(h)", ""}}},
	{"S11", "a live agent vetoes an Off", []edit{{decideFile, "d.c.applyAgentVeto()", ""}}},
	{"S11", "Check lets a live agent veto an Off", []edit{{proofFile, "k.agentRenewals(oldest.AnsweredAt) < aliveRenewals", "true"}}},
	{"S11", "a live agent vetoes a confirmation", []edit{{agentVetoFile, "agentRecently)) > 0", "agentRecently)) < 0"}}},
	{"S11", "Check lets a live agent veto a confirmation", []edit{{checkWatchdogFile, "k.require(stopped,", "k.require(stopped || true,"}}},
	{"S2", "a lost request needs an answer within 10 s", []edit{{retryFile, "min(excusedWithin, p.Freshness)", "p.Freshness"}}},
	{"S2", "a transition excuses a lost request in the path's record too", []edit{{"fencing/evidence_path.go", "case e.Power != Off &&", "case false &&"}}},
	{"S2", "a lost request needs a recent answer before it", []edit{{retryFile, "h.AskedAt.Add(shortestRestart)", "h.AskedAt.Add(time.Hour)"}}},
	{"S2", "a lost request is not excused after a sign of a restart", []edit{{retryFile, " && e.TroubleAt().IsZero()", ""}}},
	{"S2", "a lost request of another leader is not excused", []edit{{caseFile, "w.Retry.Until = time.Time{}", ""}}},
	{"S2", "a lost request is not excused if its retry gets an error response", []edit{{retryFile, "(e.unanswered() ||", "(true ||"}}},
	{"S2", "a lost request is not excused if its retry finds the port closed", []edit{{"fencing/model_reading.go", " && !r.Failure.PortClosed", ""}}},
	{"S2", "Check excuses no lost request whose retry got an error response", []edit{{proofFile, "!retry.unanswered()", "false"}}},
	{"S2", "Check limits the time to answer a lost request", []edit{{proofFile, "took <= excusedWithin && ", ""}}},
	{"S2", "Check requires a recent answer before a lost request", []edit{{proofFile, "(unknown || ", "(unknown || true || "}}},
	{"S11", "a contradiction is stored promptly", []edit{{distrustFile, "pass.set(&p.WrongSince, wrong, false)", ""}}},
	{"S1", "trouble outside a case is stored promptly", []edit{{distrustFile, "pass.set(&p.TroubleSince,", "pass.set(new(*metav1.Time),"}}},
}
