package main

const (
	statementFile = "providers/watchdog/protocol/statement.go"
	endedFile     = "providers/watchdog/protocol/proof.go"
	keepFile      = "providers/watchdog/agent/keep.go"
	pleaFile      = "providers/watchdog/agent/plea.go"
	excuseFile    = "providers/watchdog/agent/excuse.go"
	renewFile     = "providers/watchdog/agent/renew.go"
	agentAPIFile  = "providers/watchdog/agent/api.go"
	hostFile      = "providers/watchdog/host/host.go"
	witnessesFile = "providers/watchdog/protocol/witnesses.go"
)

// ofWatchdogs are the rules by which a boot is proved to have ended, and those that keep an agent from resetting a
// machine needlessly.
var ofWatchdogs = []mutation{
	{"S17", "three timeouts", []edit{{statementFile, "Timeouts = 3", "Timeouts = 2"}}},
	{"S17", "the timeout as it was measured", []edit{{statementFile, "max(s.Timeout, s.Test.ResetWithin)", "s.Timeout"}}},
	{"S17", "no virtual machine", []edit{{statementFile, `s.Virtual != "" && !virtual`, "false"}}},
	{"S17", "a peer speaks after the bound", []edit{{endedFile, "Renewals = 2", "Renewals = 1"}}},
	{"S17", "no feed without a permit", []edit{{keepFile, "may = k.permit.MayFeed(k.Machine.Uptime())", "may = true"}}},
	{"S17", "disarmed only after the answer", []edit{{keepFile, " && k.permit.Free()", ""}}},
	{"S17", "each excuse is written down", []edit{{pleaFile, "a.ledger.Excuse(node)", ""}}},
	{"S17", "an excuse is signed", []edit{{pleaFile, " && ed25519.Verify(key, r.question, signature)", ""}}},
	{"S17", "an error response is no permit", []edit{{renewFile, "next, &answer); err != nil {", "next, &answer); err != nil {\na.permit.Answered(armed, sent)"}}},
	{"S17", "the watchdog runs during a reboot", []edit{{hostFile, " l.rebootObstacle(),", ""}}},
	{"S17", "no virtual machine without DMI", []edit{{hostFile, "|dummy-virt", ""}}},
	{"S17", "a test counts for one board", []edit{{hostFile, "!l.exists(dmiUUID)", "false"}}},
	{"S17", "no reset while the kubelet sends heartbeats", []edit{{excuseFile, " || last.renewTime != kubelet.Spec.RenewTime", ""}}},
	{"S17", "no reset that would prove nothing", []edit{{excuseFile, " && o.provable(ctx, node, &kubelet)", ""}}},
	{"S17", "no reset while the API server responds", []edit{{agentAPIFile, "!errors.Is(err, errUnreachable)", "err == nil"}}},
	{"S17", "no reset on an old observation", []edit{{excuseFile, " || now >= a.denied.until", ""}}},
	{"S17", "the agent reconnects after a failure", []edit{{agentAPIFile, "(&http.Client{Transport: api.Transport}).CloseIdleConnections()", ""}}},
	{"S17", "the agent falls back to the API servers' addresses", []edit{{renewFile, "a.API.route.next()", ""}}},
	{"S13", "a fallback address is verified by the configured name", []edit{{agentAPIFile, "cfg.ServerName = u.Hostname()", "_ = u"}}},
	{"S6", "no watchdog reset in a storm", []edit{{excuseFile, "maxUnhealthyPercent = 40", "maxUnhealthyPercent = 100"}}},
	{"S6", "no watchdog reset during the cooldown", []edit{{excuseFile, "now + stormCooldown", "now + time.Second"}}},
	{"S14", "a machine is covered only if enough peers renew", []edit{{witnessesFile, " || r.At.Sub(last.At) > r.Statement.Bound()", ""}}},
}
