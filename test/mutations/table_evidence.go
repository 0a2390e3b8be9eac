package main

const (
	watchdogFile      = "fencing/watchdog.go"
	checkWatchdogFile = "fencing/check_watchdog.go"
)

// ofEvidence are the rules of the evidence model: heartbeats, path records and the kinds of proof.
var ofEvidence = []mutation{
	{"S17", "it is the node's boot that has ended", []edit{
		{watchdogFile, "case w.BootID != o.Node.BootID ||", "case"},
		{checkWatchdogFile, " && w.BootID == k.o.Node.BootID", ""},
	}},
	{"S17", "a kubelet that has outlived the agent", []edit{
		{watchdogFile, "o.Lease.RenewedAt.Sub(w.RenewedAt) > w.Bound", "false"},
		{checkWatchdogFile, "!k.o.Lease.RenewedAt.After(w.RenewedAt.Add(w.Bound))", "true"},
	}},
	{"S17", "a BMC that answers has the word", []edit{
		{watchdogFile, "!asked || !e.Failed() ||", "!asked && !e.Failed() ||"},
		{checkWatchdogFile, "k.requireDumb(other)", ""},
	}},
	{"S15", "nothing is deleted on a watchdog's word", []edit{
		{"fencing/retire.go", "anew.withWord(d.o, judgeSources(d.p, anew, d.o))", "judge(d.p, anew, d.o)"},
		{checkWordFile, "k.requireProof()", "k.requireOver()"},
	}},
	{"S11", "an agent that speaks from a boot that was called ended", []edit{{watchdogFile, "later < 2", "later < 200"}}},
}
