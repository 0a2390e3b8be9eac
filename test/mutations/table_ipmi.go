package main

// ofIPMI covers the risks of keeping an IPMI session between readings.
var ofIPMI = []mutation{
	{"S1", "a lost IPMI session is a sign of a BMC restart", []edit{
		{"providers/ipmi/link.go", "l.restartedAfter = old.respondedAt", ""},
	}},
	{"S2", "a kept IPMI session waits for one retransmission", []edit{
		{"providers/ipmi/link.go", "twoAttempts := 2 * ", "twoAttempts := "},
	}},
	{"S2", "an old response in a kept IPMI session is rejected", []edit{
		{"providers/ipmi/session.go", "s.responses > 0 && seq <= s.bmcSeq", "false"},
	}},
}
