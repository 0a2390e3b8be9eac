package main

// ofPowerWatch covers the risks of a power watch that backs off from a failing BMC.
var ofPowerWatch = []mutation{
	{"S1", "a power watch that has backed off does not count as watching", []edit{
		{pathFile, "pr.FailingSince = pr.failingSinceAfter(s, e.Reading)", "pr.FailingSince = pr.failingSinceAfter(s, e.Reading)\nif pr.watchBackedOff() { pr.TroubleAt = time.Time{} }"},
	}},
	{"S1", "a rate limit does not make the power watch back off", []edit{{pathFile, "case r.Failure.Throttled:", "case false:"}}},
	{"S1", "a power watch that has backed off resumes when the trouble ends", []edit{
		{"fencing/decide_powerwatch.go", "d.requeueAt(d.o.Now.Add(every))", ""},
	}},
}
