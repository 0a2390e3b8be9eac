package main

const (
	statementFile = "providers/watchdog/protocol/statement.go"
	endedFile     = "providers/watchdog/protocol/proof.go"
	keepFile      = "providers/watchdog/agent/keep.go"
	pleaFile      = "providers/watchdog/agent/excuse_requests.go"
	excuseFile    = "providers/watchdog/agent/excuse.go"
	renewFile     = "providers/watchdog/agent/renew.go"
	agentAPIFile  = "providers/watchdog/agent/api.go"
	hostFile      = "providers/watchdog/host/host.go"
	witnessesFile = "providers/watchdog/protocol/witnesses.go"
)

// ofWatchdogs covers the rules for proving that a boot has ended, and those that prevent an unnecessary
// watchdog reset.
var ofWatchdogs = []mutation{
	{"S17", "the bound includes three watchdog timeouts", []edit{{statementFile, "timeoutsUntilReset = 3", "timeoutsUntilReset = 2"}}},
	{"S17", "the bound uses the measured timeout if that is longer", []edit{{statementFile, "max(s.Timeout, s.Test.ResetWithin)", "s.Timeout"}}},
	{"S17", "a virtual machine is not covered unless that is allowed", []edit{{statementFile, `s.Virtual != "" && !virtual`, "false"}}},
	{"S17", "a proof needs two renewals from a peer after the bound", []edit{{endedFile, "confirmingRenewals = 2", "confirmingRenewals = 1"}}},
	{"S17", "the agent feeds the watchdog only with a valid permit", []edit{{keepFile, "may = k.permit.MayFeed(k.Machine.Uptime())", "may = true"}}},
	{"S17", "the agent disarms only after the API server has confirmed the change", []edit{{keepFile, " && k.permit.MayDisarm()", ""}}},
	{"S17", "each excuse is recorded in the ledger", []edit{{pleaFile, "a.ledger.Excuse(node)", ""}}},
	{"S17", "an excuse needs a valid signature", []edit{{pleaFile, " && ed25519.Verify(key, r.request, signature)", ""}}},
	{"S17", "a failed renewal grants no permit", []edit{{renewFile, "next, &answer); err != nil {", "next, &answer); err != nil {\na.permit.Answered(armed, sent)"}}},
	{"S17", "the watchdog must keep running during a reboot", []edit{{hostFile, " l.rebootObstacle(),", ""}}},
	{"S17", "a virtual machine is detected without DMI", []edit{{hostFile, "|dummy-virt", ""}}},
	{"S17", "a watchdog test is valid for only one board", []edit{{hostFile, "!l.exists(dmiUUID)", "false"}}},
	{"S17", "no reset while the kubelet sends heartbeats", []edit{{excuseFile, " || last.renewTime != kubelet.Spec.RenewTime", ""}}},
	{"S17", "no reset that would prove nothing", []edit{{excuseFile, " && o.provable(ctx, node, &kubelet)", ""}}},
	{"S17", "no reset while a BMC responds", []edit{{"providers/watchdog/agent/cases.go", " && s.Verdict.String() == awaitingWatchdog", ""}}},
	{"S17", "no reset because the agent notices a shutdown late", []edit{{keepFile, "if k.stopping {", "if true {"}}},
	{"S17", "no reset while the API server responds", []edit{{agentAPIFile, "!errors.Is(err, errUnreachable)", "err == nil"}}},
	{"S17", "no reset based on an outdated observation", []edit{{excuseFile, " || now >= a.denied.until", ""}}},
	{"S17", "the agent reconnects after a failure", []edit{{agentAPIFile, "(&http.Client{Transport: api.Transport}).CloseIdleConnections()", ""}}},
	{"S17", "the agent falls back to the API servers' addresses", []edit{{renewFile, "a.API.route.next()", ""}}},
	{"S13", "a fallback address is verified by the configured name", []edit{{agentAPIFile, "cfg.ServerName = u.Hostname()", "_ = u"}}},
	{"S6", "no watchdog reset in a storm", []edit{{excuseFile, "maxUnhealthyPercent = 40", "maxUnhealthyPercent = 100"}}},
	{"S6", "no watchdog reset during the cooldown", []edit{{excuseFile, "now + stormCooldown", "now + time.Second"}}},
	{"S14", "a machine is covered only if enough peers renew their Leases", []edit{{witnessesFile, " || r.At.Sub(last.At) > r.Statement.Bound()", ""}}},
}
