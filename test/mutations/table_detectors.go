package main

// ofDetectors are the rules for what detectors ask.
var ofDetectors = []mutation{
	{"S5", "a detector asks for a machine that hangs, and not for one that restarts", []edit{
		{"fencing/decide_detector.go", "d.c.Verdict.Kind != Running || len", "len"},
		{"fencing/check_guards.go", "return asks && k.c.Verdict.Kind == Running", "return asks"},
	}},
	{"S5", "what a detector asked in an earlier outage", []edit{
		{"fencing/decide_detector.go", "d.o.lastOrderAt().After(d.c.OpenedAt)", "true"},
		{"fencing/check_guards.go", "r.At.After(k.c.OpenedAt)", "!r.At.IsZero()"},
	}},
	{"S3", "a Machine of another Cluster", []edit{{"controller/detectors/clusterapi_machine.go", "case m.cluster != cluster:", "case false:"}}},
	{"S3", "a Machine with another provider ID", []edit{{"controller/detectors/clusterapi_machine.go", " || m.providerID != n.Spec.ProviderID", ""}}},
	{"S3", "a Machine's name is no node's", []edit{{"controller/detectors/remediation.go", "return named\n", "return r.GetName()\n"}}},
	{"S5", "what a management cluster asked that is away", []edit{{"controller/detectors/clusterapi.go", "validFor = 3 * pollEvery", "validFor = time.Hour"}}},
	{"S5", "a management cluster whose clock is ahead", []edit{{"controller/detectors/clusterapi.go", "if at.After(a.firstRead) {", "if false {"}}},
	{"S8", "a remediator that acts after the answer", []edit{{"controller/detectors/remediation.go", " && !hasAnswer(conditions)", ""}}},
	{"S8", "a remediator that acts after the request", []edit{{"controller/detectors/remediation.go", " && !claimedSince(n, r.createdAt())", ""}}},
	{"S8", "escalation after a success", []edit{{"controller/detectors/remediation.go", "!escalates || !hasSucceeded(conditions)", "true"}}},
	{"S8", "the Lease of a detector that asks somebody else", []edit{
		{"fencing/decide_detector.go", "r.Holder == c.Holder", "r.Holder != \"\""},
		{"fencing/check_guards.go", "r.Holder != \"\" && r.Holder == c.Holder", "r.Holder != \"\""},
	}},
}
