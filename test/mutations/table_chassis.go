package main

const chassisFile = "fencing/evidence_history.go"

// ofChassis are the rules for a second witness that says On for ever (S2), and for BMCs that restart unseen.
var ofChassis = []mutation{
	{"S1", "a BMC that did not answer while the node was well may have restarted", []edit{
		{"fencing/evidence_history.go", ", AwayAt: s.AwayAt}", "}"},
	}},
	{"S2", "the veto of a chassis ends only where it is known to say On for ever", []edit{
		{chassisFile, "if s.ChassisOn && e.Hints.ChassisOn {", "if e.Hints.ChassisOn {"},
		{streakFile, "(s.ChassisOn || !e.Hints.ChassisOn) &&", ""},
		{proofFile, "if s.ChassisOn && r.Hints.ChassisOn {", "if r.Hints.ChassisOn {"},
		{proofFile, "k.require(s.ChassisOn,", "k.require(true,"},
	}},
	{"S2", "without the chassis the BMC has to have looked at its machine", []edit{
		{chassisFile, "if !e.Hints.ChassisOn || awake >= bmcWarmUp {", "if !e.Hints.ChassisOn || awake >= 0 {"},
		{proofFile, "k.require(known || span >= bmcWarmUp,", "k.require(known || true,"},
	}},
	{"S2", "a BMC that was away for as long as a restart takes may have restarted", []edit{
		{chassisFile, "e.AskedAt.Sub(last) >= shortestRestart ||", ""},
	}},
	{"S2", "a BMC that says that it has restarted since its last answer", []edit{
		{chassisFile, "|| e.Hints.Awake > 0 && started.After(last)", ""},
	}},
	{"S2", "a new leader has to see for itself that the BMC has looked", []edit{
		{caseFile, "w.AwakeSince = time.Time{}\n\t\tw.ChassisOnSince = time.Time{}", ""},
	}},
	{"S2", "what is known of a chassis does not come from a BMC", []edit{
		{chassisFile, "certain := confirmed && c.unverified()", "certain := confirmed || c.Taint.on()"},
		{chassisFile, "if w.ChassisOn && c.proof() == ProofManual {", "if w.ChassisOn {"},
	}},
	{"S2", "a chassis that says On stands against every way to the machine", []edit{
		{combineFile, `(e.Hints.Conflict != "" || e.Hints.ChassisOn)`, "e.Hints.ChassisOn && v.source.ChassisOn"},
		{streakFile, "if s.reportsPower(e) {", "if s.provesPower(p, e) {"},
		{proofFile, `e.Power == Off && e.Hints.Conflict == ""`, "e.Power == Off"},
	}},
	{"S2", "where it always says so, the BMC has to have looked, by whichever way it is asked", []edit{
		{combineFile, `(e.Hints.Conflict != "" || e.Hints.ChassisOn)`, `e.Hints.Conflict != ""`},
		{proofFile, "k.requireAwake(other,", "(&checker{}).requireAwake(other,"},
	}},
	{"S2", "a chassis that follows its system late is known for nothing", []edit{
		{chassisFile, "case e.AskedAt.Sub(w.ChassisOnSince) >= followsWithin:", "case true:"},
	}},
	{"S2", "the next leader knows of the chassis, too", []edit{
		{"controller/memory/paths.go", "if p.ChassisOnSince != nil {", "if false {"},
	}},
}
