package main

// ofDetectors covers the rules for detectors' requests.
var ofDetectors = []mutation{
	{"S5", "a detector's request does not shorten the grace period of a rebooting machine", []edit{
		{"fencing/decide_detector.go", "d.c.Verdict.Kind != Running || len", "len"},
		{bootWaitFile, "d.c.RestartedAt.Add(d.p.PowerOffAfter)", "d.c.RestartedAt.Add(d.powerOffAfter())"},
		{"fencing/check_poweroff.go", "return asks && k.c.Verdict.Kind == Running", "return asks"},
	}},
	{"S5", "a detector's request from before the case does not skip the grace period", []edit{
		{"fencing/decide_detector.go", "d.o.lastDetectorRequestAt().After(d.c.failedAt())", "true"},
		{"fencing/check_poweroff.go", "r.At.After(k.c.failedAt())", "!r.At.IsZero()"},
	}},
	{"S3", "a Machine must belong to the configured Cluster", []edit{{"controller/tasks/detectors/clusterapi_machine.go", "case m.cluster != cluster:", "case false:"}}},
	{"S3", "a Machine must have the Node's provider ID", []edit{{"controller/tasks/detectors/clusterapi_machine.go", " || m.providerID != n.Spec.ProviderID", ""}}},
	{"S3", "a Machine's name is not used as a node name", []edit{{"controller/tasks/detectors/remediation.go", "return named\n", "return r.GetName()\n"}}},
	{"S5", "requests from an unreachable management cluster expire", []edit{{"controller/tasks/detectors/clusterapi.go", "validFor = 3 * pollEvery", "validFor = time.Hour"}}},
	{"S5", "a management cluster's fast clock does not make an old request look new", []edit{{"controller/tasks/detectors/clusterapi.go", "if at.After(a.firstRead) {", "if false {"}}},
	{"S8", "a remediator's taint is a claim once nodefence has answered the request", []edit{{"controller/tasks/detectors/remediation.go", " && !hasAnswer(conditions)", ""}}},
	{"S8", "a remediator's taint is a claim if it was added after the request", []edit{{"controller/tasks/detectors/remediation.go", " && !claimedSince(n, r.createdAt())", ""}}},
	{"S8", "a NodeHealthCheck's Lease is a claim once the request has succeeded", []edit{{"controller/tasks/detectors/remediation.go", "!escalates || !hasSucceeded(conditions)", "true"}}},
	{"S8", "a detector's Lease is a claim unless that detector made the request", []edit{
		{"fencing/decide_detector.go", "r.Holder == c.Holder", "r.Holder != \"\""},
		{"fencing/check_guards.go", "r.Holder != \"\" && r.Holder == c.Holder", "r.Holder != \"\""},
	}},
}
